tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "user:{user_id}", role: "{role}", on: ./root}
    - stop: {who: "user:{user_id}", on: ., if: suspended}
    - principal_name: {of: "user:{user_id}", is: "{name}"}
  teams:
    - group: {name: "group:{id}@."}
    - member: {who: "user:{lead_id}", of: "group:{id}@."}
  roles:
    - role: {name: "role:{id}@.", permissions: "{permissions}"}
  folders:
    - link: {from: "./folder/{id}", to: "/ws/{parent_ws}/root"}
    - close: {on: "./folder/{id}", if: private}
    - stop: {everyone: true, permission: write, on: "./folder/{id}", if: locked}
    - display_name: {of: "./folder/{id}", is: "{id}"}
  shares:
    with: {f: folders.ws = ws and folders.id = folder_id}
    rules:
      - grant: {to: "group:{team_id}@.", role: "role:{role_id}@.", on: "./folder/{f.id}", until: "{until}"}
