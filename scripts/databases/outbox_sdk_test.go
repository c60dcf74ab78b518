package databases

import (
	"database/sql"
	"errors"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remitoutbox"
)

// An outboxDriver is one way for an application to reach PostgreSQL.
type outboxDriver struct {
	pool  remitoutbox.DB
	begin func(t *testing.T) (tx remitoutbox.DB, commit func() error)
}

func outboxDrivers(t *testing.T, source string) map[string]outboxDriver {
	standard := func(db *sql.DB) outboxDriver {
		db.SetMaxOpenConns(2)
		return outboxDriver{remitoutbox.SQL(db), func(t *testing.T) (remitoutbox.DB, func() error) {
			tx, err := db.BeginTx(t.Context(), nil)
			must(t, err)
			return remitoutbox.SQL(tx), tx.Commit
		}}
	}
	pool, err := pgxpool.New(t.Context(), source)
	must(t, err)
	t.Cleanup(pool.Close)
	return map[string]outboxDriver{
		"pq":         standard(open(t, "postgres", source)),
		"pgx-stdlib": standard(open(t, "pgx", source)),
		"pgx": {remitoutbox.Pgx(pool), func(t *testing.T) (remitoutbox.DB, func() error) {
			tx, err := pool.Begin(t.Context())
			must(t, err)
			t.Cleanup(func() { _ = tx.Rollback(t.Context()) })
			return remitoutbox.Pgx(tx), func() error { return tx.Commit(t.Context()) }
		}},
	}
}

func TestGoOutboxStates(t *testing.T) {
	db := startPostgres(t)
	schema, err := os.ReadFile("../../cmd/remit/internal/outbox/schema.sql")
	must(t, err)
	_, err = db.Exec(string(schema))
	must(t, err)
	_, err = db.Exec("INSERT INTO remit_outbox_tokens VALUES ('stale', 1, 'stale'), ('', 2, 'reconciled'), ('a', 3, 'older'), ('b''', 4, 'newer'), ('c', 5, 'other')")
	must(t, err)
	for name, driver := range outboxDrivers(t, postgresSource(db.address["host"].(string))) {
		t.Run(name, func(t *testing.T) {
			fails := func(db remitoutbox.DB, id int64, timeout time.Duration, want string) map[string]string {
				t.Helper()
				_, err := remitoutbox.Wait(t.Context(), db, id, timeout)
				failure, ok := errors.AsType[*sdk.Error](err)
				if !ok || failure.Reason != want {
					t.Fatalf("got %v, want %s", err, want)
				}
				return failure.Metadata
			}
			entry := remitoutbox.Entry{OrderingKey: name, Changes: []sdk.Change{sdk.RemovePrincipal{Principal: "o'neil"}}, Reason: "left"}
			tx, commit := driver.begin(t)
			first, err := remitoutbox.Enqueue(t.Context(), tx, entry)
			must(t, err)
			second, err := remitoutbox.Enqueue(t.Context(), tx, entry)
			must(t, err)
			for _, invalid := range []remitoutbox.Entry{{OrderingKey: name}, {Changes: entry.Changes}} {
				if _, err := remitoutbox.Enqueue(t.Context(), tx, invalid); sdk.Reason(err) == "" {
					t.Errorf("%v: got %v", invalid, err)
				}
			}
			fails(tx, first, 0, "INVALID_ARGUMENT")
			fails(driver.pool, first, 0, remitoutbox.RowNotFound)
			must(t, commit())
			fails(driver.pool, first, 20*time.Millisecond, remitoutbox.Timeout)

			const request = `{"changes": [{"remove_principal": {"principal_id": "o'neil"}}], "reason": "left"}`
			_, err = db.Exec("UPDATE remit_outbox SET error_reason = 'WHY', error = 'why' WHERE id = $1 AND request = $2", first, request)
			must(t, err)
			fails(driver.pool, first, 0, remitoutbox.RowRejected)
			if got := fails(driver.pool, second, 0, remitoutbox.RowBlocked); got["rejected_row"] != strconv.FormatInt(first, 10) || got["error_reason"] != "WHY" {
				t.Errorf("got %v", got)
			}
			_, err = db.Exec("UPDATE remit_outbox SET delivered_at = now(), token = 'done' WHERE id = $1", second)
			must(t, err)
			if got, err := remitoutbox.Wait(t.Context(), driver.pool, second, 0); got != "done" {
				t.Errorf("got %q: %v", got, err)
			}
			for _, step := range []struct{ update, token, reason string }{
				{"parked = true", "", remitoutbox.RowRejected},
				{"parked = false, error = NULL", "", remitoutbox.Timeout},
				{"delivered_at = now(), token = 'done'", "reconciled", ""},
			} {
				_, err = db.Exec("UPDATE remit_outbox SET "+step.update+" WHERE id = $1", first)
				must(t, err)
				if got, err := remitoutbox.WaitAll(t.Context(), driver.pool, name, 100*time.Millisecond); got != step.token || sdk.Reason(err) != step.reason {
					t.Errorf("WaitAll with %s: got %q: %v", step.update, got, err)
				}
			}
			for want, keys := range map[string][]string{"reconciled": {"unknown", "stale"}, "older": {"a"}, "newer": {"a", "b'"}} {
				if got, err := remitoutbox.Token(t.Context(), driver.pool, keys...); got != want || err != nil {
					t.Errorf("%v: got %q, want %q: %v", keys, got, want, err)
				}
			}
		})
	}
}
