// Package role has the commands that define roles and permissions.
package role

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/client/namecheck"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// NewCommand returns the commands for roles.
func NewCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "role",
		Short: "Manage roles",
		Long: `A role is a set of permissions that you grant together. A change to a role immediately applies to
everyone who has it.

You can refer to a role by name or ID.

A scoped role belongs to a resource, such as one tenant, and can be granted only on or below it. Its
full name ends with its scope: reviewer@/ws/1. Use the full name, or the short one with --scope.`,
		Example: `  remit role create document_editor --permission document.read --permission document.write
  remit role update document_editor --add-permission document.share
  remit role create author --permission document.write --if 'author is principal'
  remit role create reviewer --scope /ws/1 --role document_editor
  remit role list`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd,
		newCreateCommand(c),
		NewGetCommand(c),
		newUpdateCommand(c),
		newDeleteCommand(c),
		NewListCommand(c))
}

// roleAnswer is an answer with one role.
type roleAnswer interface {
	proto.Message
	GetId() string
	GetName() string
	GetDescription() string
	GetPermissions() []*permissionsv1.Permission
	GetIncludedRoles() *permissionsv1.IncludedRoles
	GetConditions() []string
	GetTenantGrantable() bool
	GetScope() string
	GetProjectName() string
	GetToken() string
}

func printRole(c *api.Connection, cmd *cobra.Command, r roleAnswer) error {
	return c.Print(cmd, r, func() error {
		return cli.WriteFields(cmd.OutOrStdout(),
			cli.Named("Name", r.GetName()),
			cli.OptionalNamed("Scope", r.GetScope()),
			cli.Line("Description", r.GetDescription()),
			cli.Line("Permissions", cli.Names(r.GetPermissions())...),
			cli.OptionalNamed("Includes", r.GetIncludedRoles().GetRoles()...),
			cli.Optional("Conditional", r.GetIncludedRoles().GetConditionalPermissions()...),
			cli.Optional("Conditions", quotedConditions(r)...),
			tenantGrantableField(r),
			deploymentField(r),
			cli.Line("Project", r.GetProjectName()),
			cli.Line("ID", r.GetId()))
	})
}

func tenantGrantableField(r roleAnswer) cli.Field {
	text := ""
	if r.GetTenantGrantable() {
		text = "can grant it"
	}
	return cli.Optional("Tenants", text)
}

// deploymentField names the deployment that declares a role or permission. Only the responses to reads have it.
func deploymentField(response any) cli.Field {
	name := ""
	if read, hasField := response.(interface{ GetDeployment() string }); hasField {
		name = read.GetDeployment()
	}
	return cli.Optional("Deployment", name)
}

