package fsm

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/fsm/internal/project"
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
		if c.Type == TypeGroup && c.Action == Deleted && t.Before.Level >= base.LevelOfOperations {
			if !c.KeepsGroup() || kept+journal.KeptBytes(&c) > maxKeptBytes { // the parts of a transaction share the limit
				lostGroups, c = append(lostGroups, c.Name), journal.GroupDeletion(c.Scope, c.Content, nil)
			}
			kept += journal.KeptBytes(&c)
		}
		b.changed(c)
	}
	b.hidden.Changes = slices.Clone(t.hidden)
	bytes = HistoryChunkBytes + b.endCall()
	for _, body := range commands {
		switch c := body.(type) {
		case *RemovePrincipal:
			bytes += b.sizeOfRest(c.Scope, c.Principal, "", "", budget)
		case *RemovePrincipalFrom:
			bytes += b.sizeOfRest(c.Scope, c.Principal, c.URI, "", budget)
		case *RemoveResource:
			if bytes += b.sizeOfRest(c.Scope, "", c.URI, "", budget); c.RemoveStops {
				bytes += b.sizeOfStops(c.Scope, c.URI, "", budget)
			}
		case *MoveResource:
			bytes += b.sizeOfRest(c.Scope, "", c.From, c.To, budget) + b.sizeOfStops(c.Scope, c.From, c.To, budget)
		}
	}
	return bytes, lostGroups
}

// endCall returns the size of the batch's changes as one entry, and forgets them.
func (b *batch) endCall() int64 {
	const placeBytes = 3
	b.nameProjects(b.changes)
	b.nameProjects(b.hidden.Changes)
	bytes := HistoryCallBytes + HistoryBytesOf(b.changes) + HistoryBytesOf(b.hidden.Changes) + placeBytes*len(b.hidden.Changes)
	b.changes, b.hidden = b.changes[:0], journal.Hidden{}
	return int64(bytes)
}

// sizeOfRest encodes what a valid removal or move has left, in calls of about the size that AtOnce allows. It only reads the state, which
// is several times faster than running the command until it is done. An empty uri stands for the whole project.
func (b *batch) sizeOfRest(scope Scope, principal, uri, to string, budget *Budget) (bytes int64) {
	const steps, changeBytes = 8, 150
	_, p, _ := b.project(scope)
	p.LimitReads(budget)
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
		if used += each + names*(MaxNameBytes+base.IDBytes); p.Expiries().First() != 0 {
			used += names * each
		}
		if c.Scope, c.Action = scope, Revoked; to != "" { // all actions take as many bytes
			changed(c, numbers)
			c.Action, c.Grant.URI = Granted, preview.Rebase(c.Grant.URI, uri, to)
		}
		if changed(c, numbers); max(len(b.changes), len(b.hidden.Changes)) >= base.MaxRemovedAtOnce || used >= base.MaxEntryBytes/4 {
			bytes, used = bytes+b.endCall(), 0
		}
		p.Budget().Spend(steps + names + len(c.Removed))
	}
	grants := p.GrantsIn(uri)
	if principal != "" {
		grants = p.HeldWithin(principal, uri)
	}
	for g := range project.Metered(p.Project, steps/2, grants) {
		for until, numbers := range p.GroupByExpiry(g.Principal, g.Pattern, project.NumbersIn(g)) {
			add(Change{Type: TypeGrant, Grant: grantWith(p, g.Principal, g.Pattern, numbers), Content: Content{Until: until}}, numbers...)
		}
	}
	if principal != "" {
		for _, group := range p.GroupsWithin(principal, uri) {
			add(Change{Type: TypeMembership, Grant: Grant{Principal: principal}, Content: Content{Name: group}})
		}
		return bytes + b.endCall()
	}
	fromOutside := base.Where(project.Metered(p.Project, 1, p.LinkIndex().To(uri, Link{})), func(l Link) bool { return !index.Covers(uri, l.Child) })
	for link := range project.Metered(p.Project, 1, base.Chained(p.LinkIndex().From(uri, Link{}), fromOutside)) {
		add(linkChange(p.View, link))
	}
	for r := range p.NamedResources(uri, "") {
		add(Change{Type: TypeDisplayName, Grant: Grant{URI: r.URI}, Content: Content{Name: r.Name}})
	}
	for group := range project.Metered(p.Project, 1, p.GroupsIn(uri, "")) {
		for c := range base.Where(project.Metered(p.Project, 1, b.had(p, group.Name)), func(c *Change) bool { return c.Type == TypeMembership }) {
			c.Grant.Principal, c.Name = cmp.Or(c.Grant.Principal, group.Name), cmp.Or(c.Name, group.Name)
			add(*c)
		}
		add(journal.EmptyGroupDeletion(scope, project.ContentOf(group)))
	}
	for role := range project.Metered(p.Project, 1, p.RolesIn(uri, "")) {
		add(Change{Type: TypeRole, ID: role.ID, Content: project.ContentOf(role), Removed: p.PermissionTable().Existing(project.RuleOf(role).Permissions)})
	}
	if to != "" { // the last call of a move opens the old paths
		for closed := range p.ClosedBelow(uri, "") {
			b.changed(Change{Action: Opened, Type: TypeResource, Scope: scope, Grant: Grant{URI: closed}})
		}
	}
	return bytes + b.endCall()
}

// sizeOfStops is sizeOfRest for the stops on and below a resource.
func (b *batch) sizeOfStops(scope Scope, uri, to string, budget *Budget) (bytes int64) {
	const steps, changesPerCall = 8, 400
	_, p, _ := b.project(scope)
	uri, _ = index.ParseURI(uri)
	to, _ = index.ParseURI(to)
	add := func(action Action, principal, on string, stop eval.Stop) {
		c := Change{Action: action, Type: TypeResourceStop, Scope: scope, Grant: Grant{Principal: principal, URI: on}}
		if stop.All {
			b.changed(c)
		}
		if c.Grant.Permissions = p.PermissionTable().Existing(stop.Permissions.Numbers()); c.Grant.HoldsAnything() {
			b.changed(c)
		}
	}
	for s := range p.StopsIn(uri) {
		if !budget.Spend(steps + s.Permissions.Len()) {
			break
		}
		if add(Started, s.Principal, s.URI, s.Stop); to != "" {
			there := preview.Rebase(s.URI, uri, to)
			add(Stopped, s.Principal, there, liftedBy(s.Stop, p.StopOn(s.Principal, there)))
		}
		if len(b.changes) >= changesPerCall {
			bytes += b.endCall()
		}
	}
	if len(b.changes) > 0 {
		bytes += b.endCall()
	}
	return bytes
}
