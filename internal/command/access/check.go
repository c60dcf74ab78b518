package access

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// NewCheckCommand returns the command that asks whether a principal may do something.
func NewCheckCommand(c *api.Connection) *cobra.Command {
	var (
		asked   question
		fresh   api.Freshness
		on      []string
		explain bool
		details bool
		// expected is what another system answered; empty if the caller does not say.
		expected expectation
	)
	cmd := &cobra.Command{
		Use:        "check PRINCIPAL PERMISSION...",
		Short:      "Check whether a principal has a permission on a resource",
		SuggestFor: []string{"why", "explain"},
		Long: `Checks whether a principal has all the given permissions on all the given resources. If the check is
denied, the missing permissions are printed.

By default, the node reads from its own memory, which can briefly lag behind the latest writes.
--consistent contacts the leader, so the check sees every earlier write. --at-least takes the
revision token of a write, and waits only if the node has not applied that write yet.

Use --everyone instead of PRINCIPAL to check an anonymous user, who has only what was granted to
everyone.

--group adds group memberships that remit does not store, such as groups from your identity
provider.` + checkflags.Text + checkflags.ParentText + checkflags.RowText + `

--explain shows which grants allow the check or, if it is denied, the one cause of that. --details
adds every requirement and the closest matching grants. Both take one permission and one resource,
and require permission to read grants, which the viewer admin role has.

--expected reports the decision of another system, for comparison during a migration. It does not
affect the result. Use remit mismatches to list the disagreements.

The exit code is 0 if the check is allowed, 1 if it is denied, and 2 on error.`,
		Example: `  remit check usr_123 document.read --on /project/456/documents/789
  remit check usr_123 document.read document.write --on /project/456 --on /project/457
  remit check usr_123 document.read --on /project/456 --explain
  remit check usr_123 document.read --on /project/456 --consistent
  remit check anna document.read --on /ws/1/doc/7 --parent /ws/1/folder/3
  remit check user:7 issue.read --on /ws/1/issue/123 --row team_id=4 --row reporter_id= --explain
  remit check --everyone document.read --on /public/1
  remit check anna invoice.pay --on /invoices/7 --as agent:invoices --value amount=300
  remit check usr_123 document.read --on /project/456 && echo "come in"`,
		Args: asked.args(cli.MinArgs, "PERMISSION"),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			permissions := asked.take(args)
			principal, everyone, acting := asked.who()
			if len(on) == 0 {
				return cli.Usagef("--on is required: specify a resource")
			}
			resources := make([]string, len(on))
			for i, path := range on {
				if path == "" {
					return cli.Usagef("--on must not be empty: specify a resource")
				}
				resources[i] = c.Resource(path)
			}
			for _, name := range permissions {
				if strings.Contains(name, ",") {
					return cli.Usagef("permission %q contains a comma: separate permissions with spaces", name)
				}
			}
			if asked.Row.IsGiven() && len(on) > 1 {
				return cli.Usagef("--row describes one resource: specify --on once")
			}
			if err := asked.Row.Bind(c, cmd, fresh, resources[0], &asked.Parents, &asked.Values); err != nil {
				return err
			}
			if explain || details {
				if len(permissions) > 1 || len(on) > 1 {
					return cli.Usagef("--explain takes exactly one permission and one resource")
				}
				if expected.answer != nil {
					return cli.Usagef("--explain cannot be combined with --expected")
				}
				return explainCheck(c, cmd, &asked, &accessv1.ExplainRequest{
					PrincipalId: principal, Everyone: everyone, Acting: acting, Groups: asked.Groups, Values: asked.Values, Parents: asked.Parents,
					Permission: permissions[0], ResourceUri: resources[0], Consistency: fresh.Consistency, Token: fresh.Token,
				}, details)
			}
			request := &permissionsv1.CheckPermissionRequest{
				ProjectName:  c.Project,
				PrincipalId:  principal,
				Everyone:     everyone,
				Acting:       acting,
				Values:       asked.Values,
				Parents:      asked.Parents,
				Permissions:  permissions,
				ResourceUris: resources,
				Consistency:  fresh.Consistency,
				Token:        fresh.Token,
				Expected:     expected.answer,
			}
			var decision *permissionsv1.CheckPermissionResponse
			if len(asked.Groups) > 0 && len(permissions)*len(on) > 1 && expected.answer != nil && !*expected.answer {
				return cli.Usagef("--expected denied with --group takes exactly one permission and one resource")
			}
			var err error
			if len(asked.Groups) == 0 {
				decision, err = client.Check(cmd.Context(), request)
			} else {
				decision, err = checkInGroups(c, cmd, asked.Groups, request)
			}
			if err != nil {
				return err
			}
			err = c.Say(cmd, decision, "%s", describe(decision))
			if err != nil || decision.GetPassed() {
				return err
			}
			if c.Output != cli.AsJSON {
				hintAtTypes(c, cmd, &asked, decision)
				hintAtNames(c, cmd, &asked, decision)
			}
			return cli.ErrDenied
		}),
	}
	c.AddFlags(cmd)
	asked.addFlags(c, cmd, "check an anonymous user instead of PRINCIPAL")
	asked.Row.AddFlag(c, cmd)
	cmd.Flags().StringArrayVar(&on, "on", nil, "`resource` to check, such as /project/456/documents/789; can be repeated")
	cmd.Flags().BoolVar(&explain, "explain", false, "show the grants that allow the check, or the cause of its denial")
	cmd.Flags().BoolVar(&details, "details", false, "like --explain, with the full explanation of a denial")
	cmd.Flags().Var(&expected, "expected", "`decision` of another system to compare with: allowed or denied")
	fresh.AddFlags(cmd)
	c.AddAllowStaleFlag(cmd)
	return cmd
}

