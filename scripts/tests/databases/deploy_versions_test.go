package databases

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
)

// The random deployments draw their files from the parts below. Each part has hand-written SQL, or facts, for what it should yield.

// deploySchema has filler users in the first two tenants. They make a change take several rounds, and one tenant larger than a round.
const deploySchema = `
	CREATE TABLE members (id serial PRIMARY KEY, ws int NOT NULL, user_id int NOT NULL, role text NOT NULL, accepted bool NOT NULL DEFAULT true,
		suspended bool NOT NULL DEFAULT false, UNIQUE (ws, user_id));
	CREATE TABLE docs (id int PRIMARY KEY, ws int NOT NULL, parent int, private bool NOT NULL DEFAULT false, viewers int[], blocked jsonb);
	CREATE TABLE shares (id serial PRIMARY KEY, doc int NOT NULL, user_id int NOT NULL, inviter int NOT NULL);
	CREATE TABLE old_shares (doc int, user_id int);
	CREATE TABLE teams (id int PRIMARY KEY, ws int NOT NULL, doc int NOT NULL, rights text[] NOT NULL);
	CREATE TABLE team_members (id serial PRIMARY KEY, ws int NOT NULL, team int NOT NULL, user_id int NOT NULL, lead bool NOT NULL);
	CREATE TABLE bans (ws int, user_id int, expires date, PRIMARY KEY (ws, user_id));
	INSERT INTO members (ws, user_id, role) SELECT 1 + (i > 1300)::int, i, 'viewer' FROM generate_series(1000, 1400) i;
	INSERT INTO members (ws, user_id, role, accepted) SELECT ws, u, CASE WHEN u = ws THEN 'editor' ELSE 'viewer' END, u <> 3
		FROM generate_series(1, 3) ws, generate_series(1, 3) u;
	INSERT INTO docs SELECT 10 * ws + d, ws, nullif(10 * ws + d - 1, 10 * ws), d = 2, ARRAY[d, 4], json_build_array(4 - d)
		FROM generate_series(1, 3) ws, generate_series(1, 3) d;
	INSERT INTO shares (doc, user_id, inviter) SELECT id, 4, 1 + id % 3 FROM docs WHERE id % 2 = 0;
	INSERT INTO old_shares (doc, user_id) SELECT id, unnest('{4,4,NULL}'::int[]) FROM docs WHERE id % 4 = 0;
	INSERT INTO teams SELECT ws, ws, 10 * ws + 2, '{read,write}' FROM generate_series(1, 3) ws;
	INSERT INTO team_members (ws, team, user_id, lead) SELECT ws, ws, u, u = 4 FROM generate_series(1, 3) ws, generate_series(3, 4) u;
	INSERT INTO bans VALUES (3, 1, NULL), (2, 3, '2001-06-01'), (1, 2, '2101-06-01')`

// deployWrites have a tenant :t, a user :u, and a document :d of that tenant.
var deployWrites = []string{
	`INSERT INTO members (ws, user_id, role) VALUES (:t, :u, 'viewer') ON CONFLICT (ws, user_id) DO UPDATE SET role = 'editor'`,
	`DELETE FROM members WHERE ws = :t AND user_id = :u`,
	`UPDATE members SET accepted = NOT accepted WHERE ws = :t AND user_id = :u`,
	`UPDATE members SET suspended = NOT suspended, role = 'viewer' WHERE ws = :t AND user_id = :u`,
	`UPDATE docs SET private = NOT private WHERE id = :d`,
	`DELETE FROM docs WHERE id = :d`,
	`INSERT INTO docs VALUES (:d, :t, CASE WHEN :d % 10 > 1 THEN :d - 1 END) ON CONFLICT DO NOTHING`,
	`INSERT INTO shares (doc, user_id, inviter) VALUES (:d, :u, 1 + :d % 4)`,
	`DELETE FROM shares WHERE doc = :d`,
	`UPDATE shares SET inviter = :u WHERE doc = :d`,
	`INSERT INTO old_shares (doc, user_id) VALUES (:d, :u)`,
	`DELETE FROM old_shares WHERE doc = :d`,
	`INSERT INTO team_members (ws, team, user_id, lead) VALUES (:t, :t, :u, :d % 2 = 0)`,
	`DELETE FROM team_members WHERE ws = :t AND user_id = :u`,
	`UPDATE teams SET doc = :d, rights = CASE WHEN :u > 2 THEN '{read}' ELSE '{comment,write}' END::text[] WHERE id = :t`,
	`INSERT INTO bans VALUES (:t, :u) ON CONFLICT DO NOTHING`,
	`DELETE FROM bans WHERE ws = :t`,
	`UPDATE bans SET expires = CASE WHEN :u > 2 THEN '2001-06-01' ELSE '2101-06-01' END::date WHERE ws = :t`,
	`UPDATE docs SET viewers = ARRAY[:t, :u], blocked = to_jsonb(viewers[2:]) WHERE id = :d`,
}

