package relay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// ErrDiverged means that the database is not the one that the project has followed, or has lost changes.
var ErrDiverged = errors.New("check --database, --addr and --project; if the database was restored or moved, run remit sync confirm")

// progress is what a relay needs to continue where another has stopped. The function freshness reads it too.
type progress struct {
	// Project and Server are what the mapping was first used with, or last confirmed for.
	Project string `json:"project"`
	Server  string `json:"server"`
	// Fingerprint is that of the catalog when the scans were last scheduled.
	Fingerprint fingerprint `json:"fingerprint"`
	// Every marker is of a transaction from Floor on, or of one in Open. Reads thereby skip the dead rows that an old snapshot keeps.
	Floor int64   `json:"floor"`
	Open  []int64 `json:"open,omitempty"`
	// Sources are those that can have rows in the ledger.
	Sources []string         `json:"sources"`
	Scans   map[string]*scan `json:"scans,omitempty"`
	Load    *load            `json:"load,omitempty"`
	// Adopts means that the latest load claims the restrictions that exist already.
	Adopts bool `json:"adopts,omitempty"`
	// IsRestored means that remit has lost deliveries, and has not been compared with the ledger since.
	IsRestored bool `json:"restored,omitempty"`
	// HeldSince is set while the ledger may lack a revocation in any tenant.
	HeldSince time.Time `json:"held_since,omitzero"`
	// Problems are the errors of suspended sources, by name.
	Problems map[string]string `json:"problems,omitempty"`
	// RepairBegan and RepairEnded are the times of the latest search for drift.
	RepairBegan time.Time `json:"repair_began,omitzero"`
	RepairEnded time.Time `json:"repair_ended,omitzero"`
}

// A load is the first use of a mapping. Its changes wait until its deletions have been counted.
type load struct {
	IsFirst   bool  `json:"first"`
	IsAudited bool  `json:"audited"`
	Rows      int64 `json:"rows"`
	// Deletions is set if they exceed the limit. Confirmed ones do not count towards it.
	Deletions int64 `json:"deletions"`
	Confirmed int64 `json:"confirmed"`
}

type fingerprint struct {
	File     string `json:"file"`
	Database string `json:"database"`
	Tables   map[string]struct {
		Rows       string `json:"rows"`
		Columns    string `json:"columns"`
		IsTracked  bool   `json:"tracked"`
		IsDateless bool   `json:"dateless,omitempty"`
	} `json:"tables"`
}

// A position is a value of the cursor in remit. None is used twice.
type position struct {
	round, step int64
	term        string
}

func (p position) String() string { return fmt.Sprintf("%d.%d.%s", p.round, p.step, p.term) }

func parsePosition(cursor string) (p position) {
	if _, err := fmt.Sscanf(cursor, "%d.%d.%s", &p.round, &p.step, &p.term); err != nil {
		return position{}
	}
	return p
}

func (p position) isBefore(other position) bool {
	return p.round < other.round || p.round == other.round && p.step < other.step
}

// state is the row of mapping_state, with what is true of the database now.
type state struct {
	term, leader, cursor, token string
	round                       int64
	progress
	file        mapping.File
	fingerprint fingerprint
	server      string
	isLeaderUp  bool
}

func (d *Database) readState(ctx context.Context) (*state, error) {
	s, version := new(state), 0
	err := d.query(ctx, into(&s.term, &s.leader, &s.cursor, &s.token, &s.round, &s.progress, &version, &s.file, &s.fingerprint, &s.server, &s.isLeaderUp), `
		SELECT term, leader, cursor, token, round, progress, format, content, mapping_fingerprint(), (pg_control_system()).system_identifier::text,
			EXISTS (SELECT FROM mapping_relays WHERE name = leader AND error = '' AND clock_timestamp() - seen_at BETWEEN '-1 s' AND '2 s')
		FROM mapping_state, mapping_file`)
	if err == nil && version != format {
		err = fmt.Errorf("the mapping's tables have the format %d, not %d: upgrade remit, and run remit sync init --mapping", version, format)
	}
	if s.Scans == nil {
		s.Scans = map[string]*scan{}
	}
	return s, err
}

// cursorName does not depend on the database, so that a second database cannot feed the project unnoticed.
func cursorName(f *mapping.File) string { return strings.TrimSuffix("mapping-"+f.Name, "-") }

func (e *Endpoints) readCursor(ctx context.Context, f *mapping.File) (*changesv1.GetCursorResponse, error) {
	return e.changes().GetCursor(ctx, &changesv1.GetCursorRequest{
		ProjectName: e.Project, Name: cursorName(f), Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
}

// verify reads the cursor, and fails with ErrDiverged unless this database has set it.
func (e *Endpoints) verify(ctx context.Context, s *state) (*changesv1.GetCursorResponse, error) {
	cursor, err := e.readCursor(ctx, &s.file)
	if err != nil {
		return nil, err
	}
	at, isKnown := parsePosition(cursor.Value), false
	// This reads the round again, because another relay may have continued.
	err = e.query(ctx, into(&isKnown), `
		SELECT round >= $1 AND $2 IN (SELECT term FROM mapping_terms WHERE first_round <= $1 ORDER BY first_round DESC LIMIT 1) FROM mapping_state`,
		at.round, at.term)
	switch {
	case err != nil:
	case s.file.Project != "" && s.file.Project != e.Project:
		err = fmt.Errorf("the mapping is for project %q, not %q: %w", s.file.Project, e.Project, ErrDiverged)
	case s.Project != "" && s.Project != e.Project:
		err = fmt.Errorf("the database feeds project %q, not %q: %w", s.Project, e.Project, ErrDiverged)
	case s.Server != "" && (s.Server != s.server || s.Fingerprint.Database != s.fingerprint.Database):
		err = fmt.Errorf("the database is a copy of the one that project %q has followed: %w", e.Project, ErrDiverged)
	case cursor.Value == "" && s.cursor != "":
		err = fmt.Errorf("project %q has none of this database's deliveries: %w", e.Project, ErrDiverged)
	case cursor.Value != s.cursor && !isKnown:
		err = fmt.Errorf("project %q has followed another database, or a later state of this one: %w", e.Project, ErrDiverged)
	}
	return cursor, err
}
