# What the SDKs answer with a real node. scripts/tests/clients/puppet.go has the commands.
# A step has the result that it wants, or the reason with which it fails. The token "last" is that of the last write.

- name: a grant covers its resource and what is below
  given:
    - {kind: grant, principal: anna, resource: /project/456, permissions: [read]}
  steps:
    - {op: check, principal: anna, permission: read, resource: /project/456, want: true}
    - {op: check, principal: anna, permission: read, resource: /project/456/, want: true}
    - {op: check, principal: anna, permission: read, resource: /project/456/documents/7, want: true}
    - {op: check, principal: anna, permission: read, resource: /project/4567, want: false}
    - {op: check, principal: anna, permission: read, resource: /project, want: false}
    - {op: check, principal: anna, permission: read, resource: /Project/456, want: false}
    - {op: check, principal: Anna, permission: read, resource: /project/456, want: false}
    - {op: check, principal: anna, permission: unknown, resource: /project/456, want: false}
    - {op: check, principal: anna, permission: read, resource: /project/456, consistent: true, want: true}

- name: a wildcard stands for one segment
  given:
    - {kind: grant, principal: anna, resource: /project/*/documents, permissions: [read]}
    - {kind: grant, principal: root, resource: /, permissions: [read]}
  steps:
    - &wildcard
      op: filter
      principal: anna
      permission: read
      resources: [/, /project/1, /project/1/documents/, /project/1/2/documents, /project/2/documents/7, /project/2/documents/7]
      want: [/project/1/documents/, /project/2/documents/7, /project/2/documents/7]
    - {<<: *wildcard, op: where}
    - {<<: *wildcard, op: where, below: /project/2, want: [/project/2/documents/7, /project/2/documents/7]}
    - {op: where, principal: root, permission: read, resources: [/, /a/b], want: [/, /a/b]}
    - {op: where, principal: nobody, permission: read, resources: [/, /a/b], want: []}
    - {op: filter, principal: anna, permission: read, resources: [], want: []}
    - {op: check_many, questions: [], want: []}

- name: a tenant's history has its own changes, and who made them
  given:
    - {kind: grant, principal: staff, resource: /ws/*, permissions: [read]}
  steps:
    - {op: tenant_history, scope: /ws/1, want: []}
    - op: apply
      on_behalf_of: ann
      reason: hidden
      changes:
        - {kind: create_scoped_group, name: "group:eng", scope: /ws/1}
        - {kind: grant, principal: ben, resource: /ws/10, permissions: [read]}
      want: a token
    - {op: apply, on_behalf_of: ann, changes: [{kind: add_members, name: "group:eng@/ws/1", members: [ben]}], want: a token}
    - {op: link, on_behalf_of: cat, changes: [{kind: link_resource, resource: /ws/1/a, parent: /ws/10/b}], want: a token}
    - op: tenant_history
      scope: /ws/1
      want:
        - &linked "/ws/1|cat|LINKED|LINK|||/ws/1/a|"
        - &joined "/ws/1|ann|GRANTED|MEMBERSHIP|ben|group:eng@/ws/1||"
        - &created "/ws/1|ann|CREATED|GROUP||group:eng@/ws/1||"
    - {op: tenant_history, scope: /ws/1, principal: ben, want: [*joined]}
    - {op: tenant_history, scope: /ws/1, on_behalf_of: cat, want: [*linked]}
    - {op: tenant_history, scope: /ws/1, resource: /ws/10, want: []}
    - {op: watch_tenant_history, scope: /ws/1, want: [*created, *joined, *linked]}
    - op: watch_tenant_history
      scope: /ws/*
      want: [*created, "/ws/10|ann|GRANTED|GRANT|ben||/ws/10|", *joined, *linked, "/ws/10|cat|LINKED|LINK||||/ws/10/b"]
    - {op: tenant_history, scope: /ws/*, fails: INVALID_RESOURCE_URI}
    - {op: tenant_history, scope: /ws/, fails: INVALID_TENANT}
    - {op: tenant_history, scope: "", fails: INVALID_TENANT}
    - {op: watch_tenant_history, scope: /ws/1, token: nonsense, fails: INVALID_POSITION}

- name: roles, and roles in roles
  given:
    - {kind: create_role, name: viewer, permissions: [read]}
    - {kind: create_role, name: editor, permissions: [write], roles: [viewer]}
    - {kind: grant, principal: anna, resource: /a, roles: [editor]}
  steps:
    - &editor
      op: check_many
      questions:
        - {principal: anna, permission: read, resource: /a}
        - {principal: anna, permission: write, resource: /a}
        - {principal: anna, permission: comment, resource: /a}
      want: [true, true, false]
    - {op: apply, changes: [{kind: create_permission, name: comment}, {kind: create_role, name: viewer, permissions: [comment]}], want: a token}
    - {<<: *editor, want: [false, true, true]}
    - {op: apply, changes: [{kind: create_role, name: viewer, roles: [editor]}], fails: ROLE_IN_ITSELF}
    - {op: apply, changes: [{kind: create_role, name: editor, permissions: [write]}], want: a token}
    - {<<: *editor, want: [false, true, false]}
    - {op: revoke, changes: [{kind: revoke, principal: anna, resource: /a, roles: [editor]}], want: a token}
    - {<<: *editor, want: [false, false, false]}

- name: groups, and those of an identity provider in every question
  given:
    - {kind: create_group, name: "group:staff"}
    - {kind: create_group, name: "group:design"}
    - {kind: add_members, name: "group:staff", members: ["group:design"]}
    - {kind: add_members, name: "group:design", members: [anna]}
    - {kind: grant, principal: "group:staff", resource: /staff, permissions: [read]}
    - {kind: grant, principal: "group:sales", resource: /sales, permissions: [read]}
  steps:
    - {op: check, principal: anna, permission: read, resource: /staff, want: true}
    - {op: check, principal: ben, permission: read, resource: /sales, want: false}
    - {op: check, principal: ben, groups: ["group:sales"], permission: read, resource: /sales, want: true}
    - {op: check, principal: ben, permission: read, resource: /sales, want: false}
    - {op: filter, principal: ben, groups: ["group:design"], permission: read, resources: [/staff, /sales], want: [/staff]}
    - {op: where, principal: anna, groups: ["group:sales"], permission: read, resources: [/staff, /sales, /x], want: [/staff, /sales]}
    - op: check_many
      questions:
        - {principal: ben, groups: ["group:sales"], permission: read, resource: /sales}
        - {principal: ben, permission: read, resource: /sales}
      want: [true, false]
    - {op: check, principal: ben, groups: [sales], permission: read, resource: /sales, fails: INVALID_NAME}
    - {op: apply, changes: [{kind: add_members, name: "group:design", members: ["group:staff"]}], fails: GROUP_IN_ITSELF}
    - {op: apply, changes: [{kind: add_members, name: "group:sales", members: [ben]}], fails: GROUP_NOT_FOUND}
    - {op: apply, changes: [{kind: remove_members, name: "group:design", members: [anna]}], want: a token}
    - {op: check, principal: anna, permission: read, resource: /staff, want: false}

- name: everyone, and closed resources
  given:
    - {kind: grant, everyone: true, resource: /public, permissions: [read]}
    - {kind: grant, principal: anna, resource: /, permissions: [read]}
    - {kind: close_resource, resource: /public/board}
    - {kind: close_resource, resource: /public/board/minutes/secret}
    - {kind: grant, principal: ben, resource: /public/board/minutes, permissions: [read]}
    - {kind: grant, principal: carl, resource: /*/board, permissions: [read]}
  steps:
    - &closed
      op: filter
      everyone: true
      permission: read
      resources: [/x/board, /public/1, /public/board, /public/board/minutes/1, /public/board/minutes/secret/1, /public/boards]
      want: [/public/1, /public/boards]
    - {<<: *closed, op: where}
    - {<<: *closed, op: where, everyone: false, principal: anna, want: [/x/board, /public/1, /public/boards]}
    - {<<: *closed, op: where, everyone: false, principal: ben, want: [/public/1, /public/board/minutes/1, /public/boards]}
    - {<<: *closed, op: where, everyone: false, principal: carl, want: [/x/board, /public/1, /public/boards]}
    - {op: check, permission: read, resource: /public/1, fails: INVALID_NAME}
    - {op: grant, changes: [{kind: grant, resource: /private, permissions: [read]}], fails: INVALID_NAME}
    - {op: apply, changes: [{kind: open_resource, resource: /public/board}], want: a token}
    - {<<: *closed, want: [/public/1, /public/board, /public/board/minutes/1, /public/boards]}

