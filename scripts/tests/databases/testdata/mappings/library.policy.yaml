permissions:
  pass: Use the link of a restricted page
