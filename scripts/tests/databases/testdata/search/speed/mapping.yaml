tenant: /ws/{workspace_id}
tables:
  folders:
    - link: {from: "./folder/{id}", to: "./space/{space_id}"}
  space_shares:
    - grant: {to: "user:{login}", role: reader, on: "./space/{space_id}", until: "{expires_at}"}
  folder_shares:
    - grant: {to: "user:{login}", role: reader, on: "./folder/{folder_id}", until: "{expires_at}"}
  doc_shares:
    - grant: {to: "user:{login}", role: reader, on: "./doc/{doc_id}", until: "{expires_at}"}
