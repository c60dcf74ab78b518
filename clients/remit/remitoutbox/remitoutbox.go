// Package remitoutbox queues changes in your own PostgreSQL transaction, for remit sync to deliver.
//
//	id, err := remitoutbox.Enqueue(ctx, remitoutbox.SQL(tx), remitoutbox.Entry{OrderingKey: "/ws/1", Changes: changes})
//	… // commit
//	token, err := remitoutbox.Wait(ctx, remitoutbox.SQL(db), id, 0)
//
// It works with database/sql and pgx, and imports no driver. remit sync init creates the tables.
package remitoutbox

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/clients/remit"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Reasons of the [remit.Error] that [Wait] and [WaitAll] return.
const (
	// RowRejected means that remit rejected the row. The metadata has row, rejected_row and error_reason.
	RowRejected = "OUTBOX_ROW_REJECTED"
	// RowBlocked means that remit rejected an earlier row with the same ordering key. The metadata is the same.
	RowBlocked = "OUTBOX_ROW_BLOCKED"
	// RowNotFound means that the row is uncommitted, or was rolled back, skipped or pruned.
	RowNotFound = "OUTBOX_ROW_NOT_FOUND"
	// Timeout means that the row was not delivered in time. It stays queued.
	Timeout = "OUTBOX_TIMEOUT"
)

const (
	defaultTimeout       = 10 * time.Second
	firstPause, maxPause = 5 * time.Millisecond, 50 * time.Millisecond
	// queryGrace lets the last query finish, because drivers close a connection whose query is canceled.
	queryGrace = time.Second
)

// A DB is a transaction, connection or pool. [SQL] and [Pgx] return one.
type DB struct {
	queryRow      func(ctx context.Context, query string, args ...any) scanner
	isTransaction bool
}

type scanner interface{ Scan(dest ...any) error }

// SQL adapts a *sql.Tx, *sql.Conn or *sql.DB.
func SQL(db interface {
	QueryRowContext(context.Context, string, ...any) *sql.Row
}) DB {
	_, isTransaction := db.(interface{ Commit() error })
	return DB{func(ctx context.Context, query string, args ...any) scanner {
		return db.QueryRowContext(ctx, query, args...)
	}, isTransaction}
}

// Pgx adapts a pgx.Tx, *pgx.Conn or *pgxpool.Pool.
func Pgx[R scanner](db interface {
	QueryRow(context.Context, string, ...any) R
}) DB {
	_, isTransaction := db.(interface{ Commit(context.Context) error })
	return DB{func(ctx context.Context, query string, args ...any) scanner { return db.QueryRow(ctx, query, args...) }, isTransaction}
}

// An Entry is a transaction for remit.
type Entry struct {
	// OrderingKey is usually the tenant. A rejected row blocks the later rows with the same key.
	OrderingKey        string
	Changes            []remit.Change
	Reason, OnBehalfOf string // for the history
}

// A Row has the columns ordering_key and request of the table remit_outbox.
type Row struct{ OrderingKey, Request string }

// Row returns the entry's row, for inserting it yourself, such as with an ORM.
func (e Entry) Row() (Row, error) {
	if e.OrderingKey == "" {
		return Row{}, emptyKey()
	}
	if len(e.Changes) == 0 {
		return Row{}, invalid("INVALID_BATCH_SIZE", "the entry has 0 changes: add at least one")
	}
	request, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(&changesv1.ApplyRequest{
		Changes: remit.ChangeMessages(e.Changes), Reason: e.Reason, OnBehalfOf: e.OnBehalfOf,
	})
	if err != nil {
		return Row{}, invalid("INVALID_TEXT", "the entry contains a string that is not valid UTF-8: "+err.Error())
	}
	return Row{e.OrderingKey, string(request)}, nil
}

func emptyKey() error {
	return invalid("INCOMPLETE_REQUEST", "the ordering key is empty: use the tenant, such as /ws/1")
}

func inTransaction() error {
	return invalid("INVALID_ARGUMENT", "cannot wait for an outbox row in a transaction: commit it, and pass the pool or connection")
}

func invalid(reason, message string) error {
	return &remit.Error{Code: codes.InvalidArgument, Reason: reason, Message: message}
}

// Enqueue inserts an entry and returns its row ID. It is delivered only if the transaction commits.
func Enqueue(ctx context.Context, tx DB, entry Entry) (id int64, err error) {
	row, err := entry.Row()
	if err != nil {
		return 0, err
	}
	const query = "INSERT INTO remit_outbox (ordering_key, request) VALUES ($1, $2::text::jsonb) RETURNING id"
	if err := tx.queryRow(ctx, query, row.OrderingKey, row.Request).Scan(&id); err != nil {
		return 0, fmt.Errorf("remit: cannot insert into the outbox: %w", err)
	}
	return id, nil
}

// Wait waits until a committed row is delivered, and returns its revision token. A timeout of 0 means 10
// seconds. It needs a pool or a connection, because a transaction may never see the delivery.
func Wait(ctx context.Context, db DB, id int64, timeout time.Duration) (token string, err error) {
	if db.isTransaction {
		return "", inTransaction()
	}
	return waitUntil(ctx, db, id, time.Now().Add(cmp.Or(timeout, defaultTimeout)))
}

