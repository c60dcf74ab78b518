// An application with Better Auth, for better_auth_test.go. It migrates DATABASE_URL and prints the names of its operations.
// Then it responds to each line of its input with a line of JSON: "operate" does a random operation through the server API, and "decide"
// lists all of Better Auth's decisions.
import { createHash } from "node:crypto";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { betterAuth } from "better-auth";
import { isAPIError } from "better-auth/api";
import { getMigrations } from "better-auth/db/migration";
import { admin, organization } from "better-auth/plugins";
import { createAccessControl } from "better-auth/plugins/access";
import * as adminAccess from "better-auth/plugins/admin/access";
import * as orgAccess from "better-auth/plugins/organization/access";
import pg from "pg";

const maxUsers = 5;
const maxOrganizations = 2;
const password = "correct horse battery";

const orgAc = createAccessControl({ ...orgAccess.defaultStatements, project: ["read", "update"] });
const earlierOrgRoles = {
  ...orgAccess.defaultRoles,
  owner: orgAc.newRole({ ...orgAccess.ownerAc.statements, project: ["read", "update"] }),
};
const orgRoles = { ...earlierOrgRoles, auditor: orgAc.newRole({ project: ["read"] }) };
const adminAc = createAccessControl(adminAccess.defaultStatements);
const adminRoles = { ...adminAccess.defaultRoles, support: adminAc.newRole({ user: ["list", "get"], session: ["list"] }) };

const database = new pg.Pool({ connectionString: process.env.DATABASE_URL });

function options(roles) {
  return {
    database,
    baseURL: "http://localhost",
    secret: "a secret that only this test uses 0123456789",
    telemetry: { enabled: false },
    logger: { disabled: true },
    // Every comparison tries to sign the banned users in, which scrypt would slow down.
    emailAndPassword: { enabled: true, password: { hash: async (text) => text, verify: async (given) => given.hash === given.password } },
    plugins: [organization({ ac: orgAc, roles, dynamicAccessControl: { enabled: true } }), admin({ ac: adminAc, roles: adminRoles })],
  };
}

await (await getMigrations(options(orgRoles))).runMigrations();
const { api } = betterAuth(options(orgRoles));
// Better Auth rejects a custom role with the name of a static one. But a release from before the static role auditor can create one, and
// the current release then merges the two.
const earlierAPI = betterAuth(options(earlierOrgRoles)).api;

let draws = 0;
function below(n) {
  return createHash("sha256").update(`${process.env.SEED} ${draws++}`).digest().readUInt32BE() % n;
}
const pick = (list) => list[below(list.length)];
const some = (list) => Array.from({ length: 1 + below(3) }, () => pick(list));

const permissionsOf = (ac) => Object.entries(ac.statements).flatMap(([resource, actions]) => actions.map((action) => [resource, action]));

function randomPermissions() {
  const permissions = {};
  for (const [resource, actions] of Object.entries(orgAc.statements)) {
    if (below(2) === 0) permissions[resource] = actions.filter(() => below(2) === 0);
  }
  return permissions;
}

// Better Auth stores custom roles in lowercase, but not the names in a member's list. So "Billing" there names no role.
const customNames = ["billing", "Billing", "auditor", "front desk", "r&d/qa@eu", "prüfer", "support"];

function randomRoles(org) {
  const names = some([...Object.keys(orgRoles), ...org.roles, ...org.roles, ...org.roles, pick(customNames)]);
  return pick([names, names.join(","), ` ${names.join(" , ")},`]);
}

// Deleted users and organizations stay in these lists, since remit must deny them too. The last two of each are compared.
const users = [];
const organizations = [];
const existing = (list) => list.filter((one) => !one.deletedAt);
const byDeletion = (a, b) => a.deletedAt - b.deletedAt;
const withRecentlyDeleted = (list) => [...existing(list), ...list.filter((one) => one.deletedAt).sort(byDeletion).slice(-2)];

// unless returns undefined if Better Auth rejects a call with a given code.
async function unless(code, call) {
  try {
    return await call;
  } catch (error) {
    if (isAPIError(error) && error.body?.code === code) return undefined;
    throw error;
  }
}

// signIn returns the headers of a new session, or undefined for a banned user.
async function signIn(email) {
  const result = await unless("BANNED_USER", api.signInEmail({ body: { email, password }, returnHeaders: true }));
  return result && new Headers({ cookie: result.headers.getSetCookie().map((cookie) => cookie.split(";")[0]).join("; ") });
}

// The operator owns every organization, and does what needs a session. It is not among the users whom operations change.
const operator = (await api.createUser({ body: { email: "operator@example.com", password, name: "Operator", role: "admin" } })).user;
const headers = await signIn(operator.email);

async function signUp() {
  const email = `user${users.length}@example.com`;
  const { user } = await api.signUpEmail({ body: { email, password, name: email } });
  users.push({ id: user.id, email });
  return email;
}

async function createOrganization() {
  const slug = `org${organizations.length}`;
  const { id } = await api.createOrganization({ headers, body: { name: slug, slug } });
  organizations.push({ id, slug, roles: [] });
  return slug;
}

async function randomMember(org) {
  const { members } = await api.listMembers({ headers, query: { organizationId: org.id } });
  const others = members.filter((member) => member.userId !== operator.id);
  return pick(others.sort((a, b) => a.user.email.localeCompare(b.user.email)));
}

