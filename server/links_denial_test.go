package server

import "testing"

func TestDenialsNameClosedParents(t *testing.T) {
	t.Parallel()
	w := newSharedWorld(t)
	w.setUpIn(project, "", `{"grant": {"userId": "eve", "resourceUri": "/ws/1/f/1", "permissions": ["write"]}},
		{"grant": {"userId": "eve", "resourceUri": "/ws/1/team", "permissions": ["write"]}},
		{"linkResource": {"resourceUri": "/ws/1/f/3", "parentUri": "/ws/1/f/2"}},
		{"linkResource": {"resourceUri": "/ws/10/secret", "parentUri": "/ws/1/f/1"}},
		{"closeResource": {"resourceUri": "/ws/1/f/2"}}, {"closeResource": {"resourceUri": "/ws/1/team/hr"}},
		{"closeResource": {"resourceUri": "/ws/10/secret"}}`)
	const explain, eve = "AccessService/Explain", `"principalId": "eve", "permission": "write", "resourceUri": `
	const folder, none = `"closedParent":{"resourceUri":"/ws/1/f/2","source":{"resourceUri":"/ws/1/f/1"`, "!closedParent"
	for _, c := range [][]string{
		{`"/ws/1/f/3/a"`, folder, "!closedOff", "!closedResource"},
		{`"/ws/1/doc", "parents": [{"parentUri": "/ws/1/f/3"}]`, folder},
		{`"/ws/1/doc", "parents": [{"parentUri": "/ws/1/team/hr/a"}]`, `"closedParent":{"resourceUri":"/ws/1/team/hr"`},
		{`"/ws/1/closed/doc", "parents": [{"parentUri": "/ws/1/f/2"}]`, folder, "!closedOff"}, // to open /ws/1/closed would not help
		{`"/ws/1/f/2"`, "closedOff", none},
		{`"/ws/1/doc", "parents": [{"parentUri": "/ws/1/closed"}]`, "denial", none},
		{`"/ws/1/shared"`, `"redacted":true`, none, "!secret"},
	} {
		w.shows(w.key, explain, eve+c[0], c[1:]...)
	}
	w.shows(w.ctx, explain, eve+`"/ws/1/shared"`, `"closedParent":{"resourceUri":"/ws/10/secret"`)

	w.shows(w.ctx, "AccessService/BatchCheck", `"checks": [{`+eve+`"/ws/1/f/3", "expected": true}]`, "!allowed")
	w.shows(w.ctx, "UsageService/GetMismatches", `"each": false`, `"closedResource":"/ws/1/f/2"`)
}
