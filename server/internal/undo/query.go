package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A recordQuery finds the entries that are about some records.
type recordQuery struct {
	*fsm.HistoryQuery
	who, where *fsm.HistoryQuery // a change has to match both
	project    *fsm.Project
	records    int // how many of a plan's it has
}

func newRecordQuery(organisation fsm.ID, project *fsm.Project) *recordQuery {
	q := fsm.NewHistoryQuery(organisation)
	who, where := q.New(), q.New()
	return &recordQuery{HistoryQuery: q.Both(who, where), who: who, where: where, project: project}
}

// add adds the changes of a record, and the moves and renames that can bring another one to its place.
func (q *recordQuery) add(r fsm.Record) {
	q.NoOps(r.Hash(q.project.ID))
	if r.Type == fsm.TypeLink {
		q.NoOps(anyLinkBetween(r).Hash(q.project.ID))
	} else if r.Who != "" {
		q.Group(r.Who).CausesOf(r.Who)
		q.who.Principal(r.Who)
	}
	switch r.Type {
	case fsm.TypeRole, fsm.TypePermission, fsm.TypeKey, fsm.TypeResourceTypes:
		q.Record(r.ID)
	case fsm.TypeGroup, fsm.TypeMembership:
		q.Group(r.On)
		q.where.Members(r.On)
	case fsm.TypePrincipal, fsm.TypePrincipalName:
		q.where.Unscoped(r.Type)
	default:
		if q.CausesNear(r.On); r.Type != fsm.TypeResourceStop || r.Who == "" {
			q.who.Unscoped(r.Type)
		}
		q.where.On(r.On)
	}
}

// addWithOwners also adds the removals of what the record belongs to.
func (q *recordQuery) addWithOwners(r fsm.Record) {
	q.where.Unscoped(fsm.TypePushedUser)
	if q.add(r); r.ID != (fsm.ID{}) {
		q.Record(r.ID)
	}
	if r.Pass != (fsm.ID{}) {
		q.Record(r.Pass)
	}
	for _, path := range homes(q.project, r) {
		q.CausesNear(path)
	}
	for _, hash := range groupHashes(q.project, r) {
		q.NoOps(hash)
	}
	q.Unscoped(fsm.TypeProvider)
}

// IsRedundant reports whether the history can leave out a command that changes nothing. It can if it has no change of those records, or
// if the same key has made the same no-op since the last. So an application that repeats its grants does not shorten the history.
func IsRedundant(dryRun *fsm.Trial, organisation *fsm.Organisation, sender *fsm.Envelope) bool {
	const maxNoOps, maxSteps = 16, 4000 // this runs before the write
	noOps, causes := dryRun.NoOps()
	if n := len(noOps) + len(causes); n == 0 || n > maxNoOps || slices.ContainsFunc(causes, func(c fsm.Cause) bool { return c.Kind != fsm.ResourceRemoved }) {
		return false
	}
	q, hashes, budget := newRecordQuery(organisation.ID, nil), []uint64(nil), fsm.NewBudget(maxSteps, func() (int, error) { return 0, ErrStale })
	for _, n := range noOps {
		q.project, _ = organisation.ProjectByID(n.Project)
		q.add(n.Record)
		hashes = append(hashes, n.Hash(n.Project))
	}
	isOfGroup := len(causes) > 0 || slices.ContainsFunc(noOps, func(n fsm.NoOp) bool { return n.Type == fsm.TypeGroup })
	for _, c := range causes {
		q.Within(c.From).CausesNear(c.From)
	}
	for stored := range dryRun.Before.SearchBefore(q.HistoryQuery, fsm.Epoch{}, 0, 0, budget) {
		if stored.Organisation() != organisation.ID || !budget.Spend(10*headerSteps+stored.Bytes()/8) {
			continue
		}
		e := stored.Read()
		for c := range e.Edits() { // a search also finds the creation of the cluster, and of a membership's group
			if e.Call != fsm.KindInit && (c.Type != fsm.TypeGroup || c.Action == fsm.Deleted || isOfGroup) {
				return false
			}
		}
		if len(e.Undoes) > 0 { // its no-ops are no decisions
			return false
		} else if e.Key == sender.Key && e.Operation+sender.Operation == "" && slices.Equal(e.Causes, causes) && slices.Equal(slices.Collect(e.NoOps()), hashes) {
			// A hash tells neither a grant from a revocation, nor when that is due.
			if !slices.EqualFunc(e.Requests(), dryRun.Requests(), func(a, b fsm.Change) bool { return a.Until == b.Until }) {
				return false
			}
			undos, _ := dryRun.Before.SearchAfter(q.New().Undos(e.Revision), e.Epoch, e.Revision, budget)
			return !slices.ContainsFunc(slices.Collect(undos), func(u fsm.StoredEntry) bool { return len(u.Header().Undoes) > 0 }) && budget.Err() == nil
		}
	}
	return budget.Err() == nil
}
