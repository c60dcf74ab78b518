package databases

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
)

// TestMappingShapes has what the random application "forum" cannot show: time, limits, warnings, and changes of the policy.
func TestMappingShapes(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	slots := make(chan bool, 4)
	for name, test := range map[string]func(*deployRig){
		"expiry":                      (*deployRig).testExpiry,
		"expiry without a relay":      (*deployRig).testExpiryWithoutRelay,
		"expiry in a deployment":      (*deployRig).testExpiryInDeployment,
		"invalid expiry":              (*deployRig).testInvalidExpiry,
		"bad lists":                   (*deployRig).testBadLists,
		"bad lists in stops":          (*deployRig).testBadListsInStops,
		"long lists":                  (*deployRig).testLongLists,
		"empty lists":                 (*deployRig).testEmptyLists,
		"list conditions":             (*deployRig).testListConditions,
		"patterns":                    (*deployRig).testPatterns,
		"reserved permissions":        (*deployRig).testReservedPermissions,
		"reserved through a role":     (*deployRig).testReservedThroughRole,
		"unknown names":               (*deployRig).testUnknownNames,
		"own permissions":             (*deployRig).testOwnPermissions,
		"unscoped roles":              (*deployRig).testUnscopedRoles,
		"unscoped roles and a policy": (*deployRig).testUnscopedRolesAndPolicy,
		"taken role name":             (*deployRig).testTakenRoleName,
		"taken role name later":       (*deployRig).testTakenRoleNameLater,
		"key allows NULL":             (*deployRig).testKeyAllowsNull,
		"change to citext":            (*deployRig).testChangeToCitext,
		"pages without a key":         (*deployRig).testPagesWithoutKey,
		"fixture":                     (*deployRig).testFixtureOfForum,
		"fixture as relay":            (*deployRig).testFixtureAsRelay,
	} {
		all.Go(func() {
			slots <- true
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { test(newDeployRig(t, pg)) })
		})
	}
}

// hasNoDrift waits for a whole repair, which must find nothing.
func (s *deployRig) hasNoDrift(relay syncRelay) {
	s.t.Helper()
	s.awaitRepair()
	s.awaitMetrics(relay, "mapping_drift_total 0")
}

const frequentRepairs = "--repair-interval 1s"

func (s *deployRig) testBadLists() {
	s.exec(`
		CREATE TABLE docs (ws int, id int PRIMARY KEY, viewers int[], editors text);
		INSERT INTO docs SELECT 1, n, '{1}', '[2]' FROM generate_series(1, 4) n`)
	s.install(`
tenant: /ws/{ws}
tables:
  docs:
    each: {editor: "editors::jsonb"}
    rules:
      - grant: {to: "user:{viewers}", role: viewer, on: "./doc/{id}"}
      - grant: {to: "user:{editor}", role: editor, on: "./doc/{id}"}`)
	s.relay(noRepairs)
	grantsOn := func(docs ...int) (all []string) {
		for _, doc := range docs {
			all = append(all, fmt.Sprintf("grant user:1 /ws/1/doc/%d viewer", doc), fmt.Sprintf("grant user:2 /ws/1/doc/%d editor", doc))
		}
		return all
	}
	s.has(grantsOn(1, 2, 3, 4)...)
	s.exec(`
		UPDATE docs SET viewers = array_fill(1, '{10001}') WHERE id = 1;
		UPDATE docs SET editors = '2' WHERE id = 2;
		UPDATE docs SET editors = '[2' WHERE id = 3;
		UPDATE docs SET viewers = array_fill(1, '{10000}') WHERE id = 4`)
	s.has(grantsOn(4)...)
	status := s.prints("3 bad rows", "sync status")
	must(s.t, findLine(status, `row ["1"] of docs`, "more than 10000 elements"))
	must(s.t, findLine(status, `row ["2"] of docs`, "is a JSON number"))
	must(s.t, findLine(status, `row ["3"] of docs`, "invalid input syntax for type json"))
	s.requestGets("allowed", "user:1", "/ws/1/doc/4")

	s.exec(`UPDATE docs SET viewers = '{1}', editors = '[2]'`)
	s.has(grantsOn(1, 2, 3, 4)...)
	s.awaitStatus(true, "0 bad rows")
}

