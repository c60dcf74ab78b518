package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// A term is the time in which one relay leads, with one mapping and one catalog. Any error ends it, and the next term starts from what the
// database has. So nothing here is ever rolled back.
type term struct {
	config  *Config
	mapping *mapping.Mapping
	writer  *store.Writer
	sender  *remote.Sender
	log     *reporter

	progress    *schedule.Progress
	backlog     *schedule.Backlog
	sources     schedule.Sources
	pacer       *schedule.Pacer
	watermark   schedule.Watermark
	checkpoint  schedule.Checkpoint
	withholding *ledger.Withholding
	memory      *memory
	// triggersDueAt is when it next looks for partitions that lack a trigger.
	triggersDueAt time.Time
	// progressDueAt is when it next reports its progress, unless that differs from reportedProgress.
	progressDueAt    time.Time
	reportedProgress mappingsv1.RelayProgress
	// hasUnwatchedColumns is that of the term's fingerprint.
	hasUnwatchedColumns bool
	// widenAt is when it tries again to store patterns that remit has rejected.
	widenAt time.Time

	registrar *registrar
	auditor   *auditor
	deliverer *deliverer
	// postponed is that of the latest committed round while a delivery is postponed, and otherwise nil.
	postponed *pickBasis
	// mayOverlap means that rounds may postpone their bulk records.
	mayOverlap bool

	// comparedTypes are those that progress.TypeConflicts is about.
	comparedTypes *api.Types
}

// memory is what a relay takes from one term to the next.
type memory struct {
	// callWeight bounds the next call to remit. A call that times out ends a term.
	callWeight int
	// evaluatedUntil is the latest watermark, which an idle relay rarely stores.
	evaluatedUntil time.Time
	journal        fencing.Journal
	// progressInterval is the pause between two reports of progress, as the nodes have last asked for it.
	progressInterval time.Duration
}

// beginTerm returns nil while another relay leads.
func beginTerm(ctx context.Context, c *Config, memory *memory) (*term, error) {
	state, err := c.Database.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	pairing, err := readPairing(ctx, c.Database, c.Project, state)
	if err != nil {
		return nil, err
	}
	if err := resume(ctx, c, &memory.journal, state, pairing); err != nil {
		return nil, err
	}
	if state.IsLeaderUp && state.Leader != c.Name {
		return nil, nil
	}
	t, err := planTerm(ctx, c, state, pairing.cursor)
	if err != nil {
		return nil, err
	}
	t.memory = memory
	t.hasUnwatchedColumns = state.Fingerprint.HasUnwatchedColumns()
	// A promoted standby may lack the rounds that have advanced the watermark.
	if state.Fingerprint.Timeline != memory.journal.Timeline() {
		memory.evaluatedUntil = time.Time{}
	}
	if until := &t.progress.EvaluatedUntil; !until.IsZero() && until.Before(memory.evaluatedUntil) {
		*until = memory.evaluatedUntil
	}
	t.writer, err = c.Database.BeginTerm(ctx, state, c.Name)
	if err != nil {
		return nil, err
	}
	memory.journal.BeginTerm(state.Committed().Term, state.Fingerprint.Timeline)
	memory.journal.NoteRound(t.writer.Round(), t.writer.Term(), time.Now())
	withheld, err := c.Database.ReadWithheld(ctx) // only now, because a confirmation ends the term
	if err != nil {
		return nil, err
	}
	t.withholding = ledger.NewWithholding(withheld)
	t.sender = c.Project.NewSender(t.mapping.Name, t.writer.Term(), pairing.cursor)
	t.registrar.sender = t.sender
	t.auditor = newAuditor(t)
	t.deliverer = newDeliverer(t)
	// This precedes any change of the ledger, so that no delayed request of an earlier term can apply afterwards.
	if err := t.fence(ctx); err != nil {
		return nil, err
	}
	if err := t.registrar.register(ctx); err != nil {
		return nil, err
	}
	t.announce(ctx)
	return t, nil
}

// verifyPairing returns remit's cursor, with a fencing.Divergence unless this database has set it.
func verifyPairing(ctx context.Context, db *store.Database, project *remote.Project, state *store.State) (fencing.Cursor, error) {
	p, err := readPairing(ctx, db, project, state)
	if err != nil {
		return p.cursor, err
	}
	return p.cursor, p.evidence.Verify()
}

// A pairing is remit's cursor, and what that says about the database.
type pairing struct {
	cursor   fencing.Cursor
	evidence fencing.Evidence
}

func (p pairing) mayAdopt(state *store.State) bool {
	return state.Progress.Handover.IsFor(state.Identity(), p.evidence)
}

