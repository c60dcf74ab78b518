package planner

import (
	"slices"
)

// An Order has the differences of a plan in stages. Until the last old grant, membership and link is gone, roles, closed resources, stops
// and requirements allow only what both sides do.
type Order struct {
	// Restrictions take access away. They begin with the desired permissions, which any role or grant can name.
	Restrictions []*Difference
	// NewRoles are not granted yet.
	NewRoles []*Difference
	// Replacements move resources to other parents, or change what a principal has on a resource. They interrupt nobody's access if they are in
	// one transaction. They can end with the deletion of the roles and permissions that they replace.
	Replacements []*Difference
	// Additions only give access. A caller can insert others that it has not compared.
	Additions []*Difference
	// Labels are display names and descriptions.
	Labels []*Difference
}

// All returns the stages as one sequence.
func (o Order) All() []*Difference {
	return slices.Concat(o.Restrictions, o.NewRoles, o.Replacements, o.Additions, o.Labels)
}

// Order sorts differences so that a run can be interrupted after any of them. Where it is free to, it keeps their order.
func (c *Comparison) Order(differences []*Difference) (o Order) {
	var permissions, restrictions, deletions, removals, groupDeletions, additions, joins, liftings, widenings []*Difference
	deleted := map[Record]bool{}
	links, differences := orderLinks(differences)
	rules, differences := c.orderRules(differences)
	for _, d := range c.SplitRoles(differences) {
		stage := &additions
		switch {
		case d.Action == Remove && (d.Kind == Role || d.Kind == Permission):
			stage, deleted[Record{IsRole: d.Kind == Role, Name: d.Name}] = &deletions, true
		case d.Kind == Permission:
			stage = &permissions
		case d.Kind.IsName() || d.Action == Update:
			stage = &o.Labels
		case d.Action == Stop || d.Action == Close || d.Action == Narrow:
			stage = &restrictions
		case d.Action == Start || d.Action == Open:
			stage = &liftings
		case d.Action == Widen:
			stage = &widenings
		case d.Kind == Role:
			stage = &o.NewRoles
		case d.Kind == Group && d.Action == Remove:
			stage = &groupDeletions
		case d.Restricts():
			stage = &removals
		case d.Kind == Membership: // after the new groups
			stage = &joins
		}
		*stage = append(*stage, d)
	}
	removals, o.Replacements, additions = c.replacements(removals, additions)
	isIntersected := len(rules.swap) > 0 || c.needsSeveralRecords()
	if isIntersected {
		o.Replacements = lossesFirst(o.Replacements, rules.swap)
	}
	isDeleted := func(d *Difference) bool { return d.Kind == Grant && deleted[Record{IsRole: d.IsRole, Name: d.Name}] }
	// Deleting a role revokes all its grants at once, so one that is being replaced is deleted afterwards, if that is safe.
	waits := !isIntersected && slices.ContainsFunc(o.Replacements, isDeleted) && !c.mayPassOn(o.Replacements, deleted)
	for _, d := range slices.Concat(removals, o.Replacements) {
		if d.Kind == Grant {
			d.isImplied = !waits && isDeleted(d)
		}
	}
	if waits {
		o.Replacements, deletions = append(o.Replacements, deletions...), nil
	}
	o.Restrictions = slices.Concat(permissions, links.first, rules.first, restrictions, c.requiringFirst(deletions), removals, groupDeletions)
	if waits {
		o.Replacements = append(o.Replacements, rules.reserved...)
	} else {
		o.Restrictions = append(o.Restrictions, rules.reserved...)
	}
	o.NewRoles = append(rules.unreserved, includedFirst(o.NewRoles, c.Desired.Role)...)
	o.Additions = slices.Concat(additions, joins, liftings, includedFirst(widenings, c.Desired.Role), rules.last, links.last)
	return o
}

// Cut returns how many items to put into a transaction that has room for the first n of total: as many as it can without separating one
// that is joined from its predecessor. Joined items that no transaction has room for are separated anyway.
func Cut(n, total int, isJoined func(i int) bool) int {
	for i := n; i > 0; i-- {
		if i == total || !isJoined(i) {
			return i
		}
	}
	return n
}

// atomicRank has the position of each kind in a single transaction: of its additions and updates, and of what takes access away.
var atomicRank = map[Kind][2]int{
	Permission: {0, 14}, Requirement: {1, 2}, Reserved: {1, 13}, Role: {3, 12}, Group: {4, 13}, Membership: {5, 4},
	Closed: {11, 6}, Stopped: {11, 6}, StoppedOn: {11, 6}, Grant: {7, 7}, Link: {9, 8}, DisplayName: {10, 10},
	PrincipalName: {10, 10},
}

// Atomic sorts differences for a single transaction, in which a role needs no intermediate definition. What others refer to comes first,
// and deletions come last. Where it is free to, it keeps their order.
func (c *Comparison) Atomic(differences []*Difference) []*Difference {
	var stages [15][]*Difference
	links, differences := orderLinks(differences)
	for _, d := range differences {
		rank := atomicRank[d.Kind][0]
		if d.Restricts() {
			rank = atomicRank[d.Kind][1]
		}
		stages[rank] = append(stages[rank], d)
	}
	deletions := &stages[atomicRank[Permission][1]]
	*deletions = c.requiringFirst(*deletions)
	roles := &stages[atomicRank[Role][0]]
	*roles = includedFirst(*roles, c.Desired.Role)
	return slices.Concat(links.first, slices.Concat(stages[:]...), links.last)
}
