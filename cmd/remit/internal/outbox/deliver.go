package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

// A batch of several rows stays within these, because other writes wait for it.
const batchChanges, batchBytes = 1000, 1 << 20

// Drain delivers exactly the rows that a snapshot has, so that remit can be compared with it. Take the snapshot within the session.
func (s *Session) Drain(ctx context.Context, snapshot pgx.Tx) error {
	for after := int64(math.MinInt64); ; {
		limited, cancel := context.WithTimeout(ctx, queryTimeout)
		rows, _ := snapshot.Query(limited, pageQuery, after, pageRows, queryBytes) // rows has the error
		p, err := pgx.CollectRows(rows, scanRow)
		if cancel(); err != nil || len(p) == 0 {
			return explain(err)
		}
		after = p[len(p)-1].id
		if err := s.deliver(ctx, p); err != nil {
			return err
		}
	}
}

// A transaction is a request, and where each of its changes comes from.
type transaction struct {
	request *changesv1.ApplyRequest
	rows    []int64
	origins []origin
}

type origin struct {
	row    *row
	change int
}

// combine puts the first rows into one transaction, at least one.
func (s *Session) combine(rows []*row) transaction {
	first := rows[0].request
	t := transaction{request: &changesv1.ApplyRequest{Reason: first.Reason, OnBehalfOf: first.OnBehalfOf, Operation: first.Operation}}
	if rows[0].inParts && first.Operation == "" { // so that one undo reverts all parts
		t.request.Operation = fmt.Sprint(s.name, "-", rows[0].id)
	}
	bytes := 0
	for i, r := range rows {
		if bytes += r.bytes; i > 0 && (!r.joins(rows[0]) || bytes > batchBytes || len(t.origins)+len(r.request.Changes) > batchChanges) {
			break
		}
		t.rows = append(t.rows, r.id)
		for n, change := range r.request.Changes {
			if n >= r.progress && change != nil {
				t.request.Changes, t.origins = append(t.request.Changes, change), append(t.origins, origin{r, n})
			}
		}
	}
	return t
}

// blame returns the change that an error names, if it names one.
func (t transaction) blame(err error) (origin, bool) {
	metadata := reason.Metadata(err)
	if n, _ := strconv.Atoi(cmp.Or(metadata["removal"], metadata["change"])); n >= 1 && n <= len(t.origins) {
		return t.origins[n-1], t.origins[n-1].row != nil
	}
	return origin{}, false
}

// deliver delivers or rejects each row, unless a rejected one blocks it. A row is rejected only once it has failed by itself.
func (s *Session) deliver(ctx context.Context, rows []*row) error {
	for limit := pageRows; ; {
		if rows = slices.DeleteFunc(rows, func(r *row) bool { return s.blocked[r.key] }); len(rows) == 0 {
			return nil
		}
		if first := rows[0]; first.invalid != nil {
			if err := s.reject(ctx, first, "INVALID_OUTBOX_ROW", first.invalid.Error()); err != nil {
				return err
			}
			continue
		}
		t := s.combine(rows[:min(limit, len(rows))])
		_, err := s.send(ctx, batch{Rows: t.rows}, t.request)
		rejection, isRejected := errors.AsType[*Rejection](err)
		switch {
		case err == nil:
			rows, limit = rows[len(t.rows):], min(2*limit, pageRows)
		case !isRejected:
			return err
		case len(t.rows) == 1:
			if err := s.repair(ctx, rows[0], t, rejection); err != nil {
				return err
			}
		default:
			if culprit, ok := t.blame(rejection.Err); ok {
				culprit.row.alone, limit = true, max(slices.Index(t.rows, culprit.row.id), 1)
			} else {
				limit = len(t.rows) / 2
			}
		}
	}
}

// repair prepares another attempt for a row that has failed by itself, or rejects it.
func (s *Session) repair(ctx context.Context, r *row, t transaction, rejection *Rejection) error {
	culprit, isKnown := t.blame(rejection.Err)
	switch why, metadata := reason.Of(rejection.Err), reason.Metadata(rejection.Err); {
	case !isKnown && metadata["change"] != "" && metadata["took"] == "": // the cursor has failed, not the row
		return rejection.Err
	case metadata["took"] != "" && len(t.origins) <= batchChanges/10: // the leader has stalled
		return rejection.Err
	case isKnown && why == "INVALID_END" && metadata["now"] != "" && r.expire(culprit.change): // by the leader's clock
		return nil
	case isKnown && why == "CURSOR_AFTER_REMOVAL":
		return s.removeInParts(ctx, r, culprit.change)
	case why == groupBeingDeleted:
		if !isKnown || !slices.ContainsFunc(r.request.Changes[r.progress:culprit.change], mayDeleteGroup) {
			return rejection.Err
		}
		return s.reject(ctx, r, why, fmt.Sprintf("change %d: group %q is still being deleted: delete it in one row, and use its name again in the next",
			culprit.change+1, metadata["group"]))
	}
	message := strings.TrimPrefix(rejection.Error(), "change "+reason.Metadata(rejection.Err)["change"]+": ")
	if isKnown {
		message = fmt.Sprintf("change %d: %s", culprit.change+1, message)
	}
	return s.reject(ctx, r, reason.Of(rejection.Err), message)
}

// removeInParts applies a row up to a removal or move that is too large for one transaction, and repeats that change. The row then
// continues with the same change, so that a lost response cannot hide a remainder.
func (s *Session) removeInParts(ctx context.Context, r *row, removal int) error {
	r.inParts, r.alone = true, true
	for {
		t := s.combine([]*row{r})
		t.request.Changes = t.request.Changes[:slices.Index(t.origins, origin{r, removal})+1]
		resp, err := s.send(ctx, batch{Partial: r.id, Progress: removal}, t.request)
		if rejection, ok := errors.AsType[*Rejection](err); ok {
			t.origins = slices.Insert(t.origins, 0, origin{}) // the cursor
			return s.repair(ctx, r, t, rejection)
		}
		if err != nil {
			return err
		}
		if r.progress = removal; !slices.ContainsFunc(resp.GetResults(), hasMore) {
			return nil
		}
	}
}

func mayDeleteGroup(c *changesv1.Change) bool {
	return c.GetDeleteGroup() != nil || c.GetRemoveResource() != nil
}

func hasMore(r *changesv1.Result) bool {
	return r.GetRemovePrincipal().GetMore() || r.GetRemovePrincipalFromResource().GetMore() || r.GetRemoveResource().GetMore() || r.GetMoveResource().GetMore()
}

func (s *Session) reject(ctx context.Context, r *row, why, message string) error {
	const maxMessage = 2000
	message = strings.ToValidUTF8(strings.ReplaceAll(message[:min(len(message), maxMessage)], "\x00", ""), "")
	err := s.swap(ctx, `
		UPDATE remit_outbox SET error_reason = $3, error = $4
		WHERE id = $2 AND delivered_at IS NULL AND EXISTS (SELECT FROM remit_outbox_state WHERE cursor_value = $1)`, r.id, why, message)
	if s.blocked[r.key] = true; err == nil && s.outbox.OnRejected != nil {
		s.outbox.OnRejected(Rejected{ID: r.id, OrderingKey: r.key, Reason: why, Error: message})
	}
	return err
}
