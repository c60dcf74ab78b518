package tenantrestore

import (
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/owners"
)

// A restore leaves the records alone that a mapping owns now. It does the same for those that the mapping owned in the source, because no
// relay would ever remove them. That holds only while the mapping feeds this project: a tenant that moves to one without it takes all along.
//
// It places and lifts only an operator's restrictions. A mapping's would outlive its row if it were placed as one of those.

var (
	leftToRelay     = &obstacle{"MAPPED", "a mapping has placed it, and its relay does so again if a row yields it"}
	ownedNow        = &obstacle{"MAPPED", "a mapping owns it: restore its row"}
	closedByMapping = &obstacle{"MAPPED", "a mapping has closed it too: after remit resource open, it opens with its row"}
	neededByMapped  = &obstacle{"IN_USE", "a mapping's records refer to it"}
)

// readMappings reads those that feed the project.
func (s *shared) readMappings() (err error) {
	ctx := s.cmd.Context()
	s.placers, err = s.c.ReadPlacers(ctx, s.c.Project, string(s.restore.tenant))
	if api.IsDenied(err) && !s.from.project.HasMappings() { // a node still rejects a change of a newer mapping's records
		return nil
	}
	if err != nil {
		return api.ExplainLook(err, "the source has a mapping, so a restore lists those of the project")
	}
	s.owners, err = owners.Of(ctx, s.c, s.c.Project, s.placers.MappingNames())
	return err
}

// isMapped is false for a restriction.
func (s *shared) isMapped(r planner.Record) bool {
	if r.Kind.IsRestriction() {
		return false
	}
	for then := range s.from.project.Mappings() {
		if s.placers.HasMapping(then.Cursor) && then.Has(planner.Mapped(r)) {
			return true
		}
	}
	return s.owners.Has(r)
}

// staysMissing reports whether one of the tenant's roles or groups is gone, and only a relay can create it again.
func (s *shared) staysMissing(kind planner.Kind, name string) bool {
	r := planner.Record{Kind: kind, Name: name}
	return s.from.Has(r) && !s.now.Has(r) && s.isMapped(r)
}

// keepMapped adds the stored records that a mapping owns, and notes how many differ from the source.
func (b *builder) keepMapped() {
	for r, v := range b.now.Records {
		if b.isMapped(r) {
			b.desired.Records[r] = v
		}
	}
	for uri, name := range b.now.Names {
		if b.isMapped(planner.Record{Kind: planner.DisplayName, Resource: uri}) {
			b.desired.Names[uri] = name
		}
	}
	mapped := planner.Comparison{Stored: b.now.State, Desired: b.from.State, Boundary: b.isMapped}
	if differing := len(mapped.Differences()); differing > 0 {
		b.note("a mapping owns " + cli.Count(differing, "record") + " in which the tenant differs from the source, and the restore leaves those " +
			"as they are: restore the tenant's rows in your database")
	}
}

// keepClosedByMapping adds the resources that both an operator and a mapping have closed. A node would fail their opening.
func (b *builder) keepClosedByMapping() error {
	for _, r := range b.now.sorted() {
		if r.Kind != planner.Closed || b.desired.Has(r) {
			continue
		}
		isMapped, err := b.placers.IsMapped(b.cmd.Context(), "", r.Resource, "")
		if err != nil {
			return err
		}
		if isMapped {
			b.keep(r, 0, closedByMapping)
			b.desired.Put(r, nil)
		}
	}
	return nil
}

// keepNeededByMapped adds the stored roles and groups whose deletion would take mapped records along.
func (b *builder) keepNeededByMapped() {
	var keep func(needed planner.Record)
	keepIncluded := func(role *planner.Definition) {
		for _, name := range role.Includes {
			keep(planner.Record{Kind: planner.Role, Name: name})
		}
	}
	keep = func(needed planner.Record) {
		if !b.now.Has(needed) || b.desired.Has(needed) {
			return
		}
		v := b.now.Records[needed]
		b.keep(needed, 0, neededByMapped)
		b.desired.Add(needed, v)
		keepIncluded(v.Definition)
	}
	for _, r := range b.now.sorted() {
		switch {
		case !b.isMapped(r):
		case r.Kind == planner.Role:
			keepIncluded(b.now.Role(r.Name))
		case r.Kind == planner.Membership:
			keep(planner.Record{Kind: planner.Group, Name: r.Name})
		case r.UpTo != "":
			keep(planner.Record{Kind: planner.Role, Name: r.UpTo})
		case r.IsRole:
			keep(planner.Record{Kind: planner.Role, Name: r.Name})
		}
	}
}

// hideMapped takes the restrictions that only a mapping has placed out of the stored records. So none of them is lifted, and an
// operator's is placed beside it.
func (b *builder) hideMapped() error {
	ctx := b.cmd.Context()
	b.hidden = map[planner.Record]bool{}
	records := b.now.sorted()
	if b.from.isMove {
		records = append(records, b.now.stopsOutside()...)
	}
	for _, r := range records {
		if !r.Kind.IsRestriction() {
			continue
		}
		isMapped, err := b.placers.IsOnlyMapped(ctx, r.Principal, r.Resource, r.Name)
		if api.IsDenied(err) {
			b.note("this key cannot read who has placed a restriction: an operator's does not return where a mapping has the same one")
			return nil
		}
		if err != nil {
			return err
		}
		if isMapped {
			b.hidden[r] = true
			delete(b.now.Records, r)
		}
	}
	return nil
}

// wasOnlyMapped reports whether only a mapping had placed a restriction of the source, and that mapping feeds this project too. Without
// it, nothing else would place the restriction here.
func (b *builder) wasOnlyMapped(then planner.Record) bool {
	claimant := b.from.project.Cursor(fsm.ClaimName(then.Principal, then.Resource, then.Name))
	other := b.from.project.Cursor(fsm.OtherPlacerName(then.Principal, then.Resource, then.Name))
	return b.placers.HasMapping(claimant) && other == ""
}

// leaveToRelay reports a restriction that wasOnlyMapped, unless it is still in force.
func (b *builder) leaveToRelay(then planner.Record) {
	if !b.hidden[then] && !b.now.Has(then) {
		b.leaveOut(then, 0, leftToRelay)
	}
}
