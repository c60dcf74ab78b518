package relay

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

const (
	// Bulk work is sized so that a round takes about roundTime, because a revocation waits for it to end. A load takes longer ones.
	roundTime, loadRoundTime = 60 * time.Millisecond, 500 * time.Millisecond
	minBudget, maxBudget     = 100, 5000
	// maxIdle is how long the cursor stands still. An older physical copy of the database is therefore behind it.
	maxIdle = 30 * time.Second
)

// A term is the time in which one relay leads, with one mapping and one catalog. Any error ends it.
type term struct {
	*Relay
	state   *state
	mapping *mapping.Mapping
	sources map[string]*source
	// large are the transactions that take several rounds, in round-robin order.
	large []int64
	audit *audit
	// budget is how many rows and records of bulk work a round takes.
	budget int
	steps  int64 // of the cursor
	// nextTenant is the place of the bulk lane's round-robin, for revocations (true) and for additions.
	nextTenant map[bool]string
	isBusy     bool
	// wasBrief gives the next round to bulk work, however many small transactions arrive.
	wasBrief bool
	// isRejecting means that remit has rejected a record since the last retry.
	isRejecting bool
	// isCounted and delivered are about the deletions and the records of a load.
	isCounted bool
	delivered int
	// sent and logged are the latest call and progress message. rested and retry are when repairs and rejected records are next due.
	sent, logged, rested, retry time.Time
}

// A source can be suspended, which affects no other.
type source struct {
	*mapping.Source // nil if it does not fit the catalog
	// queue is the transaction ID under which its markers wait while it is suspended.
	queue          int64
	suspendedUntil time.Time
	// page is how many rows a scan can expect to be evaluated in one round.
	page int
}

func (s *source) isSuspended() bool { return s.Source == nil || time.Now().Before(s.suspendedUntil) }

// begin returns nil while another relay leads.
func (r *Relay) begin(ctx context.Context) (*term, error) {
	s, err := r.readState(ctx)
	if err != nil {
		return nil, err
	}
	cursor, err := r.verify(ctx, s)
	if err != nil || s.isLeaderUp && s.leader != r.Name {
		return nil, err
	}
	t := &term{Relay: r, state: s, budget: 5 * minBudget, nextTenant: map[bool]string{}, isBusy: true}
	if t.mapping, err = mapping.New(&s.file); err == nil && s.Project == "" {
		err = cmp.Or(r.requireNames(ctx, t.mapping), r.requireClaims(ctx))
	}
	if err = cmp.Or(err, t.bindSources(ctx)); err != nil {
		return nil, err
	}
	if parsePosition(cursor.Value).isBefore(parsePosition(s.cursor)) || s.token != "" && syncing.EpochOf(s.token) != syncing.EpochOf(cursor.Token) {
		s.IsRestored = true
		r.Logger.Warn("remit has been restored: new access waits until its records have been compared with the tables")
	}
	s.Project, s.Server = r.Project, s.server
	t.scheduleScans()
	t.noteHold()
	w, id := new(statement), rand.Text()
	w.add(`UPDATE mapping_state SET term = ?, leader = ?, round = round + 1, progress = ? WHERE term = ? AND round = ? AND cursor = ? AND`+durably,
		id, r.Name, asJSON(s.progress), s.term, s.round, s.cursor)
	w.add(`INSERT INTO mapping_terms SELECT ?, ? WHERE`+guarded, s.round+1, id)
	w.add(`INSERT INTO mapping_relays SELECT ?, clock_timestamp(), '', false WHERE`+guarded+`ON CONFLICT (name) DO UPDATE SET seen_at = excluded.seen_at`, r.Name)
	if err := r.write(ctx, w); err != nil {
		return nil, err
	}
	s.term, s.round, s.cursor, s.token = id, s.round+1, cursor.Value, cursor.Token
	if err := t.publishOwnership(ctx); err != nil {
		r.Logger.Warn("previews and the console cannot tell which records are mapped", "error", err)
	}
	return t, t.fence(ctx) // before the ledger changes, so that no delayed request of an earlier term can apply afterwards
}

// requireNames keeps a first load from a project that the mapping was not written for.
func (e *Endpoints) requireNames(ctx context.Context, m *mapping.Mapping) error {
	c := catalogue.New(ctx, e.Remit, e.Project)
	require := func(kind string, names []string, find func(string) (string, error)) error {
		for _, name := range names {
			if found, err := find(name); err != nil || found == "" {
				return cmp.Or(err, status.Errorf(codes.FailedPrecondition,
					"project %q has no %s %q, which the mapping uses: check --project, or apply the policy file first", e.Project, kind, name))
			}
		}
		return nil
	}
	roles, permissions := m.Names()
	return cmp.Or(require("role", roles, c.Roles.Find), require("permission", permissions, c.Permissions.Find))
}

