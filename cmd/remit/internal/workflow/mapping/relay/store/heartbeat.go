package store

import (
	"context"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/fencing"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// Heartbeat records a relay's latest result, and forgets the relays that have been silent for a minute. Requests fail while a
// divergence is recorded, so another error, such as an outage of remit, must not erase one.
func (d *Database) Heartbeat(ctx context.Context, name string, result error) error {
	return d.query(ctx, into(), `
		WITH forgotten AS (
			DELETE FROM mapping_relays
			WHERE name <> $1 AND seen_at < clock_timestamp() - interval '1 min' AND (NOT diverged OR $2 = '' OR $3))
		INSERT INTO mapping_relays AS r
		SELECT $1, clock_timestamp(), $2, $3 WHERE`+lazily+`
		ON CONFLICT (name) DO UPDATE
		SET seen_at = excluded.seen_at, error = excluded.error, diverged = excluded.diverged OR (r.diverged AND excluded.error <> '')`,
		name, ledger.StorableMessage(status.Convert(result).Message()), fencing.IsDivergence(result))
}

// SignOff deletes a relay's heartbeat. One that reports a divergence stays, because requests must keep failing.
func (d *Database) SignOff(ctx context.Context, name string) error {
	return d.query(ctx, into(), `DELETE FROM mapping_relays WHERE name = $1 AND NOT diverged`, name)
}

// Heartbeats returns those of all relays, with the latest first.
func (d *Database) Heartbeats(ctx context.Context) ([]syncing.Heartbeat, error) {
	all := []syncing.Heartbeat{}
	var h syncing.Heartbeat
	err := d.query(ctx, each(func() { all = append(all, h) }, &h.Name, &h.AgeSeconds, &h.Error), `
		SELECT name, extract(epoch FROM clock_timestamp() - seen_at)::float8, error
		FROM mapping_relays
		ORDER BY seen_at DESC`)
	return all, err
}
