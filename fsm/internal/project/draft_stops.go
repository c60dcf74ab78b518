package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A move or a rename must copy all stops before the first grant arrives, and can have more of them than one command may examine. So the
// project records how far such a copy has come. Dropping that record is always safe: the next command starts from the beginning.

// The limits of copies are part of level 25.
const (
	maxExaminedStops = 5000
	maxStopBytes     = base.MaxEntryBytes / 32 // in the history
	maxStopCopies    = 64                      // recorded in one project
	// fewStops is how many stops a move examines again in each command, rather than record its position.
	fewStops = 1000
)

// A StoredStop is the stop of a principal on a canonical URI.
type StoredStop struct {
	Principal, URI string
	eval.Stop
}

// A StopCopy gives one resource the stops on and below another one, or one principal those of another.
type StopCopy struct {
	From        string `msgpack:"from"`
	To          string `msgpack:"to"`
	OfPrincipal bool   `msgpack:"of_principal,omitempty"`
}

// A StopCopyRecord says that all stops up to that of a principal on a resource have their copy.
type StopCopyRecord struct {
	StopCopy
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
}

// covers reports whether a stop belongs to one end of the copy.
func (c StopCopy) covers(end, principal, uri string) bool {
	return c.OfPrincipal && principal == end || !c.OfPrincipal && index.Covers(end, uri)
}

// Of returns the copy of a stop. Its URI may be too long.
func (c StopCopy) Of(s StoredStop) StoredStop {
	if c.OfPrincipal {
		s.Principal = c.To
	} else {
		s.URI = c.To + strings.TrimPrefix(s.URI, c.From)
	}
	return s
}

// MergeStops returns a stop that denies what either of two denies.
func MergeStops(a, b eval.Stop) eval.Stop {
	if a.Permissions != b.Permissions {
		a.Permissions = packed.Make(append(a.Permissions.Numbers(), b.Permissions.Numbers()...))
	}
	return eval.Stop{All: a.All || b.All, Permissions: a.Permissions}
}

// NamesTooMany reports whether a stop exceeds MaxStoppedPermissions. The number of an unfinished or discarded split does not count.
func (p View) NamesTooMany(stop eval.Stop) bool {
	return stop.Permissions.Len() > base.MaxStoppedPermissions && p.isFull(stop.Permissions.Numbers(), base.MaxStoppedPermissions+1)
}

// StopRoom is how many more stops one command may examine and change.
type StopRoom struct {
	Examined  int
	bytes     int
	takesMore bool // the next stop fits, however large it is
}

// NewStopRoom returns the room of one command. If that has no other changes, its first stop always fits.
func NewStopRoom(isEmpty bool) *StopRoom { return &StopRoom{bytes: maxStopBytes, takesMore: isEmpty} }

// take reports whether the changes of a stop fit, and uses up their room.
func (r *StopRoom) take(s StoredStop) (fits bool) {
	const changeBytes = 150 // excluding the names
	r.bytes -= changeBytes + len(s.Principal) + len(s.URI) + s.Permissions.Len()*(base.MaxNameBytes+base.IDBytes)
	fits, r.takesMore = r.bytes >= 0 || r.takesMore, false
	return fits
}

func storedStop(g index.Grant) StoredStop {
	return StoredStop{g.Principal, g.Pattern, eval.StopIn(g.Value)}
}

// StopsIn yields the stops on and below a canonical URI, by resource and principal.
func (p View) StopsIn(uri string) iter.Seq[StoredStop] {
	return base.Mapped(withinAfter(*p.ResourceStopIndex(), uri, index.Grant{}), storedStop)
}

// StopsOn yields the stops on exactly one canonical URI, by principal.
func (p View) StopsOn(uri string) iter.Seq[StoredStop] {
	return base.Mapped(p.ResourceStopIndex().On(uri, ""), func(principal string) StoredStop {
		return StoredStop{principal, uri, p.StopOn(principal, uri)}
	})
}

// HasStopsIn reports whether there are stops on or below a canonical URI, and whether one of them is of everyone.
func (p View) HasStopsIn(uri string) (some, ofEveryone bool) {
	if p.resourceStops == nil {
		return false, false
	}
	return hasAny(p.StopsIn(uri)), hasAny(p.ResourceStopsOf(base.Everyone, uri, ""))
}

// HasStopsOn is HasStopsIn for exactly one resource.
func (p View) HasStopsOn(uri string) (some, ofEveryone bool) {
	return hasAny(p.ResourceStopIndex().On(uri, "")), !p.StopOn(base.Everyone, uri).IsEmpty()
}

// ResourceStopBytes returns what the stops on resources count as in quotas.
func (d *Draft) ResourceStopBytes() int64 { return d.resourceStops.bytes(d.Estimate) }

// StopsAtOnce returns up to so many stops on or below a resource, as far as they fit, and reports whether there are more.
func (d *Draft) StopsAtOnce(uri string, most int, room *StopRoom) (found []StoredStop, more bool) {
	for s := range d.StopsIn(uri) {
		if len(found) >= most || !room.take(s) {
			return found, true
		}
		found = append(found, s)
	}
	return found, false
}