func (t *term) bindSources(ctx context.Context) error {
	var catalog mapping.Catalog
	err := t.snapshot(ctx, mapping.Settings, func(tx pgx.Tx) (err error) {
		catalog, err = t.mapping.ReadCatalog(ctx, tx)
		return t.explain(err)
	})
	if err != nil {
		return err
	}
	t.sources, t.state.Problems = map[string]*source{}, map[string]string{}
	for i, table := range t.mapping.Tables {
		bound, err := t.mapping.Bind(table, catalog)
		if err == nil {
			err = t.requireTriggers(bound)
		}
		if err != nil {
			bound = nil
		}
		if t.sources[table.Name] = (&source{Source: bound, queue: resendQueue - 1 - int64(i), page: maxBudget}); err != nil {
			t.complain(table.Name, fmt.Errorf("%w; correct the table or the mapping, and run remit sync init --mapping", err))
		}
	}
	t.large = slices.DeleteFunc(slices.Clone(t.state.Open), func(xid int64) bool { return xid > 0 })
	return nil
}

// requireTriggers fails if a change of a source could go unnoticed.
func (t *term) requireTriggers(s *mapping.Source) error {
	for _, w := range s.Watches {
		name := w.Relation.Schema + "." + w.Relation.Name
		if table := t.state.fingerprint.Tables[name]; !table.IsTracked {
			return fmt.Errorf("the trigger on %s is missing or disabled", name)
		} else if table.IsDateless && w.MayHaveDates() {
			return fmt.Errorf("a key of %s has changed to a type that its trigger cannot record", name)
		}
	}
	return nil
}

// tablesOf returns the names in the fingerprint of what a source reads.
func (t *term) tablesOf(table *mapping.Table) (all []string) {
	for _, name := range table.Reads() {
		schema, name := t.mapping.Qualify(name)
		all = append(all, schema+"."+name)
	}
	return all
}

// complain records why a source is suspended. The empty name stands for the comparison with remit.
func (t *term) complain(name string, err error) {
	message := fmt.Sprintf("the rules of %s are suspended: %v", name, err)
	if name == "" {
		message = "cannot compare remit with the tables: " + status.Convert(err).Message()
	}
	if message = storable(message); t.state.Problems[name] != message {
		t.Logger.Error(message)
	}
	t.state.Problems[name] = message
}

// step runs a round, unless there is nothing to do.
func (t *term) step(ctx context.Context) error {
	now := time.Now()
	isDue := t.isBusy || now.After(t.retry) || t.isRepairing() && now.After(t.rested)
	hasMarkers, err := t.hasMarkers(ctx)
	if err != nil || !isDue && !hasMarkers {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	r := t.newRound(hasMarkers)
	if err := r.run(ctx); err != nil {
		return err
	}
	if t.wasBrief = r.isBrief; r.isBrief {
		return nil
	}
	t.pace(r, time.Since(now))
	t.logLoad(r)
	if idle := now.Sub(t.sent); idle >= maxIdle {
		return t.fence(ctx)
	} else if idle < tick || t.isBusy {
		return nil
	}
	cursor, err := t.readCursor(ctx, t.mapping.File)
	if err == nil && (cursor.Value != t.state.cursor || syncing.EpochOf(cursor.Token) != syncing.EpochOf(t.state.token)) {
		return errStale
	}
	return err
}

// pace decides when the next round runs, and how much bulk work it takes.
func (t *term) pace(r *round, took time.Duration) {
	if t.isBusy = r.isBulk; r.mayRepair {
		t.rested = time.Now().Add(2 * took)
	}
	target := roundTime
	if r.isLoad {
		target = loadRoundTime
	}
	if r.isBulk || r.mayRepair && t.isRepairing() {
		t.budget = min(max(int(time.Duration(t.budget)*target/max(took, 1)), minBudget), 2*t.budget, maxBudget)
	}
	if !r.isLoad { // short rounds without much work say little about the next one
		t.budget = min(t.budget, 5*minBudget)
	}
}

func (t *term) logLoad(r *round) {
	switch l := t.state.Load; {
	case !r.isLoad && t.delivered > 0:
		t.Logger.Info("the load has been delivered", "records", t.delivered)
		t.delivered = 0
	case !r.isLoad || time.Since(t.logged) < 5*time.Second:
		return
	case l != nil:
		t.Logger.Info("loading the mapping: reading the tables", "rows", l.Rows, "tables_left", len(t.state.Scans))
	default:
		t.Logger.Info("loading the mapping: delivering", "records", t.delivered)
	}
	t.logged = time.Now()
}