// expectation is the value of a flag: the answer of another system.
type expectation struct{ answer *bool }

func (e *expectation) String() string { return "" }

func (e *expectation) Type() string { return "answer" }

func (e *expectation) Set(text string) error {
	if text != "allowed" && text != "denied" {
		return errors.New("must be allowed or denied")
	}
	e.answer = new(text == "allowed")
	return nil
}

// describe says a decision in one line. If it is a denial, a line for each resource says what
// is missing there.
func describe(decision *permissionsv1.CheckPermissionResponse) string {
	text := word(decision.GetPassed())
	for _, m := range decision.GetMissingPermissions() {
		text += fmt.Sprintf("\nmissing on %s: %s", cli.Name(m.GetResourceUri()), cli.NameList(m.GetMissingPermissions()))
	}
	return text
}

// hintAtTypes says on stderr what in a denied check does not fit the resource types, and what else the denial depends on.
func hintAtTypes(c *api.Connection, cmd *cobra.Command, asked *question, decision *permissionsv1.CheckPermissionResponse) {
	types, denied := asked.Row.Peek(c, cmd), decision.GetMissingPermissions()
	for _, m := range denied[:min(len(denied), maxHintedNames)] {
		namecheck.WarnOfMisfit(cmd, types.Misfit(asked.Misfit(types, m.GetResourceUri())))
		omitted, what := m.GetOmitted(), "this"
		if len(asked.Groups) > 0 {
			omitted = asked.Omitted(types, m.GetResourceUri())
		}
		if len(denied) > 1 {
			what = "a check of " + cli.Name(m.GetResourceUri()) + " alone"
		}
		if d := asked.Row.Missing(c, cmd, m.GetResourceUri(), omitted); d.Exist() {
			cmd.PrintErrf("hint: %s %s\n", what, d)
		}
	}
}

// maxHintedNames is how many permissions a denied check looks up.
const maxHintedNames = 10

// mayBeMistyped is false if the node knows a principal, such as one whose last grant has expired.
func mayBeMistyped(c *api.Connection, cmd *cobra.Command, principal string, decision *permissionsv1.CheckPermissionResponse) bool {
	if !namecheck.IsUnknown(cmd.Context(), c, principal) { // which costs less than an explanation
		return false
	}
	denied := decision.GetMissingPermissions()
	if len(denied) == 0 || len(denied[0].GetMissingPermissions()) == 0 {
		return true
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	explained, _ := c.Access().Explain(ctx, &accessv1.ExplainRequest{
		ProjectName: c.Project, PrincipalId: principal, Permission: denied[0].GetMissingPermissions()[0], ResourceUri: denied[0].GetResourceUri(),
	})
	cause := explained.GetCause()
	return cause == nil || cause.Code == "UNKNOWN_PRINCIPAL" || len(explained.Denial.GetSimilarPrincipals()) > 0
}

// hintAtNames says on stderr if the names in a denied check are unknown: they may be
// mistyped. It says nothing about what the key may not see.
func hintAtNames(c *api.Connection, cmd *cobra.Command, asked *question, decision *permissionsv1.CheckPermissionResponse) {
	hint := func(format string, args ...any) {
		fmt.Fprintf(cmd.ErrOrStderr(), "hint: "+format+"\n", args...)
	}
	for _, principal := range []string{asked.principal, string(asked.Actor)} {
		if principal != "" && mayBeMistyped(c, cmd, principal, decision) && namecheck.HintIfUnknown(c, cmd, principal) {
			if text := mistakenForID(c, cmd, principal); text != "" {
				hint("%s", text)
			}
		}
	}
	for _, link := range asked.Parents {
		if strings.Contains(link.ParentUri, ",/") {
			hint("%s is treated as one parent: repeat --parent to supply several", cli.Name(link.ParentUri))
		}
	}
	var missing []string
	for _, m := range decision.GetMissingPermissions() {
		if strings.Contains(m.GetResourceUri(), ",/") {
			hint("%s is treated as one resource: repeat --on to check several", cli.Name(m.GetResourceUri()))
		}
		missing = append(missing, m.GetMissingPermissions()...)
	}
	missing = cli.Distinct(missing)
	hintAtPermissions(c, cmd, missing[:min(len(missing), maxHintedNames)]...)
}
