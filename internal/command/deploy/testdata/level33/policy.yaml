owns: [permissions, roles, groups, /a, /b]
permissions: {read: {description: Read, requires: [visible]}, edit: {description: Edit, sensitive: true}, visible: {reserved: true}}
roles: {viewer: {permissions: [read, edit], if: [mfa = true]}, auditor: [read]}
groups: {"group:staff": [ben]}
grants: {/a: {anna: {role: viewer, until: 2099-01-31}}, /b: {"group:staff": auditor}}
everyone: {/a: {permission: visible}}
links: {/b: /a}
stops: [{principal: carl, on: /b}]
closed: [/b/secret]
types: {a: /a, b: {path: /b, links: [a]}, secret: /b/secret}
request_values: {mfa: bool}
enforce_types: true
