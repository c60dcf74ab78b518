package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/planner"
)

func TestBypassedRestrictions(t *testing.T) {
	const (
		page    = `page: {path: "/ws/{w:int}/page/{id:int}", links: [page, space]}, `
		space   = `"/ws/{w}/space/{space:int}"`
		ofPage  = `"/ws/{w}/page/{page:int}"`
		ofLabel = `"/ws/{w}/label/{label:int}"`
	)
	pageSending := func(parents string) string {
		return strings.Replace(page, "links:", "parents: ["+parents+"], links:", 1)
	}
	comment := func(rest string) string {
		return page + `comment: {path: "/ws/{w:int}/comment/{id:int}", ` + rest + "}"
	}
	nested := func(parents string) string {
		return page + `comment: {path: "/ws/{w:int}/page/{p:int}/comment/{id:int}", parents: [` + parents + "]}"
	}
	for name, test := range map[string]struct{ types, bypass string }{
		"only stored links":          {page, ""},
		"its space":                  {pageSending(space), "page sends the parent /ws/{w}/space/{space:int}"},
		"its parent page":            {pageSending(ofPage), "page sends the parent /ws/{w}/page/{page:int}"},
		"the team of its space":      {pageSending(`"/ws/{w}/team/{team:int}"`), "page sends the parent /ws/{w}/team/"},
		"the path above its space":   {pageSending(`"/ws/{w}/space"`), "page sends the parent /ws/{w}/space,"},
		"a folder in the space":      {pageSending(`"/ws/{w}/folder/{folder:int}"`), "page sends the parent /ws/{w}/folder/"},
		"an unrelated parent":        {pageSending(ofLabel), ""},
		"a parent of that parent":    {pageSending(ofLabel + ", {resource: " + ofLabel + ", parent: " + space + "}"), "page sends the parent /ws/{w}/label/"},
		"a parent of the workspace":  {pageSending(`{resource: "/ws/{w}", parent: "/org/{org:int}"}`), ""},
		"a tree that sends its root": {`page: {path: "/ws/{w:int}/page/{id:int}", links: [page], parents: [` + space + "]}", "page sends the parent /ws/{w}/space/"},

		"a comment with its page": {comment("parents: [" + ofPage + "]"), ""},
		"a comment with a label":  {comment("parents: [" + ofPage + ", " + ofLabel + "]"), ""},
		"a comment on a space":    {comment("parents: [" + space + "]"), ""},
		"its page and its space":  {comment("parents: [" + ofPage + ", " + space + "]"), "comment sends the parent /ws/{w}/space/"},
		"the space of its page":   {comment("parents: [" + ofPage + ", {resource: " + ofPage + ", parent: " + space + "}]"), "comment sends"},
		"the parent of its page":  {comment("parents: [" + ofPage + ", {resource: " + ofPage + `, parent: "/ws/{w}/page/{up:int}"}]`), "{up:int}"},
		"linked to its page":      {comment("links: [page], parents: [" + space + "]"), "comment sends the parent /ws/{w}/space/"},
		"below its space": {
			page + `comment: {path: "/ws/{w:int}/space/{s:int}/comment/{id:int}", parents: [` + ofPage + "]}", "its own path reaches",
		},
		"below its page":            {nested(space), "comment sends the parent /ws/{w}/space/"},
		"below it, with another":    {nested(ofPage), "comment sends the parent /ws/{w}/page/"},
		"below it, with its thread": {nested(`"/ws/{w}/page/{p}/comment/{thread:int}"`), ""},
	} {
		f, wrong := read("f", []byte(`types: {org: "/org/{id:int}", workspace: "/ws/{id:int}", team: "/ws/{w:int}/team/{id:int}",
  label: "/ws/{w:int}/label/{id:int}", space: {path: "/ws/{w:int}/space/{id:int}", links: [team]},
  folder: {path: "/ws/{w:int}/folder/{id:int}", links: [space]}, `+test.types+"}"))
		if len(wrong) > 0 {
			t.Fatal(name, wrong)
		}
		for _, ends := range [][2]string{{"/ws/1/page/2", "/ws/1/page/1"}, {"/ws/*/page/*", "/ws/*/page/*"}} {
			err := NewHierarchy(f.types.schema, nil).CheckRestriction(ends[0], ends[1])
			if (err != nil) != (test.bypass != "") || !strings.Contains(fmt.Sprint(err), test.bypass) {
				t.Errorf("%s, from %s: got %v, want %q", name, ends[0], err, test.bypass)
			}
		}
	}
}

func TestCommandsRejectABypass(t *testing.T) {
	t.Parallel()
	const (
		types = `types: {space: "/space/{id}", page: {path: "/page/{id}", parents: ["/space/{space}"]}}` + "\n"
		links = "owns: /page\npermissions: {pass: }\nlinks: {/page/1: {parent: /space/1, holders_of: pass}}\n"
		want  = ":3:49: the link /page/1 to /space/1 for holders of pass is bypassed, because the type page sends the parent /space/{space}"
	)
	s := newSession(t).in(t, "bypass")
	if _, stderr, err := s.remit("test", "-f", s.write(links+types)); err == nil || !strings.Contains(stderr, want) {
		t.Errorf("remit test: %s%v", stderr, err)
	}
	var printed strings.Builder
	validation := &cobra.Command{}
	validation.SetErr(&printed)
	if _, err := ReadPolicies(validation, []string{s.write(links + types)}); err == nil || !strings.Contains(printed.String(), want) {
		t.Errorf("with a mapping: %s%v", printed.String(), err)
	}
	s.apply(types)
	if _, stderr, err := s.run("apply", links); err == nil || !strings.Contains(stderr, want) {
		t.Errorf("with the project's types: %s%v", stderr, err)
	}
}

// Types that are not enforced need not list their links.
func TestStoredLinksLeadToAncestors(t *testing.T) {
	f, _ := read("f", []byte(`types: {team: "/team/{id}", space: "/space/{id}", page: {path: "/page/{id}", parents: ["/team/{team}"], subpaths: true}}`))
	if err := NewHierarchy(f.types.schema, nil).CheckRestriction("/page/1/draft", "/space/1"); err != nil {
		t.Errorf("without a link to a team: %v", err)
	}
	for _, shared := range []string{"/space/7", "/space/*", "/*/*"} {
		if NewHierarchy(f.types.schema, []planner.Record{link(shared, "/team/1")}).CheckRestriction("/page/1/draft", "/space/1") == nil {
			t.Errorf("with a link from %s to a team, the restriction is accepted", shared)
		}
	}
}
