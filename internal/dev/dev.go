package dev

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"path/filepath"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/relay/remote"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/node"
)

// Options are those of remit dev.
type Options struct {
	Dir string
	// DataDir and DatabaseURL are optional.
	DataDir     string
	DatabaseURL string
	Port        int
	Consent     Consent
	Generate    deploy.Generator
	// Application is a command line, or empty.
	Application []string
}

// Run returns when the application exits, or the context ends.
func Run(cmd *cobra.Command, o Options) error {
	if err := findApplication(o.Application); err != nil {
		return err
	}
	s := &session{options: o, cmd: cmd, watched: fileWatcher{dir: o.Dir, seed: maphash.MakeSeed()}}
	s.state = stateDir(cmp.Or(o.DataDir, filepath.Join(o.Dir, stateName))) // which invalid files do not create
	files, err := s.readFiles(cmd)
	if err != nil {
		return err
	}
	s.current = files
	s.state, err = openState(string(s.state))
	if err != nil {
		return err
	}
	key, err := s.state.key()
	if err != nil {
		return err
	}
	project := projectOf(files)
	n, err := startNode(cmd.Context(), s.state, o.Port, key, project, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	defer n.Close()
	s.connection = &api.Connection{Addr: n.GRPCAddr(), Key: key, Timeout: time.Minute, Scope: api.Scope{Project: project}}
	asIs := func(conn grpc.ClientConnInterface) grpc.ClientConnInterface { return conn }
	return api.Dialled(s.connection, asIs, func(cmd *cobra.Command, conn grpc.ClientConnInterface, _ []string) error {
		s.project = &remote.Project{Conn: conn, Name: project}
		return s.run(cmd.Context(), n)
	})(cmd, nil)
}

func projectOf(files *deploy.Files) string { return cmp.Or(files.Project(), api.DefaultProject) }

func (s *session) run(ctx context.Context, n *node.Node) error {
	if err := s.identify(ctx, n); err != nil {
		return err
	}
	defer s.disconnect()
	err := s.start(ctx)
	if ctx.Err() != nil {
		return &cli.Failure{Message: "interrupted before the start was complete", Cause: ctx.Err()}
	}
	if err != nil {
		return err
	}
	s.options.Consent.endStart()
	s.nodeSettings = []string{
		"REMIT_ADDR=" + n.GRPCAddr(), "REMIT_URL=http://" + n.HTTPAddr(), "REMIT_KEY=" + s.connection.Key, "REMIT_PROJECT=" + s.project.Name,
	}
	if err := s.publishSettings(); err != nil {
		return err
	}
	settings := s.settings // which the follower can replace
	s.say(fmt.Sprintf("ready: the console is at http://%s/console/, with the key %s", n.HTTPAddr(), s.connection.Key))
	s.say("to use the CLI in another terminal, run: source " + cli.ShellWord(s.state.path("env")))
	if len(s.options.Application) == 0 {
		s.follow(ctx)
		return nil
	}

	s.options.Consent.Ask = nil // the application reads the terminal from now on
	// The application can still need the relay while it shuts down.
	following, stop := context.WithCancel(context.WithoutCancel(ctx))
	var follower sync.WaitGroup
	follower.Go(func() { s.follow(following) })
	defer follower.Wait()
	defer stop()
	return runApplication(ctx, s.cmd, s.options.Application, settings)
}

// identify also creates the project, which the files of an earlier run may not have named.
func (s *session) identify(ctx context.Context, n *node.Node) error {
	organisation := organisationv1.NewOrganisationServiceClient(s.project.Conn)
	cursor, err := s.project.Cursor(ctx, "")
	if status.Code(err) == codes.NotFound {
		if _, err = organisation.CreateProject(ctx, &organisationv1.CreateProjectRequest{Name: s.project.Name}); err == nil {
			cursor, err = s.project.Cursor(ctx, "")
		}
	}
	s.own = owner{relay: "dev/" + n.ClusterID().String(), token: cursor.Token}
	return err
}
