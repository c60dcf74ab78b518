package relay

import (
	"bytes"
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/store"
)

// typesInterval is how often a relay reads the project's resource types.
const typesInterval = 3 * time.Second

// startReadingTypes runs beside the rounds. The types are only for warnings, so they must not delay a revocation.
func (r *Relay) startReadingTypes(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		r.readTypes(ctx)
		for cli.Sleep(ctx, typesInterval) == nil {
			r.readTypes(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// readTypes keeps the previous ones after an error. The rounds report a node that does not respond.
func (r *Relay) readTypes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, typesInterval)
	defer cancel()
	types, err := r.config.Project.ResourceTypes(ctx)
	if err != nil {
		return
	}
	if previous := r.types.Load(); previous == nil || previous.String() != types.String() {
		r.types.Store(&types)
	}
}

// compareTypes updates the progress, which the next round stores.
func (t *term) compareTypes(types *api.Types) {
	if types == t.comparedTypes {
		return
	}
	var sources []*mapping.Source
	for _, table := range t.mapping.Tables {
		if bound := t.sources[table.Name].Bound; bound != nil {
			sources = append(sources, bound)
		}
	}
	t.progress.TypeConflicts = mapping.Conflicts(sources, types.Types())
	t.comparedTypes = types
}

// RecordedConflicts returns nil unless a relay has compared this very mapping with the resource types.
func RecordedConflicts(state *store.State, m *mapping.Mapping) []mapping.Declaration {
	installed, _ := json.Marshal(state.File) // it has only strings, booleans and containers
	given, _ := json.Marshal(m.File)
	if !bytes.Equal(installed, given) || state.Progress.Fingerprint.File != state.Fingerprint.File {
		return nil
	}
	return state.Progress.TypeConflicts
}
