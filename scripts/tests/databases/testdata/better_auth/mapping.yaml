# Follows the tables of Better Auth's organization plugin, with dynamic access control, and of its admin plugin.
tenant: /org/{organizationId}
tables:
  # The column permission is text such as {"project": ["read", "update"]}.
  organizationRole:
    each:
      resource: permission::jsonb
      action: resource::jsonb
    rules:
      - role: {name: "role:{id}@.", permissions: ["{resource.key}.{action}"]}

  # The column role is a list of names, such as "admin,billing". A name can be a static role, a custom role, both, or neither.
  member:
    each:
      name: regexp_split_to_array(btrim(role), '\s*,\s*')
    with:
      custom: organizationRole.organizationId = organizationId and organizationRole.role = name
    rules:
      - grant: {to: "user:{userId}", role: "org.{name}", on: ., if: "name in ('owner', 'admin', 'member', 'auditor')"}
      - grant: {to: "user:{userId}", role: "role:{custom.id}@.", on: .}

  # The admin plugin does not trim the names in its list. Its default role, user, has no permissions.
  user:
    tenant: null
    each:
      name: string_to_array(role, ',')
    rules:
      - grant: {to: "user:{id}", role: "app.{name}", on: /, if: "name in ('admin', 'support')"}
      - stop: {who: "user:{id}", if: banned is true, until: "{banExpires}"}