func (s *deployRig) testBadListsInStops() {
	s.exec(`
		CREATE TABLE members (ws int, id int, PRIMARY KEY (ws, id));
		CREATE TABLE blocked_users (ws int PRIMARY KEY, users text);
		CREATE TABLE blocked_docs (ws int PRIMARY KEY, user_id int, docs text);
		INSERT INTO members VALUES (1, 1), (1, 2), (2, 1);
		INSERT INTO blocked_users VALUES (1, '[7]');
		INSERT INTO blocked_docs VALUES (1, 1, '[7]')`)
	s.install(`
tenant: /ws/{ws}
tables:
  members: [grant: {to: "user:{id}", role: viewer, on: ./root}]
  blocked_users: {each: {blocked: "users::jsonb"}, rules: [stop: {who: "user:{blocked}", on: .}]}
  blocked_docs: {each: {doc: "docs::jsonb"}, rules: [stop: {who: "user:{user_id}", on: "./doc/{doc}", safe_in_lists: true}]}`)
	s.relay(noRepairs)
	want := []string{annaViews, "grant user:2 /ws/1/root viewer", "grant user:1 /ws/2/root viewer", "stop user:7 /ws/1", "stop user:1 /ws/1/doc/7"}
	s.has(want...)
	for _, list := range []string{`'7'`, `'[7'`, `to_json(array_fill(7, '{10001}'))`} {
		for _, c := range []struct{ table, column, otherUserGets string }{
			{"blocked_users", "users", sdk.RelayBehind},
			{"blocked_docs", "docs", "allowed"},
		} {
			s.t.Logf("%s in %s", list, c.table)
			s.exec(fmt.Sprintf(`UPDATE %s SET %s = %s`, c.table, c.column, list))
			s.awaitStatus(false, "holds back new access")
			s.requestGets(sdk.RelayBehind, "user:1", "/ws/1/root")
			s.requestGets(c.otherUserGets, "user:2", "/ws/1/root")
			s.requestGets("allowed", "user:1", "/ws/2/root")
			s.isNow(want...)
			s.exec(fmt.Sprintf(`UPDATE %s SET %s = '[7]'`, c.table, c.column))
			s.has(want...)
		}
	}
}

// testLongLists would have 90,000 results if its lists multiplied, which is above the limit.
func (s *deployRig) testLongLists() {
	s.exec(`
		CREATE TABLE docs (id int PRIMARY KEY, viewers int[], editors int[], owners int[]);
		INSERT INTO docs SELECT 1, array_agg(n), array_agg(n + 300), '{}' FROM generate_series(1, 300) n`)
	s.install(`
tables:
  docs:
    - grant: {to: "user:{viewers}", role: viewer, on: "/doc/{id}"}
    - grant: {to: "user:{editors}", role: editor, on: "/doc/{id}"}
    - grant: {to: "user:{owners}", role: editor, on: "/profile/{viewers}"}`)
	s.relay(noRepairs)
	var want []string
	for n := 1; n <= 300; n++ {
		want = append(want, fmt.Sprintf("grant user:%d /doc/1 viewer", n), fmt.Sprintf("grant user:%d /doc/1 editor", n+300))
	}
	s.has(want...)

	s.exec(`UPDATE docs SET viewers = '{1,2}', editors = NULL, owners = '{3,4}'`)
	s.has("grant user:1 /doc/1 viewer", "grant user:2 /doc/1 viewer",
		"grant user:3 /profile/1 editor", "grant user:3 /profile/2 editor", "grant user:4 /profile/1 editor", "grant user:4 /profile/2 editor")
	s.exec(`UPDATE docs SET viewers = array_fill(1, '{300}'), owners = array_fill(3, '{300}')`)
	s.has()
	s.awaitStatus(false, "more than 50000")
}

