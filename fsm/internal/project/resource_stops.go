package project

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A ResourceStop denies a principal, or everyone, access on and below one resource.
type ResourceStop struct {
	Principal string
	URI       string // canonical
	// All stops every permission. Permissions are stopped in addition, and stay so if that is lifted. They are sorted by name.
	All         bool
	Permissions []*Permission
}

// resourceStops are the stops on resources. They are immutable, and nil if there are none.
type resourceStops struct {
	// index has the resource as the pattern, and an eval.Stop as the value.
	index index.Index
	// named counts the stops that are limited to each permission. Such a permission cannot be deleted, so only a split leaves dead
	// numbers in stops: see AsStored.
	named base.NumberMap[number, *int]
}

var noResourceStops resourceStops

func (s *resourceStops) orEmpty() *resourceStops {
	if s == nil {
		return &noResourceStops
	}
	return s
}

// with returns a copy in which a principal has another stop on a resource, which may be empty.
func (s *resourceStops) with(principal, uri string, stop eval.Stop) *resourceStops {
	s = s.orEmpty()
	old, _ := s.index.Get(principal, uri)
	next, builder := &resourceStops{named: s.named.Copy()}, s.index.Build()
	next.count(eval.StopIn(old), -1)
	if next.count(stop, 1); stop.IsEmpty() {
		builder.Delete(principal, uri)
	} else {
		builder.Put(principal, uri, stop.Value())
	}
	if builder.Len() == 0 {
		return nil
	}
	next.index = builder.Index()
	return next
}

func (s *resourceStops) count(stop eval.Stop, delta int) {
	for _, n := range stop.Permissions.Numbers() {
		if count := s.countOf(n); count+delta == 0 {
			s.named.Delete(n)
		} else {
			s.named.Set(n, new(count+delta))
		}
	}
}

func (s *resourceStops) bytes(e index.Estimate) int64 {
	if s == nil {
		return 0
	}
	return s.index.BytesBy(e)
}

// ResourceStopCount returns the number of stops on resources, one for each principal and resource.
func (p *Project) ResourceStopCount() int { return p.resourceStops.orEmpty().index.Len() }

// ResourceStop returns the stop of a principal on exactly this canonical URI, which may stop nothing.
func (p *Project) ResourceStop(principal, uri string) ResourceStop {
	return p.resolveStop(principal, uri, ViewOf(p).StopOn(principal, uri))
}

func (p *Project) resolveStop(principal, uri string, stop eval.Stop) ResourceStop {
	p.budget.Spend(ResolveSteps * stop.Permissions.Len())
	return ResourceStop{principal, uri, stop.All, p.permissions.Existing(stop.Permissions.Numbers())}
}

// StopsAnything reports whether the stop exists.
func (s ResourceStop) StopsAnything() bool { return s.All || len(s.Permissions) > 0 }

// ResourceStops yields the stops on the canonical URI and below it, by resource and principal, starting after one of them.
func (p *Project) ResourceStops(uri string, after ResourceStop) iter.Seq[ResourceStop] {
	all := withinAfter(p.resourceStops.orEmpty().index, uri, index.Grant{Principal: after.Principal, Pattern: after.URI})
	return base.Where(base.Mapped(Metered(p, HoldingSteps, all), func(g index.Grant) ResourceStop {
		return p.resolveStop(g.Principal, g.Pattern, eval.StopIn(g.Value))
	}), ResourceStop.StopsAnything)
}

// ResourceStopsAbove yields the stops strictly above the canonical URI, in the same order.
func (p *Project) ResourceStopsAbove(uri string) iter.Seq[ResourceStop] {
	return func(yield func(ResourceStop) bool) {
		for end := 1; p.resourceStops != nil && end < len(uri); end++ {
			if uri[end] != '/' {
				continue
			}
			for principal := range Metered(p, HoldingSteps, p.resourceStops.index.On(uri[:end], "")) {
				if stop := p.ResourceStop(principal, uri[:end]); stop.StopsAnything() && !yield(stop) {
					return
				}
			}
		}
	}
}

