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
	"github.com/remit-io/remit/internal/client/namecheck"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// roleChange is what the flags of a role update say.
type roleChange struct {
	rename      string
	described   bool
	description string
	replacing   bool
	permissions cli.PermissionNames
	add, remove cli.PermissionNames

	addRoles, removeRoles           []string // that it includes
	addConditions, removeConditions []string
	tenantGrantable                 *bool // nil leaves it as it is
}

func newUpdateCommand(c *api.Connection) *cobra.Command {
	var (
		change    roleChange
		grantable bool
		scope     api.ScopeFlag
		preview   api.Preview
		confirm   = cli.Confirmation{Verb: "change"}
	)
	cmd := &cobra.Command{
		Use:   "update ROLE",
		Short: "Change a role's name, description, permissions or conditions",
		Long: `Updates a role. Anything that you omit is unchanged. --add-permission and --remove-permission change
individual permissions, while --permission replaces all of them. --add-role and --remove-role change
the included roles, and --add-if and --remove-if change the conditions. A renamed role stays in its
grants and keeps its scope. A permission that you name stays even if an included role loses it.

In a terminal, if any principals would lose access, the command shows how many and asks for
confirmation.

If somebody else updates the role at the same time, the command starts over from their version.`,
		Example: `  remit role update document_editor --add-permission document.share --remove-permission document.write
  remit role update document_editor --rename editor --description "Works on documents"
  remit role update document_owner --add-role document_editor
  remit role update editor --permission document.read
  remit role update reviewer --scope /ws/1 --rename approver
  remit role update refunder --remove-if 'amount <= 500' --add-if 'amount <= 800'`,
		Args: cli.ExactArgs("ROLE"),
		RunE: c.Run(api.RestartOnConflict(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) (err error) {
			change.described = cmd.Flags().Changed("description")
			change.replacing = cmd.Flags().Changed("permission")
			if cmd.Flags().Changed("tenant-grantable") {
				change.tenantGrantable = &grantable
			}
			if err := change.check(); err != nil {
				return err
			}
			if change.rename != "" {
				if change.rename, err = newName(c, cmd, client, args[0], change.rename, scope); err != nil {
					return err
				}
			}
			request := &permissionsv1.UpdateRoleRequest{
				ProjectName: c.Project,
				Id:          args[0],
				Name:        change.rename,
				Description: change.description,
				Permissions: change.permissions,
			}
			request.TenantGrantable = change.tenantGrantable
			var conditions []*changesv1.Change
			var readAt string
			present, err := currentRole(cmd.Context(), c, client, args[0])
			if err != nil && (change.keepsFields() || !api.IsDenied(err)) {
				return api.ExplainLook(err, "update first reads the role to preserve its other fields, which requires role.get; specify both --description and --permission to skip that read")
			}
			if change.keepsFields() || change.namesIncludedPermission(present) && !change.namesConditionalPermission(present) {
				readAt = present.GetToken()
				c.UsedOn = cmp.Or(present.GetScope(), "/") // an ID does not tell
				for _, role := range change.removeRoles {
					warnIfNotIncluded(cmd, present, role)
				}
				if err := change.keep(request, present); err != nil {
					return err
				}
				if change.changesConditions() {
					all, err := changedConditions(present, change.removeConditions, change.addConditions)
					if err != nil {
						return err
					}
					conditions = []*changesv1.Change{setConditions(present.GetId(), all)}
				}
			}
			if change.rename != "" {
				namecheck.WarnOfLookAlikes(c, cmd, "role", change.rename, args[0], rolesNamed(c, client, change.rename))
			}
			preview.Deed = changeOrRename("role", args[0], change.rename)
			changes := conditions
			if change.changesMore() {
				changes = append([]*changesv1.Change{{Change: &changesv1.Change_UpdateRole{UpdateRole: request}}}, conditions...)
			}
			namecheck.WarnOfMisfits(c, cmd, conditions...)
			if done, err := preview.Confirm(c, cmd, &confirm, changes...); done || err != nil {
				return err
			}
			sayLost := func(roleAnswer) {}
			if change.replacing {
				sayLost = watchLoss(c, cmd, client, request.Id)
			}
			var updated roleAnswer
			if readAt != "" {
				updated, err = makeTogether(c, cmd, client, request.Id, api.IfUnchanged(readAt, changes...))
			} else {
				updated, err = client.UpdateRole(cmd.Context(), request)
			}
			if err != nil {
				return err
			}
			if change.rename != "" {
				api.WarnIfUnscoped(c, cmd, "role", updated.GetName(), updated.GetScope())
			}
			for _, name := range change.permissions { // which can happen if the role was not read first
				if slices.Contains(updated.GetIncludedRoles().GetConditionalPermissions(), name) {
					cmd.PrintErrf("warning: %s still depends on the conditions of an included role: --add-permission makes it unconditional\n", name)
				}
				if slices.Contains(updated.GetIncludedRoles().GetPermissions(), name) {
					cmd.PrintErrf("warning: the role has %s only through an included role, and loses it if that role does\n", name)
				}
			}
			sayLost(updated)
			defer preview.HintAtUndo(c, cmd, updated.GetToken())
			return printRole(c, cmd, updated)
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	confirm.AddFlag(cmd)
	scope.AddForArgument(c, cmd, "role")
	cmd.Flags().StringVar(&change.rename, "rename", "", "new `name`")
	cmd.Flags().StringVar(&change.description, "description", "", "new description `text`")
	cmd.Flags().Var(&change.permissions, "permission", "`permission` for a list that replaces all current permissions; can be repeated")
	cmd.Flags().Var(&change.add, "add-permission", "`permission` to add; can be repeated")
	cmd.Flags().Var(&change.remove, "remove-permission", "`permission` to remove; can be repeated")
	cmd.Flags().StringArrayVar(&change.addRoles, "add-role", nil, "`role` to add to the included roles; can be repeated")
	cmd.Flags().StringArrayVar(&change.removeRoles, "remove-role", nil, "`role` to remove from the included roles; can be repeated")
	cmd.Flags().StringArrayVar(&change.addConditions, "add-if", nil, "`condition` to add, such as 'amount <= 500'; can be repeated")
	cmd.Flags().StringArrayVar(&change.removeConditions, "remove-if", nil, "`condition` to remove; can be repeated")
	cmd.Flags().BoolVar(&grantable, "tenant-grantable", false, "let tenants grant and include the role even if it has reserved permissions; =false ends that")
	return cmd
}

// newName returns the full name after a rename. A role keeps its scope, so the user can leave that out.
func newName(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, role, name string, scope api.ScopeFlag,
) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil // the node validates it
	}
	if scope == "" { // only the node knows whether the role's name contains a scope or just looks so
		present, err := currentRole(cmd.Context(), c, client, role)
		if _, err := cli.Exists(err); err != nil && !api.IsDenied(err) {
			return "", err
		}
		scope = api.ScopeFlag(present.GetScope())
	}
	return scope.Qualify(name)
}

func warnIfNotIncluded(cmd *cobra.Command, present *permissionsv1.GetRoleResponse, role string) {
	included := present.GetIncludedRoles().GetRoles()
	if slices.Contains(included, role) {
		return
	}
	warning := fmt.Sprintf("warning: role %s does not include role %s", cli.Name(present.GetName()), cli.Name(role))
	if meant := slices.DeleteFunc(slices.Clone(included), func(other string) bool { return api.LocalName(other) != role }); len(meant) > 0 {
		warning += "; " + api.DidYouMean(meant)
	}
	cmd.PrintErrln(warning)
}

func (r *roleChange) changesRoles() bool { return len(r.addRoles)+len(r.removeRoles) > 0 }

func (r *roleChange) changesConditions() bool {
	return len(r.addConditions)+len(r.removeConditions) > 0
}

// keepsFields reports whether the request has to repeat something that the role has now, because the call replaces it.
func (r *roleChange) keepsFields() bool {
	return !r.described || !r.replacing || r.changesRoles() || r.changesConditions()
}

// namesIncludedPermission reports whether the user may have named a permission that the role has only through included roles. Such a
// permission becomes the role's own only in a request that names those roles.
func (r *roleChange) namesIncludedPermission(present *permissionsv1.GetRoleResponse) bool {
	return r.mayName(present.GetIncludedRoles().GetPermissions()) || r.namesConditionalPermission(present)
}

// namesConditionalPermission is the same for one that the role has on conditions, which such a request would drop.
func (r *roleChange) namesConditionalPermission(present *permissionsv1.GetRoleResponse) bool {
	return r.mayName(present.GetIncludedRoles().GetConditionalPermissions())
}

func (r *roleChange) mayName(permissions []string) bool {
	return slices.ContainsFunc(slices.Concat(r.add, r.permissions), func(name string) bool {
		_, isID := fsm.ParseID(name)
		return slices.Contains(permissions, name) || isID && len(permissions) > 0
	})
}

// changesMore reports whether anything but the conditions changes.
func (r *roleChange) changesMore() bool {
	return r.replacing || len(r.add)+len(r.remove) > 0 || r.described || r.rename != "" || r.changesRoles() || r.tenantGrantable != nil
}

func (r *roleChange) check() error {
	stepwise := len(r.add) > 0 || len(r.remove) > 0
	if r.replacing && stepwise {
		return cli.Usagef("--permission replaces all permissions and cannot be combined with --add-permission or --remove-permission")
	}
	if !r.changesMore() && !r.changesConditions() {
		return cli.Usagef("nothing to change: specify --rename, --description, --permission, --add-permission, --remove-permission, --add-role, " +
			"--remove-role, --add-if, --remove-if or --tenant-grantable")
	}
	for _, name := range r.add {
		if slices.Contains(r.remove, name) {
			return cli.Usagef("permission %q is in both --add-permission and --remove-permission", name)
		}
	}
	return nil
}

// keep adds to the request what the change leaves as it is. It uses the ids of the role and its
// permissions, so a rename at the same moment does no harm.
func (r *roleChange) keep(request *permissionsv1.UpdateRoleRequest, present *permissionsv1.GetRoleResponse) error {
	request.Id = present.GetId()
	if !r.described {
		request.Description = present.GetDescription()
	}
	conditional := present.GetIncludedRoles().GetConditionalPermissions()
	inherited := present.GetIncludedRoles().GetPermissions()
	if r.changesRoles() || r.namesIncludedPermission(present) {
		kept := slices.DeleteFunc(present.GetIncludedRoles().GetRoles(), func(role string) bool { return slices.Contains(r.removeRoles, role) })
		request.IncludedRoles = &permissionsv1.IncludedRoles{Roles: append(kept, r.addRoles...), ListedAreDirect: new(true)}
	}
	if r.replacing {
		return nil
	}
	// These have both names and ids.
	kept, removed := map[string]bool{}, map[string]bool{}
	for _, p := range present.GetPermissions() {
		if slices.Contains(inherited, p.GetName()) { // it stays as long as the role includes the other one
			if slices.Contains(r.remove, p.GetName()) || slices.Contains(r.remove, p.GetId()) {
				return fmt.Errorf("role %q has %s only through included roles: %s", present.GetName(), p.GetName(), strings.Join(present.GetIncludedRoles().GetRoles(), ", "))
			}
			continue
		}
		if slices.Contains(r.remove, p.GetName()) || slices.Contains(r.remove, p.GetId()) {
			removed[p.GetName()], removed[p.GetId()] = true, true
			continue
		}
		kept[p.GetName()], kept[p.GetId()] = true, true
		request.Permissions = append(request.Permissions, p.GetId())
	}
	for _, name := range r.remove {
		if slices.Contains(conditional, name) {
			return fmt.Errorf("role %q has %s only through included roles: change those, or use --remove-role", present.GetName(), name)
		}
		if !removed[name] {
			return fmt.Errorf("role %q has no permission %q", present.GetName(), name)
		}
	}
	for _, name := range r.add {
		if !kept[name] {
			request.Permissions = append(request.Permissions, name)
		}
	}
	return nil
}
