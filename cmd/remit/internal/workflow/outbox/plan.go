package outbox

import (
	"fmt"
	"slices"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/conditions"
)

// A batch of several rows stays within these, because other writes wait for it.
const batchChanges, batchBytes = 1000, 1 << 20

// A plan is what a session will send for a row. Repairs change it, and never the row's request.
type plan struct {
	parts []*part
	// note and notes are recorded with the last part: the row's own, and those of later rows.
	note  note
	notes []note
	// verdict is set once the row is found to be rejected.
	verdict *Rejected
	// end is the last part of the next transaction, if that does not complete the row. With repeatsEnd, it is an unfinished removal.
	end        *part
	repeatsEnd bool
	alone      bool // it shares no transaction with other rows
	isFirst    bool // it follows no other row in a batch
}

// A part is one change of a transaction.
type part struct {
	change *changesv1.Change // nil once it is dropped
	index  int               // of the row's change that it stands for
	kind   partKind
	// isRenamed means that it is one of several forms of a restriction, whose names cannot all exist.
	isRenamed bool
}

type partKind int

const (
	ownChange partKind = iota
	// A mask repeats a restriction that a later row has applied early, so that this row does not lift it.
	mask
	// A probe changes nothing, and fails if the next change deletes something that does not exist. remit would not report that.
	probe
)

// planDelivery plans the row's remaining changes.
func (r *row) planDelivery() {
	if r.plan = (plan{alone: r.inParts}); r.invalid != nil {
		r.verdict = &Rejected{Reason: "INVALID_OUTBOX_ROW", Error: r.invalid.Error()}
		return
	}
	for i, change := range r.request.Changes {
		if i < r.progress || change == nil {
			continue
		}
		if test := probeFor(change); test != nil && len(r.request.Changes) <= batchChanges {
			r.parts = append(r.parts, &part{change: test, index: i, kind: probe})
		}
		if unlink := restrictionOf(change); change.GetLinkResource() != nil && unlink != nil && r.earlyToken != "" {
			r.parts, change = append(r.parts, &part{change: unlink, index: i}), withoutPrevious(change)
		}
		r.parts = append(r.parts, &part{change: change, index: i})
		_, warnings := conditions.OfRole(change.GetSetRoleConditions().GetConditions())
		for _, warning := range warnings {
			r.warn("change %d: %s", i+1, warning)
		}
		r.alone = r.alone || sinceOf(change) != "" // it tests everything that the transaction touches
	}
}

func probeFor(deletion *changesv1.Change) *changesv1.Change {
	const nobody = "remit sync probe"
	missing := &changesv1.GrantCondition{PrincipalId: nobody, ResourceUri: "/"}
	switch c := deletion.Change.(type) {
	case *changesv1.Change_DeleteRole:
		missing.ProjectName, missing.Roles = c.DeleteRole.ProjectName, []string{c.DeleteRole.Id}
	case *changesv1.Change_DeletePermission:
		missing.ProjectName, missing.Permissions = c.DeletePermission.ProjectName, []string{c.DeletePermission.Name}
	case *changesv1.Change_DeleteGroup:
		return &changesv1.Change{Change: &changesv1.Change_RemoveMembers{RemoveMembers: &accessv1.RemoveGroupMembersRequest{
			ProjectName: c.DeleteGroup.ProjectName, Name: c.DeleteGroup.Name, Members: []string{nobody},
		}}}
	default:
		return nil
	}
	return &changesv1.Change{Change: &changesv1.Change_Require{Require: &changesv1.Condition{Condition: &changesv1.Condition_GrantMissing{GrantMissing: missing}}}}
}

// awaitsRejection reports whether a row has been found to be rejected, and nothing has been done about that yet.
func (r *row) awaitsRejection() bool { return r.verdict != nil && !r.isBlocked }

// A transaction is a request, and where each of its changes comes from.
type transaction struct {
	step
	request       *changesv1.ApplyRequest
	rows          []*row
	origins       []origin
	endsInRemoval bool
	results       []*changesv1.Result // empty if the response was lost
	token         string              // of the response, if it was the only one in its batch
}

type origin struct {
	row  *row
	part *part
}

func (o origin) isRestriction() bool {
	return o.part != nil && o.part.kind != probe && restrictionOf(o.part.change) != nil
}

// planBatch puts the first rows into transactions, at least one.
func (s *Session) planBatch(rows []*row) (all []*transaction) {
	layout, bytes, changes := s.layout(), 0, 0
	for i, r := range rows {
		bytes, changes = bytes+r.bytes, changes+len(r.parts)
		joins := i > 0 && r.joins(rows[i-1]) && (r.key == rows[i-1].key || !layout.PerKey)
		if i > 0 && (r.isFirst || r.awaitsRejection() || bytes > batchBytes || changes > batchChanges || !joins && (!layout.PerKey || s.noSequences)) {
			break
		}
		if !joins {
			req := &changesv1.ApplyRequest{Reason: r.request.Reason, OnBehalfOf: r.request.OnBehalfOf, Operation: r.request.Operation}
			if (r.inParts || r.end != nil) && req.Operation == "" { // so that one undo reverts all parts
				req.Operation = fmt.Sprint(s.name, "-", r.id)
			}
			all = append(all, &transaction{request: req})
		}
		if all[len(all)-1].add(r, layout); r.end != nil {
			break
		}
	}
	return all
}

// joins reports whether a row can be in the transaction of another, which has one author and one reason.
func (r *row) joins(other *row) bool {
	a, b := r.request, other.request
	return !r.alone && !other.alone && a.Reason == b.Reason && a.OnBehalfOf == b.OnBehalfOf && a.Operation == b.Operation
}

func (t *transaction) add(r *row, layout *Layout) {
	last := len(r.parts)
	if r.end != nil {
		last = slices.Index(r.parts, r.end)
	}
	for i, p := range r.parts {
		if p.change != nil && (i <= last || p.kind == mask) {
			t.request.Changes, t.origins = append(t.request.Changes, p.change), append(t.origins, origin{r, p})
		}
	}
	t.rows, t.endsInRemoval = append(t.rows, r), r.end != nil && r.repeatsEnd
	own := r.note
	own.ID, own.Warning = r.id, layout.storable(r.warning())
	switch {
	case r.end != nil && r.isBlocked: // restrictions can be applied again, so their progress is not stored
		t.Notes = []note{{ID: r.id}}
	case r.end != nil:
		t.Partial, t.Progress = r.id, r.end.index
	case r.isBlocked:
		t.Notes = append(t.Notes, own)
	default:
		if t.Rows, t.Notes = append(t.Rows, r.id), append(t.Notes, r.notes...); own.Warning != "" {
			t.Notes = append(t.Notes, own)
		}
	}
}

// advance plans the rest of a row after a transaction that did not complete it. A removal is sent once more, so that a lost response
// cannot hide a remainder.
func (r *row) advance(t *transaction) {
	last := slices.Index(r.parts, r.end)
	if r.inParts = true; !r.repeatsEnd {
		last++
	}
	if r.parts = r.parts[last:]; !slices.ContainsFunc(t.results, hasMore) {
		r.end, r.repeatsEnd = nil, false
	}
}

func hasMore(r *changesv1.Result) bool {
	return r.GetRemovePrincipal().GetMore() || r.GetRemovePrincipalFromResource().GetMore() || r.GetRemoveResource().GetMore() || r.GetMoveResource().GetMore()
}
