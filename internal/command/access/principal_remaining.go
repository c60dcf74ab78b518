package access

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

type finding = organisationv1.AccessFinding

func newPrincipalRemainingCommand(c *api.Connection) *cobra.Command {
	var on cli.Resource
	cmd := &cobra.Command{
		Use:        "remaining PRINCIPAL",
		SuggestFor: []string{"verify", "left", "access"},
		Short:      "Show whether a principal has any access left",
		Long: `Shows what a principal still has in all projects: grants, memberships, admin permissions, mapped
records and identity provider groups. The first line says whether any access remains. It says that
none does only if you are allowed to see everything. Grants to everyone are noted, but do not count.

--on limits the report to one resource of the project, such as a tenant. To report on an API key,
name it as key:ID or key:NAME.

The read includes every acknowledged write. Scripts can test the field verdict of -o json.`,
		Example: `  remit principal remaining anna
  remit principal remaining anna --on /ws/1
  remit principal remaining anna -o json`,
		Args: cli.ExactArgs("PRINCIPAL"),
		RunE: c.RunOrganisation(api.OfProject(c, func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, args []string) error {
			c.TenantFlag = "--on"
			principal, err := resolveKey(c, cmd, args[0])
			if err != nil {
				return err
			}
			request := remainingRequest(c, principal, string(on))
			report, err := client.GetRemainingAccess(cmd.Context(), request)
			if err != nil {
				return err
			}
			return c.Print(cmd, report, func() error {
				lines := []string{nodeText(report.GetSummary())}
				for _, f := range report.GetFindings() {
					lines = append(lines, "  "+nodeText(f.GetMessage()))
				}
				defer printRemedies(cmd, request, report.GetFindings())
				return cli.WriteLines(cmd, lines)
			})
		})),
	}
	cmd.Flags().Var(&on, "on", "report only the access on this resource and those below it")
	return cmd
}

// resolveKey returns the principal of the key that key:ID or key:NAME means. Other principals stay as they are.
func resolveKey(c *api.Connection, cmd *cobra.Command, principal string) (string, error) {
	name, isKey := strings.CutPrefix(principal, "key:")
	if !isKey {
		return principal, nil
	}
	if id, isID := fsm.ParseID(strings.ToLower(name)); isID { // the node finds it in any project
		return fsm.KeyPrincipal(id), nil
	}
	key, err := c.FindKey(cmd, name)
	if key == nil {
		return principal, err
	}
	return "key:" + key.Id, nil
}

func remainingRequest(c *api.Connection, principal, uri string) *organisationv1.GetRemainingAccessRequest {
	return &organisationv1.GetRemainingAccessRequest{
		ProjectName: c.Project, PrincipalId: principal, ResourceUri: uri, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	}
}

// noteRemaining says on stderr what a removal has left, or would leave. Scripts get only the warnings.
func noteRemaining(c *api.Connection, cmd *cobra.Command, client organisationv1.OrganisationServiceClient, principal, uri string, isDryRun bool) {
	isScript := c.Output == cli.AsJSON
	request := remainingRequest(c, principal, uri)
	report, err := client.GetRemainingAccess(cmd.Context(), request)
	if api.IsDenied(err) {
		if !isScript {
			cmd.PrintErrf("note: you are not allowed to see whether %s keeps other access\n", cli.Name(principal))
		}
		return
	}
	if err != nil {
		cmd.PrintErrf("warning: %s may keep other access, which could not be read: %v\n", cli.Name(principal), err)
		return
	}
	findings := slices.DeleteFunc(report.GetFindings(), func(f *finding) bool {
		wouldGo := isDryRun && f.GetRemovable() && f.GetProjectName() == c.Project
		return wouldGo || isScript && !isWarning(f)
	})
	for _, f := range findings {
		label := "note: "
		if isWarning(f) {
			label = "warning: "
		}
		cmd.PrintErrln(label + nodeText(f.GetMessage()))
	}
	printRemedies(cmd, request, findings)
	if !isDryRun && !isScript {
		cmd.PrintErrln(nodeText(report.GetSummary()))
	}
}

// isWarning is false for what a key can never see, which would make a warning of every removal with a project key.
func isWarning(f *finding) bool {
	return f.GetVerdict() != organisationv1.AccessVerdict_ACCESS_VERDICT_NONE && f.GetKind() != organisationv1.FindingKind_FINDING_KIND_HIDDEN
}

// printRemedies prints each remedy once. That of a removable finding is a command.
func printRemedies(cmd *cobra.Command, request *organisationv1.GetRemainingAccessRequest, findings []*finding) {
	var hints []string
	for _, f := range findings {
		hint := nodeText(f.GetRemedy())
		if f.GetRemovable() && isPerson(request.GetPrincipalId()) {
			flags := []string{"--project", f.GetProjectName()}
			if request.GetResourceUri() != "" {
				flags = append(flags, "--on", request.GetResourceUri())
			}
			hint = cli.Command("principal remove", []string{request.GetPrincipalId()}, flags...)
		}
		if hint != "" && !slices.Contains(hints, hint) {
			hints = append(hints, hint)
			cmd.PrintErrln("hint: " + hint)
		}
	}
}

// isPerson reports whether principal remove accepts a principal.
func isPerson(principal string) bool {
	return !fsm.IsGroup(principal) && !fsm.IsKeyPrincipal(principal)
}

// nodeText makes a sentence of the node safe for a terminal.
func nodeText(text string) string { return cli.Printable(cli.InShellWords(text)) }