// A mappingPart is one way to map some tables. Its queries select the kind, who, on and name of facts.
type mappingPart struct {
	yaml    string
	queries []string
}

const (
	onRoot    = `'user:' || user_id, '/ws/' || ws || '/root'`
	onDoc     = `'/ws/' || ws || '/doc/' || `
	teamName  = `'group:' || id || '@/ws/' || ws`
	teamRole  = `'team' || id || '@/ws/' || ws`
	teamRules = `
  teams:
    - group: {name: "group:{id}@."}
`
	sharesTable = `
    tenant: /ws/{d.ws}
    with: {d: docs.id = doc}
    rules:
`
)

var teamQueries = []string{`SELECT 'group', '', '', ` + teamName + ` FROM teams`}

// mappingParts has the alternatives for each group of tables.
var mappingParts = [][]mappingPart{
	{
		{`
  members:
    - grant: {to: "user:{user_id}", role: "{role}", on: ./root}`, []string{`SELECT 'grant', ` + onRoot + `, role FROM members`}},
		{`
  members:
    - grant: {to: "user:{user_id}", role: reader, on: ./root, if: accepted}`, []string{`SELECT 'grant', ` + onRoot + `, 'reader' FROM members WHERE accepted`}},
		{`
  members:
    - grant: {to: "user:{user_id}", role: editor, on: ./root}
    - stop: {who: "user:{user_id}", on: ., if: suspended or not accepted}`, []string{
			`SELECT 'grant', ` + onRoot + `, 'editor' FROM members`,
			`SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '' FROM members WHERE suspended OR NOT accepted`,
		}},
	},
	{
		{},
		{`
  docs:
    - link: {from: "./doc/{id}", to: ./root, if: not private}`, []string{`SELECT 'link', '', ` + onDoc + `id, '/ws/' || ws || '/root' FROM docs WHERE NOT private`}},
		{`
  docs:
    - link: {from: "./doc/{id}", to: {first: ["./doc/{parent}", ./root]}}
    - close: {on: "./doc/{id}", if: private, safe_in_lists: true}`, []string{
			`SELECT 'link', '', ` + onDoc + `id, '/ws/' || ws || coalesce('/doc/' || parent, '/root') FROM docs`,
			`SELECT 'close', '', ` + onDoc + `id, '' FROM docs WHERE private`,
		}},
		{`
  docs:
    each: {who: blocked}
    rules:
      - grant: {to: "user:{viewers}", role: viewer, on: "./doc/{id}"}
      - stop: {who: "user:{who}", on: "./doc/{id}", optional: true, safe_in_lists: true}`, []string{
			`SELECT 'grant', 'user:' || unnest(viewers), ` + onDoc + `id, 'viewer' FROM docs`,
			`SELECT 'stop', 'user:' || jsonb_array_elements_text(blocked), ` + onDoc + `id, '' FROM docs`,
		}},
	},
	{
		{},
		{"\n  shares:" + sharesTable + `      - grant: {to: "user:{user_id}", role: viewer, on: "./doc/{doc}"}`,
			[]string{`SELECT 'grant', 'user:' || user_id, ` + onDoc + `doc, 'viewer' FROM shares JOIN docs d ON d.id = doc`}},
		{"\n  shares:" + sharesTable + `      - grant: {to: "user:{inviter}", role: editor, on: "./doc/{doc}", if: not d.private}`,
			[]string{`SELECT 'grant', 'user:' || inviter, ` + onDoc + `doc, 'editor' FROM shares JOIN docs d ON d.id = doc WHERE NOT private`}},
		{"\n  old_shares:" + sharesTable + `      - grant: {to: "user:{user_id}", role: viewer, on: "./doc/{doc}"}`,
			[]string{`SELECT 'grant', 'user:' || user_id, ` + onDoc + `doc, 'viewer' FROM old_shares JOIN docs d ON d.id = doc WHERE user_id > 0`}},
	},
	{
		{},
		{teamRules + `    - grant: {to: "group:{id}@.", role: viewer, on: "./doc/{doc}"}
  team_members:
    - member: {who: "user:{user_id}", of: "group:{team}@."}`, append(slices.Clone(teamQueries),
			`SELECT 'grant', `+teamName+`, `+onDoc+`doc, 'viewer' FROM teams`,
			`SELECT 'member', 'user:' || user_id, '', 'group:' || team || '@/ws/' || ws FROM team_members`)},
		{teamRules + `    - role: {name: "team{id}@.", permissions: "{rights}"}
    - grant: {to: "group:{id}@.", role: "team{id}@.", on: ./root}
  team_members:
    - member: {who: "user:{user_id}", of: "group:{team}@.", if: lead}`, append(slices.Clone(teamQueries),
			`SELECT 'role', unnest(rights), '', `+teamRole+` FROM teams`,
			`SELECT 'grant', `+teamName+`, '/ws/' || ws || '/root', `+teamRole+` FROM teams`,
			`SELECT 'member', 'user:' || user_id, '', 'group:' || team || '@/ws/' || ws FROM team_members WHERE lead`)},
		{teamRules + `    - role: {name: "team:{id}", permissions: ["{rights}", "c*t"], patterns: true, except: [write]}
    - grant: {to: "group:{id}@.", role: "team:{id}", on: ./root}
  team_members:
    - member: {who: "user:{user_id}", of: "group:{team}@."}`, append(slices.Clone(teamQueries),
			`SELECT 'role', unnest(array_remove(rights, 'write') || '{comment}'), '', 'team:' || id FROM teams`,
			`SELECT 'grant', `+teamName+`, '/ws/' || ws || '/root', 'team:' || id FROM teams`,
			`SELECT 'member', 'user:' || user_id, '', 'group:' || team || '@/ws/' || ws FROM team_members`)},
	},
	{
		{},
		{`
  bans:
    - stop: {who: "user:{user_id}", on: .}`, []string{`SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '' FROM bans`}},
		{`
  bans:
    - stop: {who: "user:{user_id}", on: ., until: "{expires}"}`, []string{
			`SELECT 'stop', 'user:' || user_id, '/ws/' || ws, '' FROM bans WHERE expires IS NULL OR expires > now()`,
		}},
	},
}