func (s *deployRig) testEmptyLists() {
	s.exec(`
		CREATE TABLE docs (ws int PRIMARY KEY, users jsonb);
		CREATE TABLE roles (LIKE docs INCLUDING ALL);
		CREATE TABLE bans (LIKE docs INCLUDING ALL);
		CREATE TABLE optional_bans (LIKE docs INCLUDING ALL);
		INSERT INTO docs VALUES (1, '[]'), (2, '{}'), (3, NULL), (4, 'null'), (5, '["read", null]'), (6, '["read", ""]');
		INSERT INTO roles TABLE docs;
		INSERT INTO bans SELECT ws + 10, users FROM docs;
		INSERT INTO optional_bans SELECT ws + 20, users FROM docs WHERE ws < 5`)
	s.install(`
tenant: /ws/{ws}
tables:
  docs: {each: {x: users}, rules: [grant: {to: "user:{x}", role: viewer, on: .}]}
  roles:
    each: {x: users}
    rules:
      - role: {name: r@., permissions: "{x}"}
      - role: {name: "of-{x}@.", permissions: write}
      - role: {name: unselected@., permissions: "{x}", if: "x = 'write'"}
      - grant: {to: holder, role: r@., on: .}
      - grant: {to: holder, role: unselected@., on: .}
  bans: {each: {x: users}, rules: [stop: {who: "user:{x}", on: .}]}
  optional_bans: {each: {x: users}, rules: [stop: {who: "user:{x}", on: ., optional: true}]}`)
	s.relay(noRepairs)
	want := []string{
		"grant user:read /ws/5 viewer", "grant user:read /ws/6 viewer",
		"role read r@/ws/5", "role read r@/ws/6", "role write of-read@/ws/5", "role write of-read@/ws/6",
		"stop user:read /ws/15", "stop user:read /ws/16",
	}
	for ws := 1; ws <= 6; ws++ { // a grant shows that its role exists
		want = append(want, fmt.Sprintf("grant holder /ws/%d r@/ws/%[1]d", ws), fmt.Sprintf("grant holder /ws/%d unselected@/ws/%[1]d", ws))
	}
	s.gets(want...)
	s.awaitStatus(false, "0 pending, 4 bad rows")
	s.contains(s.prints("", "sync status"), `row ["13"] of bans`, `row ["14"] of bans`, `row ["15"] of bans`, `row ["16"] of bans`)
}

func (s *deployRig) testListConditions() {
	s.exec(`
		CREATE TABLE roles (ws int PRIMARY KEY, regions text[]);
		INSERT INTO roles VALUES (1, '{eu,North America}')`)
	s.install(`
tenant: /ws/{ws}
tables:
  roles:
    - role: {name: in@., permissions: read, conditions: "region in {regions:list}"}
    - role: {name: optional@., permissions: read, conditions: "region in {regions:list}", optional: true}
    - role: {name: out@., permissions: read, conditions: "region not in {regions:list}"}
    - role: {name: each@., permissions: read, conditions: "region != {regions}"}
    - grant: {to: in, role: in@., on: ./root}
    - grant: {to: optional, role: optional@., on: ./root}
    - grant: {to: out, role: out@., on: ./root}
    - grant: {to: each, role: each@., on: ./root}`)
	s.relay(noRepairs)
	client := s.client(sdk.Config{})
	allows := func(region, want string) {
		s.t.Helper()
		var allowed []string
		for _, who := range []string{"in", "optional", "out", "each"} {
			authorizer := sdk.NewAuthorizer(client, sdk.SQL(s.db), sdk.Principal(who), patient)
			isAllowed, err := authorizer.Check(s.t.Context(), "read", "/ws/1/root", sdk.Values(map[string]string{"region": region}))
			must(s.t, err)
			if isAllowed {
				allowed = append(allowed, who)
			}
		}
		if got := strings.Join(allowed, " "); got != want {
			s.t.Errorf("the region %q: got %q, want %q", region, got, want)
		}
	}
	s.awaitRounds()
	allows("North America", "in optional")
	allows("eu", "in optional")
	allows("North", "out each")

	s.exec(`UPDATE roles SET regions = '{}'`)
	s.awaitRounds()
	allows("eu", "optional out each")
	s.awaitStatus(true, "0 bad rows")

	s.exec(`UPDATE roles SET regions = ARRAY['eu, us']`)
	s.awaitStatus(false, "cannot be stored")
	s.exec(`UPDATE roles SET regions = '{us}'`)
	s.awaitRounds()
	allows("us", "in optional")
	allows("eu", "out each")
}

const keylessMapping = `{tables: {shares: {key: [doc, user_id], rules: [grant: {to: "user:{user_id}", role: viewer, on: {first: ["/doc/{doc}", /all]}}]}}}`

