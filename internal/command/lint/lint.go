// Package lint has the command that lists what is stored, but would now be rejected or confined.
package lint

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// NewCommand returns remit lint.
func NewCommand(c *api.Connection) *cobra.Command {
	var skipped []string
	cmd := &cobra.Command{
		Use:   "lint",
		Short: "List stored data that remit would now reject or confine",
		Long: `Lists what is stored and keeps its meaning, although remit no longer accepts it by default. Each
finding says what to do. Run it when you upgrade. It changes nothing, and exits with 1 if it finds
anything.

The checks are:

` + describeChecks() + `

It checks every project that the key can read, and names the checks for which the key lacks an admin
permission.`,
		Example: `  remit lint
  remit lint --project production -o json
  remit lint --skip conditions`,
		Args: cli.ExactArgs(),
		RunE: c.RunOrganisation(func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, _ []string) error {
			chosen, err := checksWithout(skipped)
			if err != nil {
				return err
			}
			projects, err := projectsOf(cmd.Context(), c, client)
			if err != nil {
				return err
			}
			found, err := runChecks(cmd.Context(), c, chosen, projects)
			if err != nil {
				return err
			}
			return found.print(cmd, c.Output)
		}),
	}
	c.AllProjects = true
	c.AddFlags(cmd)
	cmd.Flag("project").Usage = "check only the project with this `name`; defaults to all projects that the key can read (env REMIT_PROJECT)"
	cmd.Flags().StringSliceVar(&skipped, "skip", nil, "leave out the `check` with this name, once you have reviewed its findings; repeatable")
	return cmd
}

func describeChecks() string {
	lines := cli.Map(checks, func(c check) string { return fmt.Sprintf("  %-14s %s", c.name, c.summary) })
	return strings.Join(lines, "\n")
}

func checksWithout(skipped []string) ([]check, error) {
	names := cli.Map(checks, func(c check) string { return c.name })
	for _, name := range skipped {
		if !slices.Contains(names, name) {
			return nil, cli.Usagef("--skip: unknown check %q: expected one of %s", name, strings.Join(names, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(checks), func(c check) bool { return slices.Contains(skipped, c.name) }), nil
}

// projectsOf returns the project of --project or of the key, or else all projects of the organisation.
func projectsOf(ctx context.Context, c *api.Connection, client organisationv1.OrganisationServiceClient) ([]string, error) {
	if c.Project != "" {
		return []string{c.Project}, nil
	}
	me, err := client.WhoAmI(ctx, &organisationv1.WhoAmIRequest{Pagination: api.Page(1)})
	if err != nil {
		return nil, err
	}
	if me.GetProjectName() != api.AdminProject {
		return []string{me.GetProjectName()}, nil
	}
	all, err := api.Collect(ctx, api.All(), client.GetProjectsForOrganisation, &organisationv1.GetProjectsForOrganisationRequest{})
	if api.IsDenied(err) {
		return nil, cli.SetHint(err, "this key cannot list projects, so name one with --project")
	}
	if err != nil {
		return nil, err
	}
	names := cli.Map(all.GetProjects(), (*organisationv1.Project).GetName)
	return slices.DeleteFunc(names, func(name string) bool { return name == api.AdminProject }), nil
}

// runChecks fails if the key may run none of the checks, because an empty report would then look like a clean one.
func runChecks(ctx context.Context, c *api.Connection, chosen []check, projects []string) (report, error) {
	all := report{Findings: []finding{}, Denied: []deniedCheck{}}
	var denial error
	for _, project := range projects {
		for _, one := range chosen {
			found, err := one.find(ctx, c, project)
			if api.IsDenied(err) {
				denial = err
				all.Denied = append(all.Denied, deniedCheck{Project: project, Check: one.name, Error: err.Error()})
				continue
			}
			if err != nil {
				return report{}, err
			}
			for _, f := range found {
				f.Project = project
				f.Check = one.name
				all.Findings = append(all.Findings, f)
			}
		}
	}
	if len(all.Denied) == len(projects)*len(chosen) {
		return all, denial
	}
	return all, nil
}
