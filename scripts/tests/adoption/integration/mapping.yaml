tables:
  auth_user:
    - grant: {to: "user:{id}", permission: own, on: /, if: is_superuser}
    - grant: {to: "user:{id}", permission: read, on: /, if: is_superuser}
  auth_group:
    - group: {name: "group:{id}"}
  auth_user_groups:
    - member: {who: "user:{user_id}", of: "group:{group_id}"}
  filer_folder:
    - link: {from: "/tree/{id}", to: "/tree/{parent_id}"}
    - grant: {to: "user:{owner_id}", permission: own, on: "/tree/{id}/folder"}
  filer_file:
    - grant: {to: "user:{owner_id}", permission: own, on: "/file/{id}"}
  filer_folderpermission:
    let:
      place: concat('/tree', '/' || folder_id::text, case when type = 1 then '/folder' end)
    rules:
      - grant: {to: "user:{user_id}", permission: read, on: "{place:path}", if: can_read = 1}
      - grant: {to: "group:{group_id}", permission: read, on: "{place:path}", if: can_read = 1}
      - grant: {everyone: true, permission: read, on: "{place:path}", if: can_read = 1 and everybody}
      - grant: {to: "user:{user_id}", permission: edit, on: "{place:path}", if: can_edit = 1}
      - grant: {to: "group:{group_id}", permission: edit, on: "{place:path}", if: can_edit = 1}
      - grant: {everyone: true, permission: edit, on: "{place:path}", if: can_edit = 1 and everybody}
      - grant: {to: "user:{user_id}", permission: add_children, on: "{place:path}", if: can_add_children = 1}
      - grant: {to: "group:{group_id}", permission: add_children, on: "{place:path}", if: can_add_children = 1}
      - grant: {everyone: true, permission: add_children, on: "{place:path}", if: can_add_children = 1 and everybody}
