package tenantrestore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// maxFates bounds the paths that moves into each other's subtrees can make of a few stops.
const maxFates = 1_000_000

// An outcome is what has become of a stop. Where two meet on one path, the greater counts.
type outcome byte

const (
	unknown outcome = iota
	// undone is a lifting by an undo. That of an earlier restore is no decision about its stops, so a removal before it counts.
	undone
	lifted
	// standing means that it is in force, or went with its resource.
	standing
)

type fate struct {
	outcome outcome
	// seen is when it was last known to be stored. Later splits may not have copied it.
	seen time.Time
	// isPresumed means that only a move or a removal shows the stop, which does not tell whether it was an operator's or a mapping's.
	isPresumed bool
}

// stillStored is later than any split.
var stillStored = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// A stopTrail follows stops back through the history, to where they would be in the source. Like undo, it uses fsm.Cause.Carry. It
// follows closed resources in the same way, under keys of the type fsm.TypeResource.
type stopTrail struct {
	fates map[fsm.Record]fate
	// names are those that permissions had.
	names map[fsm.ID]string
	// paths are the tenant, and where its resources have moved to.
	paths []string
	// mapped are the stored stops that only a mapping has placed.
	mapped map[fsm.Record]bool
}

// A stopEdit is a change of a stop or a closed resource, or a move.
type stopEdit struct {
	*historyv1.Change
	at     api.Position
	time   time.Time
	isUndo bool
	// isMapped means that a relay has made it.
	isMapped bool
}

func (b *builder) stopKey(r planner.Record) fsm.Record {
	if r.Kind == planner.Closed {
		return fsm.Record{Type: fsm.TypeResource, On: r.Resource}
	}
	key := fsm.Record{Type: fsm.TypeResourceStop, Who: r.Principal, On: r.Resource}
	if r.Name != "" {
		key.ID, _ = fsm.ParseID(b.getPermission(r.Name).GetId())
	}
	return key
}

// sourceStopKey is stopKey for a record under the names of the source.
func (b *builder) sourceStopKey(then planner.Record) fsm.Record {
	key := fsm.Record{Type: fsm.TypeResourceStop, Who: then.Principal, On: then.Resource}
	if permission, exists := b.from.project.Permission(then.Name); exists {
		key.ID = permission.ID
	}
	return key
}

// forgetPresumed is for a stop that turns out to have been only a mapping's.
func (t *stopTrail) forgetPresumed(key fsm.Record) {
	if t.fates[key].isPresumed {
		delete(t.fates, key)
	}
}

func (b *builder) traceStops() *stopTrail {
	t := &stopTrail{fates: map[fsm.Record]fate{}, names: map[fsm.ID]string{}, paths: []string{b.Tenant}, mapped: map[fsm.Record]bool{}}
	if b.from.isMove { // this history is not the source's
		return t
	}
	for r := range b.now.Records {
		if r.Kind.IsRestriction() {
			t.fates[b.stopKey(r)] = fate{outcome: standing, seen: stillStored}
		}
	}
	for r := range b.hidden {
		t.mapped[b.stopKey(r)] = true
	}
	var edits []stopEdit
	for i := 0; i < len(t.paths) && b.err == nil; i++ {
		edits = append(edits, b.readStopEdits(t, t.paths[i])...)
	}
	slices.SortStableFunc(edits, func(x, y stopEdit) int {
		if x.at.Epoch != y.at.Epoch {
			return y.time.Compare(x.time)
		}
		return cmp.Compare(y.at.Revision, x.at.Revision)
	})
	for _, e := range edits {
		if isRestriction(e.Change) {
			t.revert(e)
		} else if b.revertMove(t, e.Cause); len(t.fates) > maxFates {
			b.err = cmp.Or(b.err, errors.New("nothing changed: the tenant's stops have moved too often to follow them: choose a later source"))
			break
		}
	}
	return t
}

