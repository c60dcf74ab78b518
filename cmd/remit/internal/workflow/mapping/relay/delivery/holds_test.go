package delivery

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
)

func TestHolds(t *testing.T) {
	one := []string{"/ws/1"}
	oneAndGlobal := []string{ledger.AnyTenant, "/ws/1"}
	all := []string{ledger.AnyTenant, "/ws/1", "/ws/10", "/ws/2"}
	var many []string
	for i := range MaxHeld {
		many = append(many, fmt.Sprint("/other/", i))
	}
	for _, c := range []struct {
		name         string
		missing      MissingRevocations
		linked, held []string
	}{
		{name: "nothing is missing"},
		{name: "load, restore or rescan", missing: MissingRevocations{Untracked: true}, held: all},
		{name: "marker", missing: MissingRevocations{Unevaluated: one}, held: oneAndGlobal},
		{name: "bad row", missing: MissingRevocations{BadRows: one}, held: oneAndGlobal},
		{name: "dirty revocation", missing: MissingRevocations{Undelivered: one}, held: oneAndGlobal},
		{name: "global revocation", missing: MissingRevocations{Undelivered: oneAndGlobal}, held: all},
		{name: "link", missing: MissingRevocations{BadRows: one}, linked: []string{"/ws/2"}, held: []string{ledger.AnyTenant, "/ws/1", "/ws/2"}},
		{name: "link from outside the tenants", missing: MissingRevocations{BadRows: one}, linked: oneAndGlobal, held: all},
		{name: "at the limit", missing: MissingRevocations{Unevaluated: many, Undelivered: many}, held: []string{ledger.AnyTenant}},
		{name: "above the limit", missing: MissingRevocations{Unevaluated: many}, linked: one, held: all},
	} {
		holds := c.missing.Holds().With(c.linked)
		for _, tenant := range append(all, ledger.NoAccessEffect) {
			isFree := slices.ContainsFunc(holds.Free(), func(r Range) bool { return r.From <= tenant && tenant < r.Before })
			if want := slices.Contains(c.held, tenant); holds.Covers(tenant) != want || isFree == want {
				t.Errorf("%s: %q is covered: %t, and free: %t", c.name, tenant, holds.Covers(tenant), isFree)
			}
		}
	}
}
