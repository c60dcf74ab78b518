package databases

import (
	"math/rand/v2"
	"os"
	"strings"
	"testing"
)

// TestDeployRandom also has links with limits: mapped ones from each tenant's wall, and the policy's from its hubs.

const limitsSchema = `
	CREATE TABLE walls (ws int PRIMARY KEY, restricted bool NOT NULL, cap text NOT NULL);
	CREATE TABLE wall_readers (ws int, user_id int, trusted bool NOT NULL, PRIMARY KEY (ws, user_id));
	INSERT INTO walls VALUES (1, true, 'viewer'), (2, false, 'guest'), (3, true, 'editor');
	INSERT INTO wall_readers SELECT ws, u, u <> ws FROM generate_series(1, 3) ws, generate_series(2, 3) u`

var limitsWrites = []string{
	`UPDATE walls SET restricted = NOT restricted WHERE ws = :t`,
	`UPDATE walls SET cap = (ARRAY['viewer', 'guest', 'editor', 'viewer'])[:u] WHERE ws = :t`,
	`INSERT INTO wall_readers VALUES (:t, :u, true) ON CONFLICT (ws, user_id) DO UPDATE SET trusted = NOT wall_readers.trusted`,
	`DELETE FROM wall_readers WHERE ws = :t AND user_id = :u`,
}

const (
	onWall     = `'/ws/' || ws || '/wall'`
	wallToRoot = onWall + `, '/ws/' || ws || '/root'`
)

var limitsParts = []mappingPart{
	{},
	{`
  walls:
    - link: {from: ./wall, to: ./root, if: not restricted}
    - link: {from: ./wall, to: ./root, holders_of: pass, if: restricted}
  wall_readers:
    - grant: {to: "user:{user_id}", permission: pass, on: ./wall}`, []string{
		`SELECT CASE WHEN restricted THEN 'link/pass' ELSE 'link' END, '', ` + wallToRoot + ` FROM walls`,
		`SELECT 'grant', 'user:' || user_id, ` + onWall + `, 'pass' FROM wall_readers`,
	}},
	{`
  walls:
    - link: {from: ./wall, to: ./root, up_to: "{cap}"}`, []string{`SELECT 'link', cap, ` + wallToRoot + ` FROM walls`}},
	{`
  walls:
    - link: {from: ./wall, to: ./root, holders_of: pass, up_to: editor}
    - link: {from: ./wall, to: ./root, up_to: viewer, if: not restricted}
  wall_readers:
    - grant: {to: "user:{user_id}", permission: pass, on: ./wall, if: not trusted}`, []string{
		`SELECT 'link/pass', 'editor', ` + wallToRoot + ` FROM walls`,
		`SELECT 'link', 'viewer', ` + wallToRoot + ` FROM walls WHERE NOT restricted`,
		`SELECT 'grant', 'user:' || user_id, ` + onWall + `, 'pass' FROM wall_readers WHERE NOT trusted`,
	}},
}

// linkHubs links each hub to the other tenant. The first one's link can have a limit.
func (v *deployVersion) linkHubs(random *rand.Rand) {
	first, limits := fact{"link", "", "/ws/1/hub", "/ws/2/root"}, ""
	switch random.IntN(3) {
	case 0:
		first.who, limits = "viewer", ", up_to: viewer"
	case 1:
		first.kind, limits = linkKind("pass"), ", holders_of: pass"
	}
	v.policy += "links: {/ws/1/hub: {parent: /ws/2/root" + limits + "}, /ws/2/hub: [/ws/1/root]}\n"
	v.policyFacts[first] = 0
	v.policyFacts[fact{"link", "", "/ws/2/hub", "/ws/1/root"}] = 0
	if holder := oneOf(random, "", hubUsers[0], hubUsers[1]); holder != "" {
		v.policy += "grants: {/ws/1/hub: {'" + holder + "': {permission: pass}}}\n"
		v.policyFacts[fact{"grant", holder, "/ws/1/hub", "pass"}] = 0
	}
}

