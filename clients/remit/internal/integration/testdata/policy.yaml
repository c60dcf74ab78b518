permissions:
  read: Read documents
  write: Change documents
roles:
  reader: [read]
