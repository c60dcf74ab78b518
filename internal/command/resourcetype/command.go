// Package resourcetype has the commands that show a project's resource types, report what does not fit them, and enforce them.
package resourcetype

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// NewCommand returns remit type.
func NewCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "type",
		SuggestFor: []string{"types", "schema"},
		Short:      "Show and enforce resource types",
		Long: `A resource type describes the path of a resource, and the parents and values that a check of it sends.
Declare types in a policy file, and ship them with remit deploy. They never allow anything.

A project that enforces its types rejects the paths, links, conditions and values that do not fit them.
A new project does so by default. One that is in use can only report them at first, until you have fixed them.`,
		Example: `  remit type list
  remit type errors
  remit type enforce`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd, newListCommand(c), newShowCommand(c), newErrorsCommand(c), newEnforceCommand(c), newReportCommand(c))
}

const declareTypes = "declare them in the types section of a policy file, and run remit deploy"

// withTypes runs a command with the project's types.
func withTypes(c *api.Connection, fresh *api.Freshness, run func(cmd *cobra.Command, types api.Types, args []string) error) func(*cobra.Command, []string) error {
	return api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, _ accessv1.AccessServiceClient, args []string) error {
		types, err := c.ReadTypes(cmd.Context(), *fresh)
		if err != nil {
			return err
		}
		return run(cmd, types, args)
	}))
}

func noTypes(c *api.Connection) error {
	return &cli.Failure{Message: "project " + c.Project + " has no resource types", Hint: declareTypes}
}