// currentRole reads a role with every earlier change.
func currentRole(ctx context.Context, c *api.Connection, client permissionsv1.PermissionsServiceClient, role string) (*permissionsv1.GetRoleResponse, error) {
	return client.GetRole(ctx, &permissionsv1.GetRoleRequest{ProjectName: c.Project, Id: role, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
}

func newCreateCommand(c *api.Connection) *cobra.Command {
	var (
		description string
		permissions cli.PermissionNames
		roles       []string
		conditions  []string
		replace     bool
		grantable   bool
		scope       api.ScopeFlag
		preview     api.Preview
		confirm     = cli.Confirmation{Verb: "replace"}
	)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a role",
		Long: `Creates a role from existing permissions. The command fails if the role already exists, unless you
use --replace. That replaces the role's description, permissions, included roles and conditions with
exactly those that you specify, and keeps its grants. In a terminal, if any principals would lose
access, the command shows how many and asks for confirmation.

A role that includes other roles has all their permissions, including any that are added later.
The conditions of an included role still apply to its permissions. A permission that you list with
--permission stays even if an included role loses it.

--if adds a condition: the role then applies only to checks whose values satisfy all of its
conditions. =, !=, in and "not in" compare with text, and <, <=, > and >= with a number or another
value, as in 'amount <= $limit'. "is" and "is not" compare with the principal or another value, as
in 'author is principal' or 'team is $owner'. "within" and "not within" compare with IP ranges. A
check that omits a value does not satisfy the conditions on it. Combine conditions with "and", or
repeat --if. There is no "or"; create one role for each alternative, and include them in another.

--scope creates a role that can be granted and included only on or below that resource. Its full
name is NAME@SCOPE, and its scope never changes. --role always takes full names, so a scoped role
can include unscoped ones.`,
		Example: `  remit role create document_editor --permission document.read --permission document.write
  remit role create document_owner --role document_editor --permission document.delete
  remit role create refunder --permission refund.create --if 'amount >= 0' --if 'amount <= 500'
  remit role create reviewer --scope /ws/1 --role document_editor --permission document.share
  remit role create auditor --description "Reads everything" --permission document.read -o json`,
		Args: cli.ExactArgs("NAME"),
		RunE: c.Run(api.RestartOnConflict(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			conditions, err := parseConditions("if", conditions)
			if err != nil {
				return err
			}
			var readAt string
			if !replace {
				if readAt, err = c.CurrentToken(cmd); err != nil {
					return err
				}
				if err := refuseExistingRole(c, cmd, client, args[0], scope != ""); err != nil {
					return err
				}
			}
			namecheck.WarnOfLookAlikes(c, cmd, "role", args[0], "", rolesNamed(c, client, args[0]))
			request := &permissionsv1.CreateRoleRequest{
				ProjectName: c.Project,
				Name:        args[0],
				Description: description,
				Permissions: permissions,
			}
			if grantable && scope != "" {
				return cli.Usagef("--tenant-grantable cannot be combined with --scope: set it on the standard role that the scoped one includes")
			}
			if replace || grantable {
				request.TenantGrantable = &grantable
			}
			if replace || len(roles) > 0 { // without it, an existing role keeps those that it includes
				request.IncludedRoles = &permissionsv1.IncludedRoles{Roles: roles, ListedAreDirect: new(true)}
			}
			preview.Deed = cli.CreateOrReplace(replace) + " role " + cli.Name(args[0])
			changes := []*changesv1.Change{creation(request, scope)}
			if len(conditions) > 0 || replace && hasConditions(c, cmd, client, args[0]) {
				changes = append(changes, setConditions(args[0], conditions))
			}
			namecheck.WarnOfMisfits(c, cmd, changes...)
			sayLost := func(roleAnswer) {}
			if replace {
				if done, err := preview.Confirm(c, cmd, &confirm, changes...); done || err != nil {
					return err
				}
				sayLost = watchLoss(c, cmd, client, args[0])
			} else if done, err := preview.Only(c, cmd, changes...); done || err != nil {
				return explainConditions(err)
			}
			report := func(created roleAnswer) error {
				api.WarnIfUnscoped(c, cmd, "role", created.GetName(), created.GetScope())
				sayLost(created)
				if replace && len(changes) == 1 && len(created.GetConditions()) > 0 { // the key could not look, or somebody just added them
					cmd.PrintErrf("warning: role %s still has conditions: remove them with remit role update --remove-if\n", cli.Name(args[0]))
				}
				defer preview.HintAtUndo(c, cmd, created.GetToken())
				return printRole(c, cmd, created)
			}
			if len(changes) > 1 || scope != "" || readAt != "" {
				created, err := makeTogether(c, cmd, client, args[0], api.IfUnchanged(readAt, changes...))
				if err != nil {
					return err
				}
				return report(created)
			}
			created, err := client.CreateRole(cmd.Context(), request)
			if err != nil {
				return err
			}
			return report(created)
		})),
	}
	scope.AddForArgument(c, cmd, "role")
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	confirm.AddFlag(cmd)
	cmd.Flags().StringVar(&description, "description", "", "`text` that describes the role")
	cmd.Flags().Var(&permissions, "permission", "`permission` to include; can be repeated")
	cmd.Flags().StringArrayVar(&roles, "role", nil, "`role` to include, by name or ID; can be repeated")
	cmd.Flags().StringArrayVar(&conditions, "if", nil, "`condition` that a check must satisfy, such as 'amount <= 500'; can be repeated")
	cmd.Flags().BoolVar(&grantable, "tenant-grantable", false, "let tenants grant and include the role even if it has reserved permissions")
	cmd.Flags().BoolVar(&replace, "replace", false, "if the role exists, replace its description, permissions, included roles and conditions")
	return cmd
}

// creation is the change that creates a role. A scoped role has its own kind of change.
func creation(r *permissionsv1.CreateRoleRequest, scope api.ScopeFlag) *changesv1.Change {
	if scope == "" {
		return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: r}}
	}
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
		Scope: string(scope), Name: api.LocalName(r.Name), Description: r.Description, Permissions: r.Permissions, IncludedRoles: r.IncludedRoles,
	}}}
}

// refuseExistingRole fails if there is a role of the name. If an unscoped one has the name of a scoped one, the node explains that.
func refuseExistingRole(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string, scoped bool,
) error {
	present, err := currentRole(cmd.Context(), c, client, name)
	found, err := cli.Exists(err)
	found = found && present.GetName() == name && (!scoped || present.GetScope() != "")
	if api.IsDenied(err) && scoped {
		found, err = catalogue.New(cmd.Context(), c.Node(), c.Project).Roles.IsInScope(name, err)
	}
	switch {
	case err != nil:
		return api.ExplainLook(err, "create first checks whether the role exists, which requires role.get; --replace skips that check")
	case found:
		return &cli.Failure{
			Message: fmt.Sprintf("role %q already exists", name),
			Hint:    c.Command("role update", []string{name}, "--add-permission", "X") + " adds to it; --replace replaces it, dropping any permissions and conditions that you omit",
		}
	}
	return nil
}

