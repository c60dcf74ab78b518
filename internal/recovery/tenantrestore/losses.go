package tenantrestore

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// losses are what the history shows of the records that the tenant has lost since the source.
//
// Only the latest loss of a record counts. The history drops its oldest events first, so a short one shows fewer losses, but no wrong ones.
type losses struct {
	// remains has what is left of each grant, membership and link that is stored, or whose loss the history shows.
	remains map[planner.Record]remainder
	// closedLater are the resources that have been closed after the event that is being read.
	closedLater map[string]bool
	// requested reads the whole history, so it is called only if a resource has been removed.
	requested func() requestedRemovals
	// roles has the last definitions of deleted roles, without the roles that they included.
	roles map[string]*planner.Definition
	// includes tells, for the included roles that an update has named, whether the latest one added it.
	includes map[inclusion]bool
	// hasRemoval says that the history shows the removal of a resource.
	hasRemoval bool
}

// A remainder is what a record would be, had no resource been removed or moved. That of a revoked one is zero.
type remainder struct {
	until planner.Expiry
	// isRemoved means that it went with its resource. Otherwise it is stored, possibly at another path.
	isRemoved bool
}

// stored returns the expiry that the record has now, or 0.
func (r remainder) stored() planner.Expiry {
	if r.isRemoved {
		return 0
	}
	return r.until
}

type inclusion struct{ role, included string }

// readLosses reads the history backwards from the stored records. That of another cluster or project says nothing about the source.
func (b *builder) readLosses() *losses {
	l := &losses{
		remains: map[planner.Record]remainder{}, closedLater: map[string]bool{}, roles: map[string]*planner.Definition{},
		includes: map[inclusion]bool{},
	}
	for r, v := range b.now.Records {
		l.remains[r] = remainder{until: v.Until}
	}
	if b.from.isMove {
		return l
	}
	names := b.currentNames()
	l.requested = sync.OnceValue(func() requestedRemovals { return b.readRequestedRemovals(names) })
	b.eachEventSince(eventQuery{path: b.Tenant}, func(event *historyv1.Event) {
		isUndo := len(event.Undoes) > 0
		for _, c := range slices.Backward(event.Changes) {
			switch {
			case c.Type == historyv1.RecordType_ROLE && c.Action == historyv1.Action_UPDATED:
				l.noteUpdate(c, names)
			case isUndo: // that of an earlier restore decides nothing, so the loss before it counts
			case c.Type == historyv1.RecordType_ROLE && c.Action == historyv1.Action_DELETED:
				l.noteDeletion(c, names)
			case c.Action == historyv1.Action_CLOSED:
				l.closedLater[c.ResourceUri] = b.now.Has(closedResource(c.ResourceUri))
			case c.Action == historyv1.Action_REVOKED, c.Action == historyv1.Action_UNLINKED:
				l.noteRevocation(c, names)
			}
		}
	})
	return l
}

// currentNames has those of the shared roles and the permissions that the source refers to, by ID.
type currentNames map[string]string

func (b *builder) currentNames() currentNames {
	names := currentNames{}
	for _, role := range b.roles {
		names[role.GetId()] = role.GetName()
	}
	for _, permission := range b.permissions {
		names[permission.GetId()] = permission.GetName()
	}
	return names
}

func (n currentNames) of(records []*historyv1.NamedRecord) []string {
	return cli.Map(records, n.ofOne)
}

// ofOne falls back to the ID of a record without a name, so that only nil has none.
func (n currentNames) ofOne(r *historyv1.NamedRecord) string {
	return cmp.Or(n[r.GetId()], r.GetName(), r.GetId())
}

func (l *losses) noteUpdate(c *historyv1.Change, names currentNames) {
	if c.Cause != nil {
		return
	}
	note := func(roles []*historyv1.NamedRecord, isIncluded bool) {
		for _, name := range names.of(roles) {
			key := inclusion{c.GetRecord().GetName(), name}
			if _, isDecided := l.includes[key]; !isDecided {
				l.includes[key] = isIncluded
			}
		}
	}
	note(c.RemovedRoles, false)
	note(c.Roles, true)
}

func (l *losses) noteDeletion(c *historyv1.Change, names currentNames) {
	if name := c.GetRecord().GetName(); l.roles[name] == nil {
		l.roles[name] = &planner.Definition{
			Permissions: planner.SetOf(names.of(c.RemovedPermissions)), Conditions: planner.SetOf(c.GetRecord().GetConditions()),
		}
	}
}

func (l *losses) noteRevocation(c *historyv1.Change, names currentNames) {
	isRemoval := c.GetCause().GetType() == historyv1.CauseType_RESOURCE_REMOVED
	l.hasRemoval = l.hasRemoval || isRemoval
	for _, r := range recordsOf(c, names) {
		if _, isDecided := l.remains[r]; isDecided {
			continue
		}
		switch {
		case isRemoval && !l.isClosedLater(r.Resource) && !l.requested().covers(r):
			l.remains[r] = remainder{until: planner.ExpiryOf(c.GetRecord().GetUntil()), isRemoved: true}
		case isVisibleMove(c.Cause):
			target := r
			carried, _ := moveOf(c.Cause).Carry(fsm.Record{Type: fsm.TypeGrant, On: r.Resource})
			target.Resource = carried.On
			l.remains[r] = l.remains[target]
		default:
			l.remains[r] = remainder{}
		}
	}
}

// isClosedLater recognises a removal that has cleared a resource in order to make it private.
func (l *losses) isClosedLater(resource string) bool {
	for uri := resource; uri != ""; uri = uri[:strings.LastIndexByte(uri, '/')] {
		if l.closedLater[uri] {
			return true
		}
	}
	return false
}

// recordsOf returns the grants, the membership or the link of a change.
func recordsOf(c *historyv1.Change, names currentNames) (all []planner.Record) {
	switch c.Type {
	case historyv1.RecordType_GRANT:
		for r := range planner.Grants(cli.HolderOf(c), c.ResourceUri, names.of(c.Permissions), names.of(c.Roles)) {
			all = append(all, r)
		}
	case historyv1.RecordType_MEMBERSHIP:
		all = append(all, planner.Record{Kind: planner.Membership, Principal: c.PrincipalId, Name: c.GetRecord().GetName()})
	case historyv1.RecordType_LINK, historyv1.RecordType_LIMITED_LINK:
		link := c.GetRecord()
		all = append(all, planner.Record{
			Kind: planner.Link, Resource: c.ResourceUri, Name: link.GetParentUri(),
			HoldersOf: names.ofOne(link.GetHoldersOf()), UpTo: names.ofOne(link.GetUpTo()),
		})
	}
	return all
}

// lastRole returns what a role of the source was when it was deleted, or nil if the history does not show that.
func (l *losses) lastRole(name string, then *planner.Definition) *planner.Definition {
	if l.roles[name] == nil {
		return nil
	}
	last := *l.roles[name]
	for _, included := range then.Includes {
		if isIncluded, isUpdated := l.includes[inclusion{name, included}]; isIncluded || !isUpdated {
			last.Includes = append(last.Includes, included)
		}
	}
	for key, isIncluded := range l.includes {
		if key.role == name && isIncluded {
			last.Includes = append(last.Includes, key.included)
		}
	}
	last.Includes = planner.SetOf(last.Includes)
	return &last
}
