package tenantrestore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

var stopsStay = &obstacle{"STOP", "stops stay as they are"}

// addStops adds the source's stops that the tenant needs. No current stop is ever lifted.
//
// A moved tenant brings all of them. Within a project, a stop returns if it went with its resource, and was not lifted on purpose.
// Otherwise, restoring that resource would give a suspended member more than they had at any time.
func (b *builder) addStops() {
	stops := slices.DeleteFunc(b.from.sorted(), func(r planner.Record) bool { return r.Kind != planner.StoppedOn })
	if b.from.isMove {
		stops = append(stops, b.stopsFromOutside()...)
		b.noteStopsLeftBehind()
	} else {
		b.noteStopsAbove()
	}
	var gone []planner.Record
	for _, then := range stops {
		r := then
		if r.Principal = b.principal(then.Principal).name; r.Name != "" {
			r.Name = b.permission(then.Name).GetName()
		}
		switch {
		case r.Principal == "":
			b.leaveOut(then, 0, b.principal(then.Principal).obstacle)
		case r.Name == "" && then.Name != "":
			b.leaveOut(then, 0, missing("permission", then.Name))
		case b.now.Has(r) || b.now.Has(fullStop(r)):
		case b.from.isMove:
			b.desired.Put(r, nil)
		default:
			gone = append(gone, r)
		}
	}
	if len(gone) == 0 {
		return
	}
	lifted, usedNow, usedAfter := b.liftedStops(gone), inUse(b.now.State), inUse(b.desired)
	for _, r := range gone {
		isLifted, isKnown := lifted[r]
		if !isKnown { // assume a removal if its principal or its resource comes back
			isLifted = !b.isReadmitted(r.Principal) && (usedNow[r.Resource] || !usedAfter[r.Resource])
		}
		if isLifted {
			b.leaveOut(r, 0, stopsStay)
		} else {
			b.desired.Put(r, nil)
		}
	}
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
	above := func(c *contents) (stops []planner.Record) {
		for _, stop := range c.Restrictions.StopsAbove {
			stops = slices.AppendSeq(stops, planner.Stops(cli.HolderOf(stop), b.Tenant, stop.Permissions))
		}
		for _, principal := range c.Restrictions.StoppedPrincipals {
			stops = append(stops, planner.Record{Kind: planner.StoppedOn, Principal: principal, Resource: b.Tenant})
		}
		slices.SortFunc(stops, planner.Record.Compare)
		return slices.Compact(stops)
	}
	here := above(b.now)
	for _, r := range above(b.from.contents) {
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

// liftedStops says whether each of some stops was last lifted on purpose, or went with a resource. It omits those that the history lacks.
func (b *builder) liftedStops(stops []planner.Record) map[planner.Record]bool {
	lifted, endedBy := map[planner.Record]bool{}, map[planner.Record][]planner.Record{}
	for _, r := range stops {
		if endedBy[r] = append(endedBy[r], r); r.Name != "" {
			endedBy[fullStop(r)] = append(endedBy[fullStop(r)], r)
		}
	}
	_, err := b.eachEvent(0, func(event *historyv1.Event) bool {
		if len(event.Undoes) > 0 { // undoing an earlier restore is no decision about its stops
			return true
		}
		for _, c := range event.Changes {
			if c.Type != historyv1.RecordType_RESOURCE_STOP || c.Action != historyv1.Action_STARTED {
				continue
			}
			for started := range planner.Stops(cli.HolderOf(c), c.ResourceUri, cli.Names(c.Permissions)) {
				for _, r := range endedBy[started] {
					if _, isKnown := lifted[r]; !isKnown {
						lifted[r] = c.Cause == nil
					}
				}
			}
		}
		return len(lifted) < len(stops)
	})
	if !api.IsDenied(err) {
		b.err = cmp.Or(b.err, err)
	}
	return lifted
}
