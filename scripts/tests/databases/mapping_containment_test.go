package databases

import (
	"sync"
	"testing"
)

// TestMappingContainment has rows and changes whose effect must not reach further than their own access.
func TestMappingContainment(t *testing.T) {
	t.Parallel()
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	var all sync.WaitGroup
	defer all.Wait()
	for name, test := range map[string]func(*mappingRig){
		"large columns": (*mappingRig).testLargeColumns, "shared key": (*mappingRig).testUnreadableSharedKey,
		"nested lists": (*mappingRig).testNestedLists, "invalid condition": (*mappingRig).testInvalidCondition,
		"large elements": (*mappingRig).testLargeElements, "void without labels": (*mappingRig).testVoidWithoutLabels,
		"renamed exception": (*mappingRig).testRenamedException, "reserved include": (*mappingRig).testReservedInclude,
	} {
		all.Go(func() {
			t.Run(name, func(t *testing.T) { test(newMappingRig(t, pg, startRemit(t).node)) })
		})
	}
}

func (s *mappingRig) isRevoking(want, tenant, user string) {
	s.t.Helper()
	s.awaitValue(want, `SELECT revoking FROM remit_sync.freshness($1, $2)`, tenant, user)
}

// Computing each of these for each element would exceed the relay's statement timeout, and suspend the table.
func (s *mappingRig) testLargeColumns() {
	s.exec(`CREATE TABLE docs (id int PRIMARY KEY, settings text NOT NULL, title text NOT NULL);
		INSERT INTO docs
		SELECT 1, jsonb_build_object('shared', true, 'viewers', array_fill('anna'::text, '{10000}'), 'rest', repeat('x', 1000000)), repeat(' ', 1000000)`)
	const start = `tables: {docs: {each: {v: "settings::jsonb -> 'viewers'"}, rules: [display_name: {of: /doc, is: "{title}"}, `
	s.install(start + `grant: {to: "user:{v}", role: viewer, on: /doc, if: "settings::jsonb ->> 'shared' = 'true'"}]}}`)
	s.relay()
	s.gets("grant user:anna /doc viewer")
	s.replace(start + `grant: {to: "user:{v}", role: viewer, on: /doc, if: "settings::jsonb ->> 'owner' is distinct from v"}]}}`)
	s.gets()
	s.awaitStatus(false, "more than 32 MiB")
}

// The role is computed once for each outer element, and a nested value that the if excludes is no name.
func (s *mappingRig) testLargeElements() {
	s.exec(`CREATE TABLE docs (id int PRIMARY KEY, acl jsonb NOT NULL, settings jsonb NOT NULL);
		INSERT INTO docs
		SELECT 1, jsonb_build_array(jsonb_build_object('role', 'viewer', 'users', array_fill('anna'::text, '{10000}'), 'rest', repeat('x', 1000000))),
			'{"owner": "ben", "theme": {"dark": true}}'`)
	s.install(`
tables:
  docs:
    each: {entry: acl, user: "entry::jsonb -> 'users'", setting: settings}
    let: {role: "entry::jsonb ->> 'role'"}
    rules:
      - grant: {to: "user:{user}", role: "{role}", on: /doc}
      - grant: {to: "user:{setting}", role: editor, on: /doc, if: setting.key = 'owner'}`)
	s.relay()
	s.gets("grant user:anna /doc viewer", "grant user:ben /doc editor")
}

func (s *mappingRig) testVoidWithoutLabels() {
	s.exec(`CREATE TABLE roles (id int PRIMARY KEY); CREATE TABLE limits (id int PRIMARY KEY, regions text[] NOT NULL, note text);
		INSERT INTO roles VALUES (1); INSERT INTO limits VALUES (1, '{eu}', 'Europe')`)
	s.install(`
tables:
  roles: [role: {name: "r{id}@/ws", permissions: read}]
  limits: [role: {name: "r{id}@/ws", conditions: "region in {regions:list}", description: "{note}"}]`)
	s.relay()
	s.has("role read r1@/ws", "role region in eu r1@/ws")
	s.exec(`ALTER TABLE limits DROP note`)
	s.exec(`UPDATE limits SET regions = '{}'`)
	s.keeps()
}

