tenant: /ws/{ws}
tables:
  roles:
    - role: {name: "role:{id}@.", permissions: "{permissions}", conditions: "region = {region}", optional: true}
  teams:
    - group: {name: "group:{id}@."}
    - grant: {to: "group:{id}@.", role: "{role}", on: "./team/{id}"}
    - member: {who: "user:{members}", of: "group:{id}@."}
  pages:
    - link: {from: "./page/{id}", to: {first: ["./page/{parent_id}", ./root]}, if: not restricted}
    - link: {from: "./page/{id}", to: {first: ["./page/{parent_id}", ./root]}, holders_of: pass, if: restricted}
  members:
    - grant: {to: "user:{user_id}", role: "{role}", on: ./root}
  readers:
    with:
      r: roles.ws = ws and roles.id = role_id
      t: teams.ws = ws and teams.id = team_id
    rules:
      - grant: {to: "user:{user_id}", role: "role:{r.id}@.", on: "./page/{page_id}"}
      - grant: {to: "group:{t.id}@.", role: "role:{r.id}@.", on: "./page/{page_id}"}
  shares:
    with: {r: roles.ws = ws and roles.id = role_id}
    rules:
      - link: {from: "./page/{page_id}", to: "./team/{team_id}", up_to: {first: ["{role}", "role:{r.id}@."]}, until: "{expires}"}
      - link: {from: "./page/{page_id}", to: "./team/{team_id}", up_to: editor, holders_of: "{pass}"}
  loans:
    - link: {from: ./root, to: "./team/{team_id}", until: "{expires}"}
