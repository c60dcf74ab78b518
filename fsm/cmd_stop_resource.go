package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// StopOnResource stops a principal, or everyone, on and below a resource, or lifts such stops. The stop of all permissions and that of each
// single one are separate records.
type StopOnResource struct {
	Scope
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	// Permissions limits the command to some. Without any, it places the stop of all permissions, or lifts all of the principal's stops on
	// the resource.
	Permissions []ID `msgpack:"permissions,omitempty"`
	Started     bool `msgpack:"started,omitempty"`
	// KeepLimited lifts only the stop of all permissions.
	KeepLimited bool `msgpack:"keep_limited,omitempty"`
}

func (c *StopOnResource) apply(b *batch) Result {
	o, p, uri, err := b.resource(c.Scope, c.URI, base.LevelOfRules, base.RootNotStopped)
	if err := base.FirstOf(err, project.ValidateStopped(c.Principal, b.state.Level)); err != nil {
		return failed(err)
	}
	if err := base.FirstOf(b.mayChangeStop(o, p, uri, c.Principal == Everyone, c.Started), b.requireNamed("permission.get", c.Scope, p, c.Permissions)); err != nil {
		return failed(err)
	}
	numbers, err := project.NumbersOf(p.PermissionTable(), base.PermissionNotFound, c.Permissions)
	if err != nil {
		return failed(err)
	}
	slices.Sort(numbers)
	old := p.StopOn(c.Principal, uri)
	next, had := old, old.Permissions.Numbers()
	switch {
	case len(numbers) == 0 && c.Started && !c.KeepLimited:
		next = eval.Stop{}
	case len(numbers) == 0:
		next.All = !c.Started
	case c.Started:
		next.Permissions = packed.Make(packed.Without(had, numbers))
	default:
		next.Permissions = packed.Make(slices.Concat(had, numbers))
	}
	switch {
	case c.Started:
		lifted := project.StoredStop{Principal: c.Principal, URI: uri, Stop: liftedBy(old, next)}
		restrictions := p.RestrictionsIn(lifted)
		err = base.FirstOf(b.mayStartOn(o, p, c.Principal, uri, lifted.Stop), b.mayLift(p, restrictions...), b.mayWithdraw(p, restrictions...))
	case exceedsLimit(old, next):
		err = base.TooManyStoppedPermissions.With(base.Excerpt(uri), base.MaxStoppedPermissions)
	default:
		growth := p.GrowthByStops([]project.StoredStop{{Principal: c.Principal, URI: uri, Stop: next}}, nil)
		err = base.FirstOf(project.RequireSpelling(&o.Organisation, c.Principal), b.checkStopQuota(o, p, growth))
	}
	if err != nil {
		return failed(err)
	}
	stored := b.changePlacers(o, p, project.StoredStop{Principal: c.Principal, URI: uri, Stop: old}, next)
	b.setResourceStop(o, p, c.Principal, uri, stored)
	var unchanged []string // the names of permissions, or the empty one for all
	if len(numbers) == 0 && old.All == next.All {
		unchanged = append(unchanged, "")
	}
	for _, n := range slices.Compact(numbers) {
		if _, was := slices.BinarySearch(had, n); was != c.Started {
			unchanged = append(unchanged, base.Must(p.PermissionTable().ByNumber(n)).Name)
		}
	}
	for _, name := range unchanged {
		record := mapped.Record{Kind: mapped.ResourceStop, Principal: c.Principal, Resource: uri, Name: name}
		if c.Started {
			b.noOp(p.ID, historyRecordOf(p, record))
			p.ReleaseClaim(c.Principal, uri, name)
		} else {
			b.placeAgain(o, p, record)
		}
	}
	return Result{}
}

// changePlacers adds the caller to the new stops, and withdraws it from the lifted ones. It returns the next version with those that stay.
func (b *batch) changePlacers(o *project.OrganisationDraft, p *project.Draft, old project.StoredStop, next eval.Stop) eval.Stop {
	if !p.TracksPlacers() && !b.isTenant(p) {
		return next
	}
	placed, lifted := old, old
	placed.Stop = liftedBy(next, old.Stop)
	lifted.Stop = liftedBy(old.Stop, next)
	for _, r := range p.RestrictionsIn(placed) {
		b.placeFirst(p, r)
	}
	numbers := next.Permissions.Numbers()
	for _, r := range p.RestrictionsIn(lifted) {
		if !b.isKept(p, r) {
			continue
		}
		b.withdraw(o, p, r)
		if r.Name == "" {
			next.All = true
		} else {
			numbers = append(numbers, project.NumberOf(base.Must(p.PermissionTable().Named(r.Name))))
		}
	}
	next.Permissions = packed.Make(numbers)
	return next
}

// liftedBy returns what the old version of a stop denies, and the next one does not name.
func liftedBy(old, next eval.Stop) eval.Stop {
	return eval.Stop{All: old.All && !next.All, Permissions: packed.Make(packed.Without(old.Permissions.Numbers(), next.Permissions.Numbers()))}
}

