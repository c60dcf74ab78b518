package dev

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/deploy"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
)

// In production, other teams deploy the policies on which an application depends. Here the session does, and it also does what the teams
// would agree on: it hands over a definition that has moved, and retires a deployment that is gone.

// A step is one deployment.
type step struct {
	run func(*cobra.Command) error
	// isOwn is true of the application's.
	isOwn bool
	// output and err are those of the latest attempt, which has failed.
	output string
	err    error
}

// deployTeams deploys the dependencies, and then the application.
func (s *session) deployTeams(cmd *cobra.Command) error {
	ctx := cmd.Context()
	teams := teamsOf(s.current)
	names := cli.Map(teams, func(f *deploy.Files) string { return f.Deployment })
	if err := s.state.addDeployments(names); err != nil {
		return err
	}
	deployed, all, err := s.readDeployments(ctx)
	if err != nil {
		return err
	}
	s.hasPeers = len(teams) > 1 || slices.ContainsFunc(all, func(d policy.Deployed) bool { return d.Name != s.current.Deployment })
	if err := s.releaseMoved(ctx, deployed, teams); err != nil {
		return err
	}
	if err := s.prepareEnforcement(ctx); err != nil {
		return err
	}
	failed := attempt(cmd, s.steps(teams, deployed))
	if slices.ContainsFunc(failed, func(one *step) bool { return !one.isOwn }) && s.current.Policy.IsSelfContained() {
		if err := s.untie(ctx); err != nil {
			return err
		}
		failed = attempt(cmd, failed)
		if len(failed) == 0 { // the first ones have kept what the others still required
			failed = attempt(cmd, s.steps(teams, nil))
		}
	}
	for i, one := range failed {
		cmd.PrintErr(one.output)
		if i == len(failed)-1 {
			return one.err
		}
		cmd.PrintErr(describe(one.err))
	}
	if err := s.startEnforcement(ctx); err != nil {
		return err
	}
	return s.state.setDeployments(names)
}

// teamsOf returns the files of the dependencies, without their mappings, and then the application's.
func teamsOf(application *deploy.Files) (all []*deploy.Files) {
	for i, d := range application.Dependencies {
		all = append(all, &deploy.Files{Layout: deploy.Layout{Deployment: d.Deployment, Policy: d.Policy}, Policy: application.Policy.Dependencies[i]})
	}
	return append(all, application)
}

func (s *session) steps(teams []*deploy.Files, deployed policy.Deployments) (all []*step) {
	for _, files := range teams[:len(teams)-1] {
		all = append(all, &step{run: func(cmd *cobra.Command) error {
			if err := s.deployPolicy(cmd, files); err != nil {
				return fmt.Errorf("cannot deploy the dependency %s: %w", cli.Name(files.Layout.Policy), err)
			}
			return nil
		}})
	}
	all = append(all, &step{run: s.deployCurrent, isOwn: true})
	for _, d := range deployed {
		if !slices.ContainsFunc(teams, func(f *deploy.Files) bool { return f.Deployment == d.Name }) {
			all = append(all, &step{run: func(cmd *cobra.Command) error { return s.retire(cmd, d.Name) }})
		}
	}
	return all
}

// attempt repeats the steps that fail for as long as others succeed, because one can wait for any other. It returns those that are left.
func attempt(cmd *cobra.Command, steps []*step) []*step {
	for waiting := 0; waiting < len(steps) && cmd.Context().Err() == nil; {
		one := steps[0]
		var output bytes.Buffer
		err := one.run(writingTo(cmd.Context(), &output))
		steps = steps[1:]
		if err == nil {
			cmd.PrintErr(output.String())
			waiting = 0
			continue
		}
		one.output = output.String()
		one.err = err
		steps = append(steps, one)
		waiting++
	}
	return steps
}

func writingTo(ctx context.Context, output *bytes.Buffer) *cobra.Command {
	cmd := &cobra.Command{}
	cmd.SetOut(output)
	cmd.SetErr(output)
	cmd.SetContext(ctx)
	return cmd
}

// readDeployments returns those that remit dev has made, and all. A developer can also run remit deploy against the node.
func (s *session) readDeployments(ctx context.Context) (own, all policy.Deployments, _ error) {
	names, err := s.state.deployments()
	if err != nil {
		return nil, nil, err
	}
	all, err = policy.ReadDeployments(ctx, s.project.Conn, s.project.Name)
	own = slices.DeleteFunc(slices.Clone(all), func(d policy.Deployed) bool { return !names.Has(d.Name) })
	return own, all, err
}

// releaseMoved lets a definition change its deployment, with the grants that it has. The mapping always belongs to the application's.
func (s *session) releaseMoved(ctx context.Context, deployed policy.Deployments, teams []*deploy.Files) error {
	for _, d := range deployed {
		var moved []policy.Declaration
		if d.Name != s.current.Deployment {
			moved = cli.Map(d.Declares.Mappings(), policy.MappingDeclaration)
		}
		for _, team := range teams {
			if team.Deployment == d.Name {
				continue
			}
			for definition := range team.Policy.Definitions() {
				if d.Declares[definition] {
					moved = append(moved, definition)
				}
			}
		}
		if err := s.release(ctx, d.Name, moved); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) release(ctx context.Context, deployment string, released []policy.Declaration) error {
	if len(released) == 0 {
		return nil
	}
	return deploy.Release(ctx, s.project, deployment, released)
}

// untie prepares the project for deployments that wait for each other.
func (s *session) untie(ctx context.Context) error {
	deployed, _, err := s.readDeployments(ctx)
	if err != nil {
		return err
	}
	knot, err := s.current.Policy.ReadKnot(ctx, s.project.Conn, s.project.Name, deployed)
	if err != nil {
		return err
	}
	for _, d := range deployed {
		if err := s.release(ctx, d.Name, knot.Obstacles(d)); err != nil {
			return err
		}
	}
	if !s.current.HasMapping() {
		return knot.Untie(nil, nil)
	}
	m, err := s.current.ParseMapping()
	if err != nil {
		return err
	}
	return knot.Untie(m.Names())
}

func (s *session) retire(cmd *cobra.Command, deployment string) error {
	d := s.deployer(cmd, deploy.RetiredFiles(deployment), nil)
	d.Retires = true
	p, err := d.Run(cmd.Context(), func(*deploy.Plan) error { return nil })
	if err != nil {
		return fmt.Errorf("cannot remove the deployment %s, which the files no longer name: %w", deployment, err)
	}
	if p.HasChanges() {
		printChanges(cmd, p, " to remove the deployment "+deployment)
	}
	return nil
}

// deploymentsFile has the names of those that remit dev has made, and not yet retired.
const deploymentsFile = "deployments"

func (s stateDir) deployments() (planner.Set, error) {
	text, err := s.read(deploymentsFile)
	if text == "" { // an earlier release knew only one
		text = fsm.DefaultDeployment
	}
	return planner.SetOf(strings.Fields(text)), err
}

func (s stateDir) setDeployments(names []string) error {
	return s.write(deploymentsFile, strings.Join(names, "\n")+"\n")
}

func (s stateDir) addDeployments(names []string) error {
	earlier, err := s.deployments()
	if err != nil {
		return err
	}
	return s.setDeployments(planner.SetOf(earlier, names))
}
