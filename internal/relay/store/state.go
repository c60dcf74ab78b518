package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// ErrEmptyTables is also the error of the SQL function freshness.
var ErrEmptyTables = errors.New("the tables of the mapping are empty, as after a copy of only the schema: run remit sync init --mapping FILE, and then remit sync confirm")

const (
	// currentFormat is the version of the tables that Install creates or upgrades to. A relay cannot alter them.
	currentFormat = 3
	// oldestFormat is the earliest with which a relay works. It only has objects that the current one lacks.
	oldestFormat = 2
)

// ErrOldFormat is the error of everything but an installation, until the tables are upgraded.
var ErrOldFormat = errors.New("the mapping's tables have the format of an earlier release: as their owner, " +
	"run remit sync init --mapping FILE with the installed file, which upgrades them without a load")

// State is the row of mapping_state, with what is true of the database now.
type State struct {
	// Leader is the relay that has begun the latest term.
	Leader     string
	IsLeaderUp bool
	// Acknowledged is the latest cursor that remit has confirmed.
	Acknowledged fencing.Cursor
	Progress     schedule.Progress
	File         mapping.File
	// Fingerprint and Server are the current ones, whereas Progress has the recorded ones.
	Fingerprint schedule.Fingerprint
	Server      string
	// User is the current database user.
	User string
	// IsCopy means that the state was written in another database, although that can have the same Identity.
	IsCopy bool

	term  string
	round int64
	// started is the server's start time.
	started time.Time
}

// ReadState fails unless a mapping of a supported format is installed.
func (d *Database) ReadState(ctx context.Context) (*State, error) {
	s := new(State)
	var found bool
	var format int
	var lineage fencing.Lineage
	read := each(func() { found = true },
		&s.term, &s.round, &s.Leader, &s.Acknowledged.Value, &s.Acknowledged.Token, &s.Progress,
		&format, &s.File, &s.Fingerprint, &s.Server, &s.User, &s.started,
		&lineage.NextXID, &lineage.StateXmin, &lineage.HasFutureMarkers, &s.IsLeaderUp)
	err := d.query(ctx, read, `
		SELECT term, round, leader, cursor, token, progress,
			format, content, mapping_fingerprint(), (pg_control_system()).system_identifier::text, current_user::text, pg_postmaster_start_time(),
			`+lineageColumns+`,
			EXISTS (
				SELECT FROM mapping_relays
				WHERE name = leader AND error = '' AND clock_timestamp() - seen_at BETWEEN '-1 s'
					AND CASE (SELECT count(*) FROM mapping_relays) WHEN 1 THEN interval '4 s' ELSE '2.5 s' END) -- see HeartbeatInterval
		FROM mapping_state, mapping_file`)
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, fmt.Errorf("schema %s: %w", d.schema, ErrEmptyTables)
	case format < oldestFormat:
		return nil, fmt.Errorf("schema %s: %w", d.schema, ErrOldFormat)
	case format > currentFormat:
		return nil, fmt.Errorf("the mapping's tables have the format %d, not %d: upgrade remit", format, currentFormat)
	}
	s.IsCopy, err = d.isCopy(ctx, lineage, &s.Progress)
	if err != nil {
		return nil, err
	}
	if s.Fingerprint.Virtual, err = d.virtualColumns(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// Has reports whether the installed file is that of an installation.
func (s *State) Has(in *Installation) bool {
	return s.Fingerprint.File == in.Digest && s.File.HasSameStatements(in.mapping.File)
}

// Committed returns the latest round, and its term.
func (s *State) Committed() fencing.Position { return fencing.Position{Round: s.round, Term: s.term} }

// Identity returns that of the database now.
func (s *State) Identity() fencing.Identity {
	return fencing.Identity{Server: s.Server, Database: s.Fingerprint.Database, Timeline: s.Fingerprint.Timeline}
}

// Installed returns the mapping that the database has.
func (d *Database) Installed(ctx context.Context) (*mapping.Mapping, error) {
	s, err := d.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	return s.Mapping()
}

// Mapping returns the installed one, with the current names of its tables. During a deployment, that is the new version.
func (s *State) Mapping() (*mapping.Mapping, error) {
	file := s.File
	file.Transition = nil
	return s.followed(&file)
}

func (s *State) followed(file *mapping.File) (*mapping.Mapping, error) {
	m, err := mapping.New(file)
	if err != nil {
		return nil, err
	}
	m.Follow(s.Fingerprint.Renames)
	return m, nil
}

// Knows reports whether this database has had a round in a term. It reads the state again, because another relay may have continued.
func (d *Database) Knows(ctx context.Context, p fencing.Position) (isKnown bool, err error) {
	err = d.query(ctx, into(&isKnown), `
		SELECT round >= $1 AND $2 IN (
			SELECT term FROM mapping_terms
			WHERE first_round <= $1
			ORDER BY first_round DESC
			LIMIT 1)
		FROM mapping_state`, p.Round, p.Term)
	return isKnown, err
}

// isReviewed guards a confirmation against a mapping that was installed after the operator's review.
const isReviewed = ` (SELECT digest FROM mapping_file) = ? AND` + durably

// ConfirmLoad accepts the deletions of a waiting load. It ends the term, so that the next one counts them again.
func (d *Database) ConfirmLoad(ctx context.Context, reviewed *State) error {
	return d.confirmLoad(ctx, reviewed, false)
}

// ConfirmPlannedLoad is ConfirmLoad for a deployment, which has reviewed only its plan. The load leaves the hand-made records.
func (d *Database) ConfirmPlannedLoad(ctx context.Context, reviewed *State) error {
	return d.confirmLoad(ctx, reviewed, true)
}

func (d *Database) confirmLoad(ctx context.Context, reviewed *State, isPlanned bool) error {
	confirmation := fmt.Sprintf(`{"confirmed": %d, "planned": %t}`, reviewed.Progress.Load.Deletions, isPlanned)
	w := new(statement)
	w.add(`UPDATE mapping_state SET term = '', progress = jsonb_set(progress, '{load}', (progress -> 'load') || ?::jsonb)
		WHERE progress -> 'load' IS NOT NULL AND`+isReviewed, confirmation, reviewed.Fingerprint.File)
	return d.write(ctx, w)
}

// ForgetAdopted makes the next load delete the adopted records that no row yields, even if it takes the last one back.
func (d *Database) ForgetAdopted(ctx context.Context) error {
	w := new(statement)
	w.add(`UPDATE mapping_state SET term = '', progress = progress - 'adopted'`)
	return d.write(ctx, w)
}

// StartOver makes a diverged database continue from remit's cursor. It drops the markers, which may have another server's transaction IDs.
func (d *Database) StartOver(ctx context.Context, reviewed *State, cursor fencing.Cursor, progress *schedule.Progress) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET term = '', leader = '', round = greatest(round, ?), cursor = ?, token = '', progress = ?
		WHERE`+w.isSameServer(reviewed.started)+`AND`+isReviewed, cursor.Position().Round, cursor.Value, asJSON(progress), reviewed.Fingerprint.File)
	for _, table := range []string{"mapping_markers", "mapping_terms", "mapping_relays", "mapping_withheld"} {
		w.add(`DELETE FROM ` + table + ` WHERE` + guarded)
	}
	return d.write(ctx, w)
}