// watchLoss remembers what a role has, and returns what says on stderr which of it a change took away. It says nothing
// if it cannot look, and nothing with JSON, which is for scripts.
func watchLoss(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, role string,
) func(changed roleAnswer) {
	if c.Output == cli.AsJSON {
		return func(roleAnswer) {}
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	before, _ := currentRole(ctx, c, client, role)
	return func(changed roleAnswer) {
		var lost []string
		for _, name := range cli.Names(before.GetPermissions()) {
			if !slices.Contains(cli.Names(changed.GetPermissions()), name) {
				lost = append(lost, name)
			}
		}
		for _, name := range before.GetIncludedRoles().GetRoles() {
			if !slices.Contains(changed.GetIncludedRoles().GetRoles(), name) {
				lost = append(lost, "role "+cli.Name(name))
			}
		}
		for _, condition := range before.GetConditions() {
			if !slices.Contains(changed.GetConditions(), condition) {
				lost = append(lost, "the condition "+cli.ShellWord(condition))
			}
		}
		if len(lost) > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "removed from role %s: %s\n", cli.Name(changed.GetName()), strings.Join(lost, ", "))
		}
	}
}

// NewGetCommand returns the command that shows a role.
func NewGetCommand(c *api.Connection) *cobra.Command {
	var fresh api.Freshness
	cmd := &cobra.Command{
		Use:        "get ROLE",
		SuggestFor: []string{"show"},
		Short:      "Show a role and its permissions",
		Long:       "Shows a role with all of its permissions.",
		Example: `  remit role get document_editor
  remit role get reviewer --scope /ws/1
  remit role get 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 -o json`,
		Args: cli.ExactArgs("ROLE"),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			got, err := client.GetRole(cmd.Context(), &permissionsv1.GetRoleRequest{
				ProjectName: c.Project,
				Id:          args[0],
				Consistency: fresh.Consistency,
				Token:       fresh.Token,
			})
			if err != nil {
				return err
			}
			return printRole(c, cmd, got)
		}),
	}
	new(api.ScopeFlag).AddForArgument(c, cmd, "role")
	fresh.AddFlags(cmd)
	return cmd
}

func newDeleteCommand(c *api.Connection) *cobra.Command {
	cmd := newDeletion(c, "role", &cobra.Command{
		Use:   "delete ROLE",
		Short: "Delete a role and remove it from all grants",
		Long: `Deletes a role and immediately removes it from all grants. Deleting a role that does not exist is
not an error. If you later create a role with the same name, no one has it.

In a terminal, the command first shows how many grants are affected and some of their principals,
and asks for confirmation.`,
		Example: `  remit role delete document_editor
  remit role delete 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --yes`,
		Args: cli.ExactArgs("ROLE"),
	}, func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string) target {
		request := &permissionsv1.DeleteRoleRequest{ProjectName: c.Project, Id: name}
		return target{
			change: &changesv1.Change{Change: &changesv1.Change_DeleteRole{DeleteRole: request}},
			get: func(count bool) (grantCount, error) {
				return client.GetRole(cmd.Context(), &permissionsv1.GetRoleRequest{
					ProjectName: c.Project, Id: name, CountGrants: count, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
				})
			},
			holders: func(role grantCount) sample { return principalsWith(c, cmd, role.(*permissionsv1.GetRoleResponse)) },
			delete:  func() (deleted, error) { return client.DeleteRole(cmd.Context(), request) },
		}
	})
	new(api.ScopeFlag).AddForArgument(c, cmd, "role")
	return cmd
}

// rolesNamed searches the roles that could be taken for this one: those of its scope, or else the unscoped ones.
func rolesNamed(c *api.Connection, client permissionsv1.PermissionsServiceClient, name string) namecheck.NameSearch {
	return func(ctx context.Context, text string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		if scope := api.ScopeInName(name); scope != "" {
			answer, err := c.Access().ListScopedRoles(ctx, &accessv1.ListScopedRolesRequest{
				ProjectName: c.Project, Scope: scope, Search: &text, Pagination: page,
			})
			return cli.Names(answer.GetRoles()), answer.GetPagination(), err
		}
		answer, err := client.ListRoles(ctx, &permissionsv1.ListRolesRequest{ProjectName: c.Project, Search: &text, Pagination: page})
		return cli.Names(answer.GetRoles()), answer.GetPagination(), err
	}
}