// readStopEdits returns those on a path since the source, newest first. It adds the targets of moves to the trail's paths.
func (b *builder) readStopEdits(t *stopTrail, path string) (all []stopEdit) {
	b.eachEventSince(eventQuery{path: path}, func(event *historyv1.Event) {
		at, _ := api.ParsePosition(event.Token)
		e := stopEdit{at: at, time: event.Time.AsTime(), isUndo: len(event.Undoes) > 0, isMapped: event.GetMapped()}
		for i, c := range slices.Backward(event.Changes) {
			e.Change = c
			if isRestriction(c) {
				all = append(all, e)
			}
			if !isVisibleMove(c.Cause) || i > 0 && proto.Equal(event.Changes[i-1].Cause, c.Cause) {
				continue
			}
			e.Change = &historyv1.Change{Cause: c.Cause}
			if all = append(all, e); !slices.ContainsFunc(t.paths, func(read string) bool { return api.IsBelow(c.Cause.To, read) }) {
				t.paths = append(t.paths, c.Cause.To)
			}
		}
	})
	return all
}

// eachEventSince visits the history of a path since the source, newest first, and notes if some of it is missing.
func (b *builder) eachEventSince(q eventQuery, visit func(*historyv1.Event)) {
	first, err := b.eachEvent(q, func(event *historyv1.Event) bool {
		at, _ := api.ParsePosition(event.Token)
		isInSource := at.Revision <= b.from.revision
		if at.Epoch != b.from.epoch {
			isInSource = event.Time.AsTime().Before(b.from.changed)
		}
		if !isInSource {
			visit(event)
		}
		return !isInSource
	})
	const risk = ": a newer restriction that went with its resource may be missing, and earlier removals count as revocations"
	switch {
	case api.IsDenied(err):
		b.isHistoryShort = true
		b.note("this key cannot read the history" + risk)
	case err != nil:
		b.err = cmp.Or(b.err, err)
	case first.Begins != nil && first.Begins.AsTime().After(b.from.changed):
		b.isHistoryShort = true
		b.note("the history goes back only to " + cli.Instant(first.Begins) + risk)
	}
}

func isRestriction(c *historyv1.Change) bool {
	return c.Type == historyv1.RecordType_RESOURCE_STOP || c.Type == historyv1.RecordType_RESOURCE
}

func isVisibleMove(c *historyv1.Cause) bool {
	return c.GetType() == historyv1.CauseType_RESOURCE_MOVED && c.From != "" && c.To != ""
}

// revert notes a change of a stop, unless a later one has decided its fate.
func (t *stopTrail) revert(e stopEdit) {
	keys := []fsm.Record{{Type: fsm.TypeResourceStop, Who: cli.HolderOf(e), On: e.ResourceUri}}
	if e.Type == historyv1.RecordType_RESOURCE {
		keys[0] = fsm.Record{Type: fsm.TypeResource, On: e.ResourceUri}
	}
	if stop := keys[0]; len(e.Permissions) > 0 {
		keys = cli.Map(e.Permissions, func(p *historyv1.NamedRecord) fsm.Record {
			stop.ID, _ = fsm.ParseID(p.Id)
			t.names[stop.ID] = p.Name
			return stop
		})
	}
	for _, key := range keys {
		isPlaced := e.Action == historyv1.Action_STOPPED || e.Action == historyv1.Action_CLOSED
		if isPlaced && e.isMapped || e.Action == historyv1.Action_UPDATED { // from then on, only a mapping had placed it
			t.forgetPresumed(key)
		}
		if isPlaced && (e.isMapped || e.Cause != nil && t.mapped[key]) {
			continue
		}
		later, next := t.fates[key].outcome, fate{outcome: standing, seen: e.time, isPresumed: e.Cause != nil}
		switch {
		case isPlaced && e.Cause == nil && later == standing && t.fates[key].isPresumed:
			next.seen = t.fates[key].seen
		case later > undone, isPlaced && later == undone:
			continue
		case isPlaced:
		case e.isUndo:
			next.outcome = undone
		case e.Cause == nil:
			next.outcome = lifted
		case isVisibleMove(e.Cause):
			if target, _ := moveOf(e.Cause).Carry(key); t.fates[target].outcome != unknown {
				continue // revertMove brings that
			}
		}
		t.fates[key] = next
	}
}

func moveOf(c *historyv1.Cause) fsm.Cause {
	return fsm.Cause{Kind: fsm.ResourceMoved, From: c.From, To: c.To}
}

