package ledger

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/planner"
)

func TestLinked(t *testing.T) {
	var many [][2]string
	for i := range maxLinked {
		many = append(many, [2]string{fmt.Sprint("/ws/", i+1), "/ws/0"})
	}
	for _, c := range []struct {
		name string
		// links have a child and a parent.
		links          [][2]string
		hasMappedLinks bool
		want           Linked
	}{
		{name: "within a tenant", links: [][2]string{{"/ws/1/doc/1", "/ws/1/root"}}},
		{name: "outside the tenants", links: [][2]string{{"/help/1", "/help"}}},
		{name: "two pairs", links: [][2]string{{"/ws/3/a", "/ws/1/a"}, {"/ws/2/a", "/ws/4"}}, want: Linked{"/ws/1", "/ws/2", "/ws/3", "/ws/4"}},
		{name: "a global parent", links: [][2]string{{"/ws/1/root", "/portal"}}},
		{name: "from which a mapped link can lead on", links: [][2]string{{"/ws/1/root", "/portal"}}, hasMappedLinks: true, want: Linked{AnyTenant}},
		{name: "a global child", links: [][2]string{{"/portal", "/ws/1/root"}, {"/ws/2/a", "/ws/3/a"}}, want: Linked{AnyTenant}},
		{name: "too many", links: many, want: Linked{AnyTenant}},
	} {
		m := sampleMapping(t)
		m.LinksTenants = c.hasMappedLinks
		var got Linked
		for _, link := range c.links {
			got = got.With(m, planner.Record{Kind: planner.Link, Resource: link[0], Name: link[1]})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
