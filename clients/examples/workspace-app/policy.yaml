# The resource types and the standard roles. mapping.yaml has everything below /ws, including custom roles and teams.
owns: [permissions, roles]

# remit dev generates code from these. Only folders are linked in remit: other parents are sent with each check.
enforce_types: true
types:
  workspace: {path: "/ws/{id:int}/root", permissions: [doc.read, folder.create, workspace.manage]}
  folder:
    path: /ws/{workspace_id:int}/folder/{id:int}
    links: [folder, workspace]
    permissions: [doc.read, doc.write, folder.create, folder.manage, workspace.manage]
  document:
    path: /ws/{workspace_id:int}/doc/{id:int}
    parents: ["/ws/{workspace_id}/folder/{folder_id:int}"]
    permissions: [doc.read, doc.write, doc.export, comment.create, folder.manage]
  comment:
    path: /ws/{workspace_id:int}/comment/{id:int}
    parents: ["/ws/{workspace_id}/folder/{folder_id:int}"]
    values: {author: "user:{author_id:int}"}
    permissions: [doc.read, comment.edit]

permissions:
  doc.read: Read folders, documents and comments
  doc.write: Create and edit documents
  doc.export: {description: Download documents, requires: [{permission: plan.export, on: /ws/*}]}
  comment.create: Write comments
  comment.edit: Edit comments
  folder.create: Add folders
  folder.manage: Share and move a folder and its contents
  workspace.manage: Manage members, teams and roles
  plan.export: {description: The workspace pays for exports, reserved: true}

roles:
  viewer: [doc.read]
  author: {permissions: [comment.edit], if: [author is principal]}
  commenter: {includes: [viewer, author], permissions: [comment.create]}
  editor: {includes: commenter, permissions: [doc.write, doc.export, folder.create]}
  # Only managers share, and they have every permission on a folder. So nobody can grant more than they hold.
  manager: {includes: editor, permissions: [comment.edit, folder.manage]}
  admin: {includes: manager, permissions: [workspace.manage]}
  assistant: [doc.read, comment.create]

tests:
  - given:
      /ws/1: {'agent:assistant': assistant}
      /ws/1/root: {anna: editor}
      /ws/1/folder/3: {'user:1': commenter, 'user:2': commenter}
    then:
      - anna may not folder.manage on /ws/1/root
      - anna may not doc.export on /ws/1/root
      - {exactly: ['user:1'], may: comment.edit, on: {type: comment, row: {workspace_id: 1, id: 9, folder_id: 3, author_id: 1}}}
      - {who: anna, may not: doc.write, on: /ws/1/root, as: 'agent:assistant'}
      - {who: anna, may not: doc.read, on: /ws/1/folder/4, as: 'agent:assistant'}
  - given:
      /ws/1: {anna: [admin, {permission: plan.export}], ben: [admin, {permission: plan.export}]}
      /ws/2/root: {anna: [editor, {permission: plan.export}], ben: viewer} # a plan counts only on the workspace itself
    stops: [{principal: ben, on: /ws/1}]
    then:
      - anna may doc.export on /ws/1/root
      - anna may not doc.export on /ws/2/root
      - ben may not doc.read on /ws/1/root
      - ben may doc.read on /ws/2/root
