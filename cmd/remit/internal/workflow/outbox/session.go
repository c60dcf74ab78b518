package outbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
)

var (
	// ErrSuperseded means that another process has continued where a session was.
	ErrSuperseded = errors.New("another process has taken over the outbox")
	// ErrDiverged means that the cursor in remit is not where the database expects it.
	ErrDiverged = errors.New("check --addr and --project; if either side was restored from a backup, run remit sync reset")
)

// An Outbox connects a database to a project.
type Outbox struct {
	*Database
	// Remit writes, and Conn reads what preconditions concern.
	Remit   changesv1.ChangesServiceClient
	Conn    grpc.ClientConnInterface
	Project string
	// OnDelivered, OnRejected and OnWarning may be nil.
	OnDelivered func(rows int)
	OnRejected  func(Rejected)
	OnWarning   func(Warning)

	lastKey string // of the round-robin, which outlasts a session that a row has ended
}

// state is the row of remit_outbox_state.
type state struct {
	name, value string // of the cursor
	inFlight    *batch
	isPaused    bool // a process holds the lock
}

// durably is true, and overrides synchronous_commit = off for its statement. remit must not get ahead of the database's disk.
const durably = `set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), true) <> ''`

func (d *Database) state(ctx context.Context) (s state, err error) {
	read := func() error {
		return d.query(ctx, into(&s.name, &s.value, &s.inFlight, &s.isPaused),
			`SELECT cursor_name, cursor_value, `+d.layout.Load().inFlightColumn()+`, NOT`+unlocked+`FROM remit_outbox_state`)
	}
	if err = read(); err != nil || s.name != "" {
		return s, err
	}
	if _, err = d.exec(ctx, `INSERT INTO remit_outbox_state DEFAULT VALUES ON CONFLICT DO NOTHING`); err == nil {
		err = read()
	}
	if err == nil && s.name == "" {
		err = errors.New("database: remit_outbox_state shows no row: check its row-level security")
	}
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
	if _, err := o.Inspect(ctx); err != nil {
		return nil, err
	}
	before, err := o.state(ctx)
	if err != nil {
		return nil, err
	}
	cursor, err := o.cursor(ctx, before.name)
	if err != nil || cursor.Value == before.value {
		return cursor, err
	}
	after, err := o.state(ctx)
	if err != nil || after.value != before.value {
		return cursor, err
	}
	if b := after.inFlight; b != nil {
		if _, _, ok := b.position(cursor.Value); ok {
			return cursor, nil
		}
	}
	return nil, fmt.Errorf("the database is at batch %q, but project %q is at %q: %w", before.value, o.Project, cursor.Value, ErrDiverged)
}

// A Session writes to remit for as long as no other does. Do not use it after an error.
type Session struct {
	// AppliedToken is the revision token of the latest successful response to Apply.
	AppliedToken string

	outbox *Outbox
	state
	hasLock bool
	// noSequences means that a node does not have ApplySequence yet.
	noSequences bool
	// unfinished are rows in per-key order that need several batches, such as for a repair or a large removal. They get one of their own
	// in each round, so that they delay no other key. The later rows of their keys are not read meanwhile.
	unfinished []*row
}

// Exclusively pauses all relays until run returns.
func (o *Outbox) Exclusively(ctx context.Context, run func(*Session) error) error {
	layout, err := o.Inspect(ctx)
	if err == nil {
		err = layout.Blindness()
	}
	if err != nil {
		return err
	}
	resume, hasLock, err := o.pauseRelays(ctx)
	if err != nil {
		return err
	}
	defer resume()
	for {
		st, err := o.state(ctx)
		if err != nil {
			return err
		}
		s, err := o.takeOver(ctx, st)
		if errors.Is(err, ErrSuperseded) { // a relay has just completed its last batch
			continue
		}
		if s.hasLock = hasLock; err == nil {
			err = o.unparkAll(ctx)
		}
		if err != nil {
			return err
		}
		return run(s)
	}
}

func (s *Session) layout() *Layout { return s.outbox.layout.Load() }

// takeOver begins a session, which first settles the batch in flight.
func (o *Outbox) takeOver(ctx context.Context, st state) (s *Session, err error) {
	s = &Session{outbox: o, state: st}
	if s.inFlight != nil {
		_, err = s.resolve(ctx, 0)
	}
	return s, err
}

// A Rejection is remit's verdict on a transaction that has not been applied, and never will be.
type Rejection struct{ Err error }

func (r *Rejection) Error() string { return status.Convert(r.Err).Message() }

// Unwrap returns remit's error.
func (r *Rejection) Unwrap() error { return r.Err }

