package databases

import (
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// orderSchema has a row that names a permission which the standard policy lacks.
const orderSchema = `
	CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL);
	CREATE TABLE shares (id int PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL);
	CREATE TABLE bans (ws int, user_id int, PRIMARY KEY (ws, user_id));
	CREATE TABLE extras (id int PRIMARY KEY, ws int NOT NULL, name text NOT NULL);
	INSERT INTO members VALUES (1, 1, 'viewer'), (2, 2, 'editor');
	INSERT INTO extras VALUES (3, 1, 'purge')`

// withOtherKey changes the key of members, so that a deployment is a load.
func withOtherKey(mapping string) string {
	rule := `[grant: {to: "user:{id}", role: "{role}", on: ./root}]`
	return strings.Replace(mapping, rule, "{key: [ws, id], rules: "+rule+"}", 1)
}

// inBothMethods runs some tests for a transition and for a load. The function that they get turns the new mapping into one for that method.
func inBothMethods(t *testing.T, tests map[string]func(s *deployRig, method func(string) string)) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	methods := map[string]func(string) string{"transition": func(mapping string) string { return mapping }, "load": withOtherKey}
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	slots := make(chan bool, 4)
	for name, test := range tests {
		for methodName, method := range methods {
			all.Go(func() {
				slots <- true
				defer func() { <-slots }()
				t.Run(name+" in a "+methodName, func(t *testing.T) {
					s := newDeployRig(t, pg)
					s.exec(orderSchema)
					test(s, method)
				})
			})
		}
	}
}

// inEachRevision calls check for each revision that some work makes.
func (s *deployRig) inEachRevision(work func(), check func(facts)) {
	r := &deployRun{deployRig: s}
	r.base, r.token = r.storedWithPolicy()
	work()
	r.replayHistory(func() { check(r.base) })
}

func (s *deployRig) neverAllows(q mappedQuestion, work func()) {
	s.inEachRevision(work, func(f facts) {
		if f.decide([]mappedQuestion{q})[q] {
			s.t.Fatalf("remit has allowed %v, which neither version does", q)
		}
	})
}

// deployLate returns a deployment whose plan precedes some work.
func (s *deployRig) deployLate(policy, mapping string, work func()) *harness.Process {
	writer := s.begin(`UPDATE members SET ws = ws; UPDATE shares SET ws = ws; UPDATE extras SET ws = ws`)
	deployment := s.startDeployment(policy, mapping, "waiting for a transaction")
	work()
	must(s.t, writer.Rollback())
	return deployment
}

func TestDeployDroppedDefinitions(t *testing.T) {
	const (
		fromColumn = `  extras: [grant: {to: "user:{id}", permission: "{name}", on: ./root}]` + "\n"
		inRole     = `  extras: [role: {name: extra@., permissions: "{name}"}, grant: {to: "user:{id}", role: extra@., on: ./root}]` + "\n"
		byName     = `  extras: [grant: {to: "user:{id}", permission: purge, on: ./root}]` + "\n"
		stopping   = `  bans: [stop: {who: "user:{user_id}", on: ., permission: purge}]` + "\n"
		linking    = `  shares: [link: {from: "./doc/{id}", to: ./root}]` + "\n"
	)
	withPurge := strings.Replace(standardPolicy, "write: Write", "write: Write, purge: Purge", 1)
	drops := func(policy, from, to, on string) func(*deployRig, func(string) string) {
		return func(s *deployRig, method func(string) string) {
			s.exec(`INSERT INTO shares VALUES (5, 1, 4)`)
			s.deploy(policy, baseMapping+from)
			s.neverAllows(mappedQuestion{"user:3", "purge", on}, func() {
				out := s.deploy(standardPolicy, method(baseMapping+to), "--yes")
				if strings.Contains(out, "a node rejects one") {
					s.t.Errorf("the plan has a record that names the dropped permission: %s", out)
				}
			})
			s.fails("does not exist", "permission get purge")
		}
	}
	restricted := strings.Replace(withPurge, "purge: Purge", "purge: Purge, wipe: {requires: [purge]}", 1)
	restricted = strings.Replace(restricted, "roles]", "roles, /public]", 1) + "stops: [{everyone: true, on: /public, permissions: [purge]}]\n"

	inBothMethods(t, map[string]func(*deployRig, func(string) string){
		"a permission from a column": drops(restricted, "", fromColumn, "/ws/1/root"),
		"a mapped role":              drops(withPurge, "", inRole, "/ws/1/root"),
		"a new link":                 drops(withPurge, fromColumn, fromColumn+linking, "/ws/1/doc/5"),
		"a role in a late row": func(s *deployRig, method func(string) string) {
			s.exec(`DELETE FROM extras`)
			s.deploy(standardPolicy+"  guest: [read]\n", baseMapping)
			mapping := method(baseMapping + strings.Replace(fromColumn, "permission", "role", 1))
			s.neverAllows(mappedQuestion{"user:3", "read", "/ws/1/root"}, func() {
				s.exitsWith(0, s.deployLate(standardPolicy, mapping, func() { s.exec(`INSERT INTO extras VALUES (3, 1, 'guest')`) }))
			})
			s.isNow(memberGrants...)
		},
		"a permission that restricts": func(s *deployRig, method func(string) string) {
			s.exec(`INSERT INTO bans VALUES (1, 4)`)
			line := "deploy --yes --dir " + s.directory(standardPolicy, method(baseMapping+fromColumn))
			s.deploy(withPurge, baseMapping+byName+stopping)
			s.fails("a mapped stop names it", line)
			s.deploy(strings.Replace(withPurge, "write: Write", "write: {requires: [purge]}", 1), baseMapping+byName, "--yes")
			s.fails("write requires it", line)

			// Nothing is left of it that the new records could pass on.
			s.deploy(standardPolicy, method(baseMapping), "--yes")
			s.isNow(memberGrants...)
		},
	})
}

