package fencing

import (
	"fmt"
	"strings"
	"testing"
)

func TestIsFor(t *testing.T) {
	source := Identity{Server: "1", Database: "5/10", Timeline: "00000002"}
	restored := Identity{Server: "2", Database: "6/20", Timeline: "00000001"}
	for _, c := range []struct {
		name            string
		actual          Identity
		project, cursor string
		want            bool
	}{
		{"a restored dump", restored, "production", "8.1.H", true},
		{"pg_upgrade", Identity{"2", "5/10", "00000001"}, "production", "8.1.H", true},
		{"another database of the server", Identity{"1", "6/20", "00000002"}, "production", "8.1.H", true},
		{"a promoted standby", Identity{"1", "5/10", "00000003"}, "production", "8.1.H", true},
		{"a standby", Identity{"1", "5/10", ""}, "production", "8.1.H", false},
		{"the source", source, "production", "8.1.H", false},
		{"an interrupted handover", restored, "production", "7.1.T", false},
		{"a used or cancelled handover", restored, "production", "9.1.U", false},
		{"another project", restored, "staging", "8.1.H", false},
	} {
		e := Evidence{
			Recorded:    Pairing{"production", source.Server, source.Database, "7.1.T"},
			Actual:      Pairing{c.project, c.actual.Server, c.actual.Database, c.cursor},
			KnowsCursor: true,
		}
		if got := (&Handover{Term: "H", Source: source}).IsFor(c.actual, e); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
		if (*Handover)(nil).IsFor(c.actual, e) {
			t.Errorf("%s: adopts without a handover", c.name)
		}
	}
}

func TestIsSource(t *testing.T) {
	for _, c := range []struct {
		name                      string
		before, after             Timeline
		isPublished, isCopy, want bool
	}{
		{name: "the source", before: "00000001", after: "00000001", isPublished: true, want: true},
		{name: "the source with a hidden timeline", isPublished: true, want: true},
		{name: "a failover of a published source", before: "00000001", after: "00000002", isPublished: true, want: true},
		{name: "a move to a promoted standby", before: "00000001", after: "00000002"},
		{name: "a promoted clone", before: "00000001", after: "00000002", isPublished: true, isCopy: true},
		{name: "a clone on the same timeline", before: "00000001", after: "00000001", isPublished: true, isCopy: true},
		{name: "a clone with a hidden timeline", isPublished: true, isCopy: true},
	} {
		h := Handover{Source: Identity{"1", "5/10", c.before}, IsPublished: c.isPublished}
		if got := h.IsSource(Identity{"1", "5/10", c.after}, c.isCopy); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}

func TestRequireComplete(t *testing.T) {
	h := Handover{Inventory: Inventory{Entries: 5, Tables: []string{"members", "users"}}}
	for _, c := range []struct {
		target Target
		want   string
	}{
		{Target{Inventory: h.Inventory}, "<nil>"},
		{Target{Inventory: Inventory{5, []string{"members", "pages", "users"}}}, "<nil>"},
		{Target{Inventory: h.Inventory, IsSubscriber: true}, "drop the subscription"},
		{Target{Inventory: h.Inventory, Untracked: []string{"users"}}, "the trigger on users"},
		{Target{Inventory: Inventory{5, []string{"members"}}}, "users is empty"},
		{Target{Inventory: Inventory{0, h.Inventory.Tables}}, "0 entries instead of 5"},
	} {
		if got := fmt.Sprint(h.RequireComplete(c.target)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, want %s", c.target, got, c.want)
		}
	}
}
