package store

import (
	"context"
	"time"

	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// These use no function of the schema, so that they work in every format.
const (
	nextXID = `pg_snapshot_xmax(pg_current_snapshot())::text::bigint`
	// lineageColumns are the fields of a fencing.Lineage that must come from the same snapshot as the state.
	lineageColumns = nextXID + `, mapping_state.xmin::text::bigint, EXISTS (SELECT FROM mapping_markers WHERE xid >= ` + nextXID + `)`
	// termSeal is the fencing.Seal of a row of mapping_terms.
	termSeal = `jsonb_build_object('file', pg_relation_filenode('mapping_terms')::bigint, 'xmin', mapping_terms.xmin::text::bigint)`
)

// isCopy completes a lineage that has the lineageColumns, and evaluates it.
func (d *Database) isCopy(ctx context.Context, l fencing.Lineage, p *schedule.Progress) (bool, error) {
	l.IsNoted = p.IsCopied
	l.Floor = p.Floor
	l.Open = p.Open
	if p.Handover == nil {
		return l.IsCopy(), nil
	}
	l.RecordedSeal = p.Handover.Seal
	err := d.query(ctx, into(&l.Seal), `SELECT `+termSeal+` FROM mapping_terms WHERE term = $1`, p.Handover.Term)
	return l.IsCopy(), err
}

// isSameServer returns the condition that a statement runs on the server that was started at a time. A pool can reconnect to a clone
// without an error, and find the state there as it has left it. Only ReadState tells the two apart.
func (s *statement) isSameServer(started time.Time) string {
	return s.bind(` pg_postmaster_start_time() = ? `, timestamp(started))
}

// NoteCopy stores that a state IsCopy, because later transactions and any write of its row can erase the evidence. Unless a handover may
// still be adopted, it also clears the token, without which the function freshness of every format fails requests.
func (d *Database) NoteCopy(ctx context.Context, s *State) error {
	w := new(statement)
	w.add(`UPDATE mapping_state
		SET progress = progress || '{"copied": true}', may_have_problems = true,
			token = CASE WHEN jsonb_exists(progress, 'handover') THEN token ELSE '' END
		WHERE` + w.isUnchanged(s) + `AND` + durably)
	return d.write(ctx, w)
}
