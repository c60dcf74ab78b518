package outbox

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/moment"
)

// A row is a pending row of remit_outbox.
type row struct {
	id       int64
	key      string
	bytes    int
	progress int
	inParts  bool                    // a part of it has been applied
	request  *changesv1.ApplyRequest // a change is nil if it has expired
	invalid  error                   // why it cannot be sent
	alone    bool                    // it shares no batch with other rows
}

func (r *row) parse(text []byte, created, now time.Time) error {
	r.request, r.bytes, r.alone = new(changesv1.ApplyRequest), len(text), r.inParts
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
