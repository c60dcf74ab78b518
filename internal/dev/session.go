package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

const (
	pollInterval = 100 * time.Millisecond
	// lookInterval is that of the database, and retryInterval that of a deployment that has failed although nothing has changed.
	lookInterval  = 300 * time.Millisecond
	retryInterval = 5 * time.Second
	// silentLooks is how many the start waits for a busy database before it says so.
	silentLooks = 7
)

// A session keeps the node and the database matching the files.
type session struct {
	options    Options
	cmd        *cobra.Command
	state      stateDir
	connection *api.Connection
	project    *remote.Project
	own        owner
	watched    fileWatcher
	// nodeSettings are the variables that lead to the node. settings also has those for the database, as last published.
	nodeSettings, settings []string

	// current are the latest valid files. inForce are the latest that were deployed with their mapping, or nil.
	// That deployment may have been interrupted.
	current, inForce *deploy.Files
	// hasPeers is whether the project has, or is about to have, other deployments than the application's.
	hasPeers bool
	// database is nil without a mapping. unusable says why it cannot be used now.
	database *watcher
	unusable error
	catalog  string
	lookAt   time.Time
	relay    deploy.LocalRelay
	// hasDiverged is set by the relay.
	hasDiverged atomic.Bool

	// done is what the latest deployment was for, and retryAt when it is repeated if it has failed.
	done    situation
	retryAt time.Time
	// printed is the output of that deployment, which the next one does not repeat.
	printed string
}

// A situation is all that decides what a deployment does.
type situation struct {
	files    *deploy.Files
	catalog  string
	unusable string
}

func (s *session) say(line string) { s.cmd.PrintErrln("remit: " + line) }

func describe(err error) string {
	text := "remit: " + err.Error() + "\n"
	if failure, isOne := errors.AsType[*cli.Failure](err); isOne && failure.Hint != "" {
		text += "hint: " + strings.ReplaceAll(failure.Hint, "\n", "\nhint: ") + "\n"
	}
	return text
}

// readFiles also generates the code, which the application may need before it can migrate its database.
func (s *session) readFiles(cmd *cobra.Command) (*deploy.Files, error) {
	layout, err := s.watched.readLayout(cmd)
	if err != nil {
		return nil, err
	}
	if err := s.requireNothingLost(layout); err != nil {
		return nil, err
	}
	files, err := deploy.ReadFiles(cmd, layout)
	if err != nil {
		return nil, err
	}
	if files.Misfit != nil { // the node has no other teams than the dependencies
		return nil, files.Misfit
	}
	if s.project != nil && projectOf(files) != s.project.Name {
		return nil, fmt.Errorf("the files are for project %s now: restart remit dev, so that the application gets that name", cli.Name(projectOf(files)))
	}
	for _, file := range files.Generate {
		wasCurrent, err := s.options.Generate(cmd, layout.Policies(), file, false)
		if err != nil {
			return nil, err
		}
		if !wasCurrent {
			s.say("generated " + cli.Name(file.File))
		}
	}
	return files, nil
}

// start returns once the files are in force, or the database is known to be unusable. It fails if that must not be used at all.
func (s *session) start(ctx context.Context) error {
	if err := s.requireNoLoadedMappingLost(ctx, &s.current.Layout); err != nil {
		return err
	}
	if err := s.state.rememberFiles(&s.current.Layout); err != nil {
		return err
	}
	if s.current.Policy.Types != nil && len(s.current.Generate) == 0 {
		s.say("to generate code for the types, put this into " + deploy.ProjectFile + ": generate: [{file: PATH/resource_types.ts}]")
	}
	for looks := 1; ; looks++ {
		s.look(ctx)
		if _, isRejected := errors.AsType[rejection](s.unusable); isRejected {
			return s.unusable
		}
		if !errors.Is(s.unusable, errNotYet) {
			return s.requireAdmitted(s.deployIfDue(ctx))
		}
		if looks == silentLooks {
			s.say("waiting for the database, which has a migration, a restore or another relay's recent heartbeat")
		}
		if cli.Sleep(ctx, lookInterval) != nil {
			return nil
		}
	}
}

