package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/store"
)

// maxShownChanges is how many lines of a plan are printed.
const maxShownChanges = 10

// deployCurrent deploys as much of the current files as can be in force together.
func (s *session) deployCurrent(cmd *cobra.Command) error {
	files := s.current
	if !files.HasMapping() {
		if err := s.dropMapping(cmd); err != nil {
			return err
		}
		s.inForce = nil
		return s.deployPolicy(cmd, files)
	}
	err := s.unusable
	if err == nil {
		err = s.deployWithDatabase(cmd, files)
	} else if _, isRejected := errors.AsType[rejection](err); !isRejected {
		err = fmt.Errorf("waiting for the database: %w", err)
	}
	if err == nil {
		s.inForce = files
		return nil
	}
	if s.inForce == nil || s.inForce.HasSameMapping(files) { // the database may not be ready, but the application may need the policy to start
		policyErr := s.deployPolicy(cmd, files)
		if s.inForce == nil {
			return errors.Join(err, policyErr)
		}
		if policyErr == nil {
			s.inForce = files
			return err
		}
		if policyErr.Error() != err.Error() {
			err = errors.Join(err, policyErr)
		}
	}
	if s.unusable == nil { // the deployment of the last good files may be unfinished, or the database recreated since
		_ = s.deployWithDatabase(cmd, s.inForce)
	}
	return fmt.Errorf("%w\nremit: the last good state stays in force until the files or the tables change", err)
}

// dropMapping deletes the mapped records. The project has some only if the files say that there is no mapping.
func (s *session) dropMapping(cmd *cobra.Command) error {
	names, err := s.project.Mappings(cmd.Context())
	if err != nil {
		return err
	}
	if err := relay.Forget(cmd.Context(), s.project, ""); err != nil {
		return err
	}
	if len(names) > 0 {
		cmd.PrintErrln("remit: removed the mapping, with all its grants and restrictions")
	}
	return nil
}

func (s *session) deployWithDatabase(cmd *cobra.Command, files *deploy.Files) error {
	defer s.database.noteOwnChanges()
	db := store.New(s.database.pool, files.MappingSchema)
	if s.inForce != nil && s.inForce.MappingSchema != files.MappingSchema {
		s.relay.Stop()
	}
	if !s.relay.IsRunning() {
		s.relay.Config = s.relayConfig(db)
	}
	if err := s.startOverIfReplaced(cmd, files, db); err != nil {
		return err
	}
	hasPlan, err := s.deploy(cmd, files, db)
	if err == nil {
		s.database.endTakeover()
		err = s.relay.Require(cmd.Context(), false)
	}
	if hasPlan && cmd.Context().Err() != nil { // or an invalid file that has interrupted it would bring back older ones
		s.inForce = files
	}
	return err
}

func (s *session) relayConfig(db *store.Database) relay.Config {
	config := deploy.RelayConfig(db, s.project, s.own.relay)
	config.MaxDeletions = math.MaxInt32
	config.Logger = slog.New(slog.NewTextHandler(s.cmd.ErrOrStderr(), &slog.HandlerOptions{Level: slog.LevelError}))
	config.OnResult = func(err error) {
		if fencing.IsDivergence(err) {
			s.hasDiverged.Store(true)
		}
	}
	return config
}

