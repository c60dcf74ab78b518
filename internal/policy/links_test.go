package policy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/format/zanzibar"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const withLinks = "owns: /w\npermissions: {read: }\nroles: {r: [read]}\ngrants: {/w/a: {anna: r}}\n"

func TestApplyLinks(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "links")
	s.converges(withLinks+"links: {/w/b: /w/a, /w/c/: [/w/b]}\ndisplay_names: {/w/b: \"B\\e\"}", "+ link /w/c to /w/b")
	s.change("'link_resource': {'resource_uri': '/other', 'parent_uri': '/w/a'}")
	if stdout, stderr, err := s.run("diff", withLinks, "--prune"); err == nil || !strings.Contains(stderr, "link /w/b to /w/a and 1 more, because") {
		t.Errorf("a file without links: %s%s%v", stdout, stderr, err)
	}
	if s.apply(withLinks + "links: {/w/d: /w/a}"); !s.allows("anna", "read", "/w/c") {
		t.Error("links were removed without --prune")
	}
	if s.apply(withLinks + "links: {/w/b: /w/c, /w/c: []}"); s.allows("anna", "read", "/w/b") {
		t.Error("a listed resource kept its old parent")
	}
	const none = withLinks + "links: {}\ndisplay_names: {}"
	if _, _, err := s.run("apply", none, "--prune", "--max-deletions", "2"); !strings.Contains(fmt.Sprint(err), "2 links, 1 display name") {
		t.Errorf("--max-deletions: %v", err)
	}
	if s.converges(none, "- display name of /w/b: B"); s.allows("anna", "read", "/w/d") || !s.allows("anna", "read", "/other") {
		t.Error("--prune did not remove exactly the links of owned resources")
	}
	s.apply(withLinks + "closed: /w/b")
	if _, stderr, _ := s.run("diff", withLinks+"links: {/w/b: /w/a}"); !strings.Contains(stderr, "/w/b is closed") {
		t.Errorf("no warning: %s", stderr)
	}
}