// Apply applies a transaction that is not in the outbox. Its token is stored for all ordering keys.
func (s *Session) Apply(ctx context.Context, req *changesv1.ApplyRequest) error {
	t := &transaction{request: req}
	_, err := s.send(ctx, []*transaction{t})
	s.AppliedToken = cmp.Or(t.token, s.AppliedToken)
	return err
}

// send takes a batch through all three steps, and adds the cursor to each request. It returns how many transactions were applied.
func (s *Session) send(ctx context.Context, all []*transaction) (applied int, err error) {
	steps, changes := make([]step, len(all)), 0
	for i, t := range all {
		steps[i], changes = t.step, changes+len(t.request.Changes)
	}
	b, column, condition := newBatch(s.value, steps, changes), s.layout().inFlightColumn(), durably
	if !s.hasLock {
		condition += ` AND` + unlocked
	}
	err = s.swap(ctx, `UPDATE remit_outbox_state SET `+column+` = $2 WHERE cursor_value = $1 AND `+column+` IS NULL AND `+condition, asJSON(b))
	if err != nil {
		return 0, err
	}
	s.inFlight = b
	token, failure := s.call(ctx, all)
	if failure == nil {
		return len(all), s.complete(ctx, len(all), b.valueAfter(len(all)), token)
	}
	// Even after a clear rejection, an earlier attempt may still be on its way.
	switch applied, err = s.resolve(ctx, min(max(failedTransaction(failure), 0), len(all)-1)); {
	case applied == len(all) || err != nil:
		return applied, err
	case status.Code(failure) == codes.Unimplemented && len(all) > 1:
		s.noSequences = true
		return applied, nil
	case reason.Of(failure) == "CURSOR_MOVED":
		return applied, ErrSuperseded
	case syncing.IsPermanent(failure), reason.Of(failure) == groupBeingDeleted:
		return applied, &Rejection{failure}
	}
	return applied, failure
}

// call sends the batch in flight to remit, and gives each transaction its results.
func (s *Session) call(ctx context.Context, all []*transaction) (token string, err error) {
	requests := make([]*changesv1.ApplyRequest, len(all))
	for i, t := range all {
		place := len(t.request.Changes)
		if t.endsInRemoval { // a cursor cannot follow an unfinished removal
			place = 0
		}
		cursor := &changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: s.advance(i, s.inFlight.valueAfter(i+1))}}
		t.request.Changes, requests[i] = slices.Insert(slices.Clip(t.request.Changes), place, cursor), t.request
	}
	if len(all) == 1 {
		requests[0].ProjectName = s.outbox.Project
		resp, err := s.outbox.Remit.Apply(ctx, requests[0])
		all[0].results, all[0].token = resp.GetResults(), resp.GetToken()
		return resp.GetToken(), err
	}
	resp, err := s.outbox.Remit.ApplySequence(ctx, &changesv1.ApplySequenceRequest{ProjectName: s.outbox.Project, Transactions: requests})
	for i, one := range resp.GetResponses() {
		all[i].results = one.Results
	}
	return resp.GetToken(), err
}

// failedTransaction returns the index of the transaction that an error names, or -1.
func failedTransaction(err error) int {
	number, _ := strconv.Atoi(reason.Metadata(err)["transaction"])
	return number - 1
}

// groupBeingDeleted passes by itself, unless the same transaction deletes the group.
const groupBeingDeleted = "GROUP_BEING_DELETED"

// WithoutWaiting is a client interceptor that keeps the SDK from retrying while a group is being deleted. Other rows can go meanwhile.
func WithoutWaiting(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	err := invoke(ctx, method, req, reply, conn, options...)
	if reason.Of(err) == groupBeingDeleted {
		return reason.Error(codes.FailedPrecondition, groupBeingDeleted, status.Convert(err).Message(), reason.Metadata(err))
	}
	return err
}

// advance sets the cursor, if exactly so many steps of the batch in flight have been applied.
func (s *Session) advance(applied int, to string) *changesv1.SetCursorRequest {
	from := s.value
	if applied > 0 {
		from = s.inFlight.valueAfter(applied)
	}
	return &changesv1.SetCursorRequest{ProjectName: s.outbox.Project, Name: s.name, ExpectedValue: from, Value: to}
}

// resolve aborts the rest of the batch in flight, and returns how many of its steps were applied. It starts from a guess.
func (s *Session) resolve(ctx context.Context, applied int) (int, error) {
	for b := s.inFlight; ; {
		aborted, err := s.outbox.Remit.SetCursor(ctx, s.advance(applied, b.abortedAfter(applied)))
		if err == nil {
			return applied, s.complete(ctx, applied, b.abortedAfter(applied), aborted.Token)
		}
		if reason.Of(err) != "CURSOR_MOVED" {
			return 0, err
		}
		cursor, err := s.outbox.cursor(ctx, s.name)
		if err != nil {
			return 0, err
		}
		actual, isFinal, ok := b.position(cursor.Value)
		if isFinal {
			return actual, s.complete(ctx, actual, cursor.Value, cursor.Token)
		}
		if applied = actual; !ok && cursor.Value != s.value {
			if err = s.outbox.Verify(ctx); err == nil {
				err = ErrSuperseded
			}
			return 0, err
		}
	}
}

