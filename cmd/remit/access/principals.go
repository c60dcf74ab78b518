package access

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// NewPrincipalsCommand returns the command that lists the principals that have grants.
func NewPrincipalsCommand(c *api.Connection) *cobra.Command {
	list := api.Listing{Searched: "principal ID"}
	cmd := &cobra.Command{
		Use:   "principals",
		Short: "List principals that have grants",
		Long:  "Lists all principals that have at least one grant in the project.",
		Example: `  remit principals
  remit principals --search service:
  remit principals --limit 1000 -o json`,
		Args: cli.ExactArgs(),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, _ []string) error {
			request := &permissionsv1.ListPrincipalsRequest{ProjectName: c.Project}
			return api.List(c, cmd, &list, client.ListPrincipals, request, api.Principals(
				"No grants yet. Create one: "+c.Command("grant", []string{"usr_123"}, "--role", "document_editor", "--on", "/project/456")))
		}),
	}
	c.AddFlags(cmd)
	list.AddFlags(cmd)
	return cmd
}
