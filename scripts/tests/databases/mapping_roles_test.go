package databases

import (
	"fmt"
	"slices"
	"strings"
)

const (
	roleTables = `
		CREATE TABLE roles (ws int, name text PRIMARY KEY, permissions text[], includes text[]);
		CREATE TABLE members (id int PRIMARY KEY, role text)`
	// roleMapping has roles with and without a tenant.
	roleMapping = `
tenant: /ws/{ws}
tables:
  roles:
    - role: {name: {first: ["role:{name}@.", "role:{name}"]}, permissions: "{permissions}", includes: "{includes}", patterns: true}
  members:
    tenant: null
    rules: [grant: {to: "user:{id}", role: "role:{role}", on: /ws/1/root}]
`
)

// policyWith returns the standard policy with further permissions and roles, each a field of a YAML map.
func policyWith(permissions, roles string) string {
	return fmt.Sprintf(`{owns: [permissions, roles], permissions: {read: Read, write: Write, %s}, roles: {viewer: [read], editor: [read, write], %s}}`,
		permissions, roles)
}

func (s *deployRig) apply(policy string, flags ...string) string {
	s.t.Helper()
	return s.prints("", "apply --yes -f "+s.file(policy)+" "+strings.Join(flags, " "))
}

// forgetDeployment lets anybody change the definitions that have been deployed.
func (s *deployRig) forgetDeployment() {
	s.t.Helper()
	s.prints("retired", "deployment retire default --keep --yes")
}

// inBoth returns the facts of the roles role:shared and role:local@/ws/1.
func inBoth(parts ...string) (all []string) {
	for _, part := range parts {
		all = append(all, "role "+part+" role:shared", "role "+part+" role:local@/ws/1")
	}
	return all
}

func (s *deployRig) insertBoth(permissions, includes string) {
	s.exec(roleTables)
	s.exec(`INSERT INTO roles VALUES (NULL, 'shared', $1, $2), (1, 'local', $1, $2)`, permissions, includes)
}

// neverGave requires that no revision since a token has given the rows' roles one of some permissions or included roles.
func (s *deployRig) neverGave(since string, names ...string) {
	s.t.Helper()
	r := &deployRun{deployRig: s, base: facts{}, token: since}
	r.replayHistory(func() {
		for f := range r.base {
			if f.kind == "role" && slices.Contains(names, f.who) && strings.HasPrefix(f.name, "role:") {
				s.t.Fatalf("%s has had %s", f.name, f.who)
			}
		}
	})
}

func (s *deployRig) awaitNoWarning(name string) {
	s.t.Helper()
	s.eventually(func() error {
		if status := s.prints("", "sync status"); strings.Contains(status, name) {
			return fmt.Errorf("want no warning of %s: %s", name, status)
		}
		return nil
	})
}

func (s *deployRig) testPatterns() {
	s.insertBoth("{doc.*}", "{}")
	s.deploy(policyWith("doc.a: A, docs: Other", ""), roleMapping)
	s.isNow(inBoth("doc.a")...)

	// Without a relay, the deployment stands in.
	s.deploy(policyWith("doc.a: A, doc.b.c: B", ""), roleMapping, "--yes")
	s.isNow(inBoth("doc.a", "doc.b.c")...)

	relay := s.relay(noRepairs)
	s.awaitLog(relay, "the relay is running")
	s.apply(policyWith("doc.a: A, doc.b.c: B, doc.d: D", ""))
	s.gets(inBoth("doc.a", "doc.b.c", "doc.d")...)
	s.deploy(policyWith("doc.a: A, doc.d: D, doc.e: E", ""), roleMapping, "--yes")
	s.isNow(inBoth("doc.a", "doc.d", "doc.e")...)
	s.awaitMetrics(relay, "mapping_drift_total 0")

	// A relay catches up with a change that it has missed.
	must(s.t, relay.Stop())
	s.forgetDeployment()
	s.apply(policyWith("doc.a: A, doc.e: E, doc.f: F", ""), "--prune")
	relay = s.relay(noRepairs)
	s.gets(inBoth("doc.a", "doc.e", "doc.f")...)
	s.awaitMetrics(relay, "mapping_drift_total 0")
	s.prints("no differences", "sync diff")
	if history := s.prints("Change of the policy", "history"); strings.Contains(history, "Repair of drift") {
		s.t.Errorf("a new permission has counted as drift: %s", history)
	}
}