func (s *deployRig) testKeyAllowsNull() {
	s.exec(`CREATE TABLE shares (doc int NOT NULL, user_id int NOT NULL); INSERT INTO shares VALUES (1, 1), (1, 2)`)
	s.deploy(standardPolicy, keylessMapping)
	s.awaitLog(s.relay(noRepairs), "the relay is running")
	s.exec(`ALTER TABLE shares ALTER doc DROP NOT NULL; UPDATE shares SET doc = NULL WHERE user_id = 1`)
	s.awaitStatus(false, "was NOT NULL when the mapping was installed")
	s.mustWait(true, "/doc/1", "user:1")

	s.deploy(standardPolicy, keylessMapping, "--yes")
	s.isNow("grant user:1 /all viewer", "grant user:2 /doc/1 viewer")
	s.exec(`DELETE FROM shares WHERE doc IS NULL`)
	s.has("grant user:2 /doc/1 viewer")
	s.awaitStatus(true, "0 bad rows")
}

func (s *deployRig) testChangeToCitext() {
	s.exec(`
		CREATE EXTENSION citext;
		CREATE TABLE users (id int PRIMARY KEY, email text);
		CREATE TABLE invites (email text PRIMARY KEY, doc int);
		INSERT INTO users VALUES (1, 'Anna'), (2, 'Ben');
		INSERT INTO invites VALUES ('Anna', 1), ('BEN', 2)`)
	const mapping = `{tables: {invites: {with: {u: "users.email = email::text"}, rules: [grant: {to: "user:{u.id}", role: viewer, on: "/doc/{doc}"}]}}}`
	s.deploy(standardPolicy, mapping)
	s.awaitLog(s.relay(noRepairs), "the relay is running")
	s.has("grant user:1 /doc/1 viewer")
	migrate := func(table string) {
		s.t.Helper()
		s.exec(`ALTER TABLE ` + table + ` ALTER email TYPE citext`)
		s.awaitStatus(false, "values compare differently")
		s.exec(`UPDATE ` + table + ` SET email = 'Gone' WHERE email = 'Anna'`)
		s.mustWait(true, "/doc/1", "user:1")
		s.deploy(standardPolicy, mapping, "--yes")
		s.isNow("grant user:2 /doc/2 viewer")
		s.exec(`UPDATE ` + table + ` SET email = 'Anna' WHERE email = 'gone'`)
		s.has("grant user:1 /doc/1 viewer", "grant user:2 /doc/2 viewer")
		s.awaitStatus(true, "0 bad rows")
	}
	migrate("users")
	migrate("invites")
	s.exec(`UPDATE invites SET email = 'ANNA' WHERE doc = 1; DELETE FROM invites WHERE doc = 2`)
	s.has("grant user:1 /doc/1 viewer")
}

// testPagesWithoutKey has each combination of NULL, the empty string and values, and one key with more rows than a page.
func (s *deployRig) testPagesWithoutKey() {
	s.exec(`
		CREATE EXTENSION citext;
		CREATE TABLE shares (kind citext, doc int, user_id int, code char(4));
		INSERT INTO shares SELECT * FROM unnest('{NULL,"",a,B}'::text[]) kind, unnest('{NULL,1,2}'::int[]) doc,
			unnest(ARRAY(SELECT generate_series(1, 49)) || NULL::int) user_id, unnest('{NULL,x}'::text[]) code;
		INSERT INTO shares SELECT upper(kind), doc, user_id, code FROM shares WHERE user_id % 3 = 0;
		INSERT INTO shares SELECT 'a', NULL, 7 FROM generate_series(1, 5001);
		CREATE INDEX ON shares (kind, doc, user_id, code)`)
	const mapping = `
tables:
  shares:
    let: {path: "concat_ws('-', 'k' || lower(kind::text), 'd' || doc::text, code::text, 'z')", who: "coalesce(user_id, 0)"}
    rules: [grant: {to: "user:{who}", role: viewer, on: "/doc/{path}"}]`
	expected := func() []string {
		return strings.Split(s.value(`
			SELECT string_agg(DISTINCT format('grant user:%s /doc/%s viewer', coalesce(user_id, 0),
				concat_ws('-', 'k' || lower(kind), 'd' || doc, code::text, 'z')), ',') FROM shares`), ",")
	}
	s.fails("add 1200 grants", "sync diff --mapping "+s.file(mapping))
	s.contains(s.install(mapping), "key: [kind, doc, user_id, code]")
	relay := s.relay(frequentRepairs)
	s.awaitRounds()
	s.isNow(expected()...)
	s.hasNoDrift(relay)
	s.prints("no differences", "sync diff")

	// A rescan must also find the rows that have gone.
	s.exec(`ALTER TABLE shares DISABLE TRIGGER USER; DELETE FROM shares WHERE user_id % 5 = 0 OR user_id IS NULL; ALTER TABLE shares ENABLE TRIGGER USER`)
	s.awaitRounds()
	s.isNow(expected()...)
}

