package store

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay/dburl"
)

// An Outbox is a table remit_outbox that an earlier release has installed. Nothing delivers its rows, which can be revocations, so they
// must not go unnoticed.
type Outbox struct {
	Schema string `json:"schema"`
	// Undelivered counts the pending, blocked and rejected rows.
	Undelivered int64 `json:"undelivered"`
	// Error says why they could not be counted.
	Error string `json:"error,omitempty"`
}

// IsDrained is false for an outbox that could not be read.
func (o Outbox) IsDrained() bool { return o.Undelivered == 0 && o.Error == "" }

// Advice says what is in the outbox, and what to do about it.
func (o Outbox) Advice() string {
	const step = `follow "Replace the outbox and reconcile" in the changelog`
	table := o.qualify("remit_outbox")
	switch {
	case o.Error != "":
		return fmt.Sprintf("cannot tell whether the outbox %s has undelivered rows (%s): "+
			"try again if it is busy, let this database user read all its rows, or %s", table, o.Error, step)
	case o.Undelivered > 0:
		return fmt.Sprintf("the outbox %s has %s, and this release delivers none, so revoked access may still be allowed: "+
			"with the previous release, %s", table, cli.Count(int(o.Undelivered), "undelivered row"), step)
	default:
		return fmt.Sprintf("the outbox %s has no undelivered rows, and this release would not deliver new ones: "+
			"once nothing writes to it, run DROP VIEW %s; DROP TABLE %[1]s, %[3]s, %[4]s",
			table, o.qualify("remit_outbox_status"), o.qualify("remit_outbox_tokens"), o.qualify("remit_outbox_state"))
	}
}

func (o Outbox) qualify(table string) string {
	return pgx.Identifier{o.Schema}.Sanitize() + "." + table
}

// FindOutboxes returns those of all schemas, including the ones that this user has no privileges on.
func FindOutboxes(ctx context.Context, pool *pgxpool.Pool) ([]Outbox, error) {
	var all []Outbox
	var schema string
	catalog := New(pool, "pg_catalog")
	err := catalog.query(ctx, each(func() { all = append(all, Outbox{Schema: schema}) }, &schema), `
		SELECT s.nspname::text
		FROM pg_class c
		JOIN pg_namespace s ON s.oid = c.relnamespace
		JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = 'ordering_key'
		WHERE c.relname = 'remit_outbox' AND c.relkind IN ('r', 'p') AND c.relpersistence <> 't'
		ORDER BY s.nspname`)
	if err != nil {
		return nil, err
	}
	for i := range all {
		if err := all[i].count(ctx, pool); err != nil {
			all[i].Error = err.Error()
		}
	}
	return all, nil
}

// SearchPathHasOutbox reports whether a database URL has a search_path that leads to an outbox.
func SearchPathHasOutbox(ctx context.Context, pool *pgxpool.Pool, url *dburl.URL) (found bool, err error) {
	searchPath := url.OutboxSearchPath()
	if searchPath == "" {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('search_path', $1, true)`, searchPath); err != nil {
			return err
		}
		return tx.QueryRow(ctx, `SELECT to_regclass('remit_outbox') IS NOT NULL`).Scan(&found)
	})
	return found, err
}

// beginCounting makes row-level security fail the query instead of hiding rows. The timeouts are short, because a pooler may have only
// one connection, which the relay needs too.
const beginCounting = begin + ` READ ONLY; SET LOCAL row_security = off; SET LOCAL lock_timeout = '100ms'; SET LOCAL statement_timeout = '3s'`

// count reads two partial indexes, because the table also keeps the delivered rows.
func (o *Outbox) count(ctx context.Context, pool *pgxpool.Pool) error {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	query := fmt.Sprintf(`SELECT
		(SELECT count(*) FROM %[1]s WHERE delivered_at IS NULL AND NOT parked) +
		(SELECT count(*) FROM %[1]s WHERE delivered_at IS NULL AND parked)`, o.qualify("remit_outbox"))
	return pgx.BeginTxFunc(ctx, pool, pgx.TxOptions{BeginQuery: beginCounting}, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, query).Scan(&o.Undelivered)
	})
}