// An operation gets a random user and organization. It returns its details, or nothing if it does not apply.
const operations = {
  signUp: () => existing(users).length < maxUsers && signUp(),
  createOrganization: () => existing(organizations).length < maxOrganizations && createOrganization(),
  addMember: (user, org) => api.addMember({ body: { userId: user.id, organizationId: org.id, role: randomRoles(org) } }),
  async updateMemberRole(_, org) {
    const member = await randomMember(org);
    return member && api.updateMemberRole({ headers, body: { memberId: member.id, organizationId: org.id, role: randomRoles(org) } });
  },
  async removeMember(_, org) {
    const member = await randomMember(org);
    return member && api.removeMember({ headers, body: { memberIdOrEmail: member.id, organizationId: org.id } });
  },
  async createRole(_, org) {
    const body = { organizationId: org.id, role: pick(customNames), permission: randomPermissions() };
    const { roleData } = await earlierAPI.createOrgRole({ headers, body });
    org.roles.push(roleData.role);
    return roleData;
  },
  updateRole(_, org) {
    const body = { organizationId: org.id, roleName: pick(org.roles), data: { permission: randomPermissions() } };
    return body.roleName && api.updateOrgRole({ headers, body });
  },
  async renameRole(_, org) {
    const roleName = pick(org.roles);
    if (!roleName) return undefined;
    const body = { organizationId: org.id, roleName, data: { roleName: pick(customNames) } };
    const { roleData } = await api.updateOrgRole({ headers, body });
    org.roles[org.roles.indexOf(roleName)] = roleData.role;
    return [roleName, roleData];
  },
  async deleteRole(_, org) {
    const roleName = pick(org.roles);
    if (!roleName) return undefined;
    await api.deleteOrgRole({ headers, body: { organizationId: org.id, roleName } });
    org.roles = org.roles.filter((name) => name !== roleName);
    return [org.id, roleName];
  },
  async deleteOrganization(_, org) {
    if (existing(organizations).length === 1) return undefined;
    await api.deleteOrganization({ headers, body: { organizationId: org.id } });
    org.deletedAt = Date.now();
    return org.id;
  },
  setRole: (user) => api.setRole({ headers, body: { userId: user.id, role: some(Object.keys(adminRoles)) } }),
  ban: (user) => api.banUser({ headers, body: { userId: user.id } }),
  banForAnHour: (user) => api.banUser({ headers, body: { userId: user.id, banExpiresIn: 3600 } }),
  async banForASecond(user) {
    const result = await api.banUser({ headers, body: { userId: user.id, banExpiresIn: 1 } });
    await sleep(1100); // until it has expired
    return result;
  },
  async unban() {
    const user = pick(existing(users).filter((one) => one.isBanned));
    return user && api.unbanUser({ headers, body: { userId: user.id } });
  },
  async removeUser(user) {
    if (existing(users).length === 1) return undefined;
    await api.removeUser({ headers, body: { userId: user.id } });
    user.deletedAt = Date.now();
    return user.id;
  },
};

const weights = {
  signUp: 4, createOrganization: 4, addMember: 8, updateMemberRole: 6, removeMember: 2,
  createRole: 5, updateRole: 4, renameRole: 2, deleteRole: 3, setRole: 3, unban: 6,
};
const weightedNames = Object.keys(operations).flatMap((name) => Array(weights[name] ?? 1).fill(name));

// operate draws operations until Better Auth accepts one. It rejects many, such as the deletion of a role that is in use.
async function operate() {
  for (;;) {
    const operation = pick(weightedNames);
    try {
      const details = await operations[operation](pick(existing(users)), pick(existing(organizations)));
      if (details) return { operation, details: JSON.stringify(details) };
    } catch (error) {
      if (!isAPIError(error) || error.statusCode !== 400) throw error;
    }
  }
}

// sessionOf returns the headers of a session, or undefined if Better Auth does not let the user have one.
async function sessionOf(user) {
  if (user.session && (await api.getSession({ headers: user.session }))) return user.session;
  user.session = await unless("INVALID_EMAIL_OR_PASSWORD", signIn(user.email));
  user.isBanned = !user.session;
  return user.session;
}

async function decisionsOf(user) {
  const session = await sessionOf(user);
  const decide = async (on, [resource, action], call, body) => {
    const request = { headers: session, body: { ...body, permissions: { [resource]: [action] } } };
    const result = session && (await unless("USER_IS_NOT_A_MEMBER_OF_THE_ORGANIZATION", call(request)));
    return { user: user.id, permission: `${resource}.${action}`, on, allowed: result?.success === true };
  };
  return Promise.all([
    ...permissionsOf(adminAc).map((permission) => decide("/", permission, api.userHasPermission)),
    ...withRecentlyDeleted(organizations).flatMap((org) =>
      permissionsOf(orgAc).map((permission) => decide(`/org/${org.id}`, permission, api.hasPermission, { organizationId: org.id })),
    ),
  ]);
}

await signUp();
await createOrganization();
console.log(JSON.stringify(Object.keys(operations)));

for await (const request of createInterface({ input: process.stdin })) {
  if (request === "operate") {
    console.log(JSON.stringify(await operate()));
  } else {
    const decisions = await Promise.all([operator, ...withRecentlyDeleted(users)].map(decisionsOf));
    console.log(JSON.stringify(decisions.flat()));
  }
}
await database.end();