// testFixtureOfForum requires what TestMappingRandom requires of a relay.
func (s *deployRig) testFixtureOfForum() {
	seed := setting(s.t, "REMIT_TEST_SEED", rand.IntN(1e9))
	s.t.Logf("REMIT_TEST_SEED=%d", seed)
	r := &mappingRun{mappingRig: s.mappingRig, app: readApplication(s.t, "forum"), random: rand.New(rand.NewPCG(uint64(seed), 0))}
	s.exec(r.app.schema + `DELETE FROM guests`)
	s.prints("", "apply --yes -f "+s.file(r.app.policy))
	follow := s.startFixture(r.app.mapping)
	for range max(30, 500*setting(s.t, "REMIT_NIGHTLY", 0)) {
		for range 10 {
			statement := r.draw(r.app.writes)
			_, err := s.db.Exec(statement)
			if err != nil && !strings.Contains(err.Error(), "duplicate key") {
				s.t.Fatalf("%s: %v", statement, err)
			}
		}
		follow()
		s.isNow(r.expected().lines()...)
	}
}

// testFixtureAsRelay requires that a test can write exactly what it could in production.
func (s *deployRig) testFixtureAsRelay() {
	const viewer = "grant user:1 /ws/1/root viewer"
	s.exec(`
		CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL, role text NOT NULL);
		CREATE TABLE bans (ws int, user_id int, PRIMARY KEY (ws, user_id));
		INSERT INTO members VALUES (1, 1, 'viewer');
		INSERT INTO bans VALUES (1, 2), (1, 3)`)
	follow := s.startFixture(baseMapping + bansRule)
	s.fails("members", "grant user:9 --role viewer --on /ws/1/root")
	follow()
	s.fails("members", "revoke user:1 --role viewer --on /ws/1/root")
	s.prints("", "grant service:1 --role viewer --on /ws/1/root")
	s.prints("", "stop user:2 --on /ws/1 --yes")
	s.fails("bans", "start user:3 --on /ws/1")
	s.isNow(viewer, "grant service:1 /ws/1/root viewer", "stop user:2 /ws/1", "stop user:3 /ws/1")

	s.exec(`DELETE FROM bans`)
	follow()
	s.isNow(viewer, "grant service:1 /ws/1/root viewer", "stop user:2 /ws/1")
}

// startFixture returns a function that has remit sync fixture follow the rows, as an SDK does.
func (s *deployRig) startFixture(mapping string) (follow func()) {
	command := s.command(s.t.Context(), "sync fixture --project "+s.node.Project+" --mapping "+s.file(mapping))
	input, err := command.StdinPipe()
	must(s.t, err)
	output, err := command.StdoutPipe()
	must(s.t, err)
	must(s.t, command.Start())
	s.t.Cleanup(func() { _ = command.Wait() }) // the end of the context kills it
	replies := json.NewDecoder(bufio.NewReader(output))
	var query string
	receive := func() (isDone bool) {
		var reply struct{ SQL, Token, Error string }
		must(s.t, replies.Decode(&reply))
		if reply.Error != "" {
			s.t.Fatal(reply.Error)
		}
		if reply.SQL != "" {
			query = reply.SQL
			if strings.Contains(s.value("EXPLAIN (FORMAT JSON) "+query), `"Optimization": true`) {
				s.t.Fatal("PostgreSQL would spend seconds on JIT compilation for each query of the fixture")
			}
		}
		return reply.Token != ""
	}
	receive()
	return func() {
		for isDone := false; !isDone; isDone = receive() {
			_, err := fmt.Fprintln(input, s.value(query))
			must(s.t, err)
		}
	}
}