// A CopyStep is the part of a StopCopy that one command makes.
type CopyStep struct {
	Missing []StoredStop // the originals that lack their copy
	// IsLast says that all stops have a copy afterwards, and that the command has room for other changes.
	IsLast   bool
	position *StopCopyRecord // nil if it is not worth recording
}

// NextCopyStep returns the next stops to copy. Place them, and then call RecordCopyStep.
func (d *Draft) NextCopyStep(c StopCopy, room *StopRoom) (step CopyStep) {
	last, examined := StopCopyRecord{StopCopy: c}, 0
	i := slices.IndexFunc(d.copies(), func(r StopCopyRecord) bool { return r.StopCopy == c })
	if i >= 0 {
		last = d.copies()[i]
	}
	all := withinAfter(*d.ResourceStopIndex(), c.From, index.Grant{Principal: last.Principal, Pattern: last.URI})
	if after := last.URI; c.OfPrincipal {
		all = func(yield func(index.Grant) bool) {
			d.ResourceStopIndex().Held(c.From, after)(func(uri, value string) bool { return yield(index.Grant{Principal: c.From, Pattern: uri, Value: value}) })
		}
	}
	step.IsLast = true
	for s := range base.Mapped(all, storedStop) {
		s.Stop = d.AsStored(s.Stop)
		target := c.Of(s)
		there := d.AsStored(d.StopOn(target.Principal, target.URI))
		// A rename stops all permissions where it cannot name more.
		isMissing := MergeStops(there, s.Stop) != there && !(c.OfPrincipal && there.All && d.NamesTooMany(MergeStops(there, s.Stop)))
		if room.Examined >= maxExaminedStops || isMissing && !room.take(StoredStop{target.Principal, s.URI + target.URI, s.Stop}) {
			step.IsLast = false
			break
		}
		if isMissing {
			step.Missing = append(step.Missing, s)
		}
		cost := 1 + s.Permissions.Len()/16
		last.Principal, last.URI, examined, room.Examined = s.Principal, s.URI, examined+cost, room.Examined+cost
	}
	step.IsLast = step.IsLast && room.bytes >= 0
	if examined >= fewStops || examined > 0 && (i >= 0 || c.OfPrincipal) { // a rename shares the room with other projects
		step.position = &last
	}
	return step
}

// RecordCopyStep records the position of a copy after a step.
func (d *Draft) RecordCopyStep(step CopyStep) {
	if step.position == nil {
		return
	}
	d.EndCopy(step.position.StopCopy)
	d.addCopy(*step.position)
}

// copies returns the positions of the unfinished copies, the least recent first.
func (p *Project) copies() []StopCopyRecord {
	if p.jobs == nil {
		return nil
	}
	return p.jobs.copies
}

func (p *Project) addCopy(position StopCopyRecord) {
	others := p.copies()
	if len(others) == maxStopCopies {
		others = others[1:] // the one that has waited longest
	}
	p.setJobs(append(slices.Clip(others), position), p.split())
}

// IsCopying reports whether the project has the position of a copy.
func (p View) IsCopying(c StopCopy) bool {
	return slices.ContainsFunc(p.copies(), func(r StopCopyRecord) bool { return r.StopCopy == c })
}

// EndCopy drops the position of a copy.
func (d *Draft) EndCopy(c StopCopy) {
	d.dropCopies(func(r StopCopyRecord) bool { return r.StopCopy == c })
}

// RestartCopies drops the positions that a change of a stop invalidates: the source of the copy has gained something, or its target lost.
func (d *Draft) RestartCopies(principal, uri string, old, next eval.Stop) {
	if len(d.copies()) == 0 {
		return
	}
	both := MergeStops(old, next)
	d.dropCopies(func(r StopCopyRecord) bool {
		return both != old && r.covers(r.From, principal, uri) || both != next && r.covers(r.To, principal, uri)
	})
}

func (d *Draft) dropCopies(isDropped func(StopCopyRecord) bool) {
	if !slices.ContainsFunc(d.copies(), isDropped) {
		return
	}
	d.setJobs(slices.DeleteFunc(slices.Clone(d.copies()), isDropped), d.split())
}

// GrowthByStops returns how many bytes it would add to set some stops, and to lift others completely.
func (d *Draft) GrowthByStops(set, lifted []StoredStop) int64 {
	next := d.ResourceStopIndex().Build()
	for _, s := range set {
		next.Put(s.Principal, s.URI, s.Value())
	}
	for _, s := range lifted {
		next.Delete(s.Principal, s.URI)
	}
	return next.BytesBy(d.Estimate) - d.ResourceStopBytes()
}

// MergeResourceStops adds any number of stops to those that the project has. It ignores quotas.
func (d *Draft) MergeResourceStops(all iter.Seq[StoredStop]) {
	next, builder := &resourceStops{named: d.resourceStops.orEmpty().named.Copy()}, d.ResourceStopIndex().Build()
	for s := range all {
		value, _ := builder.Get(s.Principal, s.URI)
		old := eval.StopIn(value)
		if merged := d.AsStored(MergeStops(old, s.Stop)); merged != old && !merged.IsEmpty() {
			next.count(old, -1)
			next.count(merged, 1)
			builder.Put(s.Principal, s.URI, merged.Value())
		}
	}
	if next.index = builder.Index(); next.index.Len() > 0 {
		d.resourceStops = next
		d.setJobs(nil, d.split())
	}
}
