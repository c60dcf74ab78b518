# The standard roles. The application writes everything below /ws, including custom roles and teams.
owns: [permissions, roles]

permissions:
  doc.read: Read folders, documents and comments
  doc.write: Create and edit documents
  comment.create: Write comments
  comment.edit: Edit comments
  folder.create: Add folders
  folder.manage: Share and move a folder and its contents
  workspace.manage: Manage members, teams and roles

roles:
  viewer: [doc.read]
  author: {permissions: [comment.edit], if: [author is principal]}
  commenter: {includes: [viewer, author], permissions: [comment.create]}
  editor: {includes: commenter, permissions: [doc.write, folder.create]}
  # Only managers share, and they have every permission on a folder. So nobody can grant more than they hold.
  manager: {includes: editor, permissions: [comment.edit, folder.manage]}
  admin: {includes: manager, permissions: [workspace.manage]}
  assistant: [doc.read, comment.create]

tests:
  - given:
      /ws/1: {'agent:assistant': assistant}
      /ws/1/root: {anna: editor}
    then:
      - anna may not folder.manage on /ws/1/root
      - {who: anna, may: comment.edit, on: /ws/1/root, values: {author: anna}}
      - {who: anna, may not: comment.edit, on: /ws/1/root, values: {author: ben}}
      - {who: anna, may not: doc.write, on: /ws/1/root, as: 'agent:assistant'}
      - {who: anna, may not: doc.read, on: /ws/1/folder/4, as: 'agent:assistant'}
