package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// RemovePrincipal revokes all that a principal was granted in a project, and its memberships. Deleted permissions and roles are among
// them, so that it does not get them back with an undone deletion.
type RemovePrincipal struct {
	Scope
	Principal string `msgpack:"principal"`
}

// RemovePrincipalFrom is RemovePrincipal for one resource: it takes the grants on it and below it, and the memberships in the groups whose
// scope is there.
type RemovePrincipalFrom struct {
	Scope
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
}

// RemoveResource revokes all that was granted on a resource and below it, removes the links and display names there, and deletes the
// roles and groups whose scope is there.
type RemoveResource struct {
	Scope
	URI string `msgpack:"uri"`
}

// MoveResource moves all that was granted on a resource and below it to another resource.
type MoveResource struct {
	Scope
	From string `msgpack:"from"`
	To   string `msgpack:"to"`
}

func (c *RemovePrincipal) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err := firstOf(err, b.requireLevel(levelOfTransactions), ValidatePrincipal(c.Principal, b.state.Level)); err != nil {
		return failed(err)
	}
	if IsGroup(c.Principal) || IsKeyPrincipal(c.Principal) {
		return failed(noPerson.with(c.Principal))
	}
	found, left, more := p.atOnce(maxRemovedAtOnce, func(yield func(index.Grant) bool) {
		for pattern, value := range p.builder.Held(c.Principal) {
			if !yield(index.Grant{Principal: c.Principal, Pattern: pattern, Value: value}) {
				return
			}
		}
	})
	var groups []string
	if !more {
		groups = slices.Collect(p.GroupsOf(c.Principal, "")) // MaxMemberships limits them
		if more = len(groups) > left; more {
			groups = groups[:left]
		}
	}
	for _, g := range found {
		if err := firstOf(b.requireOn("principal.assignment.delete", o, p, g.Pattern), b.mayRevokeOwnership(o, p, c.Principal, g.Pattern, g.numbers)); err != nil {
			return failed(err)
		}
	}
	for _, group := range groups {
		if err := b.requireMembership(o, p, group); err != nil {
			return failed(err)
		}
	}
	first := len(b.changes)
	b.remove(o, p, found)
	b.leaveGroups(c.Scope, p, c.Principal, groups)
	// Also if there was nothing to remove, no undo may give a leaver an earlier grant back. Callers who cannot revoke must not be able
	// to fill the history with that.
	if len(b.changes) > first || b.hidden.isUncaused() || b.state.Level >= levelOfCauses && b.requireOn("principal.assignment.delete", o, p, "/") == nil {
		b.addCause(Cause{Kind: PrincipalRemoved, Project: p.ID, From: c.Principal, More: more, First: first, Count: len(b.changes) - first})
	}
	return Result{Removed: len(found) + len(groups), More: more, isRemoval: true}
}

func (c *RemovePrincipalFrom) apply(b *batch) Result {
	o, p, uri, err := b.resource(c.Scope, c.URI, levelOfScopes, removedFromRoot)
	if err := firstOf(err, ValidatePrincipal(c.Principal, b.state.Level)); err != nil {
		return failed(err)
	}
	if IsGroup(c.Principal) || IsKeyPrincipal(c.Principal) {
		return failed(noPerson.with(c.Principal))
	}
	groups := p.groupsWithin(c.Principal, uri)
	if err = b.requireOn("principal.assignment.delete", o, p, uri); err == nil && len(groups) > 0 {
		err = b.requireOn("group.update", o, p, uri)
	}
	if err != nil {
		return failed(err)
	}
	found, left, more := p.atOnce(maxRemovedAtOnce, p.heldWithin(c.Principal, uri))
	if more {
		left = 0
	}
	more, groups = more || len(groups) > left, groups[:min(len(groups), left)]
	first := len(b.changes)
	b.remove(o, p, found)
	b.leaveGroups(c.Scope, p, c.Principal, groups)
	b.addCause(Cause{Kind: PrincipalRemovedFrom, Project: p.ID, From: c.Principal, To: uri, More: more, First: first, Count: len(b.changes) - first})
	return Result{Removed: len(found) + len(groups), More: more, isRemoval: true}
}

func (b *batch) leaveGroups(scope Scope, p *projectDraft, member string, groups []string) {
	if len(groups) == 0 {
		return
	}
	memberships := p.Memberships().Build()
	for _, group := range groups {
		b.removeMember(scope, p, memberships, member, group)
	}
	p.setMemberships(memberships)
}

