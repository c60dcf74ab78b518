package outbox

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Retry queues a rejected row again, or all of them if id is nil.
func (d *Database) Retry(ctx context.Context, id *int64) (rows int64, err error) {
	rows, err = d.exec(ctx, `UPDATE remit_outbox SET error_reason = NULL, error = NULL WHERE error IS NOT NULL AND ($1::bigint IS NULL OR id = $1)`, id)
	if err != nil {
		return 0, err
	}
	return rows, d.unparkAll(ctx)
}

// Skip deletes a rejected row, and returns its warning, if it has one.
func (d *Database) Skip(ctx context.Context, id int64) (found bool, warning string, err error) {
	err = d.query(ctx, into(&found, &warning),
		`DELETE FROM remit_outbox o WHERE error IS NOT NULL AND id = $1 RETURNING true, coalesce(to_jsonb(o) ->> 'warning', '')`, id)
	if err != nil {
		return false, "", err
	}
	return found, warning, d.unparkAll(ctx)
}

// ResetOptions say which of the delivered rows that remit has lost are queued again. The zero value selects all.
type ResetOptions struct {
	BeforeID   *int64
	BeforeTime *time.Time // of the insert
	Except     []int64
	DryRun     bool
}

// A ResetReport says what a reset has done, or would do.
type ResetReport struct {
	Diverged bool  `json:"diverged"`
	Changed  bool  `json:"changed"`
	DryRun   bool  `json:"dry_run"`
	Queued   int64 `json:"queued"`
	LeftOut  int64 `json:"left_out"`
	// Rows are the first 100,000 of both kinds in a dry run, and otherwise of those left out.
	Rows []LostRow `json:"rows"`
}

// A LostRow is a row that remit had applied, and no longer has.
type LostRow struct {
	ID          int64     `json:"id"`
	OrderingKey string    `json:"ordering_key"`
	CreatedAt   time.Time `json:"created_at"`
	Queued      bool      `json:"queued"`
	Changes     string    `json:"changes"` // a summary
}

// isReplayed is a condition on a row of a batch after $1. A row that was applied in part is still queued.
const isReplayed = ` (delivered_at IS NULL OR coalesce(id < $2, true) AND coalesce(created_at < $3, true) AND id <> ALL(coalesce($4::bigint[], '{}'))) `

// Reset accepts remit's position after either side was restored. It queues the retained rows of later batches again.
func (o *Outbox) Reset(ctx context.Context, options ResetOptions) (*ResetReport, error) {
	report := &ResetReport{DryRun: options.DryRun, Rows: []LostRow{}}
	if !options.DryRun {
		resume, _, err := o.pauseRelays(ctx)
		if err != nil {
			return nil, err
		}
		defer resume()
	}
	if err := o.Verify(ctx); !errors.Is(err, ErrDiverged) {
		return report, err
	}
	report.Diverged = true
	st, err := o.state(ctx)
	if err == nil {
		err = o.layout.Load().Blindness()
	}
	if err != nil {
		return nil, err
	}
	cursor, err := o.cursor(ctx, st.name)
	if err != nil {
		return nil, err
	}
	args := []any{batchNumber(cursor.Value), options.BeforeID, options.BeforeTime, options.Except}
	if err := o.listLost(ctx, report, options, args); err != nil || options.DryRun {
		return report, err
	}
	// Until the last step the sides still differ, so an interrupted reset can be run again. Days of rows can take longer than queryTimeout.
	err = o.run(ctx, nil, count(&report.Queued), `
		UPDATE remit_outbox SET progress = 0, batch = NULL, token = NULL, delivered_at = NULL WHERE batch > $1 AND`+isReplayed+`AND `+durably, args...)
	if err == nil && o.layout.Load().PerKey { // what was applied early may be lost, too
		err = o.run(ctx, nil, ignore, `UPDATE remit_outbox SET parked = false, early_token = NULL WHERE early_token IS NOT NULL`)
	}
	if err != nil {
		return nil, err
	}
	report.Changed = true
	return report, o.adopt(ctx, st, cursor.Value)
}

