permissions: {doc.read: Read documents}
roles: {reader: [doc.read]}
types:
  space: /ws/{workspace_id:uuid}/space/{id:uuid}
  folder: {path: "/ws/{workspace_id:uuid}/folder/{id:uuid}", links: [space]}
  doc:
    path: /ws/{workspace_id:uuid}/doc/{id:uuid}
    parents: ["/ws/{workspace_id}/folder/{folder_id:uuid}"]
    permissions: [doc.read]
enforce_types: true