// byHand is what an operator has done. A row can yield the same stop.
var byHand = facts{{"stop", "user:2", "/ws/2", ""}: 0, {"grant", "service:1", "/ws/1/root", "viewer"}: 0}

// A deployVersion is a policy and a mapping.
type deployVersion struct {
	policy, mapping string
	policyFacts     facts
	query           string
	// undefined are the roles and permissions that rows can name, but the policy lacks.
	undefined []string
}

// drawVersion keeps some parts of an earlier draw, so that many sources stay unchanged.
func drawVersion(random *rand.Rand, choices []int) deployVersion {
	v := deployVersion{mapping: "tenant: /ws/{ws}\ntables:"}
	var queries []string
	for i, alternatives := range mappingParts {
		if random.IntN(2) == 0 {
			choices[i] = random.IntN(len(alternatives))
		}
		v.mapping += alternatives[choices[i]].yaml
		queries = append(queries, alternatives[choices[i]].queries...)
	}
	v.query = strings.Join(queries, " UNION ALL ")
	v.drawPolicy(random)
	return v
}

func (v *deployVersion) drawPolicy(random *rand.Rand) {
	maybe := func() bool { return random.IntN(3) == 0 }
	v.policyFacts = facts{}
	v.policy = "owns: [permissions, roles, /public]\npermissions:\n  read: Read\n  comment: Comment\n"
	if maybe() {
		v.policy += "  write: {requires: [comment]}\n"
		v.policyFacts[fact{"requires", "comment", "", "write"}] = 0
	} else {
		v.policy += "  write: Write\n"
	}
	roles := [][]string{{"viewer", "read"}, {"editor", "read", "write"}}
	if strings.Contains(v.mapping, "role: reader") || maybe() {
		roles = append(roles, []string{"reader", "read"})
	}
	v.policy += "roles:\n"
	for _, role := range roles {
		if maybe() {
			role = append(role, "comment")
		}
		v.policy += fmt.Sprintf("  %s: [%s]\n", role[0], strings.Join(role[1:], ", "))
		for _, permission := range role[1:] {
			v.policyFacts[fact{"role", permission, "", role[0]}] = 0
		}
	}
	if maybe() {
		v.policy += "everyone: {/public: editor}\n"
		v.policyFacts[fact{"grant", "", "/public", "editor"}] = 0
	}
	if maybe() {
		v.policy += "stops: [{everyone: true, on: /public, permissions: [write]}]\n"
		v.policyFacts[fact{"stop", "", "/public", "write"}] = 0
	}
}