// listLost counts and describes the rows of the batches that remit has lost.
func (d *Database) listLost(ctx context.Context, report *ResetReport, options ResetOptions, args []any) error {
	const maxRows = 100_000
	var (
		r       LostRow
		created int64
		request []byte
		unknown []int64
	)
	err := d.run(ctx, nil, into(&report.Queued, &report.LeftOut, &unknown), `
		SELECT count(*) FILTER (WHERE`+isReplayed+`), count(*) FILTER (WHERE NOT`+isReplayed+`),
			ARRAY(SELECT unnest($4::bigint[]) EXCEPT SELECT id FROM remit_outbox WHERE batch > $1 AND id = ANY($4::bigint[]))
		FROM remit_outbox WHERE batch > $1`, args...)
	if err != nil {
		return err
	}
	if len(unknown) > 0 {
		return fmt.Errorf("nothing was changed, because row %d would not be queued again anyway: remit sync reset --dry-run lists the rows", unknown[0])
	}
	return d.run(ctx, nil, each(func() error {
		r.CreatedAt, r.Changes = time.UnixMicro(created).UTC(), summarize(request)
		report.Rows = append(report.Rows, r)
		return nil
	}, &r.ID, &r.OrderingKey, &created, &r.Queued, &request), `
		SELECT id, ordering_key, (extract(epoch FROM created_at) * 1e6)::bigint,`+isReplayed+`, request::text
		FROM remit_outbox WHERE batch > $1 AND ($5 OR NOT`+isReplayed+`) ORDER BY id LIMIT $6`, append(args, options.DryRun, maxRows)...)
}

// summarize names the first change of each kind in a request, and counts the others.
func summarize(text []byte) string {
	var req changesv1.ApplyRequest
	_ = protojson.Unmarshal([]byte(strings.ToValidUTF8(string(text), "")), &req) // it was delivered
	var kinds []string
	first, counts := map[string]string{}, map[string]int{}
	for _, change := range req.Changes {
		field := kindOf(change)
		if field == nil {
			continue
		}
		kind, body := string(field.Name()), bodyOf(change)
		if counts[kind]++; counts[kind] > 1 {
			continue
		}
		kinds, first[kind] = append(kinds, kind), kind
		for _, name := range []string{"user_id", "principal_id", "id", "name", "role", "permission", "resource_uri"} {
			if f := body.Descriptor().Fields().ByTextName(name); f != nil && body.Has(f) {
				first[kind] += " " + body.Get(f).String()
			}
		}
	}
	for i, kind := range kinds {
		if kinds[i] = first[kind]; counts[kind] > 1 {
			kinds[i] += fmt.Sprintf(" and %d more", counts[kind]-1)
		}
	}
	return strings.Join(kinds, ", ")
}

// adopt moves both sides to a new position, and stores its token under the empty ordering key, which every token query includes.
func (o *Outbox) adopt(ctx context.Context, st state, actual string) error {
	number := max(batchNumber(st.value), batchNumber(actual)) + 1
	value := cursorValue(number)
	resp, err := o.Remit.SetCursor(ctx, &changesv1.SetCursorRequest{ProjectName: o.Project, Name: st.name, ExpectedValue: actual, Value: value})
	if err != nil {
		return err
	}
	return (&Session{outbox: o, state: st}).swap(ctx, `
		WITH published AS (
			INSERT INTO remit_outbox_tokens AS t (ordering_key, batch, token) VALUES ('', $3, $4)
			ON CONFLICT (ordering_key) DO UPDATE SET batch = excluded.batch, token = excluded.token WHERE t.batch <= excluded.batch
		)
		UPDATE remit_outbox_state SET cursor_value = $2, `+o.layout.Load().inFlightColumn()+` = NULL WHERE cursor_value = $1`, value, number, resp.Token)
}
