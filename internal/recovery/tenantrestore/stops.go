package tenantrestore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

var stopsStay = &obstacle{"STOP", "stops stay as they are"}

// addStops adds the stops that the tenant needs. No current stop is ever lifted.
//
// A moved tenant brings all of the source's. Within a project, every stop returns that nobody has lifted, at each path that its resource has
// had since. Otherwise, restoring that resource would give a suspended member more than they had at any time.
func (b *builder) addStops(trail *stopTrail) {
	stops := slices.DeleteFunc(b.from.sorted(), func(r planner.Record) bool { return r.Kind != planner.StoppedOn })
	mapped := slices.DeleteFunc(slices.Clone(stops), func(r planner.Record) bool { return !b.wasOnlyMapped(r) })
	stops = slices.DeleteFunc(stops, b.wasOnlyMapped)
	for _, then := range mapped {
		b.leaveToRelay(then)
	}
	if b.from.isMove {
		stops = append(stops, b.stopsFromOutside()...)
		b.noteStopsLeftBehind()
		for _, then := range stops {
			if r, exists := b.translateStop(then); exists {
				b.desired.Put(r, nil)
			}
		}
		return
	}
	b.noteStopsAbove()
	usedNow, usedAfter := inUse(b.now.State), inUse(b.desired)
	for _, then := range mapped {
		trail.forgetPresumed(b.sourceStopKey(then))
	}
	for _, then := range stops {
		r, exists := b.translateStop(then)
		if !exists {
			continue
		}
		key := b.stopKey(r)
		outcome := trail.fates[key].outcome
		if outcome == unknown && (b.isReadmitted(r.Principal) || !usedNow[r.Resource] && usedAfter[r.Resource]) { // as after a removal
			trail.fates[key] = fate{outcome: standing}
		} else if outcome != standing {
			b.leaveOut(r, 0, stopsStay)
		}
	}
	b.copyStopsAsSplit(trail)
	for key, f := range trail.fates {
		if key.Type != fsm.TypeResourceStop || f.outcome != standing || !b.restore.tenant.has(key.On) {
			continue
		}
		r := planner.Record{Kind: planner.StoppedOn, Principal: key.Who, Resource: key.On}
		if key.ID != (fsm.ID{}) {
			if r.Name = b.getPermission(key.ID.String()).GetName(); r.Name == "" && trail.names[key.ID] != "" {
				r.Name = b.getPermission(trail.names[key.ID]).GetName()
			}
			if r.Name == "" { // a deleted permission gives nothing
				continue
			}
		}
		if b.desired.Put(r, nil); !b.now.Has(r) { // a later rename of its principal has not copied it
			r.Principal = cmp.Or(b.principal(r.Principal).name, r.Principal)
			b.desired.Put(r, nil)
		}
	}
}

// translateStop returns a stop of the source under its current names, or leaves it out.
func (b *builder) translateStop(then planner.Record) (r planner.Record, exists bool) {
	r = then
	if r.Principal = b.principal(then.Principal).name; r.Name != "" {
		r.Name = b.permission(then.Name).GetName()
	}
	switch {
	case r.Principal == "":
		b.leaveOut(then, 0, b.principal(then.Principal).obstacle)
	case r.Name == "" && then.Name != "":
		b.leaveOut(then, 0, missing("permission", then.Name))
	default:
		exists = true
	}
	return r, exists
}

// inUse returns the paths that have a grant or a link on or below them.
func inUse(s planner.State) map[string]bool {
	all := map[string]bool{}
	for r := range s.Records {
		if r.Kind == planner.Grant || r.Kind == planner.Link {
			for uri := r.Resource; uri != "" && !all[uri]; uri = uri[:strings.LastIndexByte(uri, '/')] {
				all[uri] = true
			}
		}
	}
	return all
}

// noteStopsAbove names the source's stops above the tenant that are gone.
func (b *builder) noteStopsAbove() {
	above := func(c *contents) (stops []planner.Record) {
		for _, stop := range c.Restrictions.StopsAbove {
			stops = slices.AppendSeq(stops, planner.Stops(cli.HolderOf(stop), stop.ResourceUri, stop.Permissions))
		}
		return stops
	}
	now := planner.NewState()
	for _, r := range above(b.now) {
		now.Put(r, nil)
	}
	for _, r := range above(b.from.contents) {
		if !now.Has(r) && !now.Has(fullStop(r)) {
			b.leaveOut(r, 0, isAbove)
		}
	}
}

// fullStop returns the stop of all permissions that covers a limited one.
func fullStop(stop planner.Record) planner.Record {
	stop.Name = ""
	return stop
}

// isReadmitted reports whether the restore lets a principal back in. After a removal, that can be anybody.
func (b *builder) isReadmitted(principal string) bool {
	return b.Readmit && (b.isAbandoned || principal != fsm.Everyone && slices.ContainsFunc(b.Readmissions, func(r readmission) bool {
		return r.Principal == principal || planner.Set(r.Members).Has(principal)
	}))
}

// stopsFromOutside returns the stops above a moved tenant and in its whole project, as stops on the tenant: it can change no other record.
func (b *builder) stopsFromOutside() (all []planner.Record) {
	onTenant := func(stops []planner.Record) []planner.Record {
		for i := range stops {
			stops[i].Kind = planner.StoppedOn
			stops[i].Resource = b.Tenant
		}
		slices.SortFunc(stops, planner.Record.Compare)
		return slices.Compact(stops)
	}
	var there []planner.Record
	for _, r := range b.from.stopsOutside() {
		if b.wasOnlyMapped(r) {
			b.leaveToRelay(r)
		} else {
			there = append(there, r)
		}
	}
	here := onTenant(slices.DeleteFunc(b.now.stopsOutside(), func(r planner.Record) bool { return b.hidden[r] }))
	for _, r := range onTenant(there) {
		_, isHere := slices.BinarySearchFunc(here, r, planner.Record.Compare)
		switch _, exists := b.from.project.Permission(r.Name); {
		case isHere, r.Name != "" && exists && b.permission(r.Name) == nil: // the tenant does not use the permission
		case strings.HasPrefix(r.Principal, "key:"):
			b.leaveOut(planner.Record{Kind: planner.Stopped, Principal: r.Principal}, 0, &obstacle{"OUTSIDE", "an API key can be stopped only in the whole project"})
		default:
			all = append(all, r)
		}
	}
	return all
}

// stopsOutside returns those above the tenant and in its whole project.
func (c *contents) stopsOutside() (stops []planner.Record) {
	for _, stop := range c.Restrictions.StopsAbove {
		stops = slices.AppendSeq(stops, planner.Stops(cli.HolderOf(stop), stop.ResourceUri, stop.Permissions))
	}
	for _, principal := range c.Restrictions.StoppedPrincipals {
		stops = append(stops, planner.Record{Kind: planner.Stopped, Principal: principal})
	}
	return stops
}

// noteStopsLeftBehind counts the project-wide stops that a move omits because no stored record gives their principals access. A check can,
// by sending a group. To copy them all would show the tenant who is stopped in all others.
func (b *builder) noteStopsLeftBehind() {
	moved, left := planner.SetOf(b.from.Restrictions.StoppedPrincipals), 0
	for principal := range b.from.project.Stopped("") {
		if !moved.Has(principal) && !strings.HasPrefix(principal, "key:") {
			left++
		}
	}
	if left > 0 {
		b.Notes = append(b.Notes, "left out "+cli.Count(left, "project-wide stop")+" of principals without stored access to the tenant: "+
			"if your checks send groups, repeat here what remit stop --list shows for the source")
	}
}
