# The permissions and static roles of Better Auth's organization and admin plugins. The application in app.js adds the permissions
# project.* and the roles auditor and support.
permissions:
  organization.update:
  organization.delete:
  member.create:
  member.update:
  member.delete:
  invitation.create:
  invitation.cancel:
  team.create:
  team.update:
  team.delete:
  ac.create:
  ac.read:
  ac.update:
  ac.delete:
  project.read:
  project.update:

  # The admin plugin's permissions are reserved, so that no organization's role can have them.
  user.create: {reserved: true}
  user.list: {reserved: true}
  user.set-role: {reserved: true}
  user.ban: {reserved: true}
  user.impersonate: {reserved: true}
  user.impersonate-admins: {reserved: true}
  user.delete: {reserved: true}
  user.set-password: {reserved: true}
  user.set-email: {reserved: true}
  user.set-phone: {reserved: true}
  user.get: {reserved: true}
  user.update: {reserved: true}
  session.list: {reserved: true}
  session.revoke: {reserved: true}
  session.delete: {reserved: true}

# Both plugins have a role named admin, so the names start with the plugin.
roles:
  org.member: [ac.read]
  org.auditor: [project.read]
  org.admin:
    - organization.update
    - member.create
    - member.update
    - member.delete
    - invitation.create
    - invitation.cancel
    - team.create
    - team.update
    - team.delete
    - ac.create
    - ac.read
    - ac.update
    - ac.delete
  org.owner: {includes: org.admin, permissions: [organization.delete, project.read, project.update]}

  app.support: [user.list, user.get, session.list]
  app.admin:
    includes: app.support
    permissions:
      - user.create
      - user.set-role
      - user.ban
      - user.impersonate
      - user.delete
      - user.set-password
      - user.set-email
      - user.set-phone
      - user.update
      - session.revoke
      - session.delete