func TestInvalidLinks(t *testing.T) {
	for text, want := range map[string]string{
		"links:":                          "write {} for none",
		"links: {/w/a: }":                 "write [] to remove all",
		"links: {/x: /w}":                 "{5 9} the file does not own /x",
		"links: {/w/a: /w/*}":             "{5 15} invalid resource",
		"links: {/w/a: [/w/b, /w/b/]}":    "listed twice",
		"links: {/w/a: /w/b, /w/b: /w/a}": "{5 27} ",
		"display_names: {/x: X}":          "does not own /x",
		`display_names: {/w: ""}`:         "expected a display name",
	} {
		if got := fmt.Sprint(judge(withLinks + text)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestFailuresNameLinks(t *testing.T) {
	f, wrong := read("f", []byte(withLinks+`links: {/w/b: /w/a, /w/c: /w/a}
closed: /w/c
tests:
  - {who: anna, may: read, on: /doc, parents: /w/b}
  - {who: anna, may not: read, on: /note, parents: [/doc, {/doc: /w/b}]}
  - {who: anna, may: read, on: /doc, parents: /w/c}`))
	var got []string
	for s := range f.surprises(newModel(f, time.Now()), time.Now()) {
		got = append(got, s.why)
	}
	if len(wrong) > 0 || !slices.Equal(got, []string{
		"anna has it through role r on /w/a (linked: /note -> /doc -> /w/b -> /w/a)",
		"anna has it on /w/a only; through links, /doc inherits from /w/c (/w/c is closed)",
	}) {
		t.Errorf("%v: %q", wrong, got)
	}
}

func TestLinkStagesAllowNoMoreThanTheEnds_Long(t *testing.T) {
	testsize.Slow(t)
	s, rng := newSession(t).in(t, "stages"), rand.New(rand.NewPCG(1, 1))
	const begin = "owns: /\npermissions: {read: , write: , share: }\nroles: {r: [read]}\n"
	s.apply(begin)
	all := []string{"/w/1", "/w/3", "/a", "/b"}
	for range 12 {
		rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		links, grants := "links:\n", "grants:\n"
		for i, uri := range all {
			if grants += fmt.Sprintf("  %s: {%q: r}\n", uri, words.people[rng.IntN(len(words.people))]); i > 0 {
				links += fmt.Sprintf("  %s: %s\n", uri, all[rng.IntN(i)])
			}
		}
		s.applyInSteps(begin + links + grants)
	}
}

func TestMoveIsNotSplitBetweenCalls(t *testing.T) {
	f, _ := read("f", []byte("owns: /\nlinks: {/moved: /new}"))
	now := &project{Project: *stored.NewProject()}
	now.Put(link("/moved", "/old"), nil)
	for i := range maxChanges - 1 {
		now.Put(link(fmt.Sprint("/", i), "/old"), nil)
	}
	parts := newPlan(f, now, true, time.Now()).parts()
	if last := parts[len(parts)-1]; len(last) != 2 || last[0].GetUnlinkResource().GetResourceUri() != "/moved" {
		t.Errorf("the last of %d calls has %s", len(parts), summary(last))
	}
}

func TestStoreHierarchies(t *testing.T) {
	const model = "model: |\n  model\n    schema 1.1\n  type user\n  type f\n    relations\n      define up: [f]\n"
	const inherited, owned = "      define see: [user] or see from up\n", "      define owner: [user]\n      define see: [user] or owner or see from up\n"
	var deep, wide []string
	for i := range 400 {
		deep = append(deep, fmt.Sprint(i, " ", i+1))
	}
	for i := range 1000 {
		wide = append(wide, fmt.Sprint("0 ", i+1))
	}
	long := strings.Repeat("x", 1020)
	for name, c := range map[string]struct {
		relations string
		parents   []string // that lead from 0 to top
		hasLinks  bool
		note      string
	}{
		"one parent":      {inherited, []string{"0 top"}, false, ""},
		"several parents": {inherited, []string{"0 1", "0 top"}, true, ""},
		"too deep":        {inherited, append(deep, "400 top"), true, ""},
		"too long":        {inherited, []string{"0 a" + long, "a" + long + " b" + long, "b" + long + " top"}, true, ""},
		"1,001 parents":   {inherited, append(wide, "0 top"), true, "more than 1000 parents"},
		"a cycle":         {inherited, []string{"0 top", "top 0"}, false, "cycle: /f/top -> /f/top/f/0"},
		"not inherited":   {owned, []string{"0 1", "0 top"}, false, "f.owner would give f.owner through a link"},
	} {
		text := model + c.relations + "tests: [{check: [{user: 'user:x', object: 'f:0', assertions: {see: true}}]}]\n" +
			"tuples:\n- {user: 'user:x', relation: see, object: 'f:top'}\n"
		for _, pair := range c.parents {
			child, parent, _ := strings.Cut(pair, " ")
			text += fmt.Sprintf("- {user: 'f:%s', relation: up, object: 'f:%s'}\n", parent, child)
		}
		store, err := zanzibar.Read(zanzibar.File{Path: "store", Text: text}, nil)
		if err != nil {
			t.Fatal(name, err)
		}
		rights, err := store.Translate(time.Now())
		if err != nil {
			t.Fatal(name, err)
		}
		translated := NewStore("store", rights)
		surprises, err := translated.Ask(&cobra.Command{})
		if err != nil || len(surprises) > 0 || writtenAnswers(t, translated) != 1 || len(rights.Links) > 0 != c.hasLinks ||
			!strings.Contains(fmt.Sprint(rights.Misfits), c.note) || c.note == "" && len(rights.Misfits)+len(rights.Groups) > 0 {
			t.Errorf("%s: %v, %v, %d links, %v", name, err, surprises, len(rights.Links), rights.Misfits)
		}
	}
}
