package outbox

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

var (
	// ErrSuperseded means that a session has lost the lock, and another one has continued.
	ErrSuperseded = errors.New("another process has taken over the outbox")
	// ErrDiverged means that the cursor in remit is not where the database expects it.
	ErrDiverged = errors.New("check --addr and --project; if either side was restored from a backup, run remit sync reset")
)

// An Outbox connects a database to a project.
type Outbox struct {
	*Database
	Remit   changesv1.ChangesServiceClient
	Project string
	// OnDelivered and OnRejected may be nil.
	OnDelivered func(rows int)
	OnRejected  func(Rejected)
}

// state is the row of remit_outbox_state.
type state struct {
	name, value string // of the cursor
	inFlight    *batch
}

// A batch is what the database knows about a transaction in remit.
type batch struct {
	Value string  `json:"value"` // of the cursor once it is applied
	Rows  []int64 `json:"rows"`  // that it completes
	// Partial is a row that it does not complete, and Progress the change at which that row continues.
	Partial  int64 `json:"partial,omitempty"`
	Progress int   `json:"progress,omitempty"`
}

func (b *batch) aborted() string { return b.Value + "-aborted" }

// cursorValue has a random part, so that a copy of the database cannot take another's batch for its own.
func cursorValue(number int64) string { return fmt.Sprintf("%d-%s", number, rand.Text()[:10]) }

func batchNumber(value string) int64 {
	digits, _, _ := strings.Cut(value, "-")
	number, _ := strconv.ParseInt(digits, 10, 64) // 0 before the first batch
	return number
}

// durably is true, and overrides synchronous_commit = off for its statement. remit must not get ahead of the database's disk.
const durably = `set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true) <> ''`

func (d *Database) state(ctx context.Context) (s state, err error) {
	const query = `SELECT cursor_name, cursor_value, in_flight FROM remit_outbox_state`
	if err = d.scan(ctx, query, &s.name, &s.value, &s.inFlight); !errors.Is(err, pgx.ErrNoRows) {
		return s, err
	}
	if _, err = d.exec(ctx, `INSERT INTO remit_outbox_state DEFAULT VALUES ON CONFLICT DO NOTHING`); err != nil {
		return s, err
	}
	err = d.scan(ctx, query, &s.name, &s.value, &s.inFlight)
	return s, err
}

func (o *Outbox) cursor(ctx context.Context, name string) (*changesv1.GetCursorResponse, error) {
	return o.Remit.GetCursor(ctx, &changesv1.GetCursorRequest{ProjectName: o.Project, Name: name, Consistency: organisationv1.Consistency_FULLY_CONSISTENT})
}

// Verify fails unless both sides can be reached and agree on the position. It needs no lock.
func (o *Outbox) Verify(ctx context.Context) error {
	_, err := o.verify(ctx)
	return err
}

func (o *Outbox) verify(ctx context.Context) (*changesv1.GetCursorResponse, error) {
	before, err := o.state(ctx)
	if err != nil {
		return nil, err
	}
	cursor, err := o.cursor(ctx, before.name)
	if err != nil || cursor.Value == before.value {
		return cursor, err
	}
	after, err := o.state(ctx)
	if b := after.inFlight; err != nil || after.value != before.value || b != nil && (cursor.Value == b.Value || cursor.Value == b.aborted()) {
		return cursor, err
	}
	return nil, fmt.Errorf("the database is at batch %q, but project %q is at %q: %w", before.value, o.Project, cursor.Value, ErrDiverged)
}

// A Session writes to remit while no other does. Do not use it after an error.
type Session struct {
	outbox *Outbox
	state
	blocked map[string]bool // the ordering keys of the rows that it has rejected
}

// Exclusively waits for the lock, and pauses all relays until run returns.
func (o *Outbox) Exclusively(ctx context.Context, run func(*Session) error) error {
	return o.inSession(ctx, true, func(s *Session) error {
		if err := o.unpark(ctx); err != nil {
			return err
		}
		return run(s)
	})
}

func (o *Outbox) inSession(ctx context.Context, wait bool, run func(*Session) error) error {
	unlock, err := o.lock(ctx, wait)
	if err != nil {
		return err
	}
	defer unlock()
	s := &Session{outbox: o, blocked: map[string]bool{}}
	if s.state, err = o.state(ctx); err == nil && s.inFlight != nil {
		_, err = s.resolve(ctx)
	}
	if err != nil {
		return err
	}
	return run(s)
}

// A Rejection is remit's verdict on a batch that has not been applied, and never will be.
type Rejection struct{ Err error }

func (r *Rejection) Error() string { return status.Convert(r.Err).Message() }

// Unwrap returns remit's error.
func (r *Rejection) Unwrap() error { return r.Err }

// Apply applies a transaction that is not in the outbox. Its token is stored for all ordering keys.
func (s *Session) Apply(ctx context.Context, req *changesv1.ApplyRequest) error {
	_, err := s.send(ctx, batch{}, req)
	return err
}

// publish stores the current token under the empty ordering key, which every token query includes.
func (s *Session) publish(ctx context.Context) error {
	cursor, err := s.outbox.cursor(ctx, s.name)
	if err == nil {
		_, err = s.outbox.exec(ctx, `
			INSERT INTO remit_outbox_tokens AS t (ordering_key, batch, token) VALUES ('', $1, $2)
			ON CONFLICT (ordering_key) DO UPDATE SET batch = excluded.batch, token = excluded.token WHERE t.batch <= excluded.batch`,
			batchNumber(s.value), cursor.Token)
	}
	return err
}

