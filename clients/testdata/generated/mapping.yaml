# The tests of authorizers in all SDKs use this with policy.yaml and tables.sql.
tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "user:{id}", role: "{role}", on: {first: ["./issue/{issue}", "./team/{team}"]}, until: "{until}", if: "team not like '%:old'"}
  bans:
    - stop: {who: "user:{id}", on: ., permission: "{permission}"}
