tenant: /ws/{workspace_id}
tables:
  members:
    - grant: {to: "user:{user_id}", role: "{role}", on: .}
  pages:
    - grant: {everyone: true, role: viewer, on: "./page/{id}", if: is_public}
