package fsm

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A snapshotLoader builds a state from the records of a snapshot.
type snapshotLoader struct {
	state         State
	organisations *project.Loader
	old, young    []request // that are remembered
	history       *historyRecord
	entries       []*history.Chunk
}

// stateLoaders has the kinds of records that belong to no organisation.
var stateLoaders = [...]func(*snapshotLoader, []byte) error{
	codec.RecordCluster:  codec.Decoding((*snapshotLoader).addCluster),
	codec.RecordKey:      codec.Decoding((*snapshotLoader).addKey),
	codec.RecordRequests: codec.Decoding((*snapshotLoader).addRequests),
	codec.RecordUpload:   codec.Decoding((*snapshotLoader).addUpload),
	codec.RecordChunk:    codec.Decoding((*snapshotLoader).addChunk),
	codec.RecordHistory:  codec.Decoding((*snapshotLoader).addHistory),
	codec.RecordEntries:  codec.Decoding((*snapshotLoader).addEntries),
}

func (b *snapshotLoader) add(kind codec.RecordKind, data []byte) error {
	switch {
	case int(kind) < len(stateLoaders) && stateLoaders[kind] != nil:
		return stateLoaders[kind](b, data)
	case kind == codec.RecordOrganisation && b.state.organisations.IsZero():
		return fmt.Errorf("an organisation precedes the cluster record")
	}
	return b.organisations.Add(kind, data)
}

func (b *snapshotLoader) addCluster(r *clusterRecord) error {
	if !b.state.organisations.IsZero() {
		return fmt.Errorf("duplicate cluster record")
	}
	if r.Sum != 0 && b.state.Level < base.LevelOfSums {
		return fmt.Errorf("level %d does not support a running checksum", b.state.Level)
	}
	if b.state.ancestors = r.Ancestors; len(r.Ancestors) > maxAncestors || len(r.Ancestors) > 0 && b.state.Level < base.LevelOfAncestors {
		return fmt.Errorf("level %d does not support %d ancestors", b.state.Level, len(r.Ancestors))
	}
	for _, a := range r.Ancestors {
		if len(a.Unrepaired) > 0 && !b.state.TracksRepairs() || !slices.IsSortedFunc(a.Unrepaired, base.CompareIDs) {
			return fmt.Errorf("invalid list of unrepaired organisations at level %d", b.state.Level)
		}
	}
	if r.HeldSince != 0 && b.state.Level < base.LevelOfHolds {
		return fmt.Errorf("level %d does not support holds", b.state.Level)
	}
	b.state.heldSince = r.HeldSince
	b.state.Cluster, b.state.Secret, b.state.operators, b.state.keySweep, b.state.sum = r.Cluster, r.Secret, r.Operators, r.KeySweep, r.Sum
	var err error
	if b.state.rateLimits, err = project.LoadRateLimits(b.state.Level, r.RateLimits); err != nil {
		return err
	}
	b.state.organisations = b.state.organisations.Copy()
	b.state.sweeps = b.state.sweeps.Copy()
	b.state.expiring = b.state.expiring.Copy()
	b.state.keys = b.state.keys.copy()
	return nil
}

func (b *snapshotLoader) addKey(r *keyRecord) error {
	if b.state.organisations.IsZero() || b.organisations.HasOrganisation() {
		return fmt.Errorf("a key record is not between the cluster and the organisations")
	}
	if err := ValidateKeyName(r.Name, b.state.Level); err != nil {
		return err
	}
	if _, ok := b.state.keys.ids.Get(base.MapKey(r.ID)); ok {
		return fmt.Errorf("duplicate key %s", r.ID)
	}
	if _, ok := b.state.keys.hashes.Get(string(r.Hash[:])); ok && !r.Invalidated {
		return fmt.Errorf("key %s has the same secret as another key", r.ID)
	}
	limits, err := project.LoadRateLimits(b.state.Level, r.RateLimits)
	if err != nil {
		return err
	}
	if err := project.ValidateStoredExpiry(b.state.Level, r.Until); err != nil {
		return err
	}
	if r.Actor != "" && (b.state.Level < base.LevelOfActors || r.Project == BuiltInProject || ValidatePrincipal(r.Actor, b.state.Level) != nil) {
		return fmt.Errorf("key %s cannot be bound to %q", r.ID, base.Excerpt(r.Actor))
	}
	if r.Backup && (b.state.Level < base.LevelOfBackupKeys || r.Project != BuiltInProject || b.state.IsOperator(r.ID)) {
		return fmt.Errorf("key %s cannot be a backup key", r.ID)
	}
	if r.Unverified && !b.state.TracksRepairs() {
		return fmt.Errorf("level %d does not support unverified keys", b.state.Level)
	}
	if r.Confinement > project.Confined || r.Confinement != project.Exempt && !b.state.ConfinesTenants() {
		return fmt.Errorf("key %s cannot have the confinement %d at level %d", r.ID, r.Confinement, b.state.Level)
	}
	k := &Key{
		ID: r.ID, Name: r.Name, Hash: r.Hash, Organisation: r.Organisation, Project: r.Project, ProjectID: r.ProjectID,
		Created: r.Created, Invalidated: r.Invalidated, RateLimits: limits, Until: r.Until, Actor: r.Actor, Backup: r.Backup,
		Unverified: r.Unverified, Confinement: r.Confinement,
	}
	b.state.keys.add(k)
	b.organisations.AddKey(k)
	return nil
}

// addOrganisations adds the loaded organisations to the state and its indexes.
func (b *snapshotLoader) addOrganisations(all []*Organisation) {
	next := newBatch(&b.state)
	for _, o := range all {
		next.organisations().Set(base.MapKey(o.ID), o)
		next.state.bytes += o.Usage().Bytes
		for _, provider := range project.ProvidersOf(o) {
			next.state.reindex(nil, provider)
		}
		for p := range o.Projects("") {
			next.indexProject(o, p, 0)
		}
	}
	b.state = next.state
}

func (b *snapshotLoader) finish() (*State, error) {
	organisations, err := b.organisations.Finish()
	if err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	b.addOrganisations(organisations)
	if b.state.organisations.IsZero() {
		return nil, fmt.Errorf("read snapshot: the cluster record is missing")
	}
	if err := b.finishHistory(); err != nil {
		return nil, fmt.Errorf("read snapshot: %w", err)
	}
	b.state.requests.old.requests, b.state.requests.young.requests = tableOf(b.old), tableOf(b.young)
	return &b.state, nil
}