// lastQueued has a branch for each partial index, so that it reads no delivered rows.
const lastQueued = `SELECT greatest(
	(SELECT max(id + 0) FROM remit_outbox WHERE ordering_key = $1 AND id + 0 < $2 AND delivered_at IS NULL AND NOT parked),
	(SELECT max(id + 0) FROM remit_outbox WHERE ordering_key = $1 AND id + 0 < $2 AND parked))`

// WaitAll is like [Wait] for all rows committed so far with an ordering key, and returns that key's [Token]. Use it
// before a write that relies on an earlier restriction, such as moving a document into a private folder.
func WaitAll(ctx context.Context, db DB, orderingKey string, timeout time.Duration) (token string, err error) {
	if db.isTransaction {
		return "", inTransaction()
	}
	deadline := time.Now().Add(cmp.Or(timeout, defaultTimeout))
	bounded, cancel := context.WithDeadline(ctx, deadline.Add(queryGrace))
	defer cancel()
	// A row with a lower ID can have been committed, and so be delivered, later.
	for last := (sql.NullInt64{Int64: math.MaxInt64}); ; {
		if err := db.queryRow(bounded, lastQueued, orderingKey, last.Int64).Scan(&last); err != nil {
			return "", fmt.Errorf("remit: cannot read the outbox: %w", err)
		}
		if !last.Valid {
			return Token(bounded, db, orderingKey)
		}
		if _, err := waitUntil(ctx, db, last.Int64, deadline); err != nil {
			return "", err
		}
	}
}

func waitUntil(ctx context.Context, db DB, id int64, deadline time.Time) (string, error) {
	bounded, cancel := context.WithDeadline(ctx, deadline.Add(queryGrace))
	defer cancel()
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		switch token, err := poll(bounded, db, id); {
		case token != "" || err != nil && bounded.Err() == nil:
			return token, err
		case ctx.Err() != nil:
			return "", fmt.Errorf("remit: stopped waiting for outbox row %d, which stays queued: %w", id, ctx.Err())
		case !time.Now().Before(deadline):
			return "", rowError(codes.DeadlineExceeded, Timeout, id,
				"was not delivered in time, and stays queued: check that it is committed and that remit sync is running")
		}
		select {
		case <-ctx.Done():
		case <-time.After(min(pause, time.Until(deadline))):
		}
	}
}

// poll returns no token and no error for a pending row.
func poll(ctx context.Context, db DB, id int64) (string, error) {
	// The join always has a result, because drivers differ in their error for no rows.
	const query = "SELECT state, token, rejected_id::text, error_reason, error FROM (SELECT) one LEFT JOIN remit_outbox_status ON id = $1"
	var state, delivered, rejected, cause, message sql.NullString
	if err := db.queryRow(ctx, query, id).Scan(&state, &delivered, &rejected, &cause, &message); err != nil {
		return "", fmt.Errorf("remit: cannot read outbox row %d: %w", id, err)
	}
	var err *remit.Error
	switch state.String {
	case "delivered":
		return delivered.String, nil
	case "":
		return "", rowError(codes.NotFound, RowNotFound, id, "does not exist: it is uncommitted, or was rolled back, skipped or pruned")
	case "rejected":
		err = rowError(codes.FailedPrecondition, RowRejected, id, "was rejected: %s", message.String)
	case "blocked":
		err = rowError(codes.FailedPrecondition, RowBlocked, id, "is blocked by row %s, which was rejected: %s", rejected.String, message.String)
	default:
		return "", nil
	}
	err.Metadata["rejected_row"], err.Metadata["error_reason"] = rejected.String, cause.String
	return "", err
}

func rowError(code codes.Code, reason string, id int64, format string, args ...any) *remit.Error {
	row := strconv.FormatInt(id, 10)
	return &remit.Error{Code: code, Reason: reason, Message: "outbox row " + row + " " + fmt.Sprintf(format, args...), Metadata: map[string]string{"row": row}}
}

// Token returns the revision token of the latest reconciliation or delivery for any of the ordering keys, or the
// empty string if there was none. Read it after the rows that it protects, and pass it to [remit.AtLeast].
func Token(ctx context.Context, db DB, orderingKeys ...string) (token string, err error) {
	if len(orderingKeys) == 0 || slices.Contains(orderingKeys, "") {
		return "", emptyKey()
	}
	placeholders, args := make([]string, len(orderingKeys)), make([]any, len(orderingKeys))
	for i, key := range orderingKeys {
		placeholders[i], args[i] = "$"+strconv.Itoa(i+1), key
	}
	query := "SELECT coalesce((SELECT token FROM remit_outbox_tokens WHERE ordering_key IN ('', " + strings.Join(placeholders, ", ") +
		") ORDER BY batch DESC LIMIT 1), '')"
	if err := db.queryRow(ctx, query, args...).Scan(&token); err != nil {
		return "", fmt.Errorf("remit: cannot read the outbox's tokens: %w", err)
	}
	return token, nil
}
