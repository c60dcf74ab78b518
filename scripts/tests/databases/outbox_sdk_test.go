package databases

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	sdk "github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/clients/remit/remitoutbox"
	"github.com/remit-io/remit/scripts/framework/harness"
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

func outboxSchema(t *testing.T) string {
	schema, err := harness.Run(harness.Command(t.Context(), nil, "../../../bin/remit", "sync", "schema"))
	must(t, err)
	return schema
}

func TestGoOutboxStates(t *testing.T) {
	db := startPostgres(t)
	_, err := db.Exec(outboxSchema(t))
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

// beforeQuery calls a function before each query of a pool.
type beforeQuery struct {
	*pgxpool.Pool
	do func()
}

func (b beforeQuery) QueryRow(ctx context.Context, query string, args ...any) pgx.Row {
	b.do()
	return b.Pool.QueryRow(ctx, query, args...)
}

func TestGoOutboxLabelsAndWarningsInSQLASCII(t *testing.T) {
	server := startPostgres(t)
	_, err := server.Exec("CREATE DATABASE ascii ENCODING 'SQL_ASCII' TEMPLATE template0")
	must(t, err)
	source := postgresSource(server.address["host"].(string)) + " dbname=ascii"
	db := open(t, "postgres", source)
	exec := func(query string, args ...any) {
		t.Helper()
		_, err := db.Exec(query, args...)
		must(t, err)
	}
	exec(outboxSchema(t))
	const deliver = "UPDATE remit_outbox SET delivered_at = now(), token = 'done', warning = 'zoë ' || id WHERE delivered_at IS NULL"
	enqueue := func(db remitoutbox.DB, key string) int64 {
		t.Helper()
		const label = "zoë\u2028😀\x00\x01\xff"
		changes := []sdk.Change{sdk.SetDisplayName{Resource: "/zoë", Name: label}}
		id, err := remitoutbox.Enqueue(t.Context(), db, remitoutbox.Entry{OrderingKey: key, Changes: changes, Reason: label})
		must(t, err)
		return id
	}
	expect := func(got remitoutbox.Result, err error, ids ...int64) {
		t.Helper()
		var want []string
		for _, id := range ids {
			want = append(want, "zoë "+strconv.FormatInt(id, 10))
		}
		if err != nil || got.Token != "done" || !slices.Equal(got.Warnings, want) {
			t.Errorf("got %q, want the warnings %q: %v", got, want, err)
		}
	}
	exec("INSERT INTO remit_outbox_tokens VALUES ('/zoë', 1, 'done')")
	drivers := outboxDrivers(t, source)
	var id int64
	for _, driver := range drivers {
		id = enqueue(driver.pool, "/zoë")
		exec(deliver)
		got, err := remitoutbox.WaitResult(t.Context(), driver.pool, id, 0)
		expect(got, err, id)
		got, err = remitoutbox.WaitAllResult(t.Context(), driver.pool, "/zoë", 0)
		expect(got, err)
	}

	pool, err := pgxpool.New(t.Context(), source)
	must(t, err)
	defer pool.Close()
	first, _, last := enqueue(remitoutbox.Pgx(pool), "/zoë"), enqueue(remitoutbox.Pgx(pool), "other"), enqueue(remitoutbox.Pgx(pool), "/zoë")
	queries := 0
	got, err := remitoutbox.WaitAllResult(t.Context(), remitoutbox.Pgx(beforeQuery{pool, func() {
		if queries++; queries == 2 {
			exec(deliver)
		}
	}}), "/zoë", 0)
	expect(got, err, first, last)

	exec("ALTER VIEW remit_outbox_status RENAME warning TO absent") // as in an earlier release
	for _, driver := range drivers {
		got, err := remitoutbox.WaitResult(t.Context(), driver.pool, id, 0)
		expect(got, err)
	}
}
