package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// removalReason is what the history shows for the deletions, unless the operator gives a reason.
	removalReason = "Removal of the mapping"
	// removalBatch keeps a transaction short, because other writes wait for it.
	removalBatch = 250
)

// A Removal retires a mapping. Each of its steps can be repeated, so an interrupted one is finished by the next.
type Removal struct {
	// Note is what the history records about the deletions.
	Note ledger.Note

	project *remote.Project
	name    string
	// db is nil if only remit is to forget the mapping.
	db *store.Database
	// isFeeding means that the database delivers its changes, and no removal has begun.
	isFeeding bool
	// isLoading means that records which fit the patterns can be somebody else's, since a relay of level 33 stores them before its load.
	isLoading bool
	// isUnrepaired means that a restore may have brought back records whose rows are gone.
	isUnrepaired bool
	// digests are those by which the project remembers the mapping, so that it can be reinstalled.
	digests []string
}

// NewRemoval is for a mapping whose database is gone.
func NewRemoval(ctx context.Context, project *remote.Project, name string) (*Removal, error) {
	listed, err := project.Registry().ListMappings(ctx, &mappingsv1.ListMappingsRequest{ProjectName: project.Name})
	if err != nil {
		return nil, err
	}
	deployed, err := project.DeployedDigest(ctx, name) // which a relay may not have registered yet
	if err != nil {
		return nil, err
	}
	isOfLoad := func(text string) bool { return strings.HasPrefix(text, loading) }
	for _, m := range listed.Mappings {
		if m.Name == name {
			texts := append(m.Report.GetProblems(), m.Report.GetActivity())
			digests := slices.DeleteFunc([]string{m.Digest, deployed}, func(digest string) bool { return digest == "" })
			isLoading := slices.ContainsFunc(texts, isOfLoad)
			return &Removal{project: project, name: name, isLoading: isLoading, isUnrepaired: m.Unrepaired, digests: digests}, nil
		}
	}
	return nil, fmt.Errorf("the project has no mapping %q: remit sync list shows their names", name)
}

// IsUnrepaired reports whether keeping the records would keep access that a restore has brought back.
func (r *Removal) IsUnrepaired() bool { return r.isUnrepaired }

// NewRemovalOf is for the mapping of a database. It fails for a copy, which must not retire the original.
func NewRemovalOf(ctx context.Context, project *remote.Project, db *store.Database) (*Removal, error) {
	state, err := db.ReadState(ctx)
	if err != nil {
		return nil, err
	}
	if err := db.RequireOwner(ctx); err != nil {
		return nil, err
	}
	p, err := readPairing(ctx, db, project, state)
	if err != nil {
		return nil, err
	}
	if p.cursor.Value == "" { // as an interrupted removal leaves it
		p.evidence.Recorded.Cursor = ""
	}
	if divergence, hasDiverged := errors.AsType[*fencing.Divergence](p.evidence.Verify()); hasDiverged {
		return nil, fmt.Errorf("%s, so nothing was removed: check --database, --addr and --project", divergence.Why)
	}
	r := &Removal{project: project, name: state.File.Name, db: db, isLoading: state.IsLoading()}
	listed, err := project.Registry().ListMappings(ctx, &mappingsv1.ListMappingsRequest{ProjectName: project.Name})
	if err != nil {
		return nil, err
	}
	r.isUnrepaired = slices.ContainsFunc(listed.Mappings, func(m *mappingsv1.Mapping) bool { return m.Name == r.name && m.Unrepaired })
	r.digests = []string{DigestWithStatements(state.Fingerprint.File, &state.File)}
	isFirstLoad := state.Progress.Load != nil && state.Progress.Load.IsFirst
	r.isFeeding = p.cursor.Value != "" && !isFirstLoad
	if r.isFeeding && state.Progress.Handover != nil {
		return nil, errors.New("the database has been handed over, so nothing was removed: run this on the copy, or cancel the handover")
	}
	return r, nil
}

