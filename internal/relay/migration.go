package relay

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
)

// At level 33, mapped records followed renames, splits and moves, and a redirect tied them to their rows. A relay migrates those once. It
// owns their targets like former patterns: an audit revokes what no row yields there, and narrowing the patterns drops the redirects.

// planMigration makes requests wait for that audit, because they do not wait for a row that has another name than its records.
func (t *term) planMigration() error {
	record := t.registrar.record
	if !record.HasRedirected() {
		return nil
	}
	for _, x := range record.Redirects {
		if x.Kind != fsm.RedirectOfPermission && x.Kind != fsm.RedirectOfSplit {
			continue
		}
		if rules := t.mapping.OutdatedRules(mapping.Succession{Kind: planner.Permission, From: x.From, To: x.To}); len(rules) > 0 {
			return status.Errorf(codes.FailedPrecondition, "%s, which has come of it, and which mapped roles would now get: "+
				"add it to except in the mapping, and install that with the SQL of remit sync schema", rules[0])
		}
	}
	t.progress.IsRestored = true
	t.progress.EvaluatedUntil = time.Time{}
	t.config.Logger.Warn("migrating the mapping's redirects: requests wait until the access that no row yields has been revoked",
		"redirects", len(record.Redirects))
	return nil
}

// migrateRestriction hands one at the target of a redirect over to the operators. Lifting it would give access that a row still restricts.
func (a *auditor) migrateRestriction(ctx context.Context, r ledger.Record) error {
	a.log.logger.Warn("a restriction that has followed a rename or move is now an operator's", "record", r.String())
	return a.project.ReleaseClaim(ctx, a.mapping.Name, r.Record)
}

// explainMigration lists a record at the target of a redirect, in the log and in the history.
func (a *auditor) explainMigration(f *ledger.Finding, r ledger.Record) {
	f.Cause.IsDrift = false
	f.Cause.Note.Reason = ledger.MigrationReason
	a.log.logger.Warn("revoking access that has followed a rename, split or move, and that no row yields", "record", r.String())
}
