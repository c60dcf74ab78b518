package schedule

import (
	"testing"

	"github.com/remit-io/remit/internal/mapping"
)

func TestAreAllBroken(t *testing.T) {
	grants := func(name string) *mapping.Table {
		return &mapping.Table{Name: name, Rules: []*mapping.Rule{{Kind: "grant"}}}
	}
	all := Sources{}
	expect := func(when string, want bool) {
		t.Helper()
		if got := all.AreAllBroken(); got != want {
			t.Errorf("%s: got %t", when, got)
		}
	}
	expect("without sources", false)
	all.Add(grants("unfit"), nil, nil)
	all.Add(&mapping.Table{Name: "names", Rules: []*mapping.Rule{{Kind: "display_name"}}}, new(mapping.Source), nil)
	expect("only display names can be read", true)

	all.Add(grants("members"), new(mapping.Source), new(mapping.Source))
	members := all["members"]
	expect("one table works", false)
	members.NoteFailure()
	members.NoteFailure()
	expect("only its labels fail", false)
	members.WithoutLabels.NoteFailure()
	expect("after a single failure", false)
	members.WithoutLabels.NoteFailure()
	expect("after repeated failures", true)
	members.NoteSuccess()
	expect("after a successful read", false)
}
