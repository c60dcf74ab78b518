permissions:
  read: See a folder and its files
  edit: Change a folder and its files
  add_children: Add to a folder
  own: Do anything, despite deny entries
enforce_types: true
types:
  # Subfolders inherit from the tree, so a grant on the folder applies to that alone.
  tree: {path: "/tree/{id:int}", links: [tree]}
  folder:
    path: /tree/{id:int}/folder
    permissions: [read, edit, add_children, own]
  file:
    path: /file/{id:int}
    parents: ["/tree/{folder_id:int}/folder"]
    permissions: [read, edit, add_children, own]