// A share is what one command takes of a grant: all of it, unless that is too much.
type share struct {
	index.Grant
	numbers []number
}

func numbersIn(g index.Grant) []number { return packed.Set(g.Value).Numbers() }

func (b *batch) remove(o *organisationDraft, p *projectDraft, found []share) {
	for _, g := range found {
		b.take(o, p, g.Principal, g.Pattern, g.numbers)
	}
}

// atOnce returns as much of the grants as one command may remove in so many changes, how many changes are left, and whether there
// are more grants. What the history says of it has to fit into one entry, which has it twice if it moves.
func (d *projectDraft) atOnce(most int, grants iter.Seq[index.Grant]) (first []share, left int, more bool) {
	const (
		changeBytes = 150 // beside the names
		maxExpiries = 200 // of one grant: each costs as much as a grant of its own
	)
	room := maxEntryBytes / 4
	for g := range grants {
		changes := 1
		for range d.expiries.ofGrant(g.Principal, g.Pattern) {
			changes++
		}
		if len(first) > 0 && changes > most {
			return first, most, true
		}
		numbers, change, each := packed.Set(g.Value).Numbers(), changeBytes+len(g.Principal)+len(g.Pattern), MaxNameBytes+idBytes
		fit := (room - change) / each
		if d.expiries.first() != 0 {
			each += change // what expires at another time is a change of its own
			fit = min((room-change)/each, maxExpiries)
		}
		if fit < len(numbers) {
			if len(first) == 0 || fit > 0 {
				first = append(first, share{g, numbers[:max(fit, 1)]})
			}
			return first, 0, true
		}
		most -= changes
		room -= change + len(numbers)*each
		first = append(first, share{g, numbers})
	}
	return first, max(most, 0), false
}

func (c *RemoveResource) apply(b *batch) Result {
	o, p, uri, err := b.resource(c.Scope, c.URI, levelOfTransactions, resourceIsRoot)
	if err != nil {
		return failed(err)
	}
	if err := firstOf(b.requireOn("principal.assignment.delete", o, p, uri), b.mayDeleteScoped(o, p, uri)); err != nil {
		return failed(err)
	}
	found, left, more := p.atOnce(maxRemovedAtOnce, p.within(uri))
	first := len(b.changes)
	b.remove(o, p, found)
	last := len(b.changes) + left
	more = more || b.unlinkWithin(c.Scope, p, uri, left) || b.removeDisplayNames(c.Scope, p, uri, last-len(b.changes)) ||
		b.deleteScoped(c.Scope, p, uri, last-len(b.changes))
	b.caused(first, Cause{Kind: ResourceRemoved, Project: p.ID, From: uri, More: more})
	return Result{Removed: len(found), More: more, isRemoval: true}
}

func (c *MoveResource) apply(b *batch) Result {
	o, p, from, err := b.resource(c.Scope, c.From, levelOfTransactions, resourceIsRoot)
	if err != nil {
		return failed(err)
	}
	to, wrong := index.ParseURI(c.To)
	if wrong != nil {
		return failed(invalidURI(wrong))
	}
	if index.Covers(from, to) || index.Covers(to, from) {
		return failed(moveIntoItself.with(excerpt(from), excerpt(to)))
	}
	if err := firstOf(b.requireOn("principal.assignment.delete", o, p, from), b.requireOn("principal.assignment.create", o, p, to)); err != nil {
		return failed(err)
	}
	found, left, more := p.atOnce(maxRemovedAtOnce/2, p.within(from)) // each is a revoke and a grant
	var named []NamedResource
	if !more {
		named, more = p.namedAtOnce(from, left, len(to))
	}
	if err := firstOf(
		p.requireNoLinks(from), p.requireNoLinks(to), b.requireMoveInScope(o, p, from, to, found, more), b.mayMove(o, p, found, from, to),
		b.mayMoveDisplayNames(o, p, named, from, to),
	); err != nil {
		return failed(err)
	}
	first := len(b.changes)
	if err := b.moveClosed(o, p, from, to, more); err != nil {
		return failed(err)
	}
	for _, g := range found {
		b.move(o, p, g, g.Principal, to+strings.TrimPrefix(g.Pattern, from))
	}
	for _, r := range named {
		b.setDisplayName(c.Scope, p, NamedResource{rebase(r.URI, from, to), r.Name})
		b.setDisplayName(c.Scope, p, NamedResource{URI: r.URI})
	}
	b.caused(first, Cause{Kind: ResourceMoved, Project: p.ID, From: from, To: to, More: more})
	return Result{Removed: len(found), More: more, isRemoval: true}
}

