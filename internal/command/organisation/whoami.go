package organisation

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"

	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// NewWhoAmICommand returns the command that shows the key of the caller.
func NewWhoAmICommand(c *api.Connection) *cobra.Command {
	var (
		fresh api.Freshness
		part  api.Paging
	)
	cmd := &cobra.Command{
		Use:   "whoami",
		Short: "Show your identity and admin permissions",
		Long: `Shows the API key that you are using, its kind, and its admin permissions. Any key can run this
command. If you have signed in with remit login, it shows your user and groups.`,
		Example: `  remit whoami
  remit whoami -o json
  remit whoami --key "$CI_KEY"`,
		Args: cli.ExactArgs(),
		RunE: c.RunOrganisation(func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, _ []string) error {
			var me *organisationv1.WhoAmIResponse
			pagination, err := part.Each(func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
				answer, err := client.WhoAmI(cmd.Context(), &organisationv1.WhoAmIRequest{
					Pagination:  page,
					Consistency: fresh.OfOrganisation(),
					Token:       fresh.Token,
				})
				rows := len(answer.GetAssignments())
				if me != nil && answer != nil {
					answer.Assignments = append(me.Assignments, answer.Assignments...)
				}
				me = answer
				return rows, answer.GetPagination(), err
			})
			if err != nil {
				return err
			}
			me.Pagination = pagination
			return c.Print(cmd, me, func() error { return printCaller(cmd, me) })
		}),
	}
	c.AddNodeFlags(cmd)
	part.AddFlags(cmd)
	fresh.AddFlags(cmd)
	return cmd
}

// reaches says for each kind of key where it works.
var reaches = map[string]string{
	projectKey:      "project key, for project %s only",
	organisationKey: "organisation key, for all projects of the organisation",
	clusterKey:      "cluster key, for the cluster and all projects of the organisation",
	backupKey:       "backup key, for taking snapshots and verifying the cluster",
}

// printCaller prints which key or person calls, and then what it was granted.
func printCaller(cmd *cobra.Command, me *organisationv1.WhoAmIResponse) error {
	kind := kindOf(&organisationv1.APIKey{ProjectName: me.GetProjectName(), Operator: me.GetOperator(), Backup: new(me.GetApiKey().GetBackup())})
	reach := reaches[kind]
	if kind == projectKey {
		reach = fmt.Sprintf(reach, me.GetProjectName())
	}
	organisation := cli.Line("Organisation", fmt.Sprintf("%s (%s)", cli.Name(me.GetOrganisation().GetName()), me.GetOrganisation().GetId()))
	fields := []cli.Field{
		cli.Named("Key", me.GetApiKey().GetName()),
		cli.Line("Kind", reach),
		cli.Line("State", stateOf(me.GetApiKey())),
		cli.Optional("Can do", cli.Printable(me.GetApiKey().GetCapabilities().GetSummary())),
		cli.Line("Principal", me.GetPrincipal()),
		organisation,
		cli.OptionalNamed("Actor", me.GetApiKey().GetActorId()),
		cli.Optional("Until", cli.Until(me.GetApiKey().GetUntil())),
	}
	nothing := "This key has no admin permissions. Use remit admin grant to add some."
	if kind == backupKey {
		nothing = "A backup key has no admin permissions."
	}
	if person := me.GetPerson(); person != nil {
		fields = []cli.Field{
			cli.Named("Person", person.GetName()), cli.Named("Provider", person.GetProvider()), cli.Named("Principal", me.GetPrincipal()),
			organisation, cli.GroupsOfPerson(person), cli.Line("Token expires", cli.Instant(person.GetUntil())),
		}
		nothing = "You have no admin permissions. An owner can grant them to you or one of your groups with remit admin grant."
		if len(me.GetRights()) > 0 { // the grants below are only the person's own
			fields = append(fields, cli.Line("Permissions", inLines(me.GetRights())...))
			nothing = "You have these admin permissions through your groups. remit admin grants GROUP shows where they apply."
		}
	}
	if err := cli.WriteFields(cmd.OutOrStdout(), fields...); err != nil {
		return err
	}
	if len(me.GetAssignments()) > 0 {
		fmt.Fprintln(cmd.OutOrStdout(), "\nAdmin permissions:")
	}
	return api.Table[*organisationv1.Assignment]{
		Header:  []string{"RESOURCE", "ROLES", "PERMISSIONS", "[UNTIL]"},
		Nothing: nothing,
		Row: func(a *organisationv1.Assignment) []string {
			return []string{cli.Cell(a.GetResourceUri()), cli.CellList(a.GetRoles()), strings.Join(a.GetPermissions(), ", "), cli.Until(a.GetUntil())}
		},
	}.Print(cmd, me.GetAssignments())
}

// inLines puts a few names into each line.
func inLines(names []string) (lines []string) {
	for some := range slices.Chunk(names, 4) {
		lines = append(lines, strings.Join(some, ", "))
	}
	return lines
}
