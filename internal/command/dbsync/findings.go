package dbsync

import (
	"cmp"
	"context"
	"errors"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// admit prints the warnings about a file's rules, and fails as Database.Admit does.
func (e *endpoints) admit(cmd *cobra.Command, db *pgxpool.Pool, in *store.Installation, s store.Search, limit mapping.Severity) error {
	ctx := cmd.Context()
	project := e.addTypes(ctx, db, in.Mapping(), &s)
	warnings, err := e.tables(db).Admit(ctx, in, s, limit)
	if _, isRejected := errors.AsType[*store.Rejection](err); isRejected && e.wasDeployed(ctx, db, project, in) {
		s.WasDeployed = true
		warnings, err = e.tables(db).Admit(ctx, in, s, limit)
	}
	printWarnings(cmd, warnings)
	return err
}

// wasDeployed asks the project, which knows more than a database that has been restored or replaced. It is false without a node.
func (e *endpoints) wasDeployed(ctx context.Context, db *pgxpool.Pool, project string, in *store.Installation) (found bool) {
	err := e.askProject(ctx, project, func(ctx context.Context, p *remote.Project) (err error) {
		found, err = relay.WasDeployed(ctx, e.tables(db), p, in)
		return err
	})
	return found && err == nil
}

// examineInstalled returns the messages of the unsafe findings, and warnings. A failure is a warning, so that it hides no other problem.
func (e *endpoints) examineInstalled(ctx context.Context, db *pgxpool.Pool) (unsafe, warnings []string) {
	m, err := e.tables(db).Installed(ctx)
	if err != nil {
		return nil, []string{"could not read the installed mapping: " + err.Error()}
	}
	s := store.Search{Depth: store.SomeRows}
	e.addTypes(ctx, db, m, &s)
	findings, err := e.tables(db).ExamineInstalled(ctx, m, s)
	if err != nil {
		return nil, []string{"could not examine the installed mapping, so run the command again: " + err.Error()}
	}
	return findings.Messages()
}

// addTypes takes the resource types from the policy files, a node, or a relay's record. It returns the mapping's project, if that is known.
func (e *endpoints) addTypes(ctx context.Context, db *pgxpool.Pool, m *mapping.Mapping, s *store.Search) (project string) {
	project = m.Project
	if state, err := e.tables(db).ReadState(ctx); err == nil { // which fails until a mapping is installed
		s.RecordedConflicts = relay.RecordedConflicts(state, m)
		project = cmp.Or(project, state.Progress.Project)
	}
	s.Types, s.HasTypes = e.resourceTypes(ctx, project, s.Policies)
	return project
}

// resourceTypes returns those of the policy files or, without any, of a node that is configured and responds.
func (e *endpoints) resourceTypes(ctx context.Context, project string, policies []*policy.Policy) (all []*fsm.ResourceType, areKnown bool) {
	if len(policies) > 0 {
		return mapping.TypesOf(policies), true
	}
	err := e.askProject(ctx, project, func(ctx context.Context, p *remote.Project) error {
		types, err := p.ResourceTypes(ctx)
		all = types.Types()
		return err
	})
	return all, err == nil
}

var errNoKey = errors.New("no API key is set")

// askProject is for what a command can do without, so it waits only briefly.
func (e *endpoints) askProject(ctx context.Context, project string, ask func(context.Context, *remote.Project) error) error {
	if e.Key == "" {
		return errNoKey
	}
	ctx, cancel := api.Aside(ctx)
	defer cancel()
	conn, err := e.Dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	remoteProject := &remote.Project{Conn: conn, Name: cmp.Or(project, e.Project)}
	if err := findProject(ctx, remoteProject); err != nil {
		return err
	}
	return ask(ctx, remoteProject)
}