// startOverIfReplaced does what an operator would confirm after a database was recreated or restored.
func (s *session) startOverIfReplaced(cmd *cobra.Command, files *deploy.Files, db *store.Database) error {
	ctx := cmd.Context()
	m, err := files.ParseMapping()
	if err != nil {
		return err
	}
	state, err := installedState(ctx, db)
	if err != nil && !errors.Is(err, store.ErrEmptyTables) {
		return err
	}
	isEmpty := err != nil
	if state != nil && state.Progress.Handover == nil {
		if err := relay.VerifyPairing(ctx, db, s.project, state); !fencing.IsDivergence(err) {
			return err
		}
	}
	s.relay.Stop()
	if err := relay.Forget(ctx, s.project, m.Name); err != nil {
		return err
	}
	switch {
	case state != nil:
		cmd.PrintErrln("remit: the database has been replaced, so its rows are loaded again")
		return db.StartOver(ctx, state, fencing.Cursor{}, state.Progress.AfterConfirmation(s.project.Name, 0))
	case isEmpty:
		in, err := db.Prepare(ctx, m)
		if err != nil {
			return err
		}
		policies := files.Policy.WithDependencies()
		search := store.Search{Depth: store.SomeRows, Types: mapping.TypesOf(policies), HasTypes: true}
		if _, err := db.Admit(ctx, in, search, mapping.Broken); err != nil { // the deployment would take the rules for deployed
			return err
		}
		return db.Install(ctx, in)
	default:
		return nil
	}
}

// installedState returns nil if no mapping is installed.
func installedState(ctx context.Context, db *store.Database) (*store.State, error) {
	isInstalled, err := db.IsInstalled(ctx)
	if err != nil || !isInstalled {
		return nil, err
	}
	return db.ReadState(ctx)
}

func (s *session) deployPolicy(cmd *cobra.Command, files *deploy.Files) error {
	_, err := s.deploy(cmd, files, nil)
	return err
}

// deploy agrees to every plan, because the node has only a developer's data. Files that have a plan are valid.
func (s *session) deploy(cmd *cobra.Command, files *deploy.Files, db *store.Database) (hasPlan bool, _ error) {
	if s.hasPeers {
		unenforced := *files
		unenforced.Policy = files.Policy.WithoutEnforcement()
		files = &unenforced
	}
	agree := func(*deploy.Plan) error {
		hasPlan = true
		return nil
	}
	p, err := s.deployer(cmd, files, db).Run(cmd.Context(), agree)
	if err == nil && s.hasPeers { // a definition that has moved keeps the restrictions that its new file lacks
		printKept(cmd, p, files)
	}
	if err != nil || !p.HasChanges() {
		return hasPlan, err
	}
	source := ""
	if s.hasPeers {
		source = " from " + cli.Name(files.Layout.Policy)
	}
	printChanges(cmd, p, source)
	return hasPlan, nil
}

func (s *session) deployer(cmd *cobra.Command, files *deploy.Files, db *store.Database) *deploy.Deployer {
	d := &deploy.Deployer{
		Cmd: cmd, Connection: s.connection, Node: s.project.Conn, Files: files, Database: db, Relay: ownRelay{&s.relay}, Say: func(string) {},
	}
	if db != nil {
		d.SearchPaths = s.database.url.SearchPaths()
	}
	return d
}

// printChanges takes the end of its first line.
func printKept(cmd *cobra.Command, p *deploy.Plan, files *deploy.Files) {
	if kept := p.Report(false).Others; len(kept) > 0 {
		cmd.PrintErrf("remit: the project keeps %s that %s lacks, such as %s\n", cli.Count(len(kept), "record"), cli.Name(files.Layout.Policy), kept[0])
	}
}

func printChanges(cmd *cobra.Command, p *deploy.Plan, ending string) {
	report := p.Report(false)
	changes := append(report.Policy, report.Mapping...)
	cmd.PrintErrln("remit: applied " + cli.Count(len(changes), "change") + ending)
	if len(changes) <= maxShownChanges {
		cmd.PrintErrln("  " + strings.Join(changes, "\n  "))
	}
	for _, warning := range report.Warnings {
		cmd.PrintErrln("remit: warning: " + cli.Printable(warning))
	}
	if n := len(report.Unrestorable); n > 0 {
		cmd.PrintErrf("remit: warning: that has deleted %s that no file has, such as %s\n", cli.Count(n, "record"), report.Unrestorable[0])
	}
}

// ownRelay starts at once. The guard has found no other relay, so a leader that seems to be up is this one before a restart.
type ownRelay struct{ *deploy.LocalRelay }

func (r ownRelay) Require(ctx context.Context, _ bool) error { return r.LocalRelay.Require(ctx, false) }
