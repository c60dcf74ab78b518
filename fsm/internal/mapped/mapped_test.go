package mapped

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// redirects takes a kind, a source and a target for each.
func redirects(text string) *Redirects {
	all := new(Redirects)
	for i, one := range strings.Split(text, ";") {
		words := strings.Fields(one)
		all.Add(&Redirect{Number: uint64(i + 1), Kind: RedirectKind(words[0]), From: words[1], To: words[2]})
	}
	return all
}

func described(steps []Step) string {
	var all []string
	for _, s := range steps[1:] {
		all = append(all, fmt.Sprintf("%s %s %s via %d", s.Record.Principal, s.Record.Resource, s.Record.Name, len(s.Via)))
	}
	return strings.Join(all, "; ")
}

func TestTargetsAndSources(t *testing.T) {
	role := Record{Kind: Grant, Principal: "anna", Resource: "/a/1", Name: "x", IsRole: true}
	stop := Record{Kind: ResourceStop, Principal: "anna", Resource: "/a/1", Name: "x"}
	link := Record{Kind: Link, Resource: "/a/1", Name: "/a/2"}
	for _, c := range []struct {
		redirects string
		record    Record
		want      string
	}{
		{"role x y", role, "anna /a/1 y via 1"},
		{"role x y", stop, ""},
		{"permission x y; split x z", role, ""},
		{"split x y; permission y z", stop, "anna /a/1 y via 1; anna /a/1 z via 2"},
		{"role y z; role x y", role, "anna /a/1 y via 1"}, // the first came before the record was there
		{"role x y; role y x", role, "anna /a/1 y via 1"},
		{"resource /a /b; resource /b/1 /c", role, "anna /b/1 x via 1; anna /c x via 2"},
		{"resource /a/10 /b; resource /a/1/2 /b", role, ""},
		{"resource /a /b", link, ""},
		{"principal anna anne; resource /a/1 /b", stop, "anne /a/1 x via 1; anna /b x via 1; anne /b x via 2"},
	} {
		all := redirects(c.redirects)
		targets := all.Targets(c.record, 100)
		if got := described(targets); got != c.want || targets[0].Record != c.record {
			t.Errorf("%s: got %q, want %q", c.redirects, got, c.want)
		}
		for _, target := range targets {
			isFound := false
			for _, source := range all.Sources(target.Record, 100) {
				isFound = isFound || source.Record == c.record
			}
			if !isFound {
				t.Errorf("%s: the sources of %v lack the record", c.redirects, target.Record)
			}
		}
	}
	if got := described(redirects("role y z; role x y").Sources(Record{Kind: Role, Name: "z"}, 100)); got != "  y via 1" {
		t.Errorf("the sources ignore the order: %q", got)
	}
	if got := described(redirects("split x a; split x b; split x c").Targets(stop, 3)); got != "anna /a/1 a via 1; anna /a/1 b via 1" {
		t.Errorf("with a limit of 3: %q", got)
	}
}

// Stored expressions match these lines, so they never change.
func TestLines(t *testing.T) {
	for want, r := range map[string]Record{
		"grant|user|anna|/a|role:x":           {Kind: Grant, Principal: "anna", Resource: "/a", Name: "x", IsRole: true},
		"grant|everyone||/a|permission:x":     {Kind: Grant, Principal: base.Everyone, Resource: "/a", Name: "x"},
		"grant|key|key:1|/a|permission:x":     {Kind: Grant, Principal: "key:1", Resource: "/a", Name: "x"},
		"membership|group|group:a||group:b":   {Kind: Membership, Principal: "group:a", Name: "group:b"},
		"membership|provided|anna||group:c/d": {Kind: Membership, Principal: "anna", Name: "group:c/d"},
		"group|user|||group:a@/b":             {Kind: Group, Name: "group:a@/b"},
	} {
		if got := strings.ReplaceAll(r.Line(), "\n", "|"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestPatterns(t *testing.T) {
	for _, invalid := range []string{`a{2}`, `(?i)a`, `\pL`, `\d`, `[[:alpha:]]`, `(`, strings.Repeat("a", MaxExpressionBytes+1)} {
		if _, err := Compile(invalid); err == nil {
			t.Errorf("%.20s is accepted", invalid)
		}
	}
	p, err := Compile(`(?:a|\{)[^/]+|b`)
	var work Work
	if err != nil || !p.Match("{c", &work) || p.Match("bc", &work) || p.Match("a/", &work) {
		t.Errorf("it does not match whole lines: %v", err)
	}
	work.done = 1 << 28 // part of level 33
	if work.IsExhausted() || p.Match("b", &work) || !work.IsExhausted() {
		t.Error("the work has another limit")
	}
}

func TestMatchPrincipalIsBounded(t *testing.T) {
	patterns, err := Compile("principal\nuser\n" + strings.Repeat(".*", 16_000) + "\n\n")
	if err != nil {
		t.Fatal(err)
	}
	work := &Work{done: MaxWork - 1_000_000}
	if !MatchPrincipal(patterns, Stop, "anna", work) || MatchPrincipal(patterns, Stop, "anna", work) || !work.IsExhausted() {
		t.Errorf("want only the first match to fit into the work, got %+v", work)
	}
}