// passesOn reports whether a fact is a link that works for a question about its child.
func (f facts) passesOn(link fact, q mappedQuestion) bool {
	_, pass, _ := strings.Cut(link.kind, "/")
	_, hasPass := f[fact{"grant", q.who, link.on, pass}]
	_, isInRole := f[fact{"role", q.permission, "", link.who}]
	return link.isLink() && (pass == "" || hasPass) && (link.who == "" || isInRole)
}

func TestDeployLimitedLinks(t *testing.T) {
	const restricted = `  shares:
    - link: {from: "./doc/{id}", to: ./root, holders_of: pass}
    - grant: {to: "user:{user_id}", permission: pass, on: "./doc/{id}"}
`
	withPass := strings.Replace(standardPolicy, "write: Write", "write: Write, pass: Pass", 1)
	inBothMethods(t, map[string]func(*deployRig, func(string) string){
		"a replaced pass": func(s *deployRig, method func(string) string) {
			s.exec(`INSERT INTO shares VALUES (5, 1, 1), (6, 1, 4)`)
			s.deploy(withPass, baseMapping+restricted)
			s.neverAllows(mappedQuestion{"user:1", "read", "/ws/1/doc/6"}, func() {
				s.deploy(strings.ReplaceAll(withPass, "pass", "ticket"), method(baseMapping+strings.ReplaceAll(restricted, "pass", "ticket")), "--yes")
			})
			s.prints("", "check user:1 read --on /ws/1/doc/5")
			s.fails("does not exist", "permission get pass")
		},
		"a pass that cannot end early": func(s *deployRig, method func(string) string) {
			s.exec(`INSERT INTO shares VALUES (5, 1, 1)`)
			s.deploy(withPass, baseMapping+restricted)
			fromColumn := `  extras: [grant: {to: "user:{id}", permission: "{name}", on: ./root}]` + "\n"
			s.fails("it is the pass of a mapped link", "deploy --yes --dir "+s.directory(standardPolicy, method(baseMapping+fromColumn)))
		},
		"a dropped role of a hand-made link": func(s *deployRig, method func(string) string) {
			s.deploy(standardPolicy+"  guest: [read]\n", baseMapping)
			s.prints("", "apply -f "+s.directory("{owns: /ws/1/hub, links: {/ws/1/hub: {parent: /ws/1/root, up_to: guest}}}", "")+"/policy.yaml")
			mapping := method(baseMapping + `  extras: [grant: {to: "user:{id}", role: viewer, on: ./root}]` + "\n")
			s.neverAllows(mappedQuestion{"user:3", "read", "/ws/1/hub"}, func() { s.deploy(standardPolicy, mapping, "--yes --accept-data-loss") })
		},
		"a bypass": func(s *deployRig, method func(string) string) {
			const types = `types: {root: "/ws/{ws:int}/root", doc: {path: "/ws/{ws:int}/doc/{id:int}", parents: ["/ws/{ws}/root"]}}`
			line := "deploy --yes --dir " + s.directory(withPass+types, method(baseMapping+restricted))
			s.fails("is bypassed, because the type doc sends the parent /ws/{ws}/root", line)
		},
		"a bypass by another team": func(s *deployRig, method func(string) string) {
			const types = `types: {root: "/ws/{ws:int}/root", doc: {path: "/ws/{ws:int}/doc/{id:int}", links: [root]}}`
			s.deploy(withPass+types, method(baseMapping+restricted))
			dir := s.directory(`types: {note: {path: "/ws/{ws:int}/note/{id:int}", parents: ["/ws/{ws}/doc/{doc:int}", "/ws/{ws}/root"]}}`, "")
			must(s.t, os.Rename(dir+"/mapping.yaml", dir+"/remit.yaml"))
			must(s.t, os.WriteFile(dir+"/remit.yaml", []byte("deployment: notes"), 0o600))
			s.fails("of the deployment default is bypassed, because the type note sends", "deploy --yes --dir "+dir)
		},
	})
}
