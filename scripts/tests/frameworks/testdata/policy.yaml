permissions: {page.read: Read pages}
roles: {viewer: [page.read]}
types:
  page: {path: "/ws/{workspace_id:int}/page/{id:int}", permissions: [page.read]}
enforce_types: true
