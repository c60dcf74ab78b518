package planner

import (
	"strings"
	"testing"
)

func TestOrderOfLimitedLinks(t *testing.T) {
	pass, viewer, required := Record{Kind: Permission, Name: "pass"}, Record{Kind: Role, Name: "viewer"}, Requires("pass", "plan", "")
	plain := Record{Kind: Link, Resource: "/a", Name: "/b"}
	restricted, shared := plain, plain
	restricted.HoldersOf = "pass"
	shared.UpTo = "viewer"
	stateOf := func(records []Record) State {
		s := NewState()
		for _, r := range records {
			s.Put(r, &Definition{})
		}
		return s
	}
	for name, test := range map[string]struct {
		stored, desired []Record
		want            string
	}{
		"a new limit":    {[]Record{plain}, []Record{pass, restricted}, "add pass; remove /a /b & add /a /b"},
		"a new role":     {nil, []Record{viewer, shared}, "add viewer; add /a /b"},
		"a deleted pass": {[]Record{pass, restricted}, []Record{plain}, "remove /a /b; remove pass; add /a /b"},
		"a deleted role": {[]Record{viewer, shared}, nil, "remove /a /b; remove viewer"},
		"a former pass":  {[]Record{pass, restricted}, []Record{pass, required}, "remove /a /b; restrict plan pass"},
		"a future pass":  {[]Record{pass, required}, []Record{pass, restricted}, "lift plan pass; add /a /b"},
	} {
		c := Comparison{Stored: stateOf(test.stored), Desired: stateOf(test.desired), Boundary: outsideShared}
		if got := show(c.Order(c.Differences()).All()); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, test.want)
		}
		if name == "a deleted pass" { // one transaction can delete it last
			test.want = "remove /a /b; add /a /b; remove pass"
		}
		if got, want := show(c.Atomic(c.Differences())), strings.ReplaceAll(test.want, " & ", "; "); got != want {
			t.Errorf("%s, in one transaction:\n got %s\nwant %s", name, got, want)
		}
	}
}
