permissions:
  read: Read
  write: Write
  refund: {reserved: true}