// revertMove gives the source of a move the fates at its target.
func (b *builder) revertMove(t *stopTrail, move *historyv1.Cause) {
	back, carried, above := moveOf(move).Inverse(), map[fsm.Record]fate{}, []string(nil)
	for key, f := range t.fates {
		if source, isCarried := back.Carry(key); isCarried && f.outcome > t.fates[source].outcome {
			carried[source] = f
		} else if !isCarried && f.outcome == standing && api.IsBelow(move.To, key.On) && !api.IsBelow(move.From, key.On) {
			above = append(above, key.On)
		}
	}
	if maps.Copy(t.fates, carried); len(above) > 0 && b.restore.tenant.has(move.From) {
		b.note(fmt.Sprintf("%s has moved to %s since: the restrictions on %s do not apply at its old path",
			cli.Name(move.From), cli.Name(move.To), cli.NameList(planner.SetOf(above))))
	}
}

// copyStopsAsSplit extends the stops that return to the permissions that were split from theirs while they were gone. Shared roles have those.
func (b *builder) copyStopsAsSplit(t *stopTrail) {
	isGone := func(key fsm.Record, f fate, at time.Time) bool {
		return f.outcome == standing && key.ID != fsm.ID{} && !f.seen.After(at)
	}
	if !slices.ContainsFunc(slices.Collect(maps.Keys(t.fates)), func(key fsm.Record) bool { return isGone(key, t.fates[key], stillStored.Add(-1)) }) {
		return
	}
	for _, s := range b.laterSplits() {
		for key, f := range maps.Clone(t.fates) {
			if !isGone(key, f, s.time) || s.like != key.ID && s.like != (fsm.ID{}) {
				continue
			}
			if key.ID = s.id; t.fates[key].outcome <= undone {
				if t.fates[key] = f; s.like == (fsm.ID{}) {
					b.note("stops that return also cover " + cli.Name(s.name) + ", because the history does not show whether it was split from their permissions")
				}
			}
		}
	}
}

// A split has created a permission like another. That and the time are zero if it is older than the history.
type split struct {
	id, like fsm.ID
	name     string
	time     time.Time
}

// laterSplits returns those since the source, oldest first.
func (b *builder) laterSplits() (all []split) {
	ctx, listing := b.cmd.Context(), api.All()
	listing.Consistency = fullyConsistent
	current, err := api.Collect(ctx, listing, permissionsv1.NewPermissionsServiceClient(b.c.Node()).ListPermissions,
		&permissionsv1.ListPermissionsRequest{ProjectName: b.c.Project})
	if !b.exists(err) {
		return nil
	}
	pending, isListed := current.Permissions, map[string]bool{}
	for ; len(pending) > 0; pending = pending[1:] {
		p := pending[0]
		if _, isOld := b.from.project.Permission(p.Id); isOld || isListed[p.Id] {
			continue
		}
		s := split{name: p.Name}
		s.id, _ = fsm.ParseID(p.Id)
		isListed[p.Id] = true
		if created, at := b.creationOf(p.Id); created == nil {
			all = append(all, s)
		} else if like := created.GetRecord().GetLike(); like != nil {
			s.like, _ = fsm.ParseID(like.Id)
			s.time = at
			all, pending = append(all, s), append(pending, &permissionsv1.Permission{Id: like.Id, Name: like.Name}) // it may be deleted
		}
	}
	slices.SortStableFunc(all, func(x, y split) int { return x.time.Compare(y.time) })
	return all
}

// creationOf returns the change that first created a permission, or nil if the history lacks it.
func (b *builder) creationOf(id string) (created *historyv1.Change, at time.Time) {
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		found, err := historyv1.NewHistoryServiceClient(b.c.Node()).ListEvents(b.cmd.Context(), &historyv1.ListEventsRequest{
			ProjectName: b.c.Project, Permission: id, MaxChanges: 1, Pagination: page, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		})
		for _, event := range found.GetEvents() {
			if c := event.Changes[0]; c.Id == id && c.Action == historyv1.Action_CREATED && len(event.Undoes) == 0 {
				created, at = c, event.Time.AsTime()
			}
		}
		return found.GetPagination(), err
	})
	if !api.IsDenied(err) {
		b.err = cmp.Or(b.err, err)
	}
	return created, at
}
