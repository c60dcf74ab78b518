package mapping

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/policy"
)

func TestLimitsThatThePolicyDefeats(t *testing.T) {
	const files = `
owns: [{exactly: /ws/*/space}]
permissions: {page.read: {requires: [page.reach]}, page.reach: {reserved: true}, page.pass: {reserved: true}}
roles: {viewer: [page.read]}
everyone: {/ws/*/space: {permission: page.reach}}
types:
  team: /ws/{workspace_id:int}/team/{id:int}
  public: /ws/{workspace_id:int}/public
  space: {path: "/ws/{workspace_id:int}/space/{id:int}", links: [team, public]}
  page: {path: "/ws/{workspace_id:int}/page/{id:int}", links: [page, space]}
  comment: {path: "/ws/{workspace_id:int}/comment/{id:int}", parents: ["/ws/{workspace_id}/page/{page_id:int}"]}
---
tenant: /ws/{ws}
tables:
  pages:
    - link: {from: "./page/{id}", to: {first: ["./page/{parent_id}", "./space/{space_id}"]}, if: not restricted}
    - link: {from: "./page/{id}", to: {first: ["./page/{parent_id}", "./space/{space_id}"]}, holders_of: page.pass, if: restricted}
  page_readers:
    - grant: {to: "user:{user_id}", permission: page.pass, on: "./page/{page_id}"}
  space_shares:
    - link: {from: "./space/{space_id}", to: "./team/{team_id}", up_to: "{role}", until: "{expires_at}"}
    - link: {from: "./space/{space_id}", to: ./public, up_to: viewer}
`
	sends := func(links, parent string) []string {
		return []string{links, `parents: ["/ws/{workspace_id}/` + parent + `"]`}
	}
	fromColumn := []string{`{first: ["./page/{parent_id}", "./space/{space_id}"]}`, `"./{parent:path}"`}
	for name, test := range map[string]struct {
		replacements []string
		want         string
	}{
		"the wiki":               {nil, ""},
		"a page sends its space": {sends("links: [page, space]", "space/{space_id:int}"), "the type page sends the parent /ws/{workspace_id}/space/"},
		"or its parent page":     {sends("links: [page, space]", "page/{parent_id:int}"), "the type page sends the parent /ws/{workspace_id}/page/"},
		"or a team":              {sends("links: [page, space]", "team/{team_id:int}"), "the type page sends the parent /ws/{workspace_id}/team/"},
		"a comment sends both": {
			[]string{`{page_id:int}"]`, `{page_id:int}", "/ws/{workspace_id}/space/{space_id:int}"]`}, "the type comment sends the parent",
		},
		"a parent from a column": {fromColumn, ""},
		"with a page that sends its space": {
			append(sends("links: [page, space]", "space/{space_id:int}"), fromColumn...), "the type page sends the parent",
		},
		"a space sends its own team": {sends("links: [team, public]", "team/{team_id:int}"), ""},
		"and is shared with that": {
			append(sends("links: [team, public]", "team/{team_id:int}"), `from: "./space/{space_id}", to: "./team`, `from: "./space/{id}", to: "./team`),
			"the type space sends the same parent, /ws/{workspace_id}/team/{team_id:int},",
		},
		"a space sends a fixed parent": {sends("links: [team, public]", "public"), "the type space sends the same parent, /ws/{workspace_id}/public,"},
		"a parent by path":             {[]string{"to: ./public", "to: ."}, "/ws/{ws}/space/{space_id} is below /ws/{ws} by path"},
		"a pass with requirements":     {[]string{"holders_of: page.pass", "holders_of: page.read"}, `"page.read" has requirements`},
	} {
		policyText, mappingText, _ := strings.Cut(strings.NewReplacer(test.replacements...).Replace(files), "---\n")
		cmd := &cobra.Command{}
		cmd.SetIn(strings.NewReader(policyText))
		p, err := policy.ReadPolicy(cmd, "-")
		if err != nil {
			t.Fatal(name, err)
		}
		m, err := Parse(mappingText)
		if err != nil {
			t.Fatal(name, err)
		}
		err = m.CheckPolicies(p.WithDependencies())
		if (err != nil) != (test.want != "") || !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}