// Name is that of the mapping, which can be empty.
func (r *Removal) Name() string { return r.name }

// IsFeeding reports whether the database can have changes that the project should still get.
func (r *Removal) IsFeeding() bool { return r.isFeeding }

// Deletions returns those of all that the mapping has written, with its restrictions last. dependents go with them.
func (r *Removal) Deletions(ctx context.Context) (deletions, dependents []*planner.Difference, _ error) {
	if r.isLoading {
		return nil, nil, errors.New("the mapping's load is unfinished, so the records that fit its rules can be somebody else's: finish or correct it, or use --keep")
	}
	owned, err := r.project.ReadRegistration(ctx, r.name)
	if err != nil {
		return nil, nil, err
	}
	if !owned.Exists && r.db != nil {
		return nil, nil, errors.New("the project has no record of what this mapping owns: check --addr and --project, run a relay once, or use --keep")
	}
	records, err := r.project.ReadAll(ctx)
	if err != nil {
		return nil, nil, err
	}
	isClaimed, err := r.readClaims(ctx, records)
	if err != nil {
		return nil, nil, err
	}
	isOurs := func(record planner.Record) bool {
		if record.Kind.IsRestriction() {
			return isClaimed[record]
		}
		return owned.Wrote(record)
	}
	c := planner.Comparison{Stored: records.State, Desired: planner.NewState(), Boundary: isOurs}
	all := c.Order(c.Differences()).All()
	isLifting := func(d *planner.Difference) bool { return d.Kind.IsRestriction() }
	others := slices.DeleteFunc(slices.Clone(all), isLifting)
	lifts := slices.DeleteFunc(all, func(d *planner.Difference) bool { return !isLifting(d) })
	return slices.Concat(others, lifts), dependentsOf(others, records.State), nil
}

// dependentsOf returns the further grants, memberships and links that go with the deleted groups and roles, although no pattern matches
// them.
func dependentsOf(deletions []*planner.Difference, stored planner.State) (all []*planner.Difference) {
	isDeleted := map[uuid.UUID]bool{}
	for _, d := range deletions {
		isDeleted[ledger.Record{Record: d.Record}.ID()] = true
	}
	for r := range stored.Records {
		record := ledger.Record{Record: r}
		if r.Kind != planner.Grant && r.Kind != planner.Membership && r.Kind != planner.Link || isDeleted[record.ID()] {
			continue
		}
		if slices.ContainsFunc(record.Needs(mapping.Value{}), func(id uuid.UUID) bool { return isDeleted[id] }) {
			all = append(all, &planner.Difference{Action: planner.Remove, Record: r})
		}
	}
	slices.SortFunc(all, func(a, b *planner.Difference) int { return a.Compare(b.Record) })
	return all
}

// readClaims returns the mapping's restrictions.
func (r *Removal) readClaims(ctx context.Context, records *stored.Project) (map[planner.Record]bool, error) {
	isClaimed := map[planner.Record]bool{}
	for record := range records.Records {
		if !planner.Mapped(record).IsRestriction() {
			continue
		}
		claimant, err := r.project.Claimant(ctx, record, records.Token)
		if err != nil {
			return nil, err
		}
		if claimant == fencing.CursorName(r.name) {
			isClaimed[record] = true
		}
	}
	return isClaimed, nil
}

