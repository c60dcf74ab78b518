databaseChangeLog:
  - property: {name: id, value: replaced} # the mapping has a placeholder of this name
  - includeAll: {path: migrations}
