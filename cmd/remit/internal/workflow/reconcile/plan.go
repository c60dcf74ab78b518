package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// addsAccess is false for a new role or group, which nobody has yet.
func addsAccess(d *planner.Difference) bool {
	return !d.Restricts() && !d.Kind.IsName() && d.Kind != planner.Group && (d.Kind != planner.Role || d.Action == planner.Widen)
}

// A Plan is the result of a comparison.
type Plan struct {
	Rows Rows `json:"rows"`
	// Differences has those that take access away first, and none that are skipped.
	Differences syncing.Differences `json:"differences"`
	// NotCompared names the kinds of records that remit stores there, and that no query covers.
	NotCompared []string    `json:"not_compared,omitempty"`
	Skipped     []*Skipped  `json:"skipped,omitempty"`
	TypeErrors  *TypeErrors `json:"type_errors,omitempty"`
	// Warnings are about display names, and conditions that look like patterns.
	Warnings []string `json:"warnings,omitempty"`

	comparison planner.Comparison
	failures   *failures
}

func newPlan(stored, desired planner.State, on string, f *failures, types *enforcedTypes) *Plan {
	p := &Plan{failures: f}
	p.comparison = planner.Comparison{Stored: stored, Desired: desired, Boundary: func(r planner.Record) bool { return api.IsBelow(syncing.PlaceOf(r), on) }}
	all := p.comparison.SplitRoles(p.comparison.Differences())
	for _, d := range all {
		if d.Restricts() {
			f.restrictions[f.tenantOf(d)]++
		}
	}
	f.connect(stored)
	f.connect(desired)
	for _, tenant := range slices.Sorted(maps.Keys(f.failed)) {
		f.contain(tenant)
	}
	all = p.withoutTypeErrors(all, types)
	var others syncing.Differences
	for _, d := range all {
		switch {
		case !f.allows(d):
			f.drop(d)
		case d.Restricts():
			p.Differences = append(p.Differences, d)
		default:
			others = append(others, d)
		}
	}
	p.Differences = append(p.Differences, others...)
	for _, d := range p.Differences {
		p.Warnings = append(p.Warnings, patternWarnings(d)...)
	}
	p.Skipped, p.TypeErrors = f.skipped(), f.typeErrors
	return p
}

// withoutTypeErrors returns the differences that fit, and reports the others.
func (p *Plan) withoutTypeErrors(all syncing.Differences, types *enforcedTypes) (fitting syncing.Differences) {
	names, example := 0, ""
	for _, d := range all {
		switch err := types.check(d); {
		case err == nil:
			fitting = append(fitting, d)
		case d.Kind.IsName():
			names, example = names+1, cmp.Or(example, err.Error())
		default:
			p.failures.leaveOut(d, err.Error())
			if rest := withoutConditions(d); rest != nil {
				p.failures.restrictions[p.failures.tenantOf(d)]++
				fitting = append(fitting, rest)
			}
		}
	}
	if names > 0 {
		p.Warnings = append(p.Warnings, "skipped "+cli.Count(names, "display name")+" for the resource types: "+example)
	}
	return fitting
}

// LimitDeletions fails if the plan has more deletions than most.
func (p *Plan) LimitDeletions(most uint) error {
	deletions := slices.DeleteFunc(slices.Clone(p.Differences), func(d *planner.Difference) bool { return !syncing.IsDeletion(d) })
	if uint(len(deletions)) <= most {
		return nil
	}
	return fmt.Errorf("%s, more than --max-deletions %d: %s", cli.Count(len(deletions), "deletion"), most, Summary(deletions))
}

// Summary counts differences, as in "remove 1 grant; add 2 grants, 1 link".
func Summary(differences []*planner.Difference) string {
	var parts []string
	for _, action := range planner.Actions {
		counts := map[planner.Kind]int{}
		for _, d := range differences {
			if d.Action == action {
				counts[d.Kind]++
			}
		}
		var kinds []string
		for _, kind := range Kinds {
			if kind == planner.StoppedOn && counts[kind] > 0 {
				kinds = append(kinds, "access on resources ("+cli.Count(counts[kind], "stop")+")")
			} else if counts[kind] > 0 {
				kinds = append(kinds, cli.Count(counts[kind], kind.Noun()))
			}
		}
		if len(kinds) > 0 {
			parts = append(parts, string(action)+" "+strings.Join(kinds, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
