package relay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// maxLag is how long a change can be pending before that is a problem.
const maxLag = 30 * time.Second

// maxRepair is how long a search for drift may take. It starts its comparison again in each term.
const maxRepair = 12 * time.Hour

// Status says how far remit is behind the tables, and why.
type Status struct {
	// Pending counts changed rows that have not been read, and records that have not been delivered.
	Pending    int64   `json:"pending"`
	LagSeconds float64 `json:"lag_seconds"`
	// Bad counts bad rows and rejected records. Holding are those of them that hold back new access. BadRows are the first 100.
	Bad     int64    `json:"bad"`
	Holding int64    `json:"holding"`
	BadRows []BadRow `json:"bad_rows"`
	// Activity describes a load, a rescan or the repair after a restore.
	Activity string `json:"activity,omitempty"`
	// Blocked counts the problems that need an operator: suspended tables, a load that awaits its confirmation, and a stuck repair.
	Blocked    int                 `json:"blocked"`
	Delivering bool                `json:"delivering"`
	Relays     []syncing.Heartbeat `json:"relays"`
	Problems   []string            `json:"problems"`
}

// A BadRow is a row that is invalid, or whose record remit rejects. A record that could not be deleted has no table and key.
type BadRow struct {
	Table  string `json:"table"`
	Key    string `json:"key"`
	Record string `json:"record,omitempty"`
	Error  string `json:"error"`
	// Holds means that a restriction is missing, so that its tenant gets no new access.
	Holds bool `json:"holds"`
}

const maxBadRows = 100

func (b BadRow) String() string {
	text := b.Error
	if b.Record != "" {
		text = b.Record + ": " + text
	}
	if b.Table != "" {
		text = "row " + b.Key + " of " + b.Table + ": " + text
	}
	if b.Holds {
		text += " (holds back new access)"
	}
	return text
}

func (l *load) problem() string {
	return fmt.Sprintf("loading the mapping would delete or narrow %s, more than --max-deletions, so those revocations and all new access wait: "+
		"review them with remit sync diff, and run remit sync confirm or correct the mapping", cli.Count(int(l.Deletions), "record"))
}

// Status needs only the database.
func (d *Database) Status(ctx context.Context) (*Status, error) {
	st, err := d.readState(ctx)
	if err != nil {
		return nil, err
	}
	s := &Status{BadRows: []BadRow{}, Problems: slices.AppendSeq([]string{}, maps.Values(st.Problems))}
	var isPartial bool
	err = d.query(ctx, into(&isPartial, &s.Pending, &s.Bad, &s.Holding, &s.LagSeconds, &s.Relays), `
		SELECT EXISTS (SELECT FROM pg_trigger WHERE tgname = current_schema AND tgenabled = 'O'),
			count(*) FILTER (WHERE NOT bad), count(*) FILTER (WHERE bad), count(*) FILTER (WHERE bad AND holds),
			coalesce(extract(epoch FROM clock_timestamp() - min(created_at) FILTER (WHERE NOT bad)), 0)::float8,
			(SELECT coalesce(json_agg(r ORDER BY age_seconds), '[]') FROM (
				SELECT name, extract(epoch FROM clock_timestamp() - seen_at) AS age_seconds, error FROM mapping_relays) r)
		FROM (
			SELECT created_at, false, false FROM mapping_markers
			UNION ALL SELECT created_at, attempts > 1, narrow FROM mapping_dirty
			UNION ALL SELECT NULL, true, holds FROM mapping_ledger WHERE error IS NOT NULL) u (created_at, bad, holds)`)
	if err == nil && s.Bad > 0 {
		err = d.readBadRows(ctx, s)
	}
	if !st.HeldSince.IsZero() {
		s.LagSeconds = max(s.LagSeconds, time.Since(st.HeldSince).Seconds())
	}
	if s.describe(st); isPartial {
		s.Problems = append(s.Problems, "a trigger was enabled without ALWAYS, so it misses replicated changes: run remit sync init --mapping")
	}
	return s, err
}

func (d *Database) readBadRows(ctx context.Context, s *Status) error {
	var b BadRow
	var key record
	return d.query(ctx, each(func() {
		if b.Record = ""; key != (record{}) {
			b.Record = key.String()
		}
		s.BadRows = append(s.BadRows, b)
	}, &b.Table, &b.Key, &key, &b.Error, &b.Holds), `
		SELECT source, key, NULL, error, holds FROM mapping_ledger WHERE error IS NOT NULL
		UNION ALL SELECT coalesce(l.source, ''), coalesce(l.key, ''), record, error, narrow
		FROM (SELECT * FROM mapping_dirty WHERE attempts > 1 ORDER BY NOT narrow LIMIT $1) d
		LEFT JOIN LATERAL (SELECT source, key FROM mapping_ledger WHERE id = d.id LIMIT 1) l ON true
		ORDER BY 5 DESC, 1, 2 LIMIT $1`, maxBadRows)
}

func (s *Status) describe(st *state) {
	slices.Sort(s.Problems)
	switch l := st.Load; {
	case st.Fingerprint.File != st.fingerprint.File:
		s.Activity = "the mapping has not been loaded yet"
	case l != nil && l.Deletions > 0:
		s.Problems = append(s.Problems, l.problem())
	case l != nil:
		s.Activity = "loading the mapping: read " + cli.Count(int(l.Rows), "row")
	case st.IsRestored:
		s.Activity = "repairing remit after a restore"
	case !st.HeldSince.IsZero() || !maps.Equal(st.Fingerprint.Tables, st.fingerprint.Tables):
		s.Activity = "new access waits until the tables that have changed without a trigger are read again"
	case st.RepairBegan.After(st.RepairEnded) && time.Since(st.RepairBegan) > maxRepair:
		s.Problems = append(s.Problems, "the search for drift that began at "+st.RepairBegan.UTC().Format(time.RFC3339)+
			" has not ended: check whether the relays are overloaded, or keep restarting")
	}
	s.Blocked, s.Delivering = len(s.Problems), slices.ContainsFunc(s.Relays, syncing.Heartbeat.IsUp)
	if !s.Delivering {
		why := "run remit sync"
		if len(s.Relays) > 0 && s.Relays[0].Error != "" {
			why = s.Relays[0].Name + " has failed: " + s.Relays[0].Error
		}
		s.Problems = append(s.Problems, "no relay is following the tables: "+why)
	}
	if s.Bad > 0 {
		s.Problems = append(s.Problems, "bad rows give no access: correct them or the policy")
	}
	if s.LagSeconds > maxLag.Seconds() {
		s.Problems = append(s.Problems, fmt.Sprintf("a change has been pending for more than %s", maxLag))
	}
}
