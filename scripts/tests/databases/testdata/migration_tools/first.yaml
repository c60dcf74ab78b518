tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "user:{name}", role: viewer, on: .}