// TestDeployLinkedTenants gives users a grant in each tenant and a stop in the other, which inherits from it.
func TestDeployLinkedTenants(t *testing.T) {
	const granting = `  shares: [grant: {to: "user:{user_id}", role: viewer, on: ./root}]` + "\n"
	withLinks := strings.Replace(standardPolicy, "roles]", "roles, {exactly: /ws/1/hub}, {exactly: /ws/2/hub}]", 1) +
		"links: {/ws/1/hub: [/ws/2/root], /ws/2/hub: [/ws/1/root]}\n"
	// The stops of the second tenant take several rounds.
	addRows := func(s *deployRig) {
		s.exec(`
			INSERT INTO shares SELECT i, 1, i FROM generate_series(1000, 2200) i;
			INSERT INTO shares VALUES (1, 2, 3);
			INSERT INTO bans SELECT 3 - ws, user_id FROM shares`)
	}
	staysClosed := func(s *deployRig, work func()) {
		other := map[string]string{"/ws/1/root": "/ws/2", "/ws/2/root": "/ws/1"}
		s.inEachRevision(work, func(f facts) {
			for one := range f {
				isNew := one.kind == "grant" && one.who != "user:1" && one.who != "user:2"
				if isNew && other[one.on] != "" && !f.contains(fact{"stop", one.who, other[one.on], ""}) {
					s.t.Fatalf("%s could read %s/hub before the stop", one.who, other[one.on])
				}
			}
		})
	}

	inBothMethods(t, map[string]func(*deployRig, func(string) string){
		"links of the policy": func(s *deployRig, method func(string) string) {
			addRows(s)
			s.deploy(withLinks, baseMapping)
			staysClosed(s, func() { s.deploy(withLinks, method(baseMapping+granting+bansRule), "--yes") })
		},
		"links after the plan": func(s *deployRig, method func(string) string) {
			addRows(s)
			s.deploy(standardPolicy, baseMapping)
			staysClosed(s, func() {
				s.exitsWith(0, s.deployLate(standardPolicy, method(baseMapping+granting+bansRule), func() {
					s.prints("", "resource link /ws/1/hub --to /ws/2/root")
					s.prints("", "resource link /ws/2/hub --to /ws/1/root")
				}))
			})
		},
	})
}

// TestMappingLinkedThroughGlobalResource has the second tenant inherit from the first through a resource that is in neither.
func TestMappingLinkedThroughGlobalResource(t *testing.T) {
	t.Parallel()
	s := newDeployRig(t, newPostgres(t, memoryDir(t), "fsync=off"))
	s.exec(orderSchema + `; DELETE FROM extras; INSERT INTO shares VALUES (1, 1, 0), (2, 2, 0)`)
	s.deploy(standardPolicy, baseMapping+`
  shares: [link: {from: /portal, to: ./root, if: id = 1}, link: {from: ./hub, to: /portal, if: id = 2}]
  extras: [stop: {everyone: true, on: ., permission: "{name}"}]`)
	s.relay()
	s.inEachRevision(func() {
		s.exec(`INSERT INTO extras VALUES (1, 2, 'misspelt'); INSERT INTO members VALUES (3, 1, 'viewer')`)
		s.awaitValue("true", `SELECT EXISTS (SELECT FROM remit_sync.mapping_dirty WHERE attempts > 1)`)
		s.exec(`UPDATE extras SET name = 'read'`)
		s.awaitStatus(true, "0 pending")
	}, func(f facts) {
		if q := (mappedQuestion{"user:3", "read", "/ws/2/hub"}); f.decide([]mappedQuestion{q})[q] {
			t.Fatal("the grant has arrived before the stop")
		}
	})
	s.requestGets("allowed", "user:3", "/ws/1/root")
}

func TestDeployLateGrants(t *testing.T) {
	const roleRule = `  extras: [role: {name: extra@., permissions: read}]` + "\n"
	inBothMethods(t, map[string]func(*deployRig, func(string) string){
		// A load of so many deletions needs the deployment's confirmation.
		"one that a new rule owns": func(s *deployRig, method func(string) string) {
			s.exec(`INSERT INTO bans SELECT 3, i FROM generate_series(1000, 1110) i`)
			s.deploy(standardPolicy, baseMapping+bansRule)
			s.relay()
			deployment := s.deployLate(standardPolicy, method(baseMapping+sharesRule), func() {
				s.prints("", "grant user:9 --role viewer --on /ws/1/doc/9")
			})
			if !deployment.Wait(harness.Timeout) {
				s.t.Fatal("the deployment hangs")
			}
			s.awaitStatus(false, "1 hand-made record")
			s.isNow(append([]string{"grant user:9 /ws/1/doc/9 viewer"}, memberGrants...)...)
		},
		// A transition plans again. A load has passed that point, and reports the loss.
		"one of a mapped role": func(s *deployRig, method func(string) string) {
			s.deploy(standardPolicy, baseMapping+roleRule)
			deployment := s.deployLate(standardPolicy, method(baseMapping+sharesRule), func() {
				s.prints("", "grant service:1 --role extra@/ws/1 --on /ws/1/root")
			})
			s.exitsWith(2, deployment)
			s.contains(deployment.Stderr.String(), "such as grant role extra@/ws/1 to service:1")
			if !strings.Contains(deployment.Stderr.String(), "the new version is in force") {
				s.requestGets("allowed", "service:1", "/ws/1/root")
			}
		},
	})
}
