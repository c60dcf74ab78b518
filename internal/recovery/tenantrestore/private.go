package tenantrestore

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// What has been made private since the source stays so without --reopen: a closed resource, a removed link or public grant, and a narrowed
// role. --readmit does not cover these, because a deleted tenant needs that flag, and must not be opened by it.

func private(what string) *obstacle { return &obstacle{"PRIVATE", what + ": --reopen reverts that"} }

var (
	closedSince     = private("it has been closed since, so only grants on or below it apply")
	removedSince    = private("it has been removed since")
	revokedInClosed = private("it has been revoked in a resource that has been closed since")
)

// keepRemoved takes the links and public grants out of the desired state that have not gone with a resource.
func (b *builder) keepRemoved(lost *losses) {
	// Without a history of the tenant's removal, nothing shows what was private then. To leave out all its links would break it.
	isUnknown := b.from.isMove || b.isAbandoned && b.isHistoryShort && !lost.hasRemoval
	limited := b.newerLimitedLinks()
	for _, r := range sorted(b.desired) {
		isPublic := r.Kind == planner.Grant && r.Principal == fsm.Everyone
		if r.Kind != planner.Link && !isPublic {
			continue
		}
		wanted := b.desired.Records[r].Until
		if r.Kind == planner.Link && !b.now.Has(r) && limited[endsOf(r)] {
			b.leaveOut(r, wanted, limitedSince)
			b.limit(r, 0)
			continue
		}
		left, isShown := lost.remains[r]
		isReadmitted := b.Readmit && isUnknown && !isShown
		if left.until >= wanted || isReadmitted {
			continue
		}
		b.leaveOut(r, wanted, removedSince)
		b.limit(r, left.until)
	}
}

// limit lets a desired record expire earlier, or takes it out.
func (b *builder) limit(r planner.Record, until planner.Expiry) {
	v := b.desired.Records[r]
	v.Until = min(v.Until, until)
	if v.Until > b.clock {
		b.desired.Records[r] = v
	} else {
		delete(b.desired.Records, r)
	}
}

// keepClosed adds the stored closed resources. Like a stop, one that has moved is closed at its earlier paths too, to which the restore
// takes its grants back.
func (b *builder) keepClosed(trail *stopTrail) {
	closed := planner.NewState()
	for r := range b.now.Records {
		if r.Kind == planner.Closed {
			closed.Put(r, nil)
		}
	}
	for key, f := range trail.fates {
		if key.Type == fsm.TypeResource && f.outcome == standing && b.restore.tenant.has(key.On) {
			closed.Put(closedResource(key.On), nil)
		}
	}
	for _, r := range sorted(closed) {
		if !b.desired.Has(r) && !b.hidden[r] {
			b.keep(r, 0, closedSince)
			b.desired.Put(r, nil)
		}
	}
}

// isRevokedInClosed reports whether the history shows a grant's revocation in a part of the tenant that has been closed since. To readmit
// its principal would open that part.
func (b *builder) isRevokedInClosed(r planner.Record, lost *losses) bool {
	left, isShown := lost.remains[r]
	if b.Reopen || r.Kind != planner.Grant || !isShown || left.until >= b.desired.Records[r].Until {
		return false
	}
	for uri := r.Resource; uri != b.Tenant && uri != ""; uri = uri[:strings.LastIndexByte(uri, '/')] {
		if closed := closedResource(uri); b.desired.Has(closed) && !b.from.Has(closed) {
			return true
		}
	}
	return false
}

// keepNarrowed limits the tenant's roles to what they give now, or gave when they were deleted.
func (b *builder) keepNarrowed(lost *losses) {
	var names []string
	for _, r := range sorted(b.desired) {
		if r.Kind == planner.Role {
			names = append(names, r.Name)
		}
	}
	latest := planner.Roles(func(name string) *planner.Definition {
		if then := b.desired.Role(name); then != nil {
			return cmp.Or(b.now.Role(name), lost.lastRole(name, then), then)
		}
		return b.currentRole(name)
	})
	inheritedNow, inheritedThen := latest.Inherited(names), planner.Roles(b.finalRole).Inherited(names)
	narrowed := map[string]*planner.Definition{}
	for _, name := range names {
		then, now := b.desired.Role(name), latest(name)
		hasNow := planner.SetOf(now.Permissions, inheritedNow[name])
		lacksNow := slices.Concat(then.Permissions.Minus(hasNow), then.Includes.Minus(now.Includes), now.Conditions.Minus(then.Conditions))
		if len(lacksNow) == 0 {
			continue
		}
		both := *then
		both.Permissions = hasNow.Minus(hasNow.Minus(planner.SetOf(then.Permissions, inheritedThen[name])))
		both.Includes = then.Includes.Minus(then.Includes.Minus(now.Includes))
		both.Conditions = planner.SetOf(then.Conditions, now.Conditions)
		if len(both.Conditions) > fsm.MaxConditions {
			both = planner.Definition{Description: then.Description, Conditions: now.Conditions}
		}
		narrowed[name] = &both
	}
	wide := map[string]*planner.Definition{}
	for name, role := range narrowed {
		wide[name] = b.desired.Role(name)
		b.desired.Put(planner.Record{Kind: planner.Role, Name: name}, role)
	}
	b.dropInherited()
	for _, name := range slices.Sorted(maps.Keys(narrowed)) {
		changes := strings.Join(narrowed[name].ChangesFrom(wide[name]), ", ")
		b.leaveOut(planner.Record{Kind: planner.Role, Name: name}, 0, private("it has been narrowed since ("+changes+")"))
	}
}

// currentRole returns the stored definition of a role, which can be a shared one.
func (b *builder) currentRole(name string) *planner.Definition {
	if b.now.ownsRole(name) {
		return b.now.Role(name)
	}
	return definitionNow(b.getRole(name))
}

// finalRole returns the definition that a role will have unless it is deleted.
func (b *builder) finalRole(name string) *planner.Definition {
	if role := b.desired.Role(name); role != nil {
		return role
	}
	return b.currentRole(name)
}
