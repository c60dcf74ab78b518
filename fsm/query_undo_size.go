package fsm

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/index"
)

// HistoryCallBytes is more than the history keeps of a call beside its changes: key, peer, reason and operation. HistoryChunkBytes is how
// much of older changes can share a chunk with the first call. The history drops whole chunks.
const HistoryCallBytes, HistoryChunkBytes = 1 << 10, 64 << 10

// UndoSize estimates how much history an undo needs: for the dry run's changes, and for all further calls of those of its commands that
// are unfinished removals. If the budget runs out, it counts too little. It also returns the deleted groups that are too large to keep.
func (t *Trial) UndoSize(commands []Body, budget *Budget) (bytes int64, lostGroups []string) {
	b, kept := newBatch(t.Next()), 0
	for _, c := range t.Changes() {
		if c.Type == TypeGroup && c.Action == Deleted && t.Before.Level >= levelOfOperations {
			if !c.KeepsGroup() || kept+keptBytes(&c) > maxKeptBytes { // the parts of a transaction share the limit
				lostGroups, c = append(lostGroups, c.Name), groupDeletion(c.Scope, c.Content, nil)
			}
			kept += keptBytes(&c)
		}
		b.changed(c)
	}
	b.hidden.changes = slices.Clone(t.hidden)
	bytes = HistoryChunkBytes + b.endCall()
	for _, body := range commands {
		switch c := body.(type) {
		case *RemovePrincipal:
			bytes += b.sizeOfRest(c.Scope, c.Principal, "", "", budget)
		case *RemovePrincipalFrom:
			bytes += b.sizeOfRest(c.Scope, c.Principal, c.URI, "", budget)
		case *RemoveResource:
			bytes += b.sizeOfRest(c.Scope, "", c.URI, "", budget)
		case *MoveResource:
			bytes += b.sizeOfRest(c.Scope, "", c.From, c.To, budget)
		}
	}
	return bytes, lostGroups
}

// endCall returns the size of the batch's changes as one entry, and forgets them.
func (b *batch) endCall() int64 {
	const placeBytes = 3
	b.nameProjects(b.changes)
	b.nameProjects(b.hidden.changes)
	bytes := HistoryCallBytes + HistoryBytesOf(b.changes) + HistoryBytesOf(b.hidden.changes) + placeBytes*len(b.hidden.changes)
	b.changes, b.hidden = b.changes[:0], hidden{}
	return int64(bytes)
}

// sizeOfRest encodes what a valid removal or move has left, in calls of about the size that atOnce allows. It only reads the state, which
// is several times faster than running the command until it is done. An empty uri stands for the whole project.
func (b *batch) sizeOfRest(scope Scope, principal, uri, to string, budget *Budget) (bytes int64) {
	const steps, changeBytes = 8, 150
	_, p, _ := b.project(scope)
	p.limitReads(budget)
	uri, _ = index.ParseURI(uri)
	to, _ = index.ParseURI(to)
	used := 0
	changed := func(c Change, numbers []number) {
		if b.hide(p, c, numbers); c.Type != TypeGrant || c.Grant.HoldsAnything() {
			b.changed(c)
		}
	}
	add := func(c Change, numbers ...number) {
		names, each := len(numbers), changeBytes+len(c.Grant.Principal)+len(c.Grant.URI)
		if used += each + names*(MaxNameBytes+idBytes); p.expiries.first() != 0 {
			used += names * each
		}
		if c.Scope, c.Action = scope, Revoked; to != "" { // all actions take as many bytes
			changed(c, numbers)
			c.Action, c.Grant.URI = Granted, rebase(c.Grant.URI, uri, to)
		}
		if changed(c, numbers); max(len(b.changes), len(b.hidden.changes)) >= maxRemovedAtOnce || used >= maxEntryBytes/4 {
			bytes, used = bytes+b.endCall(), 0
		}
		p.budget.Spend(steps + names + len(c.Removed))
	}
	grants := p.within(uri)
	if principal != "" {
		grants = p.heldWithin(principal, uri)
	}
	for g := range metered(p.Project, steps/2, grants) {
		for until, numbers := range p.groupByExpiry(g.Principal, g.Pattern, numbersIn(g)) {
			what := Grant{g.Principal, g.Pattern, p.permissions.existing(numbers), p.roles.existing(numbers)}
			add(Change{Type: TypeGrant, Grant: what, Content: Content{Until: until}}, numbers...)
		}
	}
	if principal != "" {
		for _, group := range p.groupsWithin(principal, uri) {
			add(Change{Type: TypeMembership, Grant: Grant{Principal: principal}, Content: Content{Name: group}})
		}
		return bytes + b.endCall()
	}
	fromOutside := where(metered(p.Project, 1, p.links.To(uri, Link{})), func(l Link) bool { return !index.Covers(uri, l.Child) })
	for link := range metered(p.Project, 1, chained(p.links.From(uri, Link{}), fromOutside)) {
		add(Change{Type: TypeLink, Grant: Grant{URI: link.Child}, Content: Content{Parent: link.Parent}})
	}
	for r := range p.NamedResources(uri, "") {
		add(Change{Type: TypeDisplayName, Grant: Grant{URI: r.URI}, Content: Content{Name: r.Name}})
	}
	for group := range metered(p.Project, 1, p.GroupsIn(uri, "")) {
		for c := range where(metered(p.Project, 1, b.had(p, group.Name)), func(c *Change) bool { return c.Type == TypeMembership }) {
			c.Grant.Principal, c.Name = cmp.Or(c.Grant.Principal, group.Name), cmp.Or(c.Name, group.Name)
			add(*c)
		}
		add(emptyGroupDeletion(scope, group.content()))
	}
	for role := range metered(p.Project, 1, p.RolesIn(uri, "")) {
		add(Change{Type: TypeRole, ID: role.ID, Content: role.content(), Removed: p.permissions.existing(role.own)})
	}
	if to != "" { // the last call of a move opens the old paths
		for closed := range p.ClosedBelow(uri, "") {
			b.changed(Change{Action: Opened, Type: TypeResource, Scope: scope, Grant: Grant{URI: closed}})
		}
	}
	return bytes + b.endCall()
}
