tenant: /ws/{ws}
tables:
  users:
    tenant: null
    rules:
      - stop: {who: "user:{id}", if: banned, until: "{ban_expires}"}
  bans:
    - stop: {who: "user:{user_id}", on: ., until: "{expires}"}
  roles:
    each: {permission: permissions}
    rules:
      - role: {name: {first: ["role:{id}@.", "role:{id}"]}, permissions: "{permission}", patterns: true, includes: "role:{parents}"}
  levels:
    each:
      permission: {bits: mask, names: {1: read, 2: write, 4: refund, 0x18: [read, write]}}
    rules:
      - role: {name: "level:{id}@.", permissions: "{permission}", conditions: "region = {region}", optional: true}
      - grant: {to: "user:{id}", role: "level:{id}@.", on: ./level}
  members:
    each: {role_name: "string_to_array(role_names, ',')"}
    with:
      u: users.ulid = user_ulid
      r: roles.name = role_name
    rules:
      - grant: {to: "user:{u.id}", role: {first: ["role:{r.id}@/ws/{r.ws}", "role:{r.id}"]}, on: ./root, if: r.ws is null or r.ws = ws}
  boards:
    each:
      editor: editors
      section: acl
      entry: "section::jsonb"
    with: {parent: "boards.ws = ws and boards.path = subpath(path, 0, nlevel(path) - 1)"}
    rules:
      - link: {from: "./board/{id}", to: "./board/{parent.id}"}
      - grant: {to: "user:{viewers}", role: viewer, on: "./board/{id}"}
      - grant: {to: "user:{editor}", role: editor, on: "./board/{id}"}
      - grant: {to: "user:{entry.key}", role: "{entry}", on: "./board/{id}", if: "section.key = 'users'"}
      - stop: {who: "user:{blocked}", on: "./board/{id}", optional: true, safe_in_lists: true}
  subscriptions:
    each: {flag: {bits: mask}}
    with: {board: boards.ws = ws and boards.flag = flag}
    rules:
      - grant: {to: "user:{user_id}", role: viewer, on: "./board/{board.id}"}
  invites:
    with:
      by_email: users.email = email
      by_login: lower(users.login) = lower(email)
    rules:
      - grant: {to: {first: ["user:{by_email.id}", "user:{by_login.id}"]}, role: viewer, on: "./board/{board_id}"}
  guests:
    let: {role: "case when kind = '' then 'editor' else 'viewer' end"}
    rules:
      - grant: {to: "user:{user_id}", role: "{role}", on: {first: ["./board/{board_id}", ./lobby]}}
