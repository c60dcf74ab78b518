owns: /ws/2
permissions: {tenant.read: }
scopes:
  /ws/2:
    roles: {reviewer: [tenant.read]}
    groups: {eng: [anna]}
grants:
  /ws/2: {group:eng@/ws/2: reviewer@/ws/2}
tests:
  - anna may tenant.read on /ws/2/doc