// ResourceStopsOf yields the stops of exactly this principal on the canonical URI and below it, by resource, starting after the given one.
func (p *Project) ResourceStopsOf(principal, uri, after string) iter.Seq[ResourceStop] {
	return func(yield func(ResourceStop) bool) {
		if own := p.ResourceStop(principal, uri); uri > after && own.StopsAnything() && !yield(own) {
			return
		}
		prefix := eval.Plain(uri)
		if prefix != "/" {
			prefix += "/"
		}
		for on, value := range p.resourceStops.orEmpty().index.Held(principal, max(prefix, after)) {
			if !index.Covers(uri, on) || !p.budget.Spend(LookSteps) {
				return
			}
			if stop := p.resolveStop(principal, on, eval.StopIn(value)); stop.StopsAnything() && !yield(stop) {
				return
			}
		}
	}
}

// StopOn returns the stored stop of a principal on exactly this canonical URI.
func (p View) StopOn(principal, uri string) eval.Stop {
	value, _ := p.resourceStops.orEmpty().index.Get(principal, uri)
	return eval.StopIn(value)
}

// ResourceStopIndex returns the stops on resources, with values for eval.StopIn.
func (p View) ResourceStopIndex() *index.Index { return &p.resourceStops.orEmpty().index }

// StopsNaming returns how many stops are limited to permissions that include this one.
func (p View) StopsNaming(permission *Permission) int { return p.stopsNaming(permission.number) }

func (p *Project) stopsNaming(n number) (count int) {
	if p.resourceStops != nil {
		count = p.resourceStops.countOf(n)
	}
	return count
}

// SetResourceStop replaces the stop of a principal on a canonical URI, unless admit rejects the growth. An empty stop lifts it.
func (d *Draft) SetResourceStop(principal, uri string, stop eval.Stop, admit func(growth Usage) *Error) *Error {
	next := d.resourceStops.with(principal, uri, stop)
	err := admit(Usage{Bytes: next.bytes(d.Estimate) - d.resourceStops.bytes(d.Estimate)})
	if err == nil {
		d.resourceStops = next
	}
	return err
}

// ValidateStopped fails unless a principal can be stopped on a resource. A group cannot, since leaving it would give access. A key's admin
// permissions are in another project, so a stop here would not do what it seems to.
func ValidateStopped(principal string, level uint32) *Error {
	switch {
	case principal == base.Everyone:
		return nil
	case IsGroup(principal):
		return base.GroupNotStopped.With(base.Excerpt(principal))
	case IsKeyPrincipal(principal):
		return base.KeyNotStoppedOn.With(base.Excerpt(principal))
	}
	return base.ValidatePrincipal(principal, level)
}

// A barrier is what blocks links in one read: the stops of a principal for a target, and the limits of the links.
type barrier struct {
	stops eval.Barrier
	gate  *gate // nil if no link has limits
}

// WithRestrictionsOf returns the project in which links lead only where their limits, and a subject's stops for a permission, let them. A
// nil permission stands for the stops of all permissions, and for any that a role passes on. It affects Ancestors, ChainTo, Inheriting,
// Reach, Follows and IsBlocked. The result is not safe for concurrent use.
func (p *Project) WithRestrictionsOf(who Subject, wanted *Permission) *Project {
	if !p.restrictsLinks() {
		return p
	}
	read := *p
	read.barrier = new(barrier)
	if p.resourceStops != nil {
		read.barrier.stops = p.barrierOf(who.Principal, wanted.target())
	}
	if p.links.HasLimited() {
		read.barrier.gate = newGate().init(p, &who, wanted.target())
	}
	return &read
}

// restrictsLinks reports whether a resource's ancestors can depend on the subject and the permission.
func (p *Project) restrictsLinks() bool { return p.resourceStops != nil || p.links.HasLimited() }

// WithoutResourceStops returns the project as it would be without stops on resources.
func (p *Project) WithoutResourceStops() *Project {
	read := *p
	read.resourceStops, read.barrier = nil, nil
	return &read
}

// barrierOf needs a project that has stops on resources.
func (p *Project) barrierOf(principal string, target eval.Target) eval.Barrier {
	return eval.Barrier{Stops: &p.resourceStops.index, Principal: principal, Target: target}
}

// IsBlocked reports whether the canonical URI is on or below one of the stops of WithRestrictionsOf.
func (p *Project) IsBlocked(uri string) bool {
	return p.barrier != nil && p.barrier.stops.Blocks(uri, p.budget)
}

