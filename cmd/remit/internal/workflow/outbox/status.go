package outbox

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// Status counts the rows that have not been delivered.
type Status struct {
	Pending  int64 `json:"pending"`
	Blocked  int64 `json:"blocked"`
	Rejected int64 `json:"rejected"`
	// LagSeconds is the age of the oldest pending row.
	LagSeconds float64 `json:"lag_seconds"`
	// RejectedRows are the first 100.
	RejectedRows []Rejected `json:"rejected_rows"`
}

// Rejected is a row with its error.
type Rejected struct {
	ID          int64  `json:"id"`
	OrderingKey string `json:"ordering_key"`
	Reason      string `json:"error_reason"`
	Error       string `json:"error"`
}

// Warning is a row with its warning.
type Warning struct {
	ID          int64  `json:"id"`
	OrderingKey string `json:"ordering_key"`
	Warning     string `json:"warning"`
}

// Status reads the status of the outbox.
func (d *Database) Status(ctx context.Context) (s Status, err error) {
	layout, err := d.Inspect(ctx)
	if err != nil {
		return s, err
	}
	pending := deliverable
	if layout.PerKey { // a row is pending until its revocations are applied
		pending = queued + `AND error IS NULL AND (early_token IS NULL OR NOT` + blocked + `)`
	}
	var undelivered int64
	err = d.query(ctx, into(&s.Pending, &s.LagSeconds, &undelivered, &s.Rejected, &s.RejectedRows), `
		SELECT count(*), coalesce(extract(epoch FROM clock_timestamp() - min(created_at)), 0)::float8,
			(SELECT count(*)`+queued+`) + (SELECT count(*) FROM remit_outbox WHERE parked),
			(SELECT count(*) FROM remit_outbox WHERE error IS NOT NULL),
			(SELECT coalesce(json_agg(r), '[]') FROM (
				SELECT id, ordering_key, error_reason, error FROM remit_outbox WHERE error IS NOT NULL ORDER BY id + 0 LIMIT 100) r)`+
		pending)
	s.Blocked = undelivered - s.Pending - s.Rejected
	return s, err
}

// maxLag is how long a row can be pending before that is a problem.
const maxLag = 30 * time.Second

// Health is the status, and whether anything keeps rows from being delivered.
type Health struct {
	Status
	// Cursor is the name by which remit knows the outbox. It is empty until a relay has run.
	Cursor string `json:"cursor"`
	Order  string `json:"order"`
	// Delivering means that a relay has recently reported no error.
	Delivering bool                `json:"delivering"`
	Relays     []syncing.Heartbeat `json:"relays"`
	// Warnings are those of the 100 latest rows that have one, as far as they are from the last day.
	Warnings []Warning `json:"warnings"`
	Problems []string  `json:"problems"`
}

// Health reads the health of the outbox.
func (d *Database) Health(ctx context.Context) (*Health, error) {
	s, err := d.Status(ctx)
	if err != nil {
		return nil, err
	}
	layout, h := d.layout.Load(), &Health{Status: s, Order: "global", Relays: []syncing.Heartbeat{}, Warnings: []Warning{}, Problems: []string{}}
	if layout.PerKey {
		h.Order = "per-key"
	}
	if err = d.query(ctx, into(&h.Cursor), `SELECT cursor_name FROM remit_outbox_state`); err == nil && layout.IsCurrent {
		err = d.query(ctx, into(&h.Relays, &h.Warnings), `SELECT
			(SELECT coalesce(json_agg(r ORDER BY age_seconds), '[]') FROM (
				SELECT key AS name, `+heartbeatAge+` AS age_seconds, value ->> 'error' AS error FROM remit_outbox_state, jsonb_each(relays)) r),
			(SELECT coalesce(json_agg(w), '[]') FROM (
				SELECT id, ordering_key, warning, delivered_at FROM remit_outbox WHERE warning IS NOT NULL ORDER BY id + 0 DESC LIMIT 100) w
				WHERE delivered_at IS NULL OR delivered_at > now() - interval '1 day')`)
	}
	if isDenied(err) { // the application's user can read the counts
		h.problem("cannot tell whether a relay is delivering: this database user needs SELECT on remit_outbox_state")
	} else if err != nil {
		return nil, err
	} else {
		h.findRelayProblem(layout)
	}
	if err := layout.Blindness(); err != nil {
		h.problem("%v", err)
	}
	if exposure := layout.Exposure(); exposure != "" {
		h.problem("%s", exposure)
	}
	if s.Rejected > 0 {
		h.problem("rejected rows block their ordering keys: run remit sync retry or remit sync skip")
	}
	if s.LagSeconds > maxLag.Seconds() {
		h.problem("a row has been pending for more than %s", maxLag)
	}
	return h, nil
}

func (h *Health) problem(format string, args ...any) {
	h.Problems = append(h.Problems, fmt.Sprintf(format, args...))
}

func (h *Health) findRelayProblem(layout *Layout) {
	switch h.Delivering = slices.ContainsFunc(h.Relays, syncing.Heartbeat.IsUp); {
	case h.Delivering:
	case !layout.IsCurrent:
		h.problem("cannot tell whether a relay is delivering, because the tables are from an earlier release: run remit sync init")
	case len(h.Relays) == 0:
		h.problem("no relay is delivering: run remit sync; a relay of an earlier release does not report here")
	default:
		last, what := h.Relays[0], "was last seen"
		if last.Error != "" {
			what, last.Error = "failed", ": "+last.Error
		}
		h.problem("no relay is delivering: %s %s %s ago%s", last.Name, what, time.Duration(last.AgeSeconds)*time.Second, last.Error)
	}
}

// heartbeatAge is the age in seconds of the heartbeat in value, by the database's clock.
const heartbeatAge = `(extract(epoch FROM clock_timestamp()) - (value ->> 'at')::float8)::float8`

// heartbeat records a relay's error, or that it has none, and forgets the relays that are long gone. It waits for no lock and no standby.
func (d *Database) heartbeat(ctx context.Context, name string, problem error) error {
	message := ""
	if problem != nil {
		message = d.layout.Load().storable(status.Convert(problem).Message())
	}
	_, err := d.exec(ctx, `
		UPDATE remit_outbox_state SET relays = (
			SELECT coalesce(jsonb_object_agg(key, value), '{}') FROM jsonb_each(relays) WHERE `+heartbeatAge+` < 60
		) || jsonb_build_object($1::text, jsonb_build_object('at', extract(epoch FROM clock_timestamp()), 'error', $2::text))
		WHERE EXISTS (SELECT FROM remit_outbox_state FOR UPDATE SKIP LOCKED) AND set_config('synchronous_commit', 'off', true) <> ''`, name, message)
	return err
}

// signOff removes the relay's heartbeat, if that is possible at once.
func (r *Relay) signOff(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if layout := r.layout.Load(); layout != nil && layout.IsCurrent {
		_, _ = r.exec(ctx, `UPDATE remit_outbox_state SET relays = relays - $1::text`, r.Name)
	}
}
