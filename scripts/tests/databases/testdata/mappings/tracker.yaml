tenant: /org/{org}
tables:
  issues:
    with: {m: members.org = org and members.kind = audience}
    rules:
      - grant: {to: "user:{m.user_id}", role: viewer, on: "./issue/{id}"}
  assignees:
    tenant: /org/{i.org}
    with: {i: issues.id = issue_id, m: members.id = member_id, ban: bans.user_id = m.user_id}
    rules:
      - grant: {to: "user:{m.user_id}", role: editor, on: "./issue/{issue_id}", if: ban.user_id is null}
  mirrors:
    - link: {from: "./mirror/{id}", to: "/org/{source_org}/issue/{issue_id}"}
  locks:
    - stop: {everyone: true, permission: write, on: "./issue/{issue_id}", safe_in_lists: true}
