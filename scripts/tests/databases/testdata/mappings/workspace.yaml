tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "user:{user_id}", role: "{role}", on: ./root}
    - stop: {who: "user:{user_id}", on: ., if: suspended}
  teams:
    - group: {name: "group:{id}@."}
  team_members:
    - member: {who: "user:{user_id}", of: "group:{team_id}@."}
  roles:
    - role: {name: "role:{id}@.", permissions: "{permissions}"}
  folders:
    - link: {from: "./folder/{id}", to: {first: ["./folder/{parent_id}", ./root]}, if: not private}
    - display_name: {of: "./folder/{id}", is: "{name}"}
  shares:
    - grant:
        to: {first: ["user:{user_id}", "group:{team_id}@."]}
        role: {first: ["role:{role_id}@.", viewer]}
        on: ./folder/{folder_id}
        until: "{until}"