// requireAdmitted keeps the application from starting without the mapping's restrictions if a rule is rejected. Other failures of the first
// deployment do not, because the application may run the migrations that the mapping needs.
func (s *session) requireAdmitted(failure error) error {
	_, isRejected := errors.AsType[*store.Rejection](failure)
	if !isRejected || len(s.options.Application) == 0 {
		return nil
	}
	return errors.New("the application was not started, because the mapping is rejected: correct it as above")
}

func (s *session) follow(ctx context.Context) {
	for cli.Sleep(ctx, pollInterval) == nil {
		s.watched.poll()
		if s.watched.hasChanged() {
			s.reload()
		}
		if time.Now().After(s.lookAt) {
			s.look(ctx)
		}
		if err := s.publishSettings(); err != nil {
			s.cmd.PrintErr(describe(err))
		}
		if s.watched.isSettled() && !errors.Is(s.unusable, errNotYet) && ctx.Err() == nil {
			_ = s.deployIfDue(ctx)
		}
	}
}

func (s *session) reload() {
	files, err := s.readFiles(s.cmd)
	if err == nil {
		err = s.state.rememberFiles(&files.Layout)
	}
	if err != nil {
		s.cmd.PrintErr(describe(err) + "remit: the last good state stays in force\n")
		return
	}
	s.current = files
	s.printed = ""
	s.lookAt = time.Time{}
}

// look updates what is known about the database, and leaves one that must not or cannot be used.
func (s *session) look(ctx context.Context) {
	defer func() { s.lookAt = time.Now().Add(lookInterval) }()
	if !s.current.HasMapping() {
		s.disconnect()
		s.catalog, s.unusable = "", nil
		return
	}
	if s.database == nil {
		s.database, s.unusable = s.newWatcher(ctx)
		if s.unusable != nil {
			return
		}
	}
	s.catalog, s.unusable = s.database.look(ctx)
	if errors.Is(s.unusable, errSuspect) || s.unusable != nil && !errors.Is(s.unusable, errNotYet) {
		s.disconnect()
	}
}

func (s *session) disconnect() {
	s.relay.Stop()
	s.done.catalog = "" // so that the next connection is followed by a deployment, which starts the relay
	if s.database != nil {
		s.database.disconnect()
	}
}

// deployIfDue returns a failure that it has printed already.
func (s *session) deployIfDue(ctx context.Context) error {
	now := situation{files: s.current, catalog: s.catalog}
	if s.unusable != nil {
		now.unusable = s.unusable.Error()
	}
	s.noteStoppedRelay(ctx)
	isRetryDue := !s.retryAt.IsZero() && time.Now().After(s.retryAt)
	hasDiverged := s.hasDiverged.Swap(false)
	if now == s.done && !isRetryDue && !hasDiverged {
		return nil
	}
	s.done = now
	s.retryAt = time.Time{}

	var output bytes.Buffer
	ctx, stop := s.untilInterrupted(ctx)
	defer stop()
	err := s.deployTeams(writingTo(ctx, &output))
	if ctx.Err() != nil {
		s.done = situation{}
		return nil
	}
	if err != nil {
		s.retryAt = time.Now().Add(retryInterval)
		output.WriteString(describe(err))
	}
	if output.String() != s.printed {
		s.cmd.PrintErr(output.String())
	}
	s.printed = output.String()
	return err
}

// noteStoppedRelay schedules a deployment, which starts it again. A relay gives up if the database is replaced just as it starts.
func (s *session) noteStoppedRelay(ctx context.Context) {
	const withoutStarting = true
	if err := s.relay.Require(ctx, withoutStarting); err != nil {
		s.cmd.PrintErr(describe(err))
		s.retryAt = time.Now().Add(retryInterval)
	}
}

// untilInterrupted lets a newer file replace a deployment that takes long, and lets another session drop the database meanwhile.
func (s *session) untilInterrupted(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	cancelIf := func(interval time.Duration, condition func() bool) {
		watchers.Go(func() {
			for cli.Sleep(ctx, interval) == nil {
				if condition() {
					cancel()
				}
			}
		})
	}
	cancelIf(time.Second, func() bool { return s.watched.version() != s.watched.taken })
	if s.database != nil {
		cancelIf(lookInterval, func() bool { return s.database.isWanted(ctx) })
	}
	return ctx, func() {
		cancel()
		watchers.Wait()
	}
}