// send takes a batch through all three steps, and adds the cursor to the request. The response is nil if it was lost.
func (s *Session) send(ctx context.Context, b batch, req *changesv1.ApplyRequest) (*changesv1.ApplyResponse, error) {
	b.Value = cursorValue(batchNumber(s.value) + 1)
	if err := s.swap(ctx, `UPDATE remit_outbox_state SET in_flight = $2 WHERE cursor_value = $1 AND in_flight IS NULL AND `+durably, &b); err != nil {
		return nil, err
	}
	s.inFlight = &b
	place := len(req.Changes)
	if b.Partial != 0 { // a cursor cannot follow an unfinished removal
		place = 0
	}
	req.ProjectName = s.outbox.Project
	req.Changes = slices.Insert(slices.Clip(req.Changes), place, &changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: s.advance(b.Value)}})
	resp, failure := s.outbox.Remit.Apply(ctx, req)
	if failure == nil {
		return resp, s.complete(ctx, resp.Token)
	}
	// Even after a clear rejection, an earlier attempt may still be on its way.
	switch applied, err := s.resolve(ctx); {
	case applied || err != nil:
		return nil, err
	case reason.Of(failure) == "CURSOR_MOVED":
		return nil, ErrSuperseded
	case isPermanent(failure), reason.Of(failure) == groupBeingDeleted:
		return nil, &Rejection{failure}
	}
	return nil, failure
}

// groupBeingDeleted passes by itself, unless the same transaction deletes the group.
const groupBeingDeleted = "GROUP_BEING_DELETED"

// isPermanent reports whether remit will fail the same request again, until somebody changes something.
func isPermanent(err error) bool {
	switch status.Code(err) {
	case codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.OutOfRange, codes.PermissionDenied, codes.Aborted:
		return true
	case codes.ResourceExhausted:
		return !slices.Contains([]string{"NODE_BUSY", "RATE_LIMIT_EXCEEDED"}, reason.Of(err)) && !reason.DiskLow.Is(err)
	}
	return false
}

func (s *Session) advance(to string) *changesv1.SetCursorRequest {
	return &changesv1.SetCursorRequest{ProjectName: s.outbox.Project, Name: s.name, ExpectedValue: s.value, Value: to}
}

// resolve aborts the batch in flight, unless it has been applied.
func (s *Session) resolve(ctx context.Context) (applied bool, err error) {
	aborted := s.inFlight.aborted()
	if _, err = s.outbox.Remit.SetCursor(ctx, s.advance(aborted)); reason.Of(err) == "CURSOR_MOVED" {
		var cursor *changesv1.GetCursorResponse
		switch cursor, err = s.outbox.cursor(ctx, s.name); {
		case err != nil || cursor.Value == aborted:
		case cursor.Value == s.inFlight.Value:
			return true, s.complete(ctx, cursor.Token)
		default:
			if err = s.outbox.Verify(ctx); err == nil {
				err = ErrSuperseded
			}
		}
	}
	if err != nil {
		return false, err
	}
	err = s.swap(ctx, `UPDATE remit_outbox_state SET cursor_value = $2, in_flight = NULL WHERE cursor_value = $1`, aborted)
	s.value, s.inFlight = aborted, nil
	return false, err
}

// complete records that the batch in flight has been applied. It is one statement, so a process that hangs holds no row lock.
func (s *Session) complete(ctx context.Context, token string) error {
	b := s.inFlight
	err := s.swap(ctx, `
		WITH advanced AS (
			UPDATE remit_outbox_state SET cursor_value = $2, in_flight = NULL WHERE cursor_value = $1 AND `+durably+` RETURNING 1
		), continued AS (
			UPDATE remit_outbox SET progress = $7, batch = $3 WHERE id = $6 AND EXISTS (SELECT FROM advanced)
		), delivered AS (
			UPDATE remit_outbox SET batch = $3, token = $4, delivered_at = now(), parked = false, error_reason = NULL, error = NULL
			WHERE id = ANY($5) AND EXISTS (SELECT FROM advanced) RETURNING ordering_key
		), tokens AS (
			INSERT INTO remit_outbox_tokens (ordering_key, batch, token) SELECT ordering_key, $3, $4 FROM (
				SELECT ordering_key FROM delivered UNION SELECT '' FROM advanced WHERE $8
			) keys
			ON CONFLICT (ordering_key) DO UPDATE SET batch = excluded.batch, token = excluded.token
		)
		SELECT FROM advanced`, b.Value, batchNumber(b.Value), token, b.Rows, b.Partial, b.Progress, len(b.Rows) == 0 && b.Partial == 0)
	s.value, s.inFlight = b.Value, nil
	if err == nil && s.outbox.OnDelivered != nil {
		s.outbox.OnDelivered(len(b.Rows))
	}
	return err
}

// swap runs a compare-and-set whose first parameter is the session's cursor value.
func (s *Session) swap(ctx context.Context, sql string, args ...any) error {
	affected, err := s.outbox.exec(ctx, sql, append([]any{s.value}, args...)...)
	if err == nil && affected == 0 {
		return ErrSuperseded
	}
	return err
}
