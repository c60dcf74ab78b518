package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/moment"
)

// A page is what one query reads.
const pageRows, pageBytes = 1000, 8 << 20

// A row is a pending row of remit_outbox.
type row struct {
	id       int64
	key      string
	bytes    int
	progress int
	request  *changesv1.ApplyRequest // a change is nil if it has expired
	invalid  error                   // why it cannot be sent
	alone    bool                    // it shares no batch with other rows
}

// deliverable selects the pending rows that no rejected row blocks. IDs do not commit in order, so there is no high-water mark.
const deliverable = ` FROM remit_outbox o WHERE delivered_at IS NULL AND NOT EXISTS (
	SELECT FROM remit_outbox r WHERE r.error IS NOT NULL AND r.ordering_key = o.ordering_key AND r.id <= o.id) `

type querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// readPage returns deliverable rows in the order of their IDs. A row that was inserted after another's commit has a higher ID, and every
// snapshot that has it has the other, too.
func readPage(ctx context.Context, from querier, after int64) (page []*row, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	rows, err := from.Query(ctx, `SELECT id, ordering_key, request::text, progress, created_at, now()`+deliverable+`AND id > $1 ORDER BY id LIMIT $2`,
		after, pageRows)
	if err != nil {
		return nil, explain(err)
	}
	defer rows.Close()
	for bytes := 0; bytes < pageBytes && rows.Next(); {
		var (
			r            row
			text         []byte
			created, now time.Time
		)
		if err := rows.Scan(&r.id, &r.key, &text, &r.progress, &created, &now); err != nil {
			return nil, explain(err)
		}
		r.invalid = r.parse(text, created, now)
		page, bytes = append(page, &r), bytes+r.bytes
	}
	return page, explain(rows.Err())
}

func (r *row) parse(text []byte, created, now time.Time) error {
	r.request, r.bytes, r.alone = new(changesv1.ApplyRequest), len(text), r.progress != 0
	req := r.request
	if err := protojson.Unmarshal(text, req); err != nil {
		return fmt.Errorf(`expected a request such as {"changes": [{"grant": {...}}]}: %w`, err)
	}
	switch {
	case len(req.Changes) == 0:
		return errors.New("the request has no changes")
	case req.ProjectName != "" || req.DryRun || req.Pagination != nil || req.Everywhere:
		return errors.New("a request in the outbox can have only changes, reason, on_behalf_of and operation")
	case r.progress < 0 || r.progress >= len(req.Changes):
		return fmt.Errorf("progress is %d, but the request has %d changes: set it to 0", r.progress, len(req.Changes))
	}
	for i, change := range req.Changes {
		if change.GetSetCursor() != nil {
			return fmt.Errorf("change %d: only the relay sets cursors", i+1)
		}
		// These two test everything that the transaction touches.
		r.alone = r.alone || change.GetRequire().GetUnchangedSince()+change.GetRequire().GetEffectUnchangedSince() != ""
		if change.Until == nil {
			continue
		}
		// A delay must not extend an expiry. remit rejects one that cannot be parsed.
		if end, err := moment.ParseEnd(*change.Until, created, time.UTC); err == nil || errors.Is(err, moment.ErrPassed) {
			if change.Until = new(end.UTC().Format(time.RFC3339Nano)); !end.After(now) {
				r.expire(i)
			}
		}
	}
	return nil
}

// expire makes a change what it would have amounted to by now. It reports whether that kind of change can expire.
func (r *row) expire(i int) bool {
	switch change := r.request.Changes[i]; change.Change.(type) {
	case *changesv1.Change_Grant, *changesv1.Change_AddMembers:
		r.request.Changes[i] = nil
	case *changesv1.Change_Revoke, *changesv1.Change_RemoveMembers, *changesv1.Change_InvalidateKey:
		change.Until = nil
	default:
		return false
	}
	return true
}

// joins reports whether a row can be in the batch of another. A transaction has one author and one reason.
func (r *row) joins(first *row) bool {
	a, b := r.request, first.request
	return r.invalid == nil && !r.alone && !first.alone && a.Reason == b.Reason && a.OnBehalfOf == b.OnBehalfOf && a.Operation == b.Operation
}
