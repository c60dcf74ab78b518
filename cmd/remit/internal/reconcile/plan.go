package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/cmd/remit/cli"
)

// An Action is what makes remit's record equal to the database's.
type Action string

// Shorten and Extend change an expiry, Narrow and Widen a role, and Update a display name or a description.
const (
	Stop    Action = "stop"
	Close   Action = "close"
	Narrow  Action = "narrow"
	Remove  Action = "remove"
	Shorten Action = "shorten"
	Extend  Action = "extend"
	Add     Action = "add"
	Widen   Action = "widen"
	Open    Action = "open"
	Start   Action = "start"
	Update  Action = "update"
)

var actions = []Action{Stop, Close, Narrow, Remove, Shorten, Extend, Add, Widen, Open, Start, Update}

// A Difference is a record on which the two sides disagree.
type Difference struct {
	Action Action `json:"action"`
	Record
	Until            Expiry      `json:"until,omitzero"`
	Stored           Expiry      `json:"stored_until,omitzero"`
	Definition       *Definition `json:"definition,omitempty"`
	StoredDefinition *Definition `json:"stored_definition,omitempty"`
	DisplayName      string      `json:"display_name,omitempty"`

	isImplied bool // the deletion of its role has revoked it
}

func (d *Difference) String() string {
	switch {
	case d.DisplayName != "":
		return d.Record.String() + ": " + strconv.Quote(d.DisplayName)
	case d.Definition != nil:
		return strings.TrimSuffix(d.Record.String()+": "+d.Definition.changesFrom(d.StoredDefinition), ": ")
	}
	return d.Record.String()
}

// restricts reports whether it takes access away.
func (d *Difference) restricts() bool {
	return d.Kind != DisplayName && slices.Index(actions, d.Action) <= slices.Index(actions, Shorten)
}

// addsAccess is false for a new role or group, which nobody has yet.
func (d *Difference) addsAccess() bool {
	return !d.restricts() && d.Kind != DisplayName && d.Kind != Group && (d.Kind != Role || d.Action == Widen)
}

// isDeletion reports whether a query that returns too little could cause it. That includes dropping a restriction.
func (d *Difference) isDeletion() bool {
	if d.Action == Widen {
		return len(d.StoredDefinition.Conditions.minus(d.Definition.Conditions)) > 0
	}
	return slices.Contains([]Action{Narrow, Remove, Shorten, Open, Start}, d.Action)
}

// A Plan is the result of a comparison.
type Plan struct {
	Rows Rows `json:"rows"`
	// Differences has those that take access away first, and none that are skipped.
	Differences []*Difference `json:"differences"`
	// NotCompared names the kinds of records that remit stores there, and that no query covers.
	NotCompared []string   `json:"not_compared,omitempty"`
	Skipped     []*Skipped `json:"skipped,omitempty"`
	// Warnings are about display names, and conditions that look like patterns.
	Warnings []string `json:"warnings,omitempty"`

	before, after hierarchy
	failures      *failures
}

func newPlan(stored, desired side, now Expiry, f *failures) *Plan {
	p := &Plan{Differences: []*Difference{}, before: hierarchyOf(stored.records), after: hierarchyOf(desired.records), failures: f}
	all := slices.Concat(compareRecords(stored.records, desired.records, now), compareRoles(stored.roles, desired.roles), compareNames(stored.names, desired.names))
	for _, d := range all {
		d.isImplied = d.Kind == Grant && stored.roles[d.Role] != nil && desired.roles[d.Role] == nil
		if d.restricts() {
			f.restrictions[f.tenantOf(d)]++
		}
	}
	f.connect(p.before)
	f.connect(p.after)
	for _, tenant := range slices.Sorted(maps.Keys(f.failed)) {
		f.contain(tenant)
	}
	for _, d := range all {
		if f.allows(d) {
			p.Differences = append(p.Differences, d)
		} else {
			f.drop(d)
		}
	}
	slices.SortFunc(p.Differences, func(a, b *Difference) int {
		switch {
		case a.restricts() == b.restricts():
			return a.compare(b.Record) // which puts groups before their memberships
		case a.restricts():
			return -1
		}
		return 1
	})
	for _, d := range p.Differences {
		p.Warnings = append(p.Warnings, d.patternWarnings()...)
	}
	p.Skipped = f.skipped()
	return p
}

func compareRecords(stored, desired records, now Expiry) (all []*Difference) {
	adding, removing := map[Kind]Action{Closed: Close, Stopped: Stop}, map[Kind]Action{Closed: Open, Stopped: Start}
	add := func(action Action, r Record) {
		all = append(all, &Difference{Action: action, Record: r, Until: desired[r], Stored: stored[r]})
	}
	for r, until := range stored {
		if desired[r] == 0 && until > now { // otherwise remit is about to remove it
			add(cmp.Or(removing[r.Kind], Remove), r)
		}
	}
	for r, until := range desired {
		switch was := stored[r]; {
		case was == 0:
			add(cmp.Or(adding[r.Kind], Add), r)
		case was < until:
			add(Extend, r)
		case was > until:
			add(Shorten, r)
		}
	}
	return all
}

func compareNames(stored, desired map[string]string) (all []*Difference) {
	add := func(action Action, uri string) {
		all = append(all, &Difference{Action: action, Record: Record{Kind: DisplayName, Resource: uri}, DisplayName: desired[uri]})
	}
	for uri, was := range stored {
		if desired[uri] == "" {
			add(Remove, uri)
		} else if desired[uri] != was {
			add(Update, uri)
		}
	}
	for uri, name := range desired {
		if name != "" && stored[uri] == "" {
			add(Add, uri)
		}
	}
	return all
}

// LimitDeletions fails if the plan has more deletions than most.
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
	for _, action := range actions {
		counts := map[Kind]int{}
		for _, d := range differences {
			if d.Action == action {
				counts[d.Kind]++
			}
		}
		var kinds []string
		for _, kind := range Kinds {
			if counts[kind] > 0 {
				kinds = append(kinds, cli.Count(counts[kind], kind.Noun()))
			}
		}
		if len(kinds) > 0 {
			parts = append(parts, string(action)+" "+strings.Join(kinds, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
