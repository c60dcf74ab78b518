package outbox

import (
	"context"
	"errors"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// round sends the next rows, and reports whether there were any.
func (s *Session) round(ctx context.Context) (found bool, err error) {
	if s.layout().PerKey {
		return s.fairRound(ctx)
	}
	rows, err := s.outbox.readInOrder(ctx)
	if err != nil {
		return false, err
	}
	return len(rows) > 0, s.deliver(ctx, rows)
}

// deliver delivers or rejects each row in order, unless a rejected one blocks it.
func (s *Session) deliver(ctx context.Context, rows []*row) error {
	rows, err := s.prepare(ctx, rows)
	for len(rows) > 0 && err == nil {
		rows, _, err = s.attempt(ctx, rows)
	}
	return err
}

// fairRound sends a batch of unfinished rows, and one that takes the ordering keys in round-robin order.
func (s *Session) fairRound(ctx context.Context) (found bool, err error) {
	if len(s.unfinished) > 0 {
		rest, held, err := s.attempt(ctx, s.unfinished)
		if s.unfinished, found = rest, true; held > 0 { // the other keys go first next time
			isOther := func(r *row) bool { return r.key != rest[held-1].key }
			s.unfinished = slices.Concat(filter(rest, isOther), slices.DeleteFunc(slices.Clone(rest), isOther))
		}
		if err != nil || len(s.unfinished) >= fairPageRows {
			return found, err
		}
	}
	var busyKeys []string
	for _, r := range s.unfinished {
		busyKeys = append(busyKeys, r.key)
	}
	rows, err := s.outbox.readFairly(ctx, s.outbox.lastKey, busyKeys)
	if err == nil {
		rows, err = s.prepare(ctx, rows)
	}
	if err != nil || len(rows) == 0 {
		return found, err
	}
	rest, held, err := s.attempt(ctx, slices.Clone(rows))
	s.unfinished, s.outbox.lastKey = append(s.unfinished, rest[:held]...), rows[len(rows)-1].key
	if err != nil && len(rest) > 0 { // it may be that row's fault
		s.outbox.lastKey = rest[0].key
	} else if held < len(rest) { // they are read again, and go first
		s.outbox.lastKey = rows[max(slices.Index(rows, rest[held])-1, 0)].key
	}
	return true, err
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}

// attempt sends one batch, and returns the rows that remain. Of these, the first few hold plans that have changed, which the next
// attempt needs in order to get further. A row is rejected only once it has failed by itself, after all earlier ones were delivered.
func (s *Session) attempt(ctx context.Context, rows []*row) (rest []*row, held int, err error) {
	if first := rows[0]; first.awaitsRejection() {
		rows = slices.DeleteFunc(rows, func(r *row) bool { return r.key == first.key && (r != first || !s.layout().PerKey) })
		if err := s.reject(ctx, first); err != nil || !first.isBlocked {
			return rows, 0, err
		}
	}
	all := s.planBatch(rows)
	applied, err := s.send(ctx, all)
	for _, t := range all[:applied] {
		if rows[0].end != nil {
			rows[0].advance(t)
			return rows, 1, err
		}
		rows = rows[len(t.rows):]
	}
	rejection, isRejected := errors.AsType[*Rejection](err)
	if !isRejected {
		return rows, 0, err
	}
	failed := failedTransaction(rejection.Err)
	if len(all) == 1 {
		failed = 0
	}
	switch {
	case failed < 0:
		all[len(all)/2].rows[0].isFirst, failed = true, len(all)-1
	case failed > applied: // the request was invalid as a whole
		all[failed].rows[0].isFirst = true
	case failed < applied || applied > 0 && syncing.IsTooSlow(rejection.Err):
		return rows, 0, nil
	case syncing.IsGone(rejection.Err) && all[failed].blame(rejection.Err).isRestriction():
		return rows, dropGone(rows, all[failed].blame(rejection.Err), rejection.Err), nil
	default:
		if err := all[failed].repair(rejection.Err, s.layout()); err != nil {
			return rows, 0, err
		}
	}
	last := all[failed].rows[len(all[failed].rows)-1]
	return rows, slices.Index(rows, last) + 1, nil
}

// reject records a row's verdict. In per-key order, it plans to do that together with applying the row's restrictions, so that they are
// in effect when the application or an operator sees the rejection.
func (s *Session) reject(ctx context.Context, r *row) error {
	verdict := Rejected{ID: r.id, OrderingKey: r.key, Reason: r.verdict.Reason, Error: s.layout().storable(r.verdict.Error)}
	if s.layout().PerKey {
		r.isBlocked, r.warnings = true, nil
		_, err := s.prepare(ctx, []*row{r})
		r.note.ErrorReason, r.note.Error = verdict.Reason, verdict.Error
		return err
	}
	err := s.swap(ctx, `
		UPDATE remit_outbox SET error_reason = $3, error = $4
		WHERE id = $2 AND delivered_at IS NULL AND EXISTS (SELECT FROM remit_outbox_state WHERE cursor_value = $1)`, r.id, verdict.Reason, verdict.Error)
	if err == nil && s.outbox.OnRejected != nil {
		s.outbox.OnRejected(verdict)
	}
	return err
}
