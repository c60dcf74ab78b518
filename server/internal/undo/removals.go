package undo

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// An owner is what records belong to: a principal, a resource, a principal on a resource, or a role or permission. Once it is removed, no
// undo gives its records back, even if they were gone before.
type owner struct {
	who, on string
	id      fsm.ID
	group   uint64        // the hash of one whose deletion found nothing
	grants  fsm.CauseKind // GrantsRevoked or GrantsRevokedBelow, if it has lost only grants
	isMoved bool          // or renamed, and not removed
}

// noteRemovals notes what an entry has removed or moved. An undo takes only what it names.
func (p *Plan) noteRemovals(e *entry, all *fsm.Entry) {
	add := func(o owner) { p.removals[o] = append(p.removals[o], e) }
	for _, c := range e.Causes {
		switch {
		case !p.concerns(c):
		case c.Kind == fsm.ResourceMoved:
			add(owner{on: c.To, isMoved: true})
			fallthrough
		case c.Kind == fsm.ResourceRemoved:
			add(owner{on: c.From, isMoved: c.Kind == fsm.ResourceMoved})
		case c.Kind == fsm.PrincipalRenamed:
			add(owner{who: c.From, isMoved: true})
		case c.Kind == fsm.GrantsRevoked || c.Kind == fsm.GrantsRevokedBelow:
			p.hasRevokedAll = true
			add(owner{who: c.From, on: c.To, grants: c.Kind})
		default:
			add(owner{who: c.From, on: c.To})
		}
	}
	for hash := range e.NoOps() {
		if e.Call == fsm.KindDeleteGroup {
			add(owner{group: hash})
		}
	}
	for i := range all.Changes {
		switch c := &all.Changes[i]; {
		case c.Action != fsm.Deleted:
		case c.Type == fsm.TypeProvider:
			add(owner{who: c.Name + "/"})
		case c.Type.IsOfProvider(), c.Type == fsm.TypeGroup && c.Project == p.Project.ID:
			add(owner{who: c.Name})
		case c.Type == fsm.TypeRole || c.Type == fsm.TypePermission:
			add(owner{id: c.ID})
		}
	}
}

func (p *Plan) concerns(c fsm.Cause) bool {
	return c.From != "" && (c.Project == p.Project.ID || c.Project == fsm.ID{})
}

// homes returns the resources with whose removal a record goes.
func homes(project *fsm.Project, r fsm.Record) []string {
	scope, _ := project.ScopeOfDeleted(r.ID)
	paths := []string{r.On}
	switch r.Type {
	case fsm.TypeLink:
		paths = append(paths, r.Who)
	case fsm.TypeMembership, fsm.TypeGroup:
		paths = []string{project.ScopeOfPrincipal(r.On), project.ScopeOfPrincipal(r.Who)}
	case fsm.TypeRole, fsm.TypeResource:
		paths = []string{scope}
	case fsm.TypeResourceStop: // it outlasts the removal of its resource and of its principal
		return nil
	}
	return slices.DeleteFunc(paths, func(path string) bool { return path == "" })
}

// groupHashes returns those of the groups that a grant or membership names.
func groupHashes(project *fsm.Project, r fsm.Record) (hashes []uint64) {
	for _, name := range []string{r.Who, r.On} {
		if r.Type != fsm.TypeGroup && strings.HasPrefix(name, fsm.GroupPrefix) {
			hashes = append(hashes, fsm.Record{Type: fsm.TypeGroup, On: name}.Hash(project.ID))
		}
	}
	return hashes
}

// pushRemovals adds to a trail the removals of its owners before a revision. A move counts too if the record cannot follow it: if it is a
// link, or the plan was made before.
func (p *Plan) pushRemovals(t *trail, before uint64) {
	from := t.checked
	if t.checked = before; t.head == nil || from >= before || len(p.removals) == 0 {
		return
	}
	var found []*version
	add := func(o owner, reason string, from uint64) {
		all := p.removals[o]
		i, _ := slices.BinarySearchFunc(all, before, func(e *entry, before uint64) int { return cmp.Compare(e.Revision, before) })
		if p.Budget.Spend(1) && i > 0 && all[i-1].Revision >= from { // the last one stands for all
			found = append(found, &version{entry: all[i-1], trail: t, found: t.current(), removal: reason})
		}
	}
	owners := []owner{}
	if t.Type == fsm.TypeGrant || t.Type == fsm.TypeMembership {
		name := strings.TrimPrefix(t.Who, fsm.GroupPrefix)
		owners = []owner{{who: t.Who}, {who: name[:strings.IndexByte(name, '/')+1]}, {id: t.ID}, {who: strings.TrimPrefix(t.On, t.path())}}
	}
	if t.Type == fsm.TypeLink {
		owners = mapped(limitIDs(t.Record), func(id fsm.ID) owner { return owner{id: id} })
	}
	if t.Type == fsm.TypeGrant && p.hasRevokedAll {
		owners = appendGrantOwners(owners, t.Record)
	}
	for _, hash := range groupHashes(p.Project, t.Record) {
		owners = append(owners, owner{group: hash})
	}
	for _, home := range homes(p.Project, t.Record) {
		for path := range pathsUp(home) {
			owners = append(owners, owner{on: path}, owner{who: t.Who, on: path})
		}
	}
	for _, o := range owners {
		add(o, removedSince, from)
	}
	if t.Type != fsm.TypeLink {
		from = max(from, p.Revision+1)
		add(owner{who: t.Who, isMoved: true}, movedSince, from)
	}
	for _, path := range slices.AppendSeq(slices.Collect(pathsUp(t.On)), pathsUp(t.Who)) {
		add(owner{on: path, isMoved: true}, movedSince, from)
	}
	slices.SortStableFunc(found, func(a, b *version) int { return newestFirst(b.entry, a.entry) })
	for _, v := range found {
		// A provider deletes a user in several commands, and the last does not conflict with the undo of the others.
		if h := t.head; h.entry == nil || !h.isSelected || h.Call != v.Call || v.Call != fsm.KindDeletePushed && v.Call != fsm.KindDeleteProvider {
			v.prev, t.head = h, v
		}
	}
}

// appendGrantOwners adds the revocations of all grants that would include this one.
func appendGrantOwners(owners []owner, r fsm.Record) []owner {
	owners = append(owners, owner{who: r.Who, on: r.On, grants: fsm.GrantsRevoked})
	for path := range pathsUp(r.On) {
		owners = append(owners, owner{who: r.Who, on: path, grants: fsm.GrantsRevokedBelow})
	}
	return append(owners, owner{who: r.Who, on: "/", grants: fsm.GrantsRevokedBelow})
}

// pathsUp yields a path and those above it, without the root.
func pathsUp(path string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for len(path) > 1 && path[0] == '/' && yield(path) {
			path = path[:strings.LastIndexByte(path, '/')]
		}
	}
}

// isWithin reports whether a path is another one or below it. A wildcard counts as text, as it does when a resource is moved or removed.
func isWithin(path, parent string) bool {
	rest, ok := strings.CutPrefix(path, parent)
	return ok && (rest == "" || rest[0] == '/')
}
