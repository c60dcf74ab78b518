// Package planner compares desired records with stored ones, within a boundary, and orders the changes that make them equal. It does no
// I/O: its callers read both sides, validate the desired one, and send the changes.
//
// If the desired state is valid, these invariants hold:
//
//   - Complete: applying all differences makes the records inside the boundary equal to the desired ones.
//   - Bounded: no difference is about a record outside the boundary. Deleting a role, a permission or a group still deletes its grants,
//     wherever they are.
//   - Valid: a node accepts each change after the ones before it. What a change refers to exists, and links, memberships and included
//     roles stay free of cycles and within their limits.
//   - Safe: after any prefix of [Comparison.Order], no principal has access that both the stored and the desired state deny. Restrictions
//     are records like grants, so lifting one counts as giving access. The one exception is a swap of requirements, which is safe only as a
//     whole, and is [Difference.Joined].
//   - Deterministic: the result does not depend on map order.
//
// A change of a link's limits is a removal and an addition, which are [Difference.Joined] unless its old pass or role is deleted.
//
// A run may therefore be split into transactions anywhere, and an interrupted one is resumed by comparing again. [Comparison.Atomic] is a
// shorter sequence for a single transaction. Its prefixes are valid, but not safe.
package planner

import (
	"cmp"
	"slices"
)

// A Boundary reports whether a comparison covers a record. Outside it, neither side counts.
//
// The planner also calls it with a link that has no parent, to ask whether all links of a resource are covered.
type Boundary func(Record) bool

// A Comparison is the input of a plan.
type Comparison struct {
	Stored, Desired State
	Boundary        Boundary
	// UsesRequirements says that the project has requirements or links with limits, even if neither side lists them.
	UsesRequirements bool
}

// An Action is what makes a stored record equal to the desired one.
type Action string

// Shorten and Extend change an expiry. Update changes a definition or a display name. Narrow and Widen are the halves of a role's update.
// Restrict and Lift add and remove a rule of a permission.
const (
	Stop     Action = "stop"
	Close    Action = "close"
	Restrict Action = "restrict"
	Narrow   Action = "narrow"
	Remove   Action = "remove"
	Shorten  Action = "shorten"
	Extend   Action = "extend"
	Add      Action = "add"
	Widen    Action = "widen"
	Open     Action = "open"
	Start    Action = "start"
	Lift     Action = "lift"
	Update   Action = "update"
)

// Actions lists all actions, first those that take access away.
var Actions = []Action{Stop, Close, Restrict, Narrow, Remove, Shorten, Extend, Add, Widen, Open, Start, Lift, Update}

// A Difference is a record on which the two sides disagree.
type Difference struct {
	Action Action
	Record
	Value                   // the desired one
	Stored           Expiry // 0 if the record is new
	StoredDefinition *Definition
	DisplayName      string // the desired one
	// Joined means that access is interrupted unless it is in the same transaction as the previous difference of its order.
	Joined bool
	// KeepsLimits makes a node reject a new plain link beside a limited one. It is for a plan that may not have seen all links.
	KeepsLimits bool

	isImplied bool // deleting its role or permission has removed it
}

var (
	adding   = map[Kind]Action{Closed: Close, Stopped: Stop, StoppedOn: Stop, Requirement: Restrict, Reserved: Restrict}
	removing = map[Kind]Action{Closed: Open, Stopped: Start, StoppedOn: Start, Requirement: Lift, Reserved: Lift}
)

// Differences compares the two sides. The result is sorted by row, which is 0 for removals, and then by record.
func (c *Comparison) Differences() (all []*Difference) {
	add := func(action Action, r Record, was, wanted Value) {
		if c.Boundary(r) {
			all = append(all, &Difference{Action: action, Record: r, Value: wanted, Stored: was.Until, StoredDefinition: was.Definition})
		}
	}
	kept := 0
	for r, wanted := range c.Desired.Records {
		was, exists := c.Stored.Records[r]
		if !exists {
			add(cmp.Or(adding[r.Kind], Add), r, was, wanted)
			continue
		}
		switch kept++; {
		case was.Until < wanted.Until:
			add(Extend, r, was, wanted)
		case was.Until > wanted.Until:
			add(Shorten, r, was, wanted)
		case wanted.Definition != nil && !wanted.Definition.equal(cmp.Or(was.Definition, undefined)):
			add(Update, r, was, wanted)
		}
	}
	for r, was := range c.Stored.Records {
		if kept < len(c.Stored.Records) && !c.Desired.Has(r) { // without drift, this saves a lookup for each record
			add(cmp.Or(removing[r.Kind], Remove), r, was, Value{})
		}
	}
	all = append(all, c.nameDifferences(c.Stored.Names, c.Desired.Names, func(uri string) Record { return Record{Kind: DisplayName, Resource: uri} })...)
	return sortByRow(append(all, c.nameDifferences(c.Stored.PrincipalNames, c.Desired.PrincipalNames, NameOf)...))
}

func sortByRow(all []*Difference) []*Difference {
	type key struct {
		row int // a copy, which saves most cache misses among millions
		*Difference
	}
	keys := make([]key, len(all))
	for i, d := range all {
		keys[i] = key{d.Row, d}
	}
	slices.SortFunc(keys, func(a, b key) int {
		if a.row != b.row {
			return a.row - b.row
		}
		return a.Compare(b.Record)
	})
	for i, k := range keys {
		all[i] = k.Difference
	}
	return all
}

// NameOf returns the record of a principal's display name.
func NameOf(principal string) Record { return Record{Kind: PrincipalName, Principal: principal} }

func (c *Comparison) nameDifferences(stored, desired map[string]Label, record func(key string) Record) (all []*Difference) {
	add := func(action Action, key string) {
		if r, wanted := record(key), desired[key]; c.Boundary(r) {
			all = append(all, &Difference{Action: action, Record: r, Value: Value{Row: wanted.Row}, DisplayName: wanted.Text})
		}
	}
	for key, was := range stored {
		if was.Text != "" && desired[key].Text == "" {
			add(Remove, key)
		}
	}
	for key, name := range desired {
		switch was := stored[key].Text; {
		case name.Text == "" || name.Text == was:
		case was == "":
			add(Add, key)
		default:
			add(Update, key)
		}
	}
	return all
}
