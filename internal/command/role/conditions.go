package role

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/server/conditions"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// setConditions is the change that gives a role all of its conditions, which are in the stored form.
func setConditions(role string, stored []string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{
		Role: role, Conditions: conditions.FormatAll(stored), Always: len(stored) == 0,
	}}}
}

// quotedConditions returns those of a role as --if takes them.
func quotedConditions(role interface{ GetConditions() []string }) []string {
	return conditions.FormatAll(role.GetConditions())
}

// hasConditions reports whether there is a role of the name that has conditions. A key that may create roles may be unable to look.
func hasConditions(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string) bool {
	present, _ := currentRole(cmd.Context(), c, client, name)
	return present.GetName() == name && len(present.GetConditions()) > 0
}

// makeTogether makes the changes of a role in one transaction. It returns the role as it is then.
func makeTogether(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string, changes []*changesv1.Change,
) (roleAnswer, error) {
	applied, err := c.Together(cmd, changes...)
	if err != nil && changes[len(changes)-1].GetSetRoleConditions() != nil {
		return nil, explainConditions(err)
	} else if err != nil {
		return nil, err
	}
	switch last := api.LastResult(applied); {
	case last.GetCreateRole() != nil:
		return last.GetCreateRole(), nil
	case last.GetUpdateRole() != nil:
		return last.GetUpdateRole(), nil
	case last != nil:
		r := cmp.Or(last.GetSetRoleConditions().GetRole(), last.GetCreateScopedRole().GetRole())
		return &permissionsv1.GetRoleResponse{
			Id: r.GetId(), OrganisationId: r.GetOrganisationId(), Name: r.GetName(), Description: r.GetDescription(), Permissions: r.GetPermissions(),
			IncludedRoles: r.GetIncludedRoles(), Conditions: r.GetConditions(), Scope: api.Given(r.GetScope()), ProjectName: r.GetProjectName(),
			Token: applied.GetToken(),
		}, nil
	}
	// The first answer was lost, and the node knows no more than that it is done.
	return client.GetRole(cmd.Context(), &permissionsv1.GetRoleRequest{
		ProjectName: c.Project, Id: name, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: applied.GetToken(),
	})
}

// explainConditions says which right conditions take. Who may create a role may be unable to change it.
func explainConditions(err error) error {
	if api.IsDenied(err) && strings.Contains(err.Error(), "role.update") {
		return cli.AddHint(err, "setting conditions requires role.update, even for a new role; nothing was changed")
	}
	return err
}

// parseConditions reads the values of a flag, each of which can have several comparisons.
func parseConditions(flag string, texts []string) (all []string, err error) {
	for _, text := range texts {
		stored, err := conditions.ParseStrictly(text)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		all = append(all, stored...)
	}
	return all, nil
}

// changedConditions returns the conditions of a role without some, and with others. They can be written in several ways.
func changedConditions(role *permissionsv1.GetRoleResponse, remove, add []string) ([]string, error) {
	all := slices.Clone(role.GetConditions())
	for _, text := range remove {
		for _, stored := range asStored(text, all) {
			i := slices.Index(all, stored)
			if i < 0 {
				has := "it has none"
				if len(role.GetConditions()) > 0 {
					has = "it has " + cli.Conditions(role.GetConditions())
				}
				return nil, fmt.Errorf("role %q has no condition %q: %s", role.GetName(), text, has)
			}
			all = slices.Delete(all, i, i+1)
		}
	}
	add, err := parseConditions("add-if", add)
	for _, text := range add {
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all, err
}

// canonical returns one comparison as nodes store it. Other text stays as it is.
func canonical(text string) string {
	if c, err := fsm.ParseCondition(text); err == nil {
		return c.String()
	}
	return text
}

// asStored returns the conditions that a text names. One that was stored with "and" in its value is named as it is shown.
func asStored(text string, present []string) (all []string) {
	if whole := canonical(text); slices.Contains(present, whole) {
		return []string{whole}
	}
	comparisons, err := conditions.Parse(text)
	if err != nil {
		return []string{text}
	}
	for _, c := range comparisons {
		all = append(all, c.Text)
	}
	return all
}
