# The tests of generated code in all SDKs use these types. After a change: go test ./internal/command/generate -update
permissions: {issue.read: Read, issue.edit: Edit, team.manage: Manage, comment.edit: Edit, class.read: Read}

roles:
  reader: {permissions: [issue.read], if: [confidential = false]}
  reporter: {permissions: [issue.read, issue.edit], if: [reporter is principal]}
  maintainer: {permissions: [issue.read, issue.edit, comment.edit], if: [mfa = true]}

request_values: {ip: ip, mfa: bool, risk.score: decimal}

# Some tests look at type errors, and others turn enforcement on.
enforce_types: false

types:
  settings: /settings
  team: {path: "/ws/{workspace_id:int}/team/{id:escaped}", permissions: [team.manage]}
  issue:
    path: /ws/{workspace_id:int}/issue/{id:int}
    parents: ["/ws/{workspace_id}/team/{team_id:escaped}"]
    values: {confidential: "{confidential:bool}", reporter: "user:{reporter_id:int}"}
    permissions: [issue.read, issue.edit]
  comment:
    path: /ws/{workspace_id:int}/comment/{id:int}
    parents:
      - /ws/{workspace_id}/issue/{issue_id:int}
      - {resource: "/ws/{workspace_id}/issue/{issue_id}", parent: "/ws/{workspace_id}/team/{team_id:escaped}"}
    permissions: [comment.edit]
  # A keyword as the name, the other kinds of columns, and what string literals must escape.
  class:
    path: /it's "{{{id:uuid}}}"\${{x}}%s`é/{name}
    parents: ["/ws/1/team/{team}"]
    values: {unit-price: "{price:decimal}", note: "\n\u2028\U000e0001{team}"}
    permissions: [class.read]