func readPairing(ctx context.Context, db *store.Database, project *remote.Project, state *store.State) (pairing, error) {
	cursor, err := project.Cursor(ctx, state.File.Name)
	if err != nil {
		return pairing{}, err
	}
	isKnown, err := db.Knows(ctx, cursor.Position())
	if err != nil {
		return pairing{}, err
	}
	p := &state.Progress
	evidence := fencing.Evidence{
		RequiredProject: state.File.Project,
		Recorded:        fencing.Pairing{Project: p.Project, Server: p.Server, Database: p.Fingerprint.Database, Cursor: state.Acknowledged.Value},
		Actual:          fencing.Pairing{Project: project.Name, Server: state.Server, Database: state.Fingerprint.Database, Cursor: cursor.Value},
		KnowsCursor:     isKnown,
		IsCopy:          state.IsCopy,
	}
	return pairing{cursor: cursor, evidence: evidence}, nil
}

// planTerm updates the state's progress with what has happened since the previous term. It writes nothing.
func planTerm(ctx context.Context, c *Config, state *store.State, cursor fencing.Cursor) (*term, error) {
	m, err := mappingForTerm(ctx, c.Database, state)
	if err != nil {
		return nil, err
	}
	progress := &state.Progress
	if progress.Project == "" {
		if err := c.Project.RequireFit(ctx, m); err != nil {
			return nil, err
		}
	}
	isConfirmed := progress.Project != "" && progress.Fingerprint.File == "" // after a preview
	if progress.Fingerprint.File != state.Fingerprint.File && !isConfirmed {
		if err := RequireFreeRoleNames(ctx, c.Database, c.Project, m); err != nil {
			return nil, err
		}
	}
	if progress.Fingerprint.File != state.Fingerprint.File && m.Previous() == nil { // remit deploy has validated a transition
		if err := c.Project.RequireRegistrable(ctx, m); err != nil {
			return nil, err
		}
	}
	progress.Project = c.Project.Name
	progress.Server = state.Server
	if !c.IsTemporary {
		progress.User = state.User
	}
	progress.TypeConflicts = nil
	progress.Problems = map[string]string{}
	t := &term{
		config:   c,
		mapping:  m,
		log:      &reporter{logger: c.Logger, progress: progress},
		progress: progress,
		backlog:  schedule.NewBacklog(progress.Floor, progress.Open),
		sources:  schedule.Sources{},
		pacer:    schedule.NewPacer(),
	}
	if err := t.bindSources(ctx, state.Fingerprint); err != nil {
		return nil, err
	}
	if progress.Sources == nil { // as before the first load, but a partial copy can have a ledger without the state
		progress.Sources, err = c.Database.LedgerSources(ctx)
		if err != nil {
			return nil, err
		}
	}
	if fencing.IsRestored(state.Acknowledged, cursor) {
		progress.IsRestored = true
		progress.EvaluatedUntil = time.Time{}
		progress.FollowedUntil = ""
		progress.FormerPatterns = nil
		progress.SuspectMismatch()
		c.Logger.Warn("remit has been restored: new access waits until its records have been compared with the tables")
	}
	progress.FollowCatalog(m, t.sources, state.Fingerprint, state.Acknowledged.Value != "")
	progress.FollowDeployment(m, t.sources, time.Now())
	if t.registrar, err = newRegistrar(ctx, t, state.Version()); err != nil {
		return nil, err
	}
	if err := t.registrar.compareVersions(ctx); err != nil {
		return nil, err
	}
	if progress.Mismatch != nil {
		c.Logger.Error(mismatchProblem)
	}
	if err := t.planMigration(); err != nil {
		return nil, err
	}
	progress.UpdateHeldSince(time.Now())
	return t, nil
}

// bindSources suspends the sources that do not fit the catalog.
func (t *term) bindSources(ctx context.Context, fingerprint schedule.Fingerprint) error {
	catalog, err := t.config.Database.ReadCatalog(ctx, t.mapping)
	if err != nil {
		return err
	}
	for _, table := range t.mapping.Tables {
		if _, isChanging := t.mapping.ChangeOf(table.Name); isChanging {
			continue
		}
		bound, err := t.mapping.Bind(table, catalog)
		if err == nil {
			err = fingerprint.RequireTriggers(bound)
		}
		if err != nil {
			bound = nil
			t.log.sourceFailed(table.Name, fmt.Errorf("%w; correct the table or the mapping, and run remit deploy", err))
		}
		withoutLabels := t.mapping.BindWithoutLabels(table, catalog)
		if withoutLabels != nil && fingerprint.RequireTriggers(withoutLabels) != nil {
			withoutLabels = nil
		}
		t.sources.Add(table, bound, withoutLabels)
	}
	return t.bindChanges(ctx, catalog, fingerprint)
}

// fence moves the cursor without delivering anything.
func (t *term) fence(ctx context.Context) error {
	if err := t.sender.Advance(ctx, t.writer.Round()); err != nil {
		return err
	}
	return t.writer.Acknowledge(ctx, t.sender.Cursor(), nil, nil, false)
}

// announce tells the operator about the mapping. No delivery depends on that, so it only logs its errors.
func (t *term) announce(ctx context.Context) {
	logger := t.config.Logger
	problems, err := t.config.Database.TriggerProblems(ctx)
	if err != nil {
		logger.Warn("cannot check the triggers", "error", err)
	}
	for _, problem := range problems {
		logger.Error(problem)
	}
}
