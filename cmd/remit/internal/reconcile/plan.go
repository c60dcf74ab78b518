package reconcile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// An Action is what makes remit's record equal to the database's.
type Action string

// Shorten and Extend change an expiry.
const (
	Remove  Action = "remove"
	Shorten Action = "shorten"
	Extend  Action = "extend"
	Add     Action = "add"
)

// A Difference is a record on which the two sides disagree.
type Difference struct {
	Action Action `json:"action"`
	Record
	Until  Expiry `json:"until,omitzero"`
	Stored Expiry `json:"stored_until,omitzero"`
}

func (d *Difference) isDeletion() bool { return d.Until < d.Stored }

// A Plan is the result of a comparison.
type Plan struct {
	Rows Rows `json:"rows"`
	// Differences has the deletions first.
	Differences []*Difference `json:"differences"`

	before, after hierarchy
}

func newPlan(stored, desired records, now Expiry) *Plan {
	p := &Plan{Differences: []*Difference{}, before: hierarchyOf(stored), after: hierarchyOf(desired)}
	for r, until := range stored {
		if desired[r] == 0 && until > now { // otherwise remit is about to remove it
			p.Differences = append(p.Differences, &Difference{Remove, r, 0, until})
		}
	}
	for r, until := range desired {
		switch was := stored[r]; {
		case was == 0:
			p.Differences = append(p.Differences, &Difference{Add, r, until, was})
		case was < until:
			p.Differences = append(p.Differences, &Difference{Extend, r, until, was})
		case was > until:
			p.Differences = append(p.Differences, &Difference{Shorten, r, until, was})
		}
	}
	slices.SortFunc(p.Differences, func(a, b *Difference) int {
		switch {
		case a.isDeletion() == b.isDeletion():
			return a.compare(b.Record) // which puts groups before their memberships
		case a.isDeletion():
			return -1
		}
		return 1
	})
	return p
}

// LimitDeletions fails if the plan removes or shortens more records than most.
func (p *Plan) LimitDeletions(most uint) error {
	deletions := slices.DeleteFunc(slices.Clone(p.Differences), func(d *Difference) bool { return !d.isDeletion() })
	if uint(len(deletions)) <= most {
		return nil
	}
	return fmt.Errorf("%s, more than --max-deletions %d: %s", cli.Count(len(deletions), "deletion"), most, Summary(deletions))
}

// Summary counts differences, as in "remove 1 grant; add 2 grants, 1 link".
func Summary(differences []*Difference) string {
	var parts []string
	for _, action := range []Action{Remove, Shorten, Extend, Add} {
		counts := map[Kind]int{}
		for _, d := range differences {
			if d.Action == action {
				counts[d.Kind]++
			}
		}
		var kinds []string
		for _, kind := range []Kind{Grant, Group, Membership, Link} {
			if counts[kind] > 0 {
				kinds = append(kinds, cli.Count(counts[kind], string(kind)))
			}
		}
		if len(kinds) > 0 {
			parts = append(parts, string(action)+" "+strings.Join(kinds, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
