package databases

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// TestDeployRandom extends its versions by links between tenants, and by rows that name a role or permission which only some policies have.

// extensionSchema has two users whose rows never change. Each is suspended in the tenant that the policy can link to their other one.
const extensionSchema = `
	CREATE TABLE mounts (ws int, doc int, target int NOT NULL, PRIMARY KEY (ws, doc));
	CREATE TABLE extras (ws int, user_id int, permission text NOT NULL, role text NOT NULL, PRIMARY KEY (ws, user_id));
	INSERT INTO mounts VALUES (1, 13, 2), (2, 21, 3), (3, 32, 1);
	INSERT INTO extras SELECT ws, u, CASE WHEN u = ws THEN 'comment' ELSE 'purge' END, CASE WHEN u > 2 THEN 'guest' ELSE 'viewer' END
		FROM generate_series(1, 3) ws, generate_series(2, 4) u;
	INSERT INTO members (ws, user_id, role, suspended)
		VALUES (1, 900, 'viewer', false), (2, 900, 'viewer', true), (2, 901, 'viewer', false), (1, 901, 'viewer', true);
	UPDATE teams SET rights = rights || '{purge}' WHERE id > 1`

var extensionWrites = []string{
	`INSERT INTO mounts VALUES (:t, :d, 1 + :u % 3) ON CONFLICT (ws, doc) DO UPDATE SET target = excluded.target`,
	`DELETE FROM mounts WHERE doc = :d`,
	`INSERT INTO extras VALUES (:t, :u, 'purge', 'guest') ON CONFLICT (ws, user_id) DO UPDATE SET permission = 'write', role = 'guest'`,
	`DELETE FROM extras WHERE ws = :t AND user_id = :u`,
	`UPDATE teams SET rights = '{read,purge}' WHERE id = :t`,
}

var extensionParts = [][]mappingPart{
	{
		{},
		{}, // without mapped links, those of the policy decide the order
		{`
  mounts:
    - link: {from: "./doc/{doc}", to: "/ws/{target}/root"}`, []string{`SELECT 'link', '', ` + onDoc + `doc, '/ws/' || target || '/root' FROM mounts`}},
	},
	{
		{},
		{`
  extras:
    - grant: {to: "user:{user_id}", permission: "{permission}", on: ./root}`, []string{`SELECT 'grant', ` + onRoot + `, permission FROM extras`}},
		{`
  extras:
    - grant: {to: "user:{user_id}", role: "{role}", on: ./root}`, []string{`SELECT 'grant', ` + onRoot + `, role FROM extras`}},
	},
	limitsParts,
}

// extend keeps some parts of an earlier draw, as drawVersion does.
func (v *deployVersion) extend(random *rand.Rand, choices []int) {
	for i, alternatives := range extensionParts {
		if random.IntN(2) == 0 {
			choices[i] = random.IntN(len(alternatives))
		}
		part := alternatives[choices[i]]
		v.mapping += part.yaml
		for _, query := range part.queries {
			v.query += " UNION ALL " + query
		}
	}
	insertAfter := func(start, text string) { v.policy = strings.Replace(v.policy, start, start+text, 1) }
	if random.IntN(2) == 0 {
		insertAfter("permissions:\n", "  purge: Purge\n")
	} else {
		v.undefined = append(v.undefined, "purge")
	}
	if random.IntN(2) == 0 {
		insertAfter("roles:\n", "  guest: [read, write]\n")
		v.policyFacts[fact{"role", "read", "", "guest"}] = 0
		v.policyFacts[fact{"role", "write", "", "guest"}] = 0
	} else {
		v.undefined = append(v.undefined, "guest")
	}
	insertAfter("permissions:\n", "  pass: Pass\n")
	insertAfter("owns: [", "{exactly: /ws/1/hub}, {exactly: /ws/2/hub}, ")
	if random.IntN(4) > 0 {
		v.linkHubs(random)
	}
}

// hubUsers are the only ones whose access to the hubs is judged. The relay does not order the changes of rows across a policy's links.
var hubUsers = []string{"user:900", "user:901"}

func extendedQuestions() []mappedQuestion {
	all := deployQuestions()
	for _, q := range deployQuestions() {
		if q.permission == "read" {
			all = append(all, mappedQuestion{q.who, "purge", q.on})
		}
	}
	for _, q := range all {
		if tenant, isRoot := strings.CutSuffix(q.on, "/root"); isRoot {
			all = append(all, mappedQuestion{q.who, q.permission, tenant + "/wall"})
		}
	}
	for _, who := range hubUsers {
		for ws := 1; ws <= 2; ws++ {
			for _, permission := range []string{"read", "comment", "write"} {
				all = append(all, mappedQuestion{who, permission, fmt.Sprintf("/ws/%d/hub", ws)})
			}
		}
	}
	return all
}
