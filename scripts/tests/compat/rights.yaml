owns: /filed
permissions:
  filed.read: Read what is filed
  filed.write: {description: File it, sensitive: true}
roles:
  filer: {permissions: [filed.write], includes: file_reader}
  file_reader: [filed.read]
groups:
  filers: [anna, {member: ben, until: 2099-01-01}]
grants:
  /filed:
    group:filers: filer
    carl: [{role: file_reader, until: 2099-01-01T17:00Z}, {permission: filed.write}]
tests:
  - anna may filed.read on /filed/1
  - {who: carl, may not: filed.read, on: /else}