// facts returns all that remit should have for the tables now.
func (v deployVersion) facts(db *sql.DB) (facts, error) {
	all := facts{}
	rows, err := db.Query(v.query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var f fact
		if err := rows.Scan(&f.kind, &f.who, &f.on, &f.name); err != nil {
			return nil, err
		}
		if !slices.Contains(v.undefined, f.name) && !slices.Contains(v.undefined, f.who) {
			all[f] = 0
		}
	}
	for _, more := range []facts{v.policyFacts, byHand} {
		for f := range more {
			all[f] = 0
		}
	}
	return all, rows.Err()
}

// deployQuestions has all that the writes can affect, for the probed users and one filler user.
func deployQuestions() (all []mappedQuestion) {
	resources := []string{"/public"}
	for ws := 1; ws <= 3; ws++ {
		resources = append(resources, fmt.Sprintf("/ws/%d/root", ws))
		for doc := 1; doc <= 3; doc++ {
			resources = append(resources, fmt.Sprintf("/ws/%d/doc/%d", ws, 10*ws+doc))
		}
	}
	for _, who := range deployUsers {
		for _, on := range resources {
			for _, permission := range []string{"read", "comment", "write"} {
				all = append(all, mappedQuestion{who, permission, on})
			}
		}
	}
	return all
}

var deployUsers = []string{"user:1", "user:2", "user:3", "user:4", "user:1000", "service:1"}

// decide is a naive evaluator with the roles and requirements of the facts themselves.
func (f facts) decide(questions []mappedQuestion) map[mappedQuestion]bool {
	byResource := map[string][]fact{}
	for one := range f {
		isProbed := slices.Contains(deployUsers, one.who) || slices.Contains(hubUsers, one.who)
		if one.on != "" && (isProbed || !strings.HasPrefix(one.who, "user:")) {
			byResource[one.on] = append(byResource[one.on], one)
		}
	}
	has := func(kind, who, on, name string) bool {
		_, exists := f[fact{kind, who, on, name}]
		return exists
	}
	var holds func(q mappedQuestion) bool
	holds = func(q mappedQuestion) bool {
		for on := q.on; on != "/"; on = path.Dir(on) {
			if has("stop", q.who, on, "") || has("stop", "", on, q.permission) {
				return false
			}
		}
		return slices.ContainsFunc(byResource[q.on], func(one fact) bool {
			if f.passesOn(one, q) {
				return !has("close", "", q.on, "") && holds(mappedQuestion{q.who, q.permission, one.name})
			}
			isHolder := one.who == "" || one.who == q.who || has("member", q.who, "", one.who)
			return one.kind == "grant" && isHolder && (one.name == q.permission || has("role", q.permission, "", one.name))
		})
	}
	allowed := map[mappedQuestion]bool{}
	for _, q := range questions {
		lacksRequired := has("requires", "comment", "", q.permission) && !holds(mappedQuestion{q.who, "comment", q.on})
		if holds(q) && !lacksRequired {
			allowed[q] = true
		}
	}
	return allowed
}
