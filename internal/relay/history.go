package relay

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// DigestWithStatements also covers safe_in_lists, so that a file does not pass for deployed once it has lost that.
func DigestWithStatements(digest string, f *mapping.File) string {
	var stated []bool
	for _, t := range f.Tables {
		for _, r := range t.Rules {
			stated = append(stated, r.IsSafeInLists)
		}
	}
	return ledger.Hash(digest, fmt.Sprint(stated)).String()
}

// WasDeployed reports whether the project knows a file that a restored or replaced database has forgotten.
func WasDeployed(ctx context.Context, db *store.Database, project *remote.Project, in *store.Installation) (bool, error) {
	m := in.Mapping()
	former, err := project.FormerDigests(ctx, m.Name)
	if err != nil {
		return false, err
	}
	// A removal without the database knows only the plain digest.
	if former.Has(DigestWithStatements(in.Digest, m.File)) || former.Has(in.Digest) {
		return true, nil
	}
	if state, err := db.ReadState(ctx); err == nil && state.Fingerprint.File == in.Digest { // so the database has forgotten nothing
		return false, nil
	}
	deployed, err := project.DeployedDigest(ctx, m.Name)
	if err != nil {
		return false, err
	}
	registration, err := project.ReadRegistration(ctx, m.Name)
	if err != nil {
		return false, err
	}
	return in.Digest == deployed || in.Digest == registration.Digest, nil
}
