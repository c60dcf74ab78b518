package role

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// rulesText explains the flags of a ruleChange.
const rulesText = `

--add-requirement adds what a principal needs besides a grant, whichever role that comes from:

  issue.read                             another permission
  'plan.insights on /ws/*'               one on the path above the resource that matches
  'mfa = true'                           conditions, as a role has them
  '(public = true) or issue.read_all'    any of these, with conditions in parentheses

--remove-requirement lifts that restriction. To change a requirement, pass both flags. In a terminal,
the command shows whose access would change and asks for confirmation.

A scoped role cannot list a --reserved permission, and a tenant's key cannot grant or revoke it
directly. A tenant can hand it out only through a role that is --tenant-grantable.`

// requirements are the values of a flag.
type requirements []*permissionsv1.Requirement

func (r *requirements) String() string { return strings.Join(cli.Map(*r, requirementWords), ", ") }

// Type is that of the flags of pflag that can be repeated.
func (r *requirements) Type() string { return "stringArray" }

func (r *requirements) Set(text string) error { return r.add(conditions.ParseRequirement(text)) }

// storedRequirements are the values of a flag that names what a permission has.
type storedRequirements struct{ *requirements }

func (r storedRequirements) Set(text string) error {
	return r.add(conditions.ParseStoredRequirement(text))
}

func (r *requirements) add(one conditions.Requirement, err error) error {
	if err != nil {
		return err
	}
	*r = append(*r, one.Message())
	return nil
}

func (r *requirements) has(wanted *permissionsv1.Requirement) bool {
	return slices.ContainsFunc(*r, func(other *permissionsv1.Requirement) bool {
		return other.GetPermission() == wanted.GetPermission() && other.GetOn() == wanted.GetOn()
	})
}

func requirementWords(r *permissionsv1.Requirement) string {
	if r.GetOn() == "" {
		return cli.Printable(r.GetPermission())
	}
	return r.GetPermission() + " on " + cli.Name(r.GetOn())
}

// A ruleChange is what the flags say about a permission's requirements, and whether it is reserved.
type ruleChange struct {
	add, remove requirements
	reserved    bool
	confirm     cli.Confirmation
}

func (r *ruleChange) addFlags(cmd *cobra.Command) {
	cmd.Flags().Var(&r.add, "add-requirement", "`requirement` to add, such as 'mfa = true' or 'plan.insights on /ws/*'; can be repeated")
	cmd.Flags().Var(storedRequirements{&r.remove}, "remove-requirement", "`requirement` to remove; can be repeated")
	cmd.Flags().BoolVar(&r.reserved, "reserved", false, "reserve the permission, so that tenants cannot put it in their own roles or grant it directly")
	r.confirm.Verb = "change"
	r.confirm.AddFlag(cmd)
}

func (r *ruleChange) isGiven(cmd *cobra.Command) bool {
	return len(r.add)+len(r.remove) > 0 || cmd.Flags().Changed("reserved")
}

func (r *ruleChange) lifts() bool {
	return slices.ContainsFunc(r.remove, func(removed *permissionsv1.Requirement) bool { return !conditions.Follows(removed, r.add...) })
}

// warnOfLifted warns of the restrictions that the change lifts from a permission. It fails for a requirement that the permission does not
// have, which the node would ignore.
func (r *ruleChange) warnOfLifted(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string) error {
	if i := slices.IndexFunc(r.add, r.remove.has); i >= 0 {
		return cli.Usagef("%q is in both --add-requirement and --remove-requirement", requirementWords(r.add[i]))
	}
	unreserves := cmd.Flags().Changed("reserved") && !r.reserved
	if len(r.remove) == 0 && !unreserves {
		return nil
	}
	present, err := currentPermission(c, cmd, client, name, false)
	if _, err := cli.Exists(err); err != nil {
		return api.ExplainLook(err, "lifting a restriction first reads the permission, which requires permission.get")
	}
	has := requirements(present.GetRequirements())
	for _, removed := range r.remove {
		if _, isID := fsm.ParseID(removed.GetPermission()); isID || has.has(removed) {
			continue
		}
		others := "it has none"
		if len(has) > 0 {
			others = "it requires " + has.String()
		}
		return fmt.Errorf("permission %q has no requirement %q: %s", name, requirementWords(removed), others)
	}
	if r.lifts() {
		cmd.PrintErrf("note: this lifts a restriction: %s will no longer require %s\n", cli.Name(name), &r.remove)
	}
	if unreserves && present.GetReserved() {
		cmd.PrintErrf("note: this lifts a restriction: tenants will be able to put %s in their own roles, and to grant it\n", cli.Name(name))
	}
	return nil
}

// apply changes the rules of a permission in one transaction with some earlier changes, after which it has this name. It prints the
// permission. readAt is the token of the read on which the earlier changes are based, if there was one.
func (r *ruleChange) apply(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, preview *api.Preview, name, readAt string,
	earlier ...*changesv1.Change,
) error {
	request := &accessv1.UpdatePermissionRulesRequest{Permission: name, AddRequirements: r.add, RemoveRequirements: r.remove}
	if cmd.Flags().Changed("reserved") {
		request.Reserved = &r.reserved
	}
	changes := append(slices.Clip(earlier), &changesv1.Change{Change: &changesv1.Change_UpdatePermissionRules{UpdatePermissionRules: request}})
	namecheck.WarnOfMisfits(c, cmd, changes...)
	preview.Lifts = r.lifts()
	if done, err := preview.Confirm(c, cmd, &r.confirm, changes...); done || err != nil {
		return err
	}
	applied, err := c.Together(cmd, api.IfUnchanged(readAt, changes...)...)
	if err != nil {
		return err
	}
	defer preview.HintAtUndo(c, cmd, applied.GetToken())
	result := api.LastResult(applied).GetUpdatePermissionRules()
	for _, warning := range result.GetWarnings() {
		cmd.PrintErrln("warning: " + cli.Printable(warning))
	}
	p := result.GetPermission()
	if p == nil {
		return printPermissionAt(c, cmd, client, name, applied.GetToken())
	}
	updated := &permissionsv1.UpdatePermissionResponse{ // so that the JSON has the same fields with and without these flags
		Id: p.GetId(), OrganisationId: p.GetOrganisationId(), Name: p.GetName(), Description: p.GetDescription(), ProjectName: p.GetProjectName(),
		Sensitive: p.Sensitive, Requirements: p.GetRequirements(), Reserved: p.Reserved, Token: applied.GetToken(),
	}
	return c.Print(cmd, updated, func() error { return printPermission(cmd, updated) })
}