// BlockedBelow returns the resources strictly below the canonical URI that have one of the stops of WithRestrictionsOf, in order.
func (p *Project) BlockedBelow(uri string) (all []string) {
	if p.barrier == nil || p.resourceStops == nil {
		return nil
	}
	for on, stop := range p.barrier.stops.Within(uri, p.budget) {
		if stop.Denies(p.barrier.stops.Target) {
			all = append(all, on)
		}
	}
	return eval.SortPaths(all, p.budget)
}

// blockingStop returns the stop of WithRestrictionsOf that is on or above the canonical URI, with only the part that applies.
func (p *Project) blockingStop(uri string) *ResourceStop {
	if p.barrier == nil || p.resourceStops == nil {
		return nil
	}
	principal, on, found := p.barrier.stops.Above(uri, p.budget)
	if !found {
		return nil
	}
	stop := p.ResourceStop(principal, on)
	if stop.All {
		stop.Permissions = nil
	}
	return &stop
}

// AddsStopsNear reports whether the project has a stop that an earlier version lacks, and that can affect a list of that version: for the
// canonical URI and, if below is true, its subtree. If there are principals, only their stops and those of everyone count.
func (p *Project) AddsStopsNear(earlier *Project, uri string, below bool, requested *RequestLinks, principals ...string) bool {
	if p.resourceStops == nil || p.resourceStops == earlier.resourceStops {
		return false
	}
	earlier = earlier.AllOpen() // a requirement can be checked above a closed resource
	earlier.budget = p.budget
	isNew := func(s ResourceStop) bool {
		old, now := ViewOf(earlier).StopOn(s.Principal, s.URI), ViewOf(p).StopOn(s.Principal, s.URI)
		return !old.All && (now.All || len(packed.Without(now.Permissions.Numbers(), old.Permissions.Numbers())) > 0)
	}
	places := earlier.inheritedFrom(uri, below, requested)
	if len(principals) == 0 {
		return base.Any(p.stopsAround(uri, places), isNew)
	}
	return slices.ContainsFunc(append(principals, base.Everyone), func(principal string) bool {
		return base.Any(p.ResourceStopsOf(principal, uri, ""), isNew) || slices.ContainsFunc(places, func(place string) bool {
			above := base.KeysOf(p.resourceStops.index.Walk(principal, place, p.budget.Spend))
			return base.Any(above, func(on string) bool { return isNew(ResourceStop{Principal: principal, URI: on}) })
		})
	})
}

// inheritedFrom returns the canonical URI and its ancestors and, if below is true, those outside of it of all resources in its subtree.
func (p *Project) inheritedFrom(uri string, below bool, requested *RequestLinks) []string {
	all, seen := append(p.Ancestors(uri, requested), uri), map[string]bool{}
	if !below || uri == "/" {
		return all
	}
	for link := range base.Chained(p.LinksFrom(uri, Link{}), slices.Values(requested.All())) {
		if !index.Covers(uri, link.Parent) && !seen[link.Parent] {
			all, seen[link.Parent] = append(append(all, link.Parent), p.Ancestors(link.Parent, requested)...), true
		}
	}
	return all
}

// stopsNear yields the stops of all principals that are below the canonical URI, or on or above one of its ancestors. Some may come twice.
func (p *Project) stopsNear(uri string, requested *RequestLinks) iter.Seq[ResourceStop] {
	return p.stopsAround(uri, p.whole().inheritedFrom(uri, false, requested))
}

// stopsAround yields the stops of all principals that overlap a pattern, and those on or above some places.
func (p *Project) stopsAround(pattern string, places []string) iter.Seq[ResourceStop] {
	overlaps := func(s ResourceStop) bool { return eval.Overlaps(pattern, s.URI) }
	above := base.FlatMapped(slices.Values(places), func(uri string) iter.Seq[ResourceStop] { return p.ResourceStopsAbove(uri + "/") })
	return base.Chained(base.Where(p.ResourceStops(eval.Plain(pattern), ResourceStop{}), overlaps), above)
}

// countOf returns how many stops name a permission.
func (s *resourceStops) countOf(n number) int {
	if count, ok := s.named.Get(n); ok {
		return *count
	}
	return 0
}
