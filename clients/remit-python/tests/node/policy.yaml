permissions: {read: Read documents, write: Change documents}
roles:
  reader: [read]
  editor: {includes: reader, permissions: [write]}