func (s *deployRig) testReservedPermissions() {
	s.insertBoth("{doc.*,doc.plan}", "{}")
	_, start := s.stored()
	const reserved = ": {reserved: true}, "
	permissions := "doc.a: A, doc.plan" + reserved
	s.deploy(policyWith(permissions+"doc.b: B, doc.c: C", ""), strings.Replace(roleMapping, "patterns: true", "except: [doc.c]", 1))
	s.isNow()
	relay := s.relay(noRepairs)
	s.awaitStatus(true, "lacks patterns: true")

	// One deployment turns patterns on, creates a reserved permission, and reserves another.
	excepting := strings.Replace(roleMapping, "patterns: true", "patterns: true, except: [doc.c]", 1)
	permissions += "doc.b" + reserved + "doc.new" + reserved
	s.deploy(policyWith(permissions+"doc.c: C", ""), excepting, "--yes")
	s.isNow(inBoth("doc.a")...)
	s.awaitStatus(true, `"doc.plan" is reserved`)

	// The patterns are in force while these are created.
	permissions += "doc.deployed" + reserved
	s.deploy(policyWith(permissions+"doc.c: C", ""), excepting, "--yes")
	permissions += "doc.applied" + reserved
	s.apply(policyWith(permissions+"doc.c: C, doc.d: D", ""))
	s.gets(inBoth("doc.a", "doc.d")...)

	// The exception ends in the deployment that reserves its permission.
	permissions += "doc.d: D, doc.c" + reserved
	s.deploy(policyWith(permissions, ""), roleMapping, "--yes")
	s.isNow(inBoth("doc.a", "doc.d")...)
	s.neverGave(start, "doc.plan")

	// The old patterns would match a new permission that the new ones except.
	permissions = strings.Replace(permissions, "doc.plan"+reserved, "doc.plan: {reserved: false}, doc.excepted: E, ", 1)
	s.deploy(policyWith(permissions, ""), strings.Replace(excepting, "doc.c", "doc.excepted", 1), "--yes")
	s.isNow(inBoth("doc.a", "doc.d", "doc.plan")...)
	s.neverGave(start, "doc.b", "doc.c", "doc.new", "doc.deployed", "doc.applied", "doc.excepted")
	s.awaitNoWarning("doc.plan")
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

func (s *deployRig) testReservedThroughRole() {
	s.insertBoth("{write}", "{viewer,paid,indirect,basic}")
	_, start := s.stored()
	mapping := roleMapping + `
  plans: [role: {name: plan@., includes: named}]`
	s.exec(`CREATE TABLE plans (ws int PRIMARY KEY); INSERT INTO plans VALUES (1)`)
	policy := func(viewers string) string {
		return policyWith("plan: {reserved: true}", "paid: [plan], indirect: {includes: [paid]}, named: [read], basic: ["+viewers+"]")
	}
	s.deploy(policy("read"), mapping)
	s.isNow(append(inBoth("write", "viewer", "basic"), "role named plan@/ws/1")...)
	s.relay(noRepairs)
	s.awaitStatus(true, `"paid" has a reserved permission`)
	s.awaitStatus(true, `"indirect" has a reserved permission`)
	s.neverGave(start, "paid", "indirect")

	// The mapped roles would have the permission until the relay has compared them.
	s.fails("which would have a reserved permission", "deploy --yes --dir "+s.directory(policy("read, plan"), mapping))
	s.forgetDeployment()
	s.apply(policy("read, plan"))
	s.gets(append(inBoth("write", "viewer"), "role named plan@/ws/1")...)

	// A mapping that names the role itself may include it.
	s.deploy(policy("read"), strings.Replace(mapping, `"{includes}"`, "paid", 1), "--yes")
	s.isNow(append(inBoth("write", "paid"), "role named plan@/ws/1")...)
}

func (s *deployRig) testUnknownNames() {
	s.insertBoth("{read,fax,typo}", "{auditor,role:later}")
	s.deploy(standardPolicy, roleMapping)
	s.isNow(inBoth("read")...)
	relay := s.relay(noRepairs)
	warnings := []string{`permission "fax" does not exist`, `permission "typo" does not exist`, `role "auditor" does not exist`, `role "role:later" does not exist`}
	for _, warning := range warnings {
		s.awaitStatus(true, warning)
	}
	s.contains(s.prints("no differences", "sync diff"), warnings...)

	s.apply(policyWith("fax: Fax", "auditor: [fax]"))
	s.gets(inBoth("read", "fax", "auditor")...)
	s.awaitNoWarning("fax")
	s.awaitNoWarning("auditor")
	s.exec(`INSERT INTO roles VALUES (NULL, 'later')`)
	s.has(inBoth("read", "fax", "auditor", "role:later")...)
	s.awaitNoWarning("role:later")

	// The warning stays until the last row is corrected.
	s.exec(`UPDATE roles SET permissions = '{read,fax}' WHERE name = 'shared'`)
	s.awaitStatus(true, `"typo" does not exist, so mapped roles such as "role:local@/ws/1"`)
	s.exec(`DELETE FROM roles WHERE name = 'local'`)
	s.awaitNoWarning("typo")

	// A retired permission leaves the role its others.
	s.apply(standardPolicy, "--prune")
	s.isNow("role read role:shared", "role role:later role:shared")
	s.awaitStatus(true, warnings[0])
	s.awaitStatus(true, warnings[2])
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

func (s *deployRig) testOwnPermissions() {
	s.exec(roleTables + `;
		INSERT INTO roles VALUES (NULL, 'base', '{read}', NULL), (NULL, 'a', '{read}', '{role:base}'), (NULL, 'b', '{read}', '{staff}'),
			(NULL, 'c', '{}', '{staff,role:base}'), (NULL, 'd', '{}', '{staff}');
		INSERT INTO members VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd')`)
	s.deploy(policyWith("", "staff: [read]"), roleMapping)
	relay := s.relay(noRepairs)
	s.exec(`UPDATE roles SET permissions = '{read}' WHERE name = 'c'`) // which it already inherits
	s.awaitRounds()

	s.exec(`UPDATE roles SET permissions = '{write}' WHERE name = 'base'`)
	s.awaitRounds()
	must(s.t, relay.Stop()) // so that it cannot restore what the policy takes
	s.forgetDeployment()
	s.apply(policyWith("", "staff: [write]"))
	for _, who := range []string{"user:1", "user:2", "user:3"} {
		s.prints("", "check "+who+" read --on /ws/1/root --consistent")
	}
	s.fails("denied", "check user:4 read --on /ws/1/root --consistent")
	s.prints("no differences", "sync diff")
}

var sharedRole = []string{"role read role:shared", "grant user:1 /ws/1/root role:shared"}

func (s *deployRig) deploySharedRole() {
	s.exec(roleTables + `; INSERT INTO roles VALUES (NULL, 'shared', '{read}'); INSERT INTO members VALUES (1, 'shared')`)
	s.deploy(standardPolicy, roleMapping)
	s.isNow(sharedRole...)
}

func (s *deployRig) testUnscopedRoles() {
	s.deploySharedRole()
	s.relay(noRepairs)
	s.exec(`DELETE FROM roles`)
	s.has()
	s.fails("does not exist", "role get role:shared")
	s.exec(`INSERT INTO roles VALUES (NULL, 'shared', '{read}')`)
	s.has(sharedRole...)

	for _, line := range []string{"role update role:shared --add-permission write", "role delete role:shared --yes", "role create role:mine --permission write"} {
		s.fails("roles", line)
	}
	must(s.t, s.compare(sharedRole))
	s.forgetDeployment()
	s.prints("", "role update viewer --add-permission write")

	s.prints("", "role create other:mine --permission read")
	s.prints("deleted 2 records", "sync remove --delete --yes")
	s.isNow("role read other:mine")
	s.prints("write", "role get viewer")
}

func (s *deployRig) testUnscopedRolesAndPolicy() {
	s.deploySharedRole()
	s.prints("", "role create other:mine --permission read")
	s.apply(standardPolicy, "--prune")
	s.isNow(sharedRole...)
	s.deploy(policyWith("", "guest: [read]"), roleMapping, "--yes")
	s.isNow(sharedRole...)

	for _, role := range []string{"role:shared", "role:new"} {
		policy := policyWith("", `"`+role+`": [write]`)
		s.fails("belongs to a mapping", "apply --yes -f "+s.file(policy))
		s.fails(role, "deploy --yes --dir "+s.directory(policy, roleMapping))
	}
	s.isNow(sharedRole...)

	exported, err := s.command(s.t.Context(), "export --format yaml").Output()
	must(s.t, err)
	s.contains(string(exported), "role:shared")
	s.prints("", "diff -f "+s.file(string(exported)))
	s.prints("no differences", "sync diff")
}

func (s *deployRig) testTakenRoleName() {
	s.exec(roleTables + `; INSERT INTO roles VALUES (NULL, 'shared', '{read}'); INSERT INTO members VALUES (1, 'shared')`)
	s.fails("role:shared", "deploy --yes --dir "+s.directory(policyWith("", `"role:shared": [write]`), roleMapping))
	s.isNow()

	s.prints("", "role create role:shared --permission write")
	s.fails("role:shared", "deploy --yes --dir "+s.directory(standardPolicy, roleMapping))
	s.install(roleMapping)
	relay := s.relay(noRepairs)
	s.awaitLog(relay, "already has the role")
	s.isNow("role write role:shared")

	relay.Kill()
	s.install("adopt: true" + roleMapping)
	s.relay(noRepairs)
	s.has(sharedRole...)
}

// testTakenRoleNameLater adds the rule to a mapping that is in force.
func (s *deployRig) testTakenRoleNameLater() {
	s.exec(roleTables + `; INSERT INTO roles VALUES (NULL, 'shared', '{read}'); INSERT INTO members VALUES (1, 'shared')`)
	s.prints("", "role create role:shared --permission write")
	s.deploy(standardPolicy, `{tenant: "/ws/{ws}", tables: {members: {tenant: null, rules: [grant: {to: "user:{id}", role: viewer, on: /ws/1/root}]}}}`)
	s.relay(noRepairs)
	s.fails("role:shared", "deploy --yes --dir "+s.directory(standardPolicy, roleMapping))
	s.keeps("role write role:shared", annaViews)
	s.deploy(standardPolicy, "adopt: true"+roleMapping, "--yes --accept-data-loss")
	s.isNow(sharedRole...)
}