// releaseClaims makes the mapping's restrictions an operator's, so that a later mapping with the same name does not lift them.
func (r *Removal) releaseClaims(ctx context.Context) error {
	records, err := r.project.ReadAll(ctx)
	if err != nil {
		return err
	}
	isClaimed, err := r.readClaims(ctx, records)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(slices.Collect(maps.Keys(isClaimed)), removalBatch) {
		request := &changesv1.ApplyRequest{ProjectName: r.project.Name}
		for _, record := range batch {
			request.Changes = append(request.Changes, delivery.SetCursor(delivery.ClaimName(record), fencing.CursorName(r.name), ""))
		}
		if _, err := r.project.Changes().Apply(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

// Run stops the relays, deletes what the mapping has written if asked to, and then its record and its tables. It returns the number of
// deleted records, also with an error.
func (r *Removal) Run(ctx context.Context, deletesRecords bool) (deleted int, err error) {
	// This makes the project diverge from the database, so that no relay delivers any more.
	if err := r.deleteCursor(ctx, fencing.CursorName(r.name)); err != nil {
		return 0, err
	}
	if deletesRecords {
		deleted, err = r.deleteRecords(ctx)
	} else {
		err = r.releaseClaims(ctx)
	}
	if err != nil {
		return deleted, err
	}
	if err := r.remember(ctx); err != nil {
		return deleted, err
	}
	if err := r.deleteCursor(ctx, fencing.DeployedCursorName(r.name)); err != nil {
		return deleted, err
	}
	if r.db != nil {
		if err := r.db.Uninstall(ctx); err != nil {
			return deleted, err
		}
	}
	_, err = r.project.Registry().DeleteMapping(ctx, &mappingsv1.DeleteMappingRequest{ProjectName: r.project.Name, Name: r.name})
	return deleted, err
}

// remember adds the mapping to the project's former ones, because the database's history goes with its tables.
func (r *Removal) remember(ctx context.Context) error {
	former, err := r.project.FormerDigests(ctx, r.name)
	if err != nil {
		return err
	}
	next := former
	for _, digest := range r.digests {
		next = next.With(digest)
	}
	if next == former {
		return nil
	}
	_, err = r.project.Changes().SetCursor(ctx, &changesv1.SetCursorRequest{
		ProjectName: r.project.Name, Name: fencing.FormerCursorName(r.name), ExpectedValue: string(former), Value: string(next),
	})
	return err
}

func (r *Removal) deleteCursor(ctx context.Context, name string) error {
	const attempts = 100
	for range attempts {
		cursor, err := r.project.LatestCursor(ctx, name)
		if err != nil || cursor.Value == "" {
			return err
		}
		_, err = r.project.Changes().SetCursor(ctx, &changesv1.SetCursorRequest{
			ProjectName: r.project.Name, Name: name, ExpectedValue: cursor.Value,
		})
		if reason.Of(err) != "CURSOR_MOVED" {
			return err
		}
	}
	return errors.New("a relay keeps delivering: stop it, and try again")
}

// deleteRecords sends transactions as the mapping's own, so that they leave an operator's restrictions in place.
func (r *Removal) deleteRecords(ctx context.Context) (deleted int, err error) {
	all, _, err := r.Deletions(ctx)
	if err != nil {
		return 0, err
	}
	cursor := fencing.CursorName(r.name)
	for batch := range slices.Chunk(all, removalBatch) {
		request := &changesv1.ApplyRequest{ProjectName: r.project.Name, OnBehalfOf: r.Note.Author, Reason: cmp.Or(r.Note.Reason, removalReason)}
		changes, sources := planner.Changes(batch, nil)
		for i, d := range sources {
			if d.Kind.IsRestriction() {
				request.Changes = append(request.Changes, delivery.SetCursor(delivery.ClaimName(d.Record), cursor, ""))
			}
			request.Changes = append(request.Changes, changes[i])
		}
		request.Changes = append(request.Changes, delivery.SetCursor(cursor, "", ""))
		if _, err := r.project.Changes().Apply(ctx, request); err != nil {
			return deleted, err
		}
		deleted += len(batch)
	}
	return deleted, nil
}

// Forget deletes all mappings of a project with their records, whatever their databases are doing. It is for a development node.
func Forget(ctx context.Context, project *remote.Project, name string) error {
	names, err := project.Mappings(ctx)
	if err != nil {
		return err
	}
	for _, name := range planner.SetOf(names, []string{name}) {
		r := &Removal{project: project, name: name}
		if _, err := r.Run(ctx, true); err != nil {
			return err
		}
		if err := r.deleteCursor(ctx, fencing.FormerCursorName(name)); err != nil {
			return err
		}
	}
	return nil
}