// checkStopQuota is checkQuotas for stops on resources. Up to MaxFreeStopBytes, quotas do not matter: who is to be stopped may have used
// them up.
func (b *batch) checkStopQuota(o *project.OrganisationDraft, p *project.Draft, growth int64) *Error {
	if p.ResourceStopBytes()+growth <= base.MaxFreeStopBytes {
		return nil
	}
	return b.checkQuotas(o, Usage{Bytes: growth})
}

// storeResourceStop replaces a principal's stop on a canonical URI, and returns the old one.
func storeResourceStop(p *project.Draft, principal, uri string, next eval.Stop) (old eval.Stop) {
	if old, next = p.StopOn(principal, uri), p.AsStored(next); old != next {
		p.RestartCopies(principal, uri, old, next)
		_ = p.SetResourceStop(principal, uri, next, func(Usage) *Error { return nil }) // only that function can fail it
	}
	return old
}

// setResourceStop is storeResourceStop, and reports the changes.
func (b *batch) setResourceStop(o *project.OrganisationDraft, p *project.Draft, principal, uri string, next eval.Stop) {
	old := storeResourceStop(p, principal, uri, next)
	report := func(action Action, from, to eval.Stop) {
		c := Change{
			Action: action, Type: TypeResourceStop, Scope: scopeIn(o, p), Grant: Grant{Principal: principal, URI: uri},
			Escalation: action == Started && p.SensitiveCount() > 0,
		}
		if to.All && !from.All {
			b.changed(c)
		}
		if c.Grant.Permissions = p.PermissionTable().Existing(packed.Without(to.Permissions.Numbers(), from.Permissions.Numbers())); c.Grant.HoldsAnything() {
			b.changed(c)
		}
	}
	report(Stopped, old, next)
	report(Started, next, old)
	lifted := liftedBy(old, next)
	if lifted.All {
		p.ReleaseClaim(principal, uri, "")
	}
	for _, permission := range p.PermissionTable().Existing(lifted.Permissions.Numbers()) {
		p.ReleaseClaim(principal, uri, permission.Name)
	}
}

func (b *batch) placeStops(o *project.OrganisationDraft, p *project.Draft, all []project.StoredStop) {
	for _, s := range all {
		b.setResourceStop(o, p, s.Principal, s.URI, s.Stop)
	}
}

func (b *batch) liftStops(o *project.OrganisationDraft, p *project.Draft, all []project.StoredStop) {
	for _, s := range all {
		if p.HasMappings() {
			b.noteLostClaims(p, p.RestrictionsIn(s)...)
		}
		b.setResourceStop(o, p, s.Principal, s.URI, eval.Stop{})
	}
}

// A stopMove is what one command of a move does to stops. They are all placed at the target before the first grant arrives, and lifted at
// the source after the last has left.
type stopMove struct {
	step           project.CopyStep
	placed, lifted []project.StoredStop
	// sources are those of which it places or lifts a part.
	sources []project.StoredStop
	// more says that stops remain to be lifted.
	more bool
}

// planStopMove validates the next step of a move. hasGrants says that the source has grants, isBusy that the command moves them or display
// names, and more that it cannot move them all.
func (b *batch) planStopMove(o *project.OrganisationDraft, p *project.Draft, c project.StopCopy, hasGrants, isBusy, more bool) (m stopMove, _ *Error) {
	if m.step.IsLast = true; p.ResourceStopCount() == 0 {
		return m, nil
	}
	if hasGrants {
		if b.inspected > base.MaxInspectedInTotal {
			some, _ := p.HasStopsIn(c.From)
			return stopMove{step: project.CopyStep{IsLast: !some}}, nil
		}
		room := project.NewStopRoom(true)
		m.step = p.NextCopyStep(c, room)
		b.inspected += room.Examined
	}
	copied := m.step.Missing
	if m.step.IsLast && !more {
		if m.lifted, m.more = p.StopsAtOnce(c.From, base.MaxRemovedAtOnce/2, project.NewStopRoom(!isBusy)); !hasGrants {
			copied = m.lifted
		}
	}
	m.sources = slices.Concat(copied, m.lifted)
	for _, s := range copied {
		s = c.Of(s)
		if _, err := index.ParseURI(s.URI); err != nil {
			return m, b.hideMoved(o, p, base.InvalidURI(err), c.From)
		}
		there := p.StopOn(s.Principal, s.URI)
		if s.Stop = project.MergeStops(there, s.Stop); !there.IsEmpty() && exceedsLimit(there, s.Stop) {
			return m, b.hideMoved(o, p, base.TooManyStoppedPermissions.With(base.Excerpt(s.URI), base.MaxStoppedPermissions), c.From)
		}
		m.placed = append(m.placed, s)
	}
	if len(m.placed) == 0 {
		return m, nil
	}
	return m, b.checkStopQuota(o, p, p.GrowthByStops(m.placed, m.lifted))
}

// exceedsLimit reports whether a stop grows beyond MaxStoppedPermissions. After a restore, it can be above that already.
func exceedsLimit(old, next eval.Stop) bool {
	return next.Permissions.Len() > max(base.MaxStoppedPermissions, old.Permissions.Len())
}
