package access

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// NewPeopleCommand returns the command that lists who is in a tenant.
func NewPeopleCommand(c *api.Connection) *cobra.Command {
	var list api.Listing
	var request accessv1.ListPeopleRequest
	cmd := &cobra.Command{
		Use:   "people TENANT",
		Short: "List the people in a tenant, with their roles, teams and suspensions",
		Long: `Lists each principal once that has a grant in a tenant, or is in a group that is scoped or has a grant
there. TENANT is a path, or a display name that only one tenant has.

The list shows what is stored, so it includes suspended members, and grants whose conditions or
requirements are not met. It omits access through links and through grants above the tenant, which
remit who lists. A tenant's key sees neither display names nor the members of shared groups.`,
		Example: `  remit people /ws/1
  remit people Acme --search dana --prefix user:`,
		Args: cli.ExactArgs("TENANT"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) (err error) {
			if request.ResourceUri, err = findTenant(c, cmd, args[0]); err != nil {
				return err
			}
			request.ProjectName = c.Project
			all, err := api.Collect(cmd.Context(), &list, client.ListPeople, &request)
			if err != nil {
				return err
			}
			if all.GetPrincipalPrefix() != request.PrincipalPrefix {
				return api.ErrOlderNode
			}
			if all.NamesHidden {
				cmd.PrintErrln("note: you are not allowed to see or search display names.")
			}
			if all.HiddenGroups = cli.Distinct(all.HiddenGroups); len(all.HiddenGroups) > 0 {
				cmd.PrintErrln("note: you are not allowed to see the members of " + cli.NameList(all.HiddenGroups) + ", who may have access too.")
			}
			all.UnresolvedGroups = cli.Distinct(all.UnresolvedGroups)
			noteUnresolved(c, cmd, all.UnresolvedGroups)
			nothing := "Found no people in "
			if request.Search != "" || request.PrincipalPrefix != "" {
				nothing = "Found no match among the people in "
			}
			return api.Table[*accessv1.TenantPerson]{
				Header: []string{"PRINCIPAL", "[NAME]", "ACCESS", "[GROUPS]", "[STOPPED]"}, Nothing: nothing + cli.Name(request.ResourceUri) + ".",
				Row: personRow,
			}.Show(c, cmd, &list, all, all.People)
		}),
	}
	c.AddFlags(cmd)
	cmd.Flags().StringVar(&request.Search, "search", "", "list only the people whose ID or display name contains this `text`")
	cmd.Flags().StringVar(&request.PrincipalPrefix, "prefix", "", prefixUsage)
	list.AddFlags(cmd)
	return cmd
}

func findTenant(c *api.Connection, cmd *cobra.Command, text string) (path string, _ error) {
	if strings.HasPrefix(text, "/") {
		return text, nil
	}
	found, err := c.Access().Search(cmd.Context(), &accessv1.SearchRequest{ProjectName: c.Project, Search: text, TenantsOnly: true})
	switch paths := cli.Map(found.GetNamedResources(), (*accessv1.Resource).GetResourceUri); {
	case err != nil:
		return "", err
	case len(paths) == 0:
		return "", &cli.Failure{Message: "found no tenant with the display name " + cli.ShellWord(text), Hint: "use its path, such as /ws/1"}
	case len(paths) > 1 || found.More:
		return "", &cli.Failure{Message: "several tenants may have the display name " + cli.ShellWord(text), Hint: "use a path: " + cli.NameList(paths)}
	default:
		cmd.PrintErrf("note: %s is %s.\n", cli.ShellWord(text), cli.Name(paths[0]))
		return paths[0], nil
	}
}

func personRow(p *accessv1.TenantPerson) []string {
	access := cli.Map(p.Access, func(a *accessv1.TenantAccess) string {
		text := cli.Name(a.Role+a.Permission) + " on " + cli.Name(a.ResourceUri) + cli.AndUntil(a.Until)
		if a.Resources > 1 {
			text += fmt.Sprintf(" and %d more", a.Resources-1)
		}
		if a.Group != "" {
			text += " through " + cli.Name(a.Group)
		}
		return text
	})
	if p.Truncated {
		access = append(access, "…")
	}
	stopped := strings.Join(cli.Map(p.Stops, sources.StopExtent), "; ")
	if p.Suspended {
		stopped = "suspended"
	}
	return []string{
		cli.Cell(p.PrincipalId), nameCell(p.DisplayName), cmp.Or(strings.Join(access, "; "), "-"), strings.Join(cli.Map(p.Groups, cli.Name), ", "), stopped,
	}
}
