tables:
  User:
    - stop: {who: "user:{id}", if: not isActive}
    - principal_name: {of: "user:{id}", is: "{name}"}
  groups:
    - group: {name: "group:{name}"}
  user_groups:
    with: {g: groups.id = group_id}
    rules:
      - member: {who: "user:{user_id}", of: "group:{g.name}"}
  pages:
    with:
      parent: pages.path = left(path, -1)
      approval: approvals.page_id = id
    rules:
      - link: {from: "/page/{id}", to: "/page/{parent.id}"}
      - close: {on: "/page/{id}", if: draft and approval.page_id is null, safe_in_lists: true}
      - grant: {everyone: true, role: viewer, on: "/page/{id}", if: public}
  page_permissions:
    with: {g: groups.id = group_id}
    let: {role: "case when level > 2 then 'editor' else 'viewer' end"}
    rules:
      - grant: {to: "group:{g.name}", role: "{role}", on: "/page/{page_id}"}