// complete records that the batch in flight has ended after some steps, with the cursor at a value.
func (s *Session) complete(ctx context.Context, applied int, value, token string) error {
	b, columns := s.inFlight, ""
	if s.layout().IsCurrent {
		columns += `, warning = CASE WHEN u.delivered THEN u.warning ELSE coalesce(u.warning, o.warning) END`
	}
	if s.layout().PerKey {
		columns += `,
			early_token = CASE WHEN u.delivered THEN NULL WHEN u.early IS NULL THEN o.early_token ELSE $4 END,
			early = CASE WHEN NOT u.delivered THEN coalesce(decode(u.early, 'base64'), o.early) END,
			held = CASE WHEN NOT u.delivered THEN coalesce(decode(u.held, 'base64'), o.held) END,
			subjects = CASE WHEN u.delivered THEN NULL WHEN u.early IS NULL THEN o.subjects ELSE u.subjects END`
	}
	updates := b.updates(applied)
	var keys map[int64]string
	var advanced bool
	err := s.outbox.query(ctx, into(&advanced, &keys), `
		WITH advanced AS (
			UPDATE remit_outbox_state SET cursor_value = $2, `+s.layout().inFlightColumn()+` = NULL WHERE cursor_value = $1 AND `+durably+` RETURNING 1
		), updated AS (
			UPDATE remit_outbox o SET batch = coalesce(u.batch, o.batch), progress = coalesce(u.progress, o.progress),
				token = CASE WHEN u.delivered THEN $4 END, delivered_at = CASE WHEN u.delivered THEN now() END,
				error_reason = CASE WHEN NOT u.delivered THEN coalesce(u.error_reason, o.error_reason) END,
				error = CASE WHEN NOT u.delivered THEN coalesce(u.error, o.error) END,
				parked = CASE WHEN u.park THEN u.error IS NOT NULL OR`+blocked+`ELSE o.parked AND NOT u.delivered END`+columns+`
			FROM jsonb_to_recordset($5) u (
				id bigint, batch bigint, progress int, delivered boolean, park boolean, error_reason text, error text, warning text,
				early text, held text, subjects bigint[])
			WHERE o.id = u.id AND EXISTS (SELECT FROM advanced)
			RETURNING o.id, o.ordering_key, u.delivered OR u.park AS has_token, coalesce(u.warning, u.error) AS message
		), tokens AS (
			INSERT INTO remit_outbox_tokens (ordering_key, batch, token) SELECT ordering_key, $3, $4 FROM (
				SELECT ordering_key FROM updated WHERE has_token UNION SELECT '' FROM advanced WHERE $6
			) keys
			ON CONFLICT (ordering_key) DO UPDATE SET batch = excluded.batch, token = excluded.token
		)
		SELECT true, (SELECT json_object_agg(id, ordering_key) FROM updated WHERE message IS NOT NULL) FROM advanced`,
		s.value, value, batchNumber(value), token, asJSON(slices.AppendSeq([]*update{}, maps.Values(updates))), applied > 0 && b.isForAllKeys())
	if s.value, s.inFlight = value, nil; err == nil && !advanced {
		return ErrSuperseded
	}
	if err == nil {
		s.outbox.report(updates, keys)
	}
	return err
}

// report calls the hooks. The ordering keys are by row.
func (o *Outbox) report(updates map[int64]*update, keys map[int64]string) {
	delivered := 0
	for id, u := range updates {
		if u.Delivered {
			delivered++
		}
		if u.Warning != "" && o.OnWarning != nil {
			o.OnWarning(Warning{ID: id, OrderingKey: keys[id], Warning: u.Warning})
		}
		if u.Error != "" && o.OnRejected != nil {
			o.OnRejected(Rejected{ID: id, OrderingKey: keys[id], Reason: u.ErrorReason, Error: u.Error})
		}
	}
	if o.OnDelivered != nil {
		o.OnDelivered(delivered)
	}
}

// swap runs a compare-and-set whose first parameter is the session's cursor value.
func (s *Session) swap(ctx context.Context, sql string, args ...any) error {
	affected, err := s.outbox.exec(ctx, sql, append([]any{s.value}, args...)...)
	if err == nil && affected == 0 {
		return ErrSuperseded
	}
	return err
}

func asJSON(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it has only numbers, strings and slices
	}
	return string(text)
}