- name: actors, and stops
  given:
    - {kind: grant, principal: anna, resource: /invoices, permissions: [pay]}
    - {kind: grant, principal: agent, resource: /*/7, permissions: [pay]}
    - {kind: grant, principal: "group:all", resource: /, permissions: [pay]}
  steps:
    - &acting {op: filter, principal: anna, actor: agent, permission: pay, resources: [/invoices/7, /invoices/8, /orders/7], want: [/invoices/7]}
    - {<<: *acting, op: where}
    - {<<: *acting, groups: ["group:all"], want: [/invoices/7, /orders/7]}
    - {op: check, principal: anna, permission: pay, resource: /invoices/8, want: true}
    - {op: check, principal: anna, actor: agent, permission: pay, resource: /invoices/8, want: false}
    - {op: apply, changes: [{kind: stop_principal, principal: agent}], everywhere: true, want: a token}
    - {<<: *acting, want: []}
    - {<<: *acting, op: where, want: []}
    - {op: apply, changes: [{kind: start_principal, principal: agent}], want: a token}
    - *acting

- name: conditions
  given:
    - {kind: create_role, name: refunder, permissions: [refund]}
    - {kind: set_role_conditions, name: refunder, conditions: [amount <= 500, "region in eu, us"]}
    - {kind: grant, principal: anna, resource: /shop, roles: [refunder]}
  steps:
    - &refund {op: check, principal: anna, permission: refund, resource: /shop/1, values: {amount: "500.00", region: eu}, want: true}
    - {<<: *refund, values: {amount: "500.00000000000000000000000000000000001", region: eu}, want: false}
    - {<<: *refund, values: {amount: "-7", region: us}, want: true}
    - {<<: *refund, values: {amount: "1e2", region: eu}, want: false}
    - {<<: *refund, values: {amount: "١", region: eu}, want: false}
    - {<<: *refund, values: {amount: "1\n", region: eu}, want: false}
    - {<<: *refund, values: {amount: "1", region: EU}, want: false}
    - {<<: *refund, values: {}, want: false}
    - {op: where, principal: anna, permission: refund, values: {amount: "1", region: eu}, resources: [/shop/1], want: [/shop/1]}
    - {op: where, principal: anna, permission: refund, resources: [/shop/1], want: []}
    - {op: apply, changes: [{kind: set_role_conditions, name: refunder, conditions: [amount <> 5]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: refunder}], want: a token}
    - {<<: *refund, values: {}, want: true}

- name: conditions on the principal and on two values, in included roles
  given:
    - {kind: create_role, name: author, permissions: [read]}
    - {kind: set_role_conditions, name: author, conditions: [author is principal]}
    - {kind: create_role, name: member, roles: [author]}
    - {kind: grant, everyone: true, resource: /docs, roles: [member]}
  steps:
    - &own {op: check, principal: anna, permission: read, resource: /docs/1, values: {author: anna}, want: true}
    - {<<: *own, principal: ben, want: false}
    - {<<: *own, actor: agent}
    - {<<: *own, principal: ben, actor: anna, want: false}
    - &anonymous {op: check, everyone: true, permission: read, resource: /docs/1, values: {author: ""}, want: false}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [author is not principal]}], want: a token}
    - {<<: *own, want: false}
    - {<<: *own, principal: ben}
    - {<<: *own, values: {}, want: false}
    - {<<: *anonymous, values: {author: anna}}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [a < $b, a > 1, c != w, "c not in x, z"]}], want: a token}
    - {<<: *own, values: {a: "9", b: "10", c: ""}}
    - {<<: *own, values: {a: "10.0", b: "10", c: ""}, want: false}
    - {<<: *own, values: {a: "1", b: "10", c: ""}, want: false}
    - {<<: *own, values: {a: "9", b: ten, c: ""}, want: false}
    - {<<: *own, values: {a: "9", b: "10", c: z}, want: false}
    - {<<: *own, values: {a: "9", b: "10"}, want: false}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [a is $b, a is not $c]}], want: a token}
    - {<<: *own, values: {a: x, b: x, c: z}}
    - {<<: *own, values: {a: x, b: x, c: x}, want: false}
    - {<<: *own, values: {a: x, b: x}, want: false}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [author = $principal]}], fails: AMBIGUOUS_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: ['author = "$principal"']}], want: a token}
    - {<<: *own, want: false}
    - {<<: *own, values: {author: $principal}}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [status is published]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: author, conditions: [a != $b]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: create_role, name: member, permissions: [read], roles: [author]}], want: a token}
    - *own

- name: changes are made together, and once
  given:
    - {kind: create_role, name: viewer, permissions: [read]}
  steps:
    - op: apply
      changes:
        - {kind: grant, principal: anna, resource: /a, roles: [viewer]}
        - {kind: grant, principal: anna, resource: /b, roles: [vewer]}
      fails: ROLE_NOT_FOUND
      metadata: {change: "2"}
    - &anna {op: check, principal: anna, permission: read, resource: /a, want: false}
    - &once {op: grant, changes: [{kind: grant, principal: anna, resource: /a, roles: [viewer]}], request_id: first, reason: "neu: Müller", on_behalf_of: Zoë, want: a token}
    - {op: token, want: a token}
    - {<<: *anna, token: last, want: true}
    - {op: revoke, changes: [{kind: revoke, principal: anna, resource: /a, roles: [viewer]}], want: a token}
    - *once
    - *anna
    - {<<: *anna, token: last}
    - {op: grant, changes: [{kind: grant, principal: ben, resource: /a, roles: [viewer]}], request_id: first, fails: REQUEST_ID_REUSED}
    - {op: grant, changes: [{kind: grant, principal: anna, resource: /a, permissions: [unknown]}], fails: PERMISSION_NOT_FOUND}
    - {op: check, principal: anna, permission: read, resource: /a, token: nonsense, fails: INVALID_REVISION_TOKEN}
    - *anna

- name: access that ends
  given:
    - {kind: grant, principal: anna, resource: /a, permissions: [read], until: "2060-01-01T00:00:00Z"}
  steps:
    - {op: check, principal: anna, permission: read, resource: /a, want: true}
    - {op: grant, changes: [{kind: grant, principal: ben, resource: /a, permissions: [read], until: "2020-01-01T00:00:00Z"}], fails: INVALID_END}
    - {op: check, principal: ben, permission: read, resource: /a, want: false}

- name: somebody leaves, and something moves or is gone
  given:
    - {kind: create_group, name: "group:staff"}
    - {kind: add_members, name: "group:staff", members: [a/b c+d%2F]}
    - {kind: grant, principal: "group:staff", resource: /staff, permissions: [read]}
    - {kind: grant, principal: a/b c+d%2F, resource: /own, permissions: [read]}
    - {kind: grant, principal: "..", resource: /own, permissions: [read]}
    - {kind: grant, principal: ben, resource: /a&b +c/1, permissions: [read]}
    - {kind: grant, principal: ben, resource: /a&b +cd, permissions: [read]}
  steps:
    - {op: remove_principal, principal: a/b c+d%2F, want: a token}
    - {op: filter, principal: a/b c+d%2F, permission: read, resources: [/staff, /own], want: []}
    - {op: remove_principal, principal: "..", want: a token}
    - {op: check, principal: "..", permission: read, resource: /own, want: false}
    - {op: move_resource, resource: /a&b +c, to: /x y+z, want: a token}
    - &moved {op: filter, principal: ben, permission: read, resources: [/a&b +c/1, /a&b +cd, /x y+z/1], want: [/a&b +cd, /x y+z/1]}
    - {op: remove_resource, resource: /x y+z, want: a token}
    - {<<: *moved, want: [/a&b +cd]}

- name: names are text
  given:
    - {kind: create_role, name: __proto__, permissions: [constructor]}
    - {kind: grant, principal: Zoë 🙂, resource: /Kunden/Müller & Söhne/100%, roles: [__proto__]}
    - {kind: grant, principal: a, resource: /b, permissions: [constructor]}
  steps:
    - {op: check, principal: Zoë 🙂, permission: constructor, resource: /Kunden/Müller & Söhne/100%/1, want: true}
    - {op: where, principal: Zoë 🙂, permission: constructor, resources: [/Kunden/Müller & Söhne/100%, /Kunden/Müller & Söhne/1000], want: [/Kunden/Müller & Söhne/100%]}
    - {op: check, principal: constructor, permission: toString, resource: /b, want: false}
    - {op: resource, names: [files, a/b, "*", 100%, "%2F", Zoë], want: /files/a%2Fb/%2A/100%25/%252F/Zoë}
    - {op: resource, names: [files, ""], fails: INVALID_RESOURCE_URI}
    - {op: resource, names: [files, ".."], fails: INVALID_RESOURCE_URI}
    - {op: resource, names: [".", files], fails: INVALID_RESOURCE_URI}

- name: what is no resource
  given:
    - {kind: grant, principal: anna, resource: /, permissions: [read]}
  steps:
    - &invalid {op: check, principal: anna, permission: read, resource: a, fails: INVALID_RESOURCE_URI}
    - {<<: *invalid, resource: ""}
    - {<<: *invalid, resource: //}
    - {<<: *invalid, resource: /a//b}
    - {<<: *invalid, resource: /a/../b}
    - {<<: *invalid, resource: /a/*}
    - {<<: *invalid, resource: /a*}
    - {<<: *invalid, resource: "/a\nb"}
    - {<<: *invalid, op: filter, resources: [/a, b]}
    - {op: check_many, questions: [{principal: anna, permission: read, resource: /a}, {principal: anna, permission: read, resource: b}], fails: INVALID_RESOURCE_URI, metadata: {question: "1"}}
    - {op: where, principal: anna, permission: read, resources: [/a, b, /a/../b, /a//b, "", /a/*], want: [/a], not_stubs: true}
    - {op: where, principal: anna, permission: unknown, fails: PERMISSION_NOT_FOUND}
    # To a node, no permission in a list means any.
    - {op: where, principal: anna, permission: "", resources: [/a], fails: INCOMPLETE_REQUEST, not_stubs: true}
    - {op: grant, changes: [{kind: grant, principal: anna, resource: /a*, permissions: [read]}], fails: INVALID_RESOURCE_URI}

- name: a full name cannot select another scope
  steps:
    - &full {op: scoped_name, name: reviewer, scope: /ws/1, want: reviewer@/ws/1}
    - {<<: *full, name: "group:a@b", scope: /ws/a@/Zoë %2F, want: "group:a@b@/ws/a@/Zoë %2F"}
    - &badName {op: scoped_name, name: x@/ws/2, scope: /ws/1, fails: INVALID_NAME}
    - {<<: *badName, name: a/b}
    - {<<: *badName, name: ""}
    - &badScope {op: scoped_name, name: reviewer, scope: "", fails: INVALID_SCOPE}
    - {<<: *badScope, scope: /}
    - {<<: *badScope, scope: /ws/}
    - {<<: *badScope, scope: ws/1, fails: INVALID_RESOURCE_URI}
    - {<<: *badScope, scope: /ws/*, fails: INVALID_RESOURCE_URI}
    - {<<: *badScope, scope: /ws/1/../2, fails: INVALID_RESOURCE_URI}
    - {<<: *badScope, scope: /ws//1, fails: INVALID_RESOURCE_URI}

- name: each tenant has its own roles and groups
  given: &tenants
    - {kind: create_role, name: viewer, permissions: [read]}
    - {kind: create_group, name: "group:support"}
    - {kind: create_scoped_role, name: reviewer, scope: /ws/1, description: Comments, permissions: [comment], roles: [viewer]}
    - {kind: create_scoped_role, name: reviewer, scope: /ws/10, permissions: [write]}
    - {kind: create_scoped_role, name: lead, scope: /ws/1/docs, permissions: [write, approve], roles: [viewer, reviewer@/ws/1]}
    - {kind: create_scoped_group, name: "group:eng", scope: /ws/1, description: Engineers}
    - {kind: create_scoped_group, name: "group:eng", scope: /ws/10}
    - {kind: create_scoped_group, name: "group:authors", scope: /ws/1/docs}
    - {kind: add_members, name: "group:eng@/ws/1", members: [anna, ben, "group:support"]}
    - {kind: add_members, name: "group:eng@/ws/10", members: [anna]}
    - {kind: add_members, name: "group:authors@/ws/1/docs", members: ["group:eng@/ws/1"]}
    - {kind: add_members, name: "group:support", members: [carl]}
    - {kind: grant, principal: "group:eng@/ws/1", resource: /ws/1, roles: [reviewer@/ws/1]}
    - {kind: grant, principal: "group:eng@/ws/10", resource: /ws/10, roles: [reviewer@/ws/10]}
    - {kind: grant, principal: "group:authors@/ws/1/docs", resource: /ws/1/docs, roles: [lead@/ws/1/docs]}
  steps:
    - &everywhere {op: filter, principal: anna, permission: read, resources: [/ws/1, /ws/1/docs, /ws/10], want: [/ws/1, /ws/1/docs]}
    - {<<: *everywhere, permission: write, want: [/ws/1/docs, /ws/10]}
    - {<<: *everywhere, principal: dora, groups: ["group:eng@/ws/10"], permission: write, want: [/ws/10]}
    - op: scoped_roles
      scope: /ws/1
      want:
        - {name: reviewer@/ws/1, local_name: reviewer, scope: /ws/1, description: Comments, permissions: [comment], roles: [viewer]}
        - {name: lead@/ws/1/docs, local_name: lead, scope: /ws/1/docs, permissions: [approve, write], roles: [reviewer@/ws/1, viewer]}
    - {op: apply, changes: [{kind: create_scoped_group, name: "group:a", scope: /ws/1-b/}], want: a token}
    - op: scoped_groups
      scope: /
      token: last
      want:
        - {name: "group:eng@/ws/1", local_name: "group:eng", scope: /ws/1, description: Engineers}
        - {name: "group:authors@/ws/1/docs", local_name: "group:authors", scope: /ws/1/docs}
        - {name: "group:a@/ws/1-b", local_name: "group:a", scope: /ws/1-b}
        - {name: "group:eng@/ws/10", local_name: "group:eng", scope: /ws/10}
    - {op: apply, changes: [{kind: create_scoped_role, name: reviewer, scope: /ws/10, description: Reads, roles: [viewer]}], want: a token}
    - op: scoped_roles
      scope: /ws/10
      consistent: true
      want: [{name: reviewer@/ws/10, local_name: reviewer, scope: /ws/10, description: Reads, roles: [viewer]}]
    - {<<: *everywhere, want: [/ws/1, /ws/1/docs, /ws/10]}
    - {op: scoped_roles, scope: /ws/2, want: []}
    - {op: scoped_roles, scope: "", fails: INVALID_SCOPE}
    - {op: scoped_groups, scope: /ws/*, fails: INVALID_RESOURCE_URI}
    # A short name is never resolved.
    - {op: grant, changes: [{kind: grant, principal: dora, resource: /ws/1, roles: [reviewer]}], fails: ROLE_NOT_FOUND}

- name: nothing is used outside its scope
  given: *tenants
  steps:
    - &outside {op: apply, changes: [{kind: grant, principal: dora, resource: /ws/10, roles: [reviewer@/ws/1]}], fails: OUTSIDE_SCOPE}
    - {<<: *outside, changes: [{kind: grant, principal: dora, resource: /ws, roles: [reviewer@/ws/1]}]}
    - {<<: *outside, changes: [{kind: grant, everyone: true, resource: /ws/*, roles: [reviewer@/ws/1]}]}
    - {<<: *outside, changes: [{kind: grant, principal: "group:eng@/ws/1", resource: /, permissions: [read]}]}
    - {<<: *outside, changes: [{kind: grant, principal: "group:never-created@/ws/1", resource: /ws/10, permissions: [read]}]}
    - {<<: *outside, changes: [{kind: create_role, name: auditor, roles: [reviewer@/ws/1]}]}
    - {<<: *outside, changes: [{kind: create_scoped_role, name: auditor, scope: /ws/10, roles: [reviewer@/ws/1]}]}
    - {<<: *outside, changes: [{kind: create_scoped_role, name: auditor, scope: /ws/1, roles: [lead@/ws/1/docs]}]}
    - {<<: *outside, changes: [{kind: add_members, name: "group:support", members: ["group:eng@/ws/10"]}]}
    - {<<: *outside, changes: [{kind: add_members, name: "group:eng@/ws/10", members: ["group:eng@/ws/1"]}]}
    - {op: grant, changes: [{kind: grant, principal: dora, resource: /ws/1/*/7, roles: [reviewer@/ws/1]}], want: a token}
    - {op: revoke, changes: [{kind: revoke, principal: dora, resource: /ws/10, roles: [reviewer@/ws/1]}], want: a token}
    # Only groups have a scope.
    - {op: grant, changes: [{kind: grant, principal: dora@/ws/1, resource: /ws/10, permissions: [read]}], want: a token}
    - {op: apply, changes: [{kind: add_members, name: "group:support", members: [dora@/ws/1]}], want: a token}
    - &badlyScoped {op: apply, changes: [{kind: create_scoped_role, name: x, scope: ""}], fails: INVALID_SCOPE}
    - {<<: *badlyScoped, changes: [{kind: create_scoped_group, name: "group:x", scope: /}]}
    - {<<: *badlyScoped, changes: [{kind: create_scoped_role, name: x, scope: /ws/*}], fails: INVALID_RESOURCE_URI}
    - &badlyNamed {op: apply, changes: [{kind: create_scoped_role, name: x@/ws/10, scope: /ws/1}], fails: INVALID_NAME}
    - {<<: *badlyNamed, changes: [{kind: create_scoped_role, name: "", scope: /ws/1}]}
    - {<<: *badlyNamed, changes: [{kind: create_scoped_group, name: eng, scope: /ws/1}]}
    - {<<: *badlyNamed, changes: [{kind: create_scoped_group, name: "group:", scope: /ws/1}]}
    - {<<: *badlyNamed, changes: [{kind: create_role, name: x@/ws/1/}]}
    - {<<: *badlyNamed, changes: [{kind: create_role, name: dev/ops@/ws/1}]}
    - {<<: *badlyNamed, changes: [{kind: create_group, name: "group:x@/ws/*"}]}

- name: a project opts in to scopes
  given:
    - {kind: create_role, name: viewer, permissions: [read]}
  steps:
    - &group {op: grant, changes: [{kind: grant, principal: "group:eng@/ws/1", resource: /ws/2, roles: [viewer]}], want: a token}
    - &optIn {op: apply, changes: [{kind: create_scoped_role, name: reviewer, scope: /ws/1}], fails: SCOPED_NAME_IN_USE}
    - {op: remove_resource, resource: /ws/2, want: a token}
    # A transaction that fails does not opt in.
    - op: apply
      changes: [{kind: create_scoped_group, name: "group:a", scope: /ws/1}, {kind: create_role, name: x, roles: [unknown]}]
      fails: ROLE_NOT_FOUND
    - *group
    - {op: remove_resource, resource: /ws/2, want: a token}
    - {<<: *optIn, fails: "", want: a token}
    - {op: apply, changes: [{kind: create_role, name: lead@/ws/1}], want: a token}
    - op: scoped_roles
      scope: /ws
      want: [{name: lead@/ws/1, local_name: lead, scope: /ws/1}, {name: reviewer@/ws/1, local_name: reviewer, scope: /ws/1}]
    # It stays on without any scoped role or group.
    - {op: remove_resource, resource: /ws, want: a token}
    - {<<: *group, want: null, fails: OUTSIDE_SCOPE}

- name: until a project opts in, a full name is plain text
  given:
    - {kind: create_role, name: reviewer@/ws/1, permissions: [read]}
    - {kind: create_group, name: "group:eng@/ws/1"}
    - {kind: add_members, name: "group:eng@/ws/1", members: [anna]}
    - {kind: grant, principal: "group:eng@/ws/1", resource: /ws/2, roles: [reviewer@/ws/1]}
  steps:
    - {op: scoped_roles, scope: /, want: []}
    - {op: scoped_groups, scope: /ws/1, want: []}
    - {op: move_resource, resource: /ws/1, to: /ws/3, want: a token}
    - {op: remove_principal_from_resource, principal: anna, resource: /ws/1, want: a token}
    - {op: remove_resource, resource: /ws/1, want: a token}
    - {op: check, principal: anna, permission: read, resource: /ws/2, want: true}
    - {op: apply, changes: [{kind: create_scoped_group, name: "group:a", scope: /ws/5}], fails: SCOPED_NAME_IN_USE}

- name: a principal is removed from one tenant
  given: *tenants
  steps:
    - op: apply
      changes:
        - {kind: add_members, name: "group:support", members: [ben]}
        - {kind: grant, principal: anna, resource: /ws/1/a, permissions: [approve]}
        - {kind: grant, principal: anna, resource: /ws/10, permissions: [approve]}
        - {kind: grant, principal: anna, resource: /ws/*/shared, permissions: [approve]}
      want: a token
    - {op: remove_principal_from_resource, principal: anna, resource: /ws/1, reason: left the team, want: a token}
    - {op: filter, principal: anna, permission: approve, resources: [/ws/1/a, /ws/1/docs, /ws/1/shared, /ws/10], want: [/ws/1/shared, /ws/10]}
    - {op: filter, principal: anna, permission: write, resources: [/ws/1/docs, /ws/10], want: [/ws/10]}
    # Ben stays in an unscoped group that has access.
    - {op: remove_principal_from_resource, principal: ben, resource: /ws/1, want: a token}
    - {op: check, principal: ben, permission: read, resource: /ws/1, want: true}
    - op: apply
      changes:
        - {kind: remove_principal_from_resource, principal: anna, resource: /ws/10}
        - {kind: grant, principal: anna, resource: /ws/10, roles: [viewer]}
      want: a token
    - op: check_many
      questions: [{principal: anna, permission: write, resource: /ws/10}, {principal: anna, permission: read, resource: /ws/10}]
      want: [false, true]
    - {op: remove_principal_from_resource, principal: anna, resource: /, fails: INVALID_SCOPE}
    - {op: remove_principal_from_resource, principal: anna, resource: "", fails: INVALID_RESOURCE_URI}
    - {op: remove_principal_from_resource, principal: anna, resource: /ws/*, fails: INVALID_RESOURCE_URI}
    - {op: remove_principal_from_resource, principal: "group:support", resource: /ws/1, fails: INVALID_NAME}
    - {op: check, principal: anna, permission: read, resource: /ws/10, want: true}

- name: a scope is deleted with its resource, and never moves
  given: *tenants
  steps:
    - {op: move_resource, resource: /ws/1, to: /ws/2, fails: MOVE_OF_SCOPE}
    - {op: move_resource, resource: /ws, to: /archive, fails: MOVE_OF_SCOPE}
    - {op: grant, changes: [{kind: grant, principal: dora, resource: /ws/1/a, roles: [reviewer@/ws/1]}], want: a token}
    - {op: move_resource, resource: /ws/1/a, to: /ws/10/a, fails: OUTSIDE_SCOPE}
    - {op: move_resource, resource: /ws/1/a, to: /ws/1/b, want: a token}
    - {op: filter, principal: dora, permission: read, resources: [/ws/1/a, /ws/1/b, /ws/10/a], want: [/ws/1/b]}
    - {op: remove_resource, resource: /ws/1, want: a token}
    - {op: scoped_roles, scope: /, want: [{name: reviewer@/ws/10, local_name: reviewer, scope: /ws/10, permissions: [write]}]}
    - {op: scoped_groups, scope: /, want: [{name: "group:eng@/ws/10", local_name: "group:eng", scope: /ws/10}]}
    - {op: grant, changes: [{kind: grant, principal: dora, resource: /ws/1, roles: [reviewer@/ws/1]}], fails: ROLE_NOT_FOUND}
    # A new tenant at the same path starts without members.
    - op: apply
      changes:
        - {kind: create_scoped_group, name: "group:eng", scope: /ws/1}
        - {kind: grant, principal: "group:eng@/ws/1", resource: /ws/1, permissions: [write]}
      want: a token
    - {op: filter, principal: anna, permission: write, resources: [/ws/1, /ws/10], want: [/ws/10]}
    - {op: check, principal: carl, permission: write, resource: /ws/1, want: false}

- name: a scope is text in a query
  given:
    - {kind: create_scoped_group, name: "group:a&b", scope: "/ws/a+b &scope=?#%2F Zoë"}
    - {kind: create_scoped_group, name: "group:other", scope: /ws/a b}
  steps:
    - op: scoped_groups
      scope: "/ws/a+b &scope=?#%2F Zoë"
      want: [{name: "group:a&b@/ws/a+b &scope=?#%2F Zoë", local_name: "group:a&b", scope: "/ws/a+b &scope=?#%2F Zoë"}]
    - {op: scoped_groups, scope: /ws/a+b, want: []}

- name: a linked resource inherits from its parents
  given: &folders
    - {kind: grant, principal: anna, resource: /folder/1, permissions: [read]}
    - {kind: grant, principal: agent, resource: /*/2, permissions: [read]}
    - {kind: link_resource, resource: /folder/2, parent: /folder/1}
    - {kind: link_resource, resource: /folder/3/, parent: /folder/2/inbox/}
    - {kind: set_display_name, resource: /folder/2, name: Salaries}
  steps:
    - &inherited
      op: filter
      principal: anna
      permission: read
      resources: [/folder/1, /folder/2, /folder/3/a, /folder/30]
      want: [/folder/1, /folder/2, /folder/3/a]
    - {<<: *inherited, op: where}
    - {<<: *inherited, op: where, below: /folder/3/a, want: [/folder/3/a]}
    - {<<: *inherited, op: where, actor: agent, want: [/folder/2, /folder/3/a]}
    - {op: apply, changes: [{kind: close_resource, resource: /folder/2}], want: a token}
    - {<<: *inherited, want: [/folder/1]}
    - {op: describe_resources, resources: [/folder/2/, /a], want: [[/folder/2, Salaries, [/folder/1], true], [/a, "", [], false]]}
    - {op: link, changes: [{kind: link_resource, resource: /folder/1, parent: /folder/3}], fails: LINK_CYCLE}
    - {op: link, changes: &move [{kind: link_resource, resource: /folder/3, parent: /folder/1, previous: /folder/2/inbox}], want: a token}
    - {op: link, changes: *move, fails: LINK_NOT_FOUND}
    - {<<: *inherited, want: [/folder/1, /folder/3/a]}
    - {op: linked_children, resource: /folder/1, want: [/folder/2, /folder/3]}
    - {op: linked_children, resource: /folder, want: []}
    - &unlink {op: unlink, changes: [{kind: unlink_resource, resource: /folder/3, parent: /folder/1}], want: a token}
    - *unlink
    - {<<: *inherited, want: [/folder/1]}

- &parents
  name: parents in a request count only for that request
  given: *folders
  steps:
    - &document {op: check, principal: anna, permission: read, resource: /doc/7, want: false}
    - {<<: *document, parents: [/folder/3], want: true}
    - *document
    - {<<: *document, parents: [/folder/4]}
    - {<<: *document, parents: [/folder/4], links: [{resource: /folder/4, parent: /folder/3}], want: true}
    - {<<: *document, parents: [/folder/4], links: [{resource: /folder/5, parent: /folder/3}]}
    - {<<: *document, parents: [/folder/4], links: [{resource: /folder/4, parent: /doc/7}]}
    - &documents {op: filter, principal: anna, permission: read, resources: [/doc/7, /doc/8], want: []}
    - {<<: *documents, parents: [/folder/3], want: [/doc/7, /doc/8]}
    - {<<: *documents, links: [{resource: /doc/8, parent: /folder/3}], want: [/doc/8]}
    - {<<: *documents, op: where, links: [{resource: /doc/8, parent: /folder/3}], want: [/doc/8]}
    - op: check_many
      questions:
        - {principal: anna, permission: read, resource: /doc/9, parents: [/folder/2]}
        - {principal: anna, permission: read, resource: /doc/9}
      want: [true, false]

# Every other case runs with a cache.
- {<<: *parents, name: caching makes no difference to parents}

- name: invalid links
  given: *folders
  steps:
    - {op: link, changes: [{kind: link_resource, resource: /a, parent: /a/b}], fails: LINK_CYCLE}
    - {op: link, changes: [{kind: link_resource, resource: /a, parent: /}], fails: INVALID_LINK}
    - {op: link, changes: [{kind: link_resource, resource: /a}], fails: INVALID_LINK}
    - {op: link, changes: [{kind: link_resource, resource: /a, parent: /b/*}], fails: INVALID_RESOURCE_URI}
    - {op: unlink, changes: [{kind: unlink_resource, resource: /, parent: /a}], fails: INVALID_LINK}
    - op: apply
      changes: [{kind: link_resource, resource: /a, parent: /b}, {kind: link_resource, resource: /b, parent: /a}]
      fails: LINK_CYCLE
      metadata: {change: "2"}
    - {op: linked_children, resource: /b, want: []}
    - {op: linked_children, resource: b, fails: INVALID_RESOURCE_URI}
    - {op: describe_resources, resources: [/*], fails: INVALID_RESOURCE_URI}
    - {op: check, principal: anna, permission: read, resource: /a, parents: [""], fails: INVALID_LINK}
    - {op: check, principal: anna, permission: read, resource: /a, parents: [/folder/*], fails: INVALID_RESOURCE_URI}
    - {op: where, principal: anna, permission: read, below: /a, parents: [/folder/1], fails: INVALID_LINK}

- &passes
  name: limited links for the holders of a pass all apply
  given:
    - {kind: create_group, name: "group:hr"}
    - {kind: add_members, name: "group:hr", members: [anna, ben]}
    - {kind: grant, everyone: true, resource: /space, permissions: [read]}
    - {kind: put_link, resource: /page/1, parent: /space, holders_of: pass}
    - {kind: link_resource, resource: /page/2, parent: /page/1}
    - {kind: put_link, resource: /page/3, parent: /page/2, holders_of: pass}
    - {kind: grant, principal: "group:hr", resource: /page/1, permissions: [pass]}
    - {kind: grant, principal: anna, resource: /page/3, permissions: [pass]}
    - {kind: grant, principal: carl, resource: /page/3, permissions: [pass]}
  steps:
    - &pages {op: filter, principal: anna, permission: read, resources: [/page/1, /page/2, /page/3], want: [/page/1, /page/2, /page/3]}
    - {<<: *pages, principal: ben, want: [/page/1, /page/2]}
    - {<<: *pages, principal: ben, op: where, want: [/page/1, /page/2]}
    - {<<: *pages, principal: carl, want: []}
    - {<<: *pages, actor: ben, want: [/page/1, /page/2]}
    - {op: check, principal: ben, permission: read, resource: /comment, parents: [/page/2], want: true}
    - {op: check, principal: ben, permission: read, resource: /comment, parents: [/page/3], want: false}
    - {op: list_filter, principal: ben, permission: read, resource: "/comment/{id:int}", parents: ["/page/{page:int}"], want: ["1", "2"]}
    - &why {op: explain_links, principal: anna, permission: read, resource: /page/2, want: ["/page/2|/page/1|||", "/page/1|/space|pass||"]}
    - {<<: *why, principal: carl, resource: /page/3, want: ["PASS_MISSING|/page/1|/space|pass", "/page/1|/space|pass||", "true"]}
    - {op: revoke, changes: [{kind: revoke, principal: "group:hr", resource: /page/1, permissions: [pass]}], want: a token}
    - {<<: *pages, want: []}
    - op: put_link
      changes: &lift [{kind: put_link, resource: /page/1, parent: /space, replaces: {parent: /space, holders_of: pass}}]
      want: a token
    - {op: put_link, changes: *lift, fails: LINK_NOT_FOUND}
    - {<<: *pages, principal: carl}

- {<<: *passes, name: caching makes no difference to limited links}

- name: limited links pass on at most a role
  given: &shares
    - {kind: create_role, name: viewer, permissions: [read]}
    - {kind: create_role, name: editor, permissions: [write], roles: [viewer]}
    - {kind: grant, principal: anna, resource: /ws/1/team, permissions: [read, write, share]}
    - {kind: put_link, resource: /ws/1/space, parent: /ws/1/team, up_to: viewer}
  steps:
    - &shared
      op: check_many
      questions:
        - {principal: anna, permission: read, resource: /ws/1/space/page}
        - {principal: anna, permission: write, resource: /ws/1/space/page}
        - {principal: anna, permission: share, resource: /ws/1/space/page}
      want: [true, false, false]
    - op: explain_links
      principal: anna
      permission: write
      resource: /ws/1/space
      want: ["ROLE_LIMIT|/ws/1/space|/ws/1/team|", "/ws/1/space|/ws/1/team||viewer|", "false"]
    - op: put_link
      on_behalf_of: ann
      changes: [{kind: put_link, resource: /ws/1/space, parent: /ws/1/team, up_to: editor, holders_of: pass}]
      fails: PERMISSION_NOT_FOUND
    - op: put_link
      on_behalf_of: ann
      changes: [{kind: put_link, resource: /ws/1/space, parent: /ws/1/team, up_to: editor}]
      want: a token
    - {<<: *shared, want: [true, true, false]}
    - {op: tenant_history, scope: /ws/1, on_behalf_of: ann, want: ["/ws/1|ann|LINKED|LIMITED_LINK|||/ws/1/space|/ws/1/team||editor"]}
    - {op: put_link, changes: [{kind: put_link, resource: /ws/1/space, parent: /ws/1/team}], fails: LINK_LIMITED}
    - op: apply
      changes:
        - {kind: put_link, resource: /ws/1/space, parent: /ws/1/team, replaces: {parent: /ws/1/team, up_to: editor}}
        - {kind: put_link, resource: /ws/1/space, parent: /ws/1/team, up_to: editor}
      want: a token
    - {<<: *shared, want: [true, true, true]}
    - {op: delete_link, changes: [{kind: delete_link, resource: /ws/1/space, parent: /ws/1/team}], want: a token}
    - {<<: *shared, want: [true, true, false]}
    - &deleteEditor
      op: delete_link
      changes: [{kind: delete_link, resource: /ws/1/space, parent: /ws/1/team, up_to: editor}]
      want: a token
    - *deleteEditor
    - *shared
    - op: apply
      changes:
        - {kind: put_link, resource: /ws/1/space, parent: /ws/1/team, up_to: editor, replaces: {parent: /ws/1/team, up_to: viewer}}
        - {kind: put_link, resource: /ws/1/space, parent: /ws/1/team, holders_of: share}
      want: a token
    - {op: links_from, resource: /ws/1/space, want: ["/ws/1/space|/ws/1/team||editor|", "/ws/1/space|/ws/1/team|share||"]}
    - {op: unlink, changes: [{kind: unlink_resource, resource: /ws/1/space, parent: /ws/1/team}], want: a token}
    - {<<: *shared, want: [false, false, false]}
    - {op: links_to, resource: /ws/1/team, want: []}

- name: limited links and those that expire are never listed as plain ones
  given:
    - {kind: create_role, name: viewer, permissions: [read]}
    - {kind: put_link, resource: /a, parent: /p, until: "2099-01-01T00:00:00Z"}
    - {kind: put_link, resource: /a, parent: /q}
    - {kind: put_link, resource: /b, parent: /p, holders_of: pass, up_to: viewer, until: "2099-01-01T00:00:00Z"}
    - {kind: link_resource, resource: /c, parent: /p}
  steps:
    - {op: linked_children, resource: /p, want: [/c]}
    - {op: describe_resources, resources: [/a], want: [[/a, "", [/q], false, "/a|/p|||2099-01-01"]]}
    - {op: links_from, resource: /a, want: ["/a|/p|||2099-01-01", "/a|/q|||"]}
    - {op: links_to, resource: /p, want: ["/a|/p|||2099-01-01", "/b|/p|pass|viewer|2099-01-01", "/c|/p|||"]}
    - {op: link, changes: [{kind: link_resource, resource: /a, parent: /r, previous: /p}], fails: LINK_LIMITED}
    - op: apply
      changes:
        - {kind: put_link, resource: /a, parent: /r, replaces: {parent: /p}}
        - {kind: put_link, resource: /b, parent: /p, holders_of: pass, up_to: viewer, until: "2098-01-01T00:00:00Z"}
      want: a token
    - {op: links_to, resource: /r, want: ["/a|/r|||2099-01-01"]}
    - {op: links_from, resource: /b, want: ["/b|/p|pass|viewer|2099-01-01"]}
    - op: delete_link
      changes: [{kind: delete_link, resource: /b, parent: /p, holders_of: pass, up_to: viewer, at: "2097-01-01T00:00:00Z"}]
      want: a token
    - {op: delete_link, changes: [{kind: delete_link, resource: /c, parent: /p, at: "2096-01-01T00:00:00Z"}], want: a token}
    - {op: links_to, resource: /p, want: ["/b|/p|pass|viewer|2097-01-01", "/c|/p|||2096-01-01"]}
    - {op: linked_children, resource: /p, want: []}
    - {op: delete_link, changes: [{kind: delete_link, resource: /c, parent: /p}], want: a token}
    - {op: links_from, resource: /c, want: []}

- name: invalid limited links
  given: *shares
  steps:
    - {op: put_link, changes: [{kind: put_link, resource: /a, parent: /b, up_to: ""}], fails: INVALID_LINK}
    - {op: put_link, changes: [{kind: put_link, resource: /a, parent: /b, holders_of: " ", up_to: viewer}], fails: INVALID_LINK}
    - {op: put_link, changes: [{kind: put_link, resource: /a, parent: /b, replaces: {parent: /c, up_to: ""}}], fails: INVALID_LINK}
    - {op: delete_link, changes: [{kind: delete_link, resource: /a, parent: /b, holders_of: ""}], fails: INVALID_LINK}
    - {op: put_link, changes: [{kind: put_link, resource: /a, parent: /b, up_to: unknown}], fails: ROLE_NOT_FOUND}
    - {op: put_link, changes: [{kind: put_link, resource: /ws/1/team, parent: /ws/1/space, up_to: viewer}], fails: LINK_CYCLE}
    - op: apply
      changes:
        - {kind: put_link, resource: /a, parent: /b, up_to: viewer}
        - {kind: put_link, resource: /ws/1/space, parent: /b, replaces: {parent: /ws/1/team}}
      fails: LINK_NOT_FOUND
      metadata: {change: "2"}
    - {op: links_to, resource: /b, want: []}
    - {op: links_from, resource: b, fails: INVALID_RESOURCE_URI}

- name: display names are cleaned
  steps:
    - {op: set_display_name, changes: [{kind: set_display_name, resource: /a, name: "a\r\nb\u202e\x01c\u00add"}], want: a token}
    - {op: describe_resources, resources: [/a], want: [[/a, "a bc\u00add", [], false]]}
    - {op: set_display_name, changes: [{kind: set_display_name, resource: /a, name: "\x01\n"}], want: a token}
    - {op: describe_resources, resources: [/a], want: [[/a, "", [], false]]}

- name: principals have display names until they are removed from the project
  given:
    - {kind: grant, principal: anna, resource: /ws/1, permissions: [read]}
    - {kind: set_principal_name, principal: anna, name: Anna Berg}
    - {kind: set_principal_name, principal: carl, name: Carl}
  steps:
    - {op: set_principal_name, changes: [{kind: set_principal_name, principal: ben, name: "B\r\nen\x01"}], want: a token}
    - {op: describe_principals, names: [ben, dora, anna, group:eng], want: [[ben, B en], [anna, Anna Berg]]}
    - {op: describe_principals, names: [], want: []}
    - {op: describe_principals, names: [anna, ""], fails: INVALID_NAME}
    - {op: set_principal_name, changes: [{kind: set_principal_name, principal: group:eng, name: Eng}], fails: INVALID_NAME}
    - {op: set_principal_name, changes: [{kind: set_principal_name, name: Nobody}], fails: INVALID_NAME}
    - {op: set_principal_name, changes: [{kind: set_principal_name, principal: ben}], want: a token}
    - {op: remove_principal_from_resource, principal: anna, resource: /ws/1, want: a token}
    - {op: remove_principal, principal: carl, want: a token}
    - {op: describe_principals, names: [anna, ben, carl], want: [[anna, Anna Berg]]}

- name: links and display names in removals and path moves
  given: *folders
  steps:
    - {op: move_resource, resource: /folder/1, to: /a, fails: RESOURCE_LINKED}
    - {op: move_resource, resource: /a, to: /folder/3, fails: RESOURCE_LINKED}
    - {op: remove_resource, resource: /folder/2, want: a token}
    - {op: describe_resources, resources: [/folder/2, /folder/3], want: [[/folder/2, "", [], false], [/folder/3, "", [], false]]}
    - {op: set_display_name, changes: [{kind: set_display_name, resource: /folder/1, name: Plans}], want: a token}
    - {op: move_resource, resource: /folder, to: /a, want: a token}
    - {op: describe_resources, resources: [/folder/1, /a/1], want: [[/folder/1, "", [], false], [/a/1, Plans, [], false]]}
    - {op: set_display_name, changes: [{kind: set_display_name, resource: /a/1}], want: a token}
    - {op: describe_resources, resources: [/a/1], want: [[/a/1, "", [], false]]}

- &requirements
  name: requirements, in a chain and on the tenant
  given:
    - {kind: update_permission_rules, name: write, add: [{permission: read}]}
    - {kind: update_permission_rules, name: read, add: [{permission: plan, "on": /ws/*}]}
    - {kind: grant, principal: anna, resource: /, permissions: [write]}
    - {kind: grant, principal: anna, resource: /ws/*/doc, permissions: [read]}
    - {kind: grant, principal: anna, resource: /other, permissions: [read, plan]}
    - {kind: grant, principal: anna, resource: /ws/2/doc, permissions: [plan]}
  steps:
    - &required {op: filter, principal: anna, permission: write, resources: [/ws, /ws/1, /ws/1/doc, /ws/1/doc/7, /ws/2/doc, /other], want: []}
    - {op: grant, changes: [{kind: grant, everyone: true, resource: /ws/1, permissions: [plan]}], want: a token}
    - {<<: *required, want: [/ws/1/doc, /ws/1/doc/7]}
    - {<<: *required, op: where, want: [/ws/1/doc, /ws/1/doc/7]}
    # What is closed below the tenant does not matter for the plan.
    - op: apply
      changes: [{kind: close_resource, resource: /ws/1/doc/7}, {kind: grant, principal: anna, resource: /ws/1/doc/7, permissions: [read]}]
    - {<<: *required, op: where, want: [/ws/1/doc]}
    - {<<: *required, op: where, permission: read, want: [/ws/1/doc, /ws/1/doc/7]}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, everyone: true, resource: /ws/1/doc, permissions: [plan]}], want: []}
    - {<<: *required, op: where, want: [/ws/1/doc]}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, everyone: true, resource: /ws/1, permissions: [plan]}], want: []}
    - *required
    - {<<: *required, op: where}
    - {op: update_permission_rules, changes: [{kind: update_permission_rules, name: read, remove: [{permission: plan}]}], want: a token}
    - *required
    - {op: update_permission_rules, changes: [{kind: update_permission_rules, name: read, remove: [{permission: plan, "on": /ws/*/}]}]}
    - {<<: *required, want: [/ws/1/doc, /ws/2/doc, /other]}

- {<<: *requirements, name: caching makes no difference to requirements}

- name: requirements of groups, actors and linked resources
  given:
    - {kind: update_permission_rules, name: read, add: [{permission: visible}]}
    - {kind: grant, principal: "group:staff", resource: /doc, permissions: [read]}
    - {kind: grant, principal: agent, resource: /doc, permissions: [read]}
    - {kind: grant, principal: "group:cleared", resource: /folder, permissions: [visible]}
    - {kind: grant, everyone: true, resource: /doc/1, permissions: [visible]}
    - {kind: grant, everyone: true, resource: /doc/3, permissions: [read]}
    - {kind: link_resource, resource: /doc/2, parent: /folder}
  steps:
    - &visible {op: filter, principal: "group:staff", permission: read, resources: [/doc/1, /doc/2, /doc/3], want: [/doc/1]}
    - {<<: *visible, op: where}
    - {<<: *visible, principal: "group:cleared", parents: [/folder], want: []}
    - {<<: *visible, principal: anna, groups: ["group:staff", "group:cleared"], want: [/doc/1, /doc/2]}
    - {<<: *visible, principal: anna, groups: ["group:staff", "group:cleared"], actor: agent}
    - {<<: *visible, principal: anna, groups: ["group:staff", "group:cleared"], actor: agent, op: where}
    - {<<: *visible, principal: anna, groups: ["group:cleared"], parents: [/folder], want: [/doc/3]}

- name: invalid requirements
  given:
    - {kind: update_permission_rules, name: write, add: [{permission: read}]}
    - {kind: update_permission_rules, name: plan, reserved: true}
    - {kind: create_role, name: paying, permissions: [plan]}
    - {kind: create_scoped_role, name: custom, scope: /ws/1, permissions: [read], roles: [paying]}
  steps:
    - {op: apply, changes: [{kind: update_permission_rules, name: read, add: [{permission: write, "on": /ws/*}]}], fails: REQUIREMENT_CYCLE}
    - {op: apply, changes: [{kind: update_permission_rules, name: read, add: [{permission: read}]}], fails: REQUIREMENT_CYCLE}
    - {op: apply, changes: [{kind: update_permission_rules, name: read, add: [{permission: unknown}]}], fails: PERMISSION_NOT_FOUND}
    - {op: apply, changes: [{kind: update_permission_rules, name: unknown}], fails: PERMISSION_NOT_FOUND}
    - {op: apply, changes: [{kind: update_permission_rules, name: read, add: [{permission: plan, "on": ws}]}], fails: INVALID_RESOURCE_URI}
    - {op: apply, changes: [{kind: update_permission_rules}], fails: INCOMPLETE_REQUEST}
    # With read itself, write would have 17.
    - op: apply
      changes:
        - kind: update_permission_rules
          name: read
          add: [
            {permission: plan, "on": /a}, {permission: plan, "on": /b}, {permission: plan, "on": /c}, {permission: plan, "on": /d},
            {permission: plan, "on": /e}, {permission: plan, "on": /f}, {permission: plan, "on": /g}, {permission: plan, "on": /h},
            {permission: plan, "on": /i}, {permission: plan, "on": /j}, {permission: plan, "on": /k}, {permission: plan, "on": /l},
            {permission: plan, "on": /m}, {permission: plan, "on": /n}, {permission: plan, "on": /o}, {permission: plan, "on": /p}]
      fails: LIMIT_REACHED
    - {op: apply, changes: [{kind: create_scoped_role, name: custom, scope: /ws/1, permissions: [plan]}], fails: RESERVED_PERMISSION}
    - {op: apply, changes: [{kind: create_role, name: custom@/ws/1, permissions: [plan]}], fails: RESERVED_PERMISSION}
    - {op: apply, changes: [{kind: update_permission_rules, name: read, reserved: true}], fails: RESERVED_PERMISSION}
    - {op: apply, changes: [{kind: update_permission_rules, name: plan, reserved: false}], want: a token}
    - {op: apply, changes: [{kind: create_scoped_role, name: custom, scope: /ws/1, permissions: [plan]}], want: a token}

- &stops
  name: stops on resources
  given:
    - {kind: grant, principal: anna, resource: /ws, permissions: [read, write]}
    - {kind: grant, principal: anna, resource: /ws/1/private, permissions: [read]}
    - {kind: grant, principal: ben, resource: /ws, permissions: [read, write]}
    - {kind: close_resource, resource: /ws/1/private}
    - {kind: link_resource, resource: /inherits, parent: /ws/1/folder}
    - {kind: link_resource, resource: /ws/2/shared, parent: /ws/1/folder}
  steps:
    - &stopped
      op: filter
      principal: anna
      permission: read
      resources: [/ws, /ws/1, /ws/1/private, /ws/10, /ws/2/shared, /inherits]
      want: [/ws, /ws/1, /ws/1/private, /ws/10, /ws/2/shared, /inherits]
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: anna, resource: /ws/1/}], want: [[/ws/2/shared, [read, write]]]}
    - {<<: *stopped, want: [/ws, /ws/10, /ws/2/shared]}
    - {<<: *stopped, op: where, want: [/ws, /ws/10, /ws/2/shared]}
    - {<<: *stopped, principal: ben, actor: anna, op: where, want: [/ws, /ws/10, /ws/2/shared]}
    - {op: check, principal: anna, permission: read, resource: /doc, parents: [/ws/1], want: false}
    - op: apply
      changes:
        - {kind: stop_on_resource, principal: anna, resource: /ws/1, permissions: [write]}
        - {kind: stop_on_resource, everyone: true, resource: /ws/2, permissions: [write, read]}
    - {op: resource_stops, resource: /, want: [[anna, /ws/1, []], [anna, /ws/1, [write]], ["", /ws/2, [read, write]]]}
    - {op: resource_stops, resource: /, everyone: true, want: [["", /ws/2, [read, write]]]}
    - {op: resource_stops, resource: /ws/1/a, principal: anna, permission: write, include_above: true, want: [[anna, /ws/1, [write]]]}
    - {op: resource_stops, resource: /ws/1/a, want: []}
    - {op: start_on_resource, changes: [{kind: start_on_resource, principal: anna, resource: /ws/1, keep_limited: true}], want: a token}
    - {op: start_on_resource, changes: [{kind: start_on_resource, everyone: true, resource: /ws/2, permissions: [read]}], want: a token}
    - *stopped
    - {<<: *stopped, permission: write, op: where, want: [/ws, /ws/10]}
    - {op: start_on_resource, changes: [{kind: start_on_resource, principal: anna, resource: /ws/1}], want: a token}
    - {<<: *stopped, permission: write, want: [/ws, /ws/1, /ws/10, /inherits]}

- {<<: *stops, name: caching makes no difference to stops}

- name: access remains through a chain of links, below a resource, and for anybody
  given:
    - {kind: link_resource, resource: /b, parent: /a}
    - {kind: link_resource, resource: /c, parent: /b}
    - {kind: grant, principal: anna, resource: /c/1, permissions: [read]}
    - {kind: grant, principal: ben, resource: /b, permissions: [write]}
  steps:
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: anna, resource: /a}], want: [[/c, [read]]]}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, everyone: true, resource: /a}], want: [[/b, [write]], [/c, [read, write]]]}

- name: access remains where a requirement is met only below every grant
  given:
    - {kind: update_permission_rules, name: read, add: [{permission: plan, "on": /ws/*}]}
    - {kind: link_resource, resource: /ws, parent: /a}
    - {kind: grant, principal: anna, resource: /ws, permissions: [read, plan]}
  steps:
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: anna, resource: /a}], want: [[/ws, [plan, read]]]}

- name: an empty principal or list never widens a stop
  given:
    - {kind: stop_on_resource, principal: anna, resource: /a, permissions: [read]}
  steps:
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, resource: /a}], fails: INVALID_NAME}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: ben, resource: /a, permissions: []}], fails: INCOMPLETE_REQUEST}
    - {op: start_on_resource, changes: [{kind: start_on_resource, resource: /a}], fails: INVALID_NAME}
    - {op: apply, changes: [{kind: start_on_resource, principal: anna, resource: /a, permissions: []}], fails: INCOMPLETE_REQUEST}
    - {op: apply, changes: [{kind: start_on_resource, principal: anna, resource: /a, permissions: [read], keep_limited: true}], fails: FIELDS_EXCLUSIVE}
    - {op: apply, changes: [{kind: stop_on_resource, principal: ben, resource: /a, permissions: [""]}], fails: PERMISSION_NOT_FOUND}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: ben}], fails: INVALID_RESOURCE_URI}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: ben, resource: /}], fails: INVALID_STOP}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: ben, resource: /*}], fails: INVALID_RESOURCE_URI}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: "group:staff", resource: /a}], fails: GROUP_NOT_STOPPED}
    - {op: stop_on_resource, changes: [{kind: stop_on_resource, principal: "key:1", resource: /a}], fails: INVALID_STOP}
    - {op: resource_stops, resource: /, want: [[anna, /a, [read]]]}

- name: stops in removals and moves
  given:
    - {kind: stop_on_resource, principal: anna, resource: /a/1}
    - {kind: stop_on_resource, everyone: true, resource: /b/1, permissions: [read]}
  steps:
    - {op: move_resource, resource: /a, to: /b, want: a token}
    - {op: remove_principal, principal: anna, want: a token}
    - {op: remove_resource, resource: /b, want: a token}
    - {op: resource_stops, resource: /, want: [[anna, /b/1, []], ["", /b/1, [read]]]}
    - {op: remove_resource, resource: /b, remove_stops: true, want: a token}
    - {op: resource_stops, resource: /, want: []}

- name: conditions on IP addresses
  given:
    - {kind: create_role, name: inside, permissions: [inside]}
    - {kind: create_role, name: outside, permissions: [outside]}
    - {kind: set_role_conditions, name: inside, conditions: ["ip within 10.0.0.0/8, 192.0.2.7,FD00::/8"]}
    - {kind: set_role_conditions, name: outside, conditions: ["ip not  within 10.0.0.0/8, ::/0"]}
    - {kind: grant, principal: anna, resource: /, roles: [inside, outside]}
  steps:
    - &inside {op: check, principal: anna, permission: inside, resource: /a, values: {ip: 10.1.2.3}, want: true}
    - {<<: *inside, values: {ip: "192.0.2.7"}}
    - {<<: *inside, values: {ip: "::ffff:10.1.2.3"}}
    - {<<: *inside, values: {ip: "0:0:0:0:0:FFFF:a01:203"}}
    - {<<: *inside, values: {ip: "fd00::1.2.3.4"}}
    - {<<: *inside, values: {ip: "fd00:1:2:3:4:5:6::"}}
    - {<<: *inside, values: {ip: "192.0.2.6"}, want: false}
    - {<<: *inside, values: {ip: "::10.1.2.3"}, want: false}
    - {<<: *inside, values: {ip: "253.0.0.0"}, want: false}
    - {<<: *inside, values: {ip: "010.1.2.3"}, want: false}
    - {<<: *inside, values: {ip: "::ffff:010.1.2.3"}, want: false}
    - {<<: *inside, values: {ip: "10.1.2.3 "}, want: false}
    - {<<: *inside, values: {ip: "10.1.2.3\n"}, want: false}
    - {<<: *inside, values: {ip: "10.1.2.3:80"}, want: false}
    - {<<: *inside, values: {ip: "10.1.2.3/32"}, want: false}
    - {<<: *inside, values: {ip: "fd00::1%eth0"}, want: false}
    - {<<: *inside, values: {ip: "[fd00::1]"}, want: false}
    - {<<: *inside, values: {ip: "fd00:::1"}, want: false}
    - {<<: *inside, values: {ip: "fd00::1::"}, want: false}
    - {<<: *inside, values: {ip: "fd00:2:3:4::5:6:7:8"}, want: false}
    - {<<: *inside, values: {ip: "fd00:2:3:4:5:6:7"}, want: false}
    - {<<: *inside, values: {ip: "fd00:1.2.3.4::"}, want: false}
    - {<<: *inside, permission: outside, values: {ip: "::ffff:11.0.0.0"}}
    - &invalid {<<: *inside, permission: outside, values: {ip: unknown}, want: false}
    - {<<: *invalid, values: {ip: ""}}
    - {<<: *invalid, values: {other: 11.0.0.0}}
    - {<<: *invalid, values: {ip: "11.0.0.0, 10.1.2.3"}}
    - {<<: *invalid, values: {ip: 11.0.0.256}}
    - {<<: *invalid, values: {ip: "::1"}}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10.1.2.3/8"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10/8"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10.0.0.0/08"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10.0.0.0/33"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10.0.0.0/255.0.0.0"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within ::ffff:10.0.0.0/104"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within ::ffff:0.0.0.0"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within fe80::%eth0/10"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within 10.0.0.0/8,"]}], fails: INVALID_CONDITION}
    - {op: apply, changes: [{kind: set_role_conditions, name: inside, conditions: ["ip within $range"]}], fails: INVALID_CONDITION}

- name: fixed columns, caps and pages
  given:
    - {kind: grant, principal: anna, resource: /folder/1, permissions: [read]}
    - {kind: link_resource, resource: /folder/2, parent: /folder/1}
    - {kind: link_resource, resource: /folder/3, parent: /folder/2}
    - {kind: grant, principal: anna, resource: /doc/shared, permissions: [read]}
  steps:
    - &list {op: list_filter, principal: anna, permission: read, resource: "/doc/{id}", parents: ["/folder/{folder:int}"]}
    - {<<: *list, resource: "/note/{id:int}", want: ["1", "2", "3"]}
    - {<<: *list, resource: "/note/{id:int}", max_values: 100, want: ["1", "2", "3"]}
    - {<<: *list, resource: "/note/{id:int}", fixed: {folder: 2}, want: ["2"]}
    - {<<: *list, max_values: 2, fails: FILTER_TOO_LARGE, metadata: {limit: "2"}}
    - {<<: *list, fixed: {folder: null}, fails: INVALID_VALUE}
    - {<<: *list, fixed: {misspelled: 2}, fails: INVALID_FIXED_COLUMN}
    - &page
      <<: *list
      op: list_page
      max_values: 1
      size: 2
      rows:
        - {id: null, folder: "1"}
        - {id: a/b, folder: "1"}
        - {id: "..", folder: "1"}
        - {id: a, folder: "3"}
        - {id: b, folder: "4"}
        - {id: c, folder: null}
        - {id: shared, folder: null}
        - {id: d, folder: "2"}
      parents: ["/folder/{folder}"]
      want: [3, 6]
    - {<<: *page, size: 4, want: [3, 6, 7]}
    - {<<: *page, rows: [], want: []}
    - {<<: *page, rows: [{id: a}], want: null, fails: INVALID_ROW, metadata: {column: folder}}
    - {<<: *page, rows: [{id: true, folder: "1"}], want: null, fails: INVALID_ROW, metadata: {column: id}}