func (s *mappingRig) testUnreadableSharedKey() {
	s.exec(`CREATE TABLE bans (ws int NOT NULL, name text NOT NULL, meta text)`)
	s.install(`{tenant: "/ws/{ws}", tables: {bans: {key: ws, rules: [stop: {who: "user:{name}", on: ., if: "meta::jsonb ->> 'lifted' is null"}]}}}`)
	s.relay()
	s.has()
	s.exec(`INSERT INTO bans VALUES (1, 'anna', '{}'), (1, 'ben', 'not JSON'), (1, 'cleo', '{}')`)
	s.awaitStatus(false, "holds back new access")
	for _, user := range []string{"user:anna", "user:ben", "user:cleo"} {
		s.isRevoking("true", "/ws/1", user)
	}
	s.isRevoking("false", "/ws/2", "user:anna")
}

func (s *mappingRig) testNestedLists() {
	s.exec(`CREATE TABLE teams (ws int PRIMARY KEY, banned text[] NOT NULL, blocked jsonb NOT NULL);
		INSERT INTO teams VALUES (1, '{{anna},{ben}}', '[]')`)
	s.install(`{tenant: "/ws/{ws}", tables: {teams: {each: {b: blocked}, rules: [stop: {who: "user:{banned}", on: .}, stop: {who: "user:{b}", on: .}]}}}`)
	s.relay()
	s.has("stop user:anna /ws/1", "stop user:ben /ws/1")
	s.exec(`UPDATE teams SET blocked = '[["cleo"]]'`)
	s.awaitStatus(false, "has a JSON array as an element")
	s.isRevoking("true", "/ws/1", "user:cleo")
}

// The second row adds a permission to the same role, which must not apply without the condition.
func (s *mappingRig) testInvalidCondition() {
	s.exec(`CREATE TABLE roles (id int PRIMARY KEY, ws int, regions jsonb); INSERT INTO roles VALUES (1, 1, '["(EMEA)"]'), (2, 1, NULL)`)
	s.install(`
tenant: /ws/{ws}
tables:
  roles:
    - role: {name: {first: ["role:a@.", "role:a"]}, permissions: read, conditions: "region in {regions:list}", optional: true}`)
	s.relay()
	s.has()
	s.awaitStatus(false, "(EMEA)")
	s.isRevoking("false", "/ws/1", "user:anna")
	s.exec(`UPDATE roles SET regions = '["North America", 7]' WHERE id = 1`)
	s.has("role read role:a@/ws/1", "role region in 7, North America role:a@/ws/1")
}

func (s *mappingRig) testRenamedException() {
	s.exec(`CREATE TABLE roles (id int PRIMARY KEY, permissions text[] NOT NULL); INSERT INTO roles VALUES (1, '{*}'), (2, '{edit,publish}')`)
	s.install(`tables: {roles: [role: {name: "r{id}@/ws", permissions: "{permissions}", patterns: true, except: "wr*"}]}`)
	s.relay()
	s.has("role read r1@/ws")
	s.fails("mapping", "permission update write --rename edit")
	s.fails("mapping", "permission create publish --like write --yes")
	s.prints("", "permission create comment")
	s.keeps("role read r1@/ws", "role comment r1@/ws")
}

func (s *mappingRig) testReservedInclude() {
	s.exec(`CREATE TABLE roles (id int PRIMARY KEY, base text NOT NULL); INSERT INTO roles VALUES (1, 'viewer')`)
	const mapping = `tables: {roles: [role: {name: "r{id}@/ws", includes: "{base}"}]}`
	s.install(mapping)
	s.relay()
	s.has("role viewer r1@/ws")
	policy := "permissions: {read: , write: , export: {reserved: true}}\nroles: {viewer: [read, export], editor: [read, write]}"
	s.fails("includes viewer, which would have a reserved permission", "deploy --yes --dir "+s.directory(policy, mapping))
}