// mayMove fails unless the grants may all stand on the other resource: to move is to grant there.
func (b *batch) mayMove(o *organisationDraft, p *projectDraft, found []share, from, to string) *Error {
	var growth Usage
	var numbers []number
	for _, g := range found {
		pattern := to + strings.TrimPrefix(g.Pattern, from)
		if _, err := index.ParsePattern(pattern); err != nil {
			return b.hideMoved(o, p, invalidURI(err), from)
		}
		all, _, more := p.union(g.Principal, pattern, slices.Clone(g.numbers))
		if err := p.checkSize(g.Principal, pattern, all); err != nil {
			return b.hideMoved(o, p, err, from)
		}
		if growth = growth.plus(more); len(g.numbers) == packed.Set(g.Value).Len() {
			growth = growth.minus(Usage{Grants: 1, Bytes: g.BytesBy(p.estimate)})
		}
		for n := range p.expiries.ofGrant(g.Principal, g.Pattern) {
			growth.Bytes += grantExpiry(g.Principal, pattern, n).bytes() - grantExpiry(g.Principal, g.Pattern, n).bytes()
		}
		numbers = append(numbers, g.numbers...)
	}
	slices.Sort(numbers)
	return firstOf(b.mayName(o, p, slices.Compact(numbers)), b.checkQuotas(o, growth))
}

// move grants on another resource, or to another principal, what is taken of a grant, with the same expiries.
func (b *batch) move(o *organisationDraft, p *projectDraft, g share, principal, to string) {
	if !p.isDeletedGroup(g.Principal) && isWithinScope(p.ScopeOfPrincipal(principal), to) {
		moved := slices.DeleteFunc(slices.Clone(g.numbers), p.isDeletedForGood())
		moved = slices.DeleteFunc(moved, func(n number) bool { return p.isDeletedOutside(n, to) })
		for expiry, numbers := range p.groupByExpiry(g.Principal, g.Pattern, moved) {
			all, added, _ := p.union(principal, to, numbers)
			b.until = expiry
			b.give(o, p, principal, to, all, added, numbers)
		}
		b.until = 0
	}
	b.take(o, p, g.Principal, g.Pattern, g.numbers)
}

// resource validates the resource of a command that needs a level, and returns its canonical URI. isRoot is the error for the root.
func (b *batch) resource(scope Scope, text string, level uint32, isRoot *problem) (*organisationDraft, *projectDraft, string, *Error) {
	o, p, err := b.project(scope)
	if err := firstOf(err, b.requireLevel(level)); err != nil {
		return nil, nil, "", err
	}
	if p.IsBuiltIn() {
		return nil, nil, "", resourcesInBuiltIn.with(BuiltInProject)
	}
	uri, wrong := index.ParseURI(text)
	if wrong != nil {
		return nil, nil, "", invalidURI(wrong)
	}
	if uri == "/" {
		return nil, nil, "", isRoot.with()
	}
	return o, p, uri, nil
}

// requireOn fails unless the caller has an admin permission on a resource of a project.
func (b *batch) requireOn(permission string, o *organisationDraft, p *projectDraft, uri string) *Error {
	return b.require(permission, resourceURI(o, p, uri))
}

// within yields the grants on a resource and below it.
func (d *projectDraft) within(uri string) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		for pattern, principal := range d.builder.Within(uri) {
			value, _ := d.builder.Get(principal, pattern)
			if !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
				return
			}
		}
	}
}

// heldWithin yields one principal's grants on a resource and below it.
func (d *projectDraft) heldWithin(principal, uri string) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		grants := d.builder.Index()
		if value, ok := grants.Get(principal, uri); ok && !yield(index.Grant{Principal: principal, Pattern: uri, Value: value}) {
			return
		}
		for pattern, value := range grants.Held(principal, uri+"/") {
			if !index.Covers(uri, pattern) || !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
				return
			}
		}
	}
}

// isUsed is Project.IsUsed with the changes of this batch.
func (d *projectDraft) isUsed(uri string) bool {
	for range d.builder.Within(uri) {
		return true
	}
	return false
}
