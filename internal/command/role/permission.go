package role

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// NewPermissionCommand returns the commands for permissions.
func NewPermissionCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "permission",
		Short: "Manage permissions",
		Long: `A permission is a single action that can be allowed, such as document.read. You can add permissions
to roles or grant them directly.`,
		Example: `  remit permission create document.read --description "Read documents"
  remit permission list --search document`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd,
		newPermissionCreateCommand(c),
		NewPermissionGetCommand(c),
		newPermissionUpdateCommand(c),
		newPermissionDeleteCommand(c),
		NewPermissionListCommand(c))
}

// permissionAnswer is an answer with one permission.
type permissionAnswer interface {
	GetId() string
	GetName() string
	GetDescription() string
	GetProjectName() string
	GetSensitive() bool
	GetRequirements() []*permissionsv1.Requirement
	GetReserved() bool
}

func printPermission[P permissionAnswer](cmd *cobra.Command, p P) error {
	return cli.WriteFields(cmd.OutOrStdout(),
		cli.Line("Name", p.GetName()),
		cli.Line("Description", p.GetDescription()),
		deploymentField(p),
		cli.Line("Project", p.GetProjectName()),
		cli.Line("ID", p.GetId()),
		cli.Optional("Sensitive", yesIf(p.GetSensitive())),
		cli.Optional("Reserved", yesIf(p.GetReserved())),
		cli.Optional("Requires", cli.Map(p.GetRequirements(), requirementWords)...))
}

// currentPermission reads a permission with every earlier change. Count asks how many grants have it.
func currentPermission(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string, count bool,
) (*permissionsv1.GetPermissionResponse, error) {
	return client.GetPermission(cmd.Context(), &permissionsv1.GetPermissionRequest{
		ProjectName: c.Project, Name: name, CountGrants: count, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
	})
}

// yesIf is a cell that is empty if it is not so.
func yesIf(so bool) string {
	if so {
		return "yes"
	}
	return ""
}

// sensitivity is the flag that says whether a permission is sensitive.
type sensitivity bool

func (s *sensitivity) addFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar((*bool)(s), "sensitive", false, "mark the permission as sensitive, so that the history flags grants of it as escalations")
}

// given is nil if the flag is not given: then nothing changes.
func (s *sensitivity) given(cmd *cobra.Command) *bool {
	if !cmd.Flags().Changed("sensitive") {
		return nil
	}
	return (*bool)(s)
}

func newPermissionCreateCommand(c *api.Connection) *cobra.Command {
	var (
		description, like string
		sensitive         sensitivity
		rules             ruleChange
		replace           bool
		preview           api.Preview
	)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a permission",
		Long: `Creates a permission. The command fails if the permission already exists, unless you use --replace,
which replaces its description and keeps its requirements.

A name starts with a letter or digit, followed by up to 255 letters, digits, periods, underscores,
colons and hyphens.` + likeText + rulesText,
		Example: `  remit permission create document.read --description "Read documents"
  remit permission create invoice.pay --sensitive -o json
  remit permission create issue.assign --like issue.edit --dry-run
  remit permission create plan.insights --reserved
  remit permission create insights.view --add-requirement 'plan.insights on /ws/*'`,
		Args: cli.ExactArgs("NAME"),
		RunE: c.Run(api.RestartOnConflict(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			if cmd.Flags().Changed("like") {
				namecheck.WarnOfLookAlikes(c, cmd, "permission", args[0], "", permissionsNamed(c, client))
				return split(c, cmd, client, &accessv1.SplitPermissionRequest{
					ProjectName: c.Project, Permission: like, NewName: args[0], Description: description, DryRun: preview.IsDryRun(),
				})
			}
			var readAt string
			if !replace {
				token, err := c.CurrentToken(cmd)
				if err != nil {
					return err
				}
				readAt = token
				_, err = currentPermission(c, cmd, client, args[0], false)
				if found, err := cli.Exists(err); err != nil {
					return api.ExplainLook(err, "create first checks whether the permission exists, which requires permission.get; --replace skips that check")
				} else if found {
					return &cli.Failure{
						Message: fmt.Sprintf("permission %q already exists", args[0]),
						Hint:    c.Command("permission update", args, "--description", "TEXT") + " changes it; --replace replaces it",
					}
				}
			}
			namecheck.WarnOfLookAlikes(c, cmd, "permission", args[0], "", permissionsNamed(c, client))
			request := &permissionsv1.CreatePermissionRequest{
				ProjectName: c.Project,
				Name:        args[0],
				Description: description,
				Sensitive:   sensitive.given(cmd),
			}
			preview.Deed = cli.CreateOrReplace(replace) + " permission " + cli.Name(args[0])
			change := &changesv1.Change{Change: &changesv1.Change_CreatePermission{CreatePermission: request}}
			if rules.isGiven(cmd) {
				if err := rules.warnOfLifted(c, cmd, client, args[0]); err != nil {
					return err
				}
				return rules.apply(c, cmd, client, &preview, args[0], readAt, change)
			}
			if done, err := preview.Only(c, cmd, change); done || err != nil {
				return err
			}
			if readAt != "" {
				return putIfUnchanged(c, cmd, client, args[0], readAt, change)
			}
			return api.Send(c, cmd, client.CreatePermission, request, printPermission)
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	sensitive.addFlag(cmd)
	rules.addFlags(cmd)
	cmd.Flags().StringVar(&description, "description", "", "`text` that describes what the permission allows")
	cmd.Flags().StringVar(&like, "like", "", "existing `permission` to split: everyone who has it also gets the new one")
	cmd.Flags().BoolVar(&replace, "replace", false, "if the permission exists, replace its description")
	return cmd
}

// NewPermissionGetCommand returns the command that shows a permission.
func NewPermissionGetCommand(c *api.Connection) *cobra.Command {
	var fresh api.Freshness
	cmd := &cobra.Command{
		Use:        "get NAME",
		SuggestFor: []string{"show"},
		Short:      "Show a permission",
		Long:       "Shows a permission with its description, ID and requirements.",
		Example: `  remit permission get document.read
  remit permission get document.read -o json --consistent`,
		Args: cli.ExactArgs("NAME"),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			request := &permissionsv1.GetPermissionRequest{ProjectName: c.Project, Name: args[0], Consistency: fresh.Consistency, Token: fresh.Token}
			err := api.Send(c, cmd, client.GetPermission, request, printPermission)
			if reason.Of(err) == "PERMISSION_NOT_FOUND" {
				if s := unfinishedSplit(c, cmd, client); s.GetName() == args[0] {
					warnOfSplit(c, cmd, s)
				}
			}
			return err
		}),
	}
	fresh.AddFlags(cmd)
	return cmd
}

func newPermissionUpdateCommand(c *api.Connection) *cobra.Command {
	var (
		rename, description string
		sensitive           sensitivity
		rules               ruleChange
		preview             api.Preview
	)
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change a permission's name, description or requirements",
		Long: `Changes a permission's name, description or requirements, or whether it is sensitive or reserved.
The changes are atomic, and anything that you omit is unchanged. A renamed permission stays in its
roles, grants, requirements and stops.` + rulesText,
		Example: `  remit permission update document.read --rename doc.read
  remit permission update doc.read --description "Read documents of any kind"
  remit permission update doc.read --description ""
  remit permission update doc.read --sensitive=false
  remit permission update issue.read --add-requirement issue.visible
  remit permission update insights.view --remove-requirement 'plan.insights on /ws/*' --dry-run`,
		Args: cli.ExactArgs("NAME"),
		RunE: c.Run(api.RestartOnConflict(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			described := cmd.Flags().Changed("description")
			changesMore := described || rename != "" || sensitive.given(cmd) != nil
			if !changesMore && !rules.isGiven(cmd) {
				return cli.Usagef("nothing to change: specify --rename, --description, --sensitive, --reserved, --add-requirement or --remove-requirement")
			}
			if err := rules.warnOfLifted(c, cmd, client, args[0]); err != nil {
				return err
			}
			if preview.Deed = changeOrRename("permission", args[0], rename); !changesMore {
				return rules.apply(c, cmd, client, &preview, args[0], "")
			}
			var readAt string
			if !described {
				// The call replaces the description, so it has to be sent again.
				present, err := currentPermission(c, cmd, client, args[0], false)
				if err != nil {
					return api.ExplainLook(err, "update first reads the description to preserve it, which requires permission.get; --description skips that read")
				}
				description = present.GetDescription()
				readAt = present.GetToken()
			}
			if rename != "" {
				namecheck.WarnOfLookAlikes(c, cmd, "permission", rename, args[0], permissionsNamed(c, client))
			}
			request := &permissionsv1.UpdatePermissionRequest{
				ProjectName: c.Project,
				Name:        args[0],
				NewName:     rename,
				Description: description,
				Sensitive:   sensitive.given(cmd),
			}
			change := &changesv1.Change{Change: &changesv1.Change_UpdatePermission{UpdatePermission: request}}
			if rules.isGiven(cmd) {
				return rules.apply(c, cmd, client, &preview, cmp.Or(rename, args[0]), readAt, change)
			}
			if done, err := preview.Only(c, cmd, change); done || err != nil {
				return err
			}
			if readAt != "" {
				return putIfUnchanged(c, cmd, client, cmp.Or(rename, args[0]), readAt, change)
			}
			return api.Send(c, cmd, client.UpdatePermission, request, printPermission)
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	sensitive.addFlag(cmd)
	rules.addFlags(cmd)
	cmd.Flags().StringVar(&rename, "rename", "", "new `name`")
	cmd.Flags().StringVar(&description, "description", "", "new description `text`")
	return cmd
}

// putIfUnchanged creates or updates a permission, unless it has changed since a read. It prints the permission, which then has this name.
func putIfUnchanged(
	c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name, readAt string, change *changesv1.Change,
) error {
	applied, err := c.Together(cmd, api.UnchangedSince(readAt), change)
	if err != nil {
		return err
	}
	if created := api.LastResult(applied).GetCreatePermission(); created != nil {
		return c.Print(cmd, created, func() error { return printPermission(cmd, created) })
	}
	if updated := api.LastResult(applied).GetUpdatePermission(); updated != nil {
		return c.Print(cmd, updated, func() error { return printPermission(cmd, updated) })
	}
	return printPermissionAt(c, cmd, client, name, applied.GetToken())
}

// printPermissionAt reads and prints a permission after a retried transaction, whose response says only that it is done.
func printPermissionAt(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name, token string) error {
	return api.Send(c, cmd, client.GetPermission, &permissionsv1.GetPermissionRequest{
		ProjectName: c.Project, Name: name, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: token,
	}, printPermission)
}

// changeOrRename says what an update of a role or permission does.
func changeOrRename(kind, name, rename string) string {
	if rename != "" {
		return fmt.Sprintf("rename %s %s to %s", kind, cli.Name(name), cli.Name(rename))
	}
	return fmt.Sprintf("change %s %s", kind, cli.Name(name))
}

func newPermissionDeleteCommand(c *api.Connection) *cobra.Command {
	return newDeletion(c, "permission", &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a permission and remove it from all roles and grants",
		Long: `Deletes a permission and immediately removes it from all roles and grants. Deleting a permission
that does not exist is not an error. If you later create a permission with the same name, no one has
it. A permission that another one requires, or that a stop names, cannot be deleted. Deleting either
permission of an unfinished split cancels the split.

In a terminal, the command first shows which roles and how many grants contain the permission, and
asks for confirmation.`,
		Example: `  remit permission delete document.read
  remit permission delete document.read --yes -o json`,
		Args: cli.ExactArgs("NAME"),
	}, func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, name string) target {
		request := &permissionsv1.DeletePermissionRequest{ProjectName: c.Project, Name: name}
		return target{
			change:  &changesv1.Change{Change: &changesv1.Change_DeletePermission{DeletePermission: request}},
			get:     func(count bool) (grantCount, error) { return currentPermission(c, cmd, client, name, count) },
			holders: func(grantCount) sample { return rolesWith(c, cmd, client, name) },
			isSplit: func() bool { return unfinishedSplit(c, cmd, client).GetName() == name },
			delete:  func() (deleted, error) { return client.DeletePermission(cmd.Context(), request) },
		}
	})
}

// NewPermissionListCommand returns the command that lists permissions.
func NewPermissionListCommand(c *api.Connection) *cobra.Command {
	list := api.Listing{Searched: "permission name"}
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the permissions in a project",
		Long:  "Lists the permissions in a project, sorted by name, with their requirements.",
		Example: `  remit permission list
  remit permission list --search document
  remit permission list --limit 1000 -o json`,
		Args: cli.ExactArgs(),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, _ []string) error {
			request := &permissionsv1.ListPermissionsRequest{ProjectName: c.Project}
			var unfinished *permissionsv1.UnfinishedSplit
			page := func(ctx context.Context, r *permissionsv1.ListPermissionsRequest, o ...grpc.CallOption) (*permissionsv1.ListPermissionsResponse, error) {
				response, err := client.ListPermissions(ctx, r, o...)
				unfinished = response.GetUnfinishedSplit()
				return response, err
			}
			all, err := api.Collect(cmd.Context(), &list, page, request)
			if err != nil {
				return err
			}
			all.UnfinishedSplit = unfinished
			defer warnOfSplit(c, cmd, unfinished)
			return api.Table[*permissionsv1.Permission]{
				Header:  []string{"NAME", "DESCRIPTION", "[SENSITIVE]", "[RESERVED]", "[REQUIRES]", "[DEPLOYMENT]"},
				Nothing: "No permissions yet. Create one: " + c.Command("permission create", []string{"document.read"}),
				Row: func(p *permissionsv1.Permission) []string {
					requires := strings.Join(cli.Map(p.GetRequirements(), requirementWords), ", ")
					return []string{p.GetName(), p.GetDescription(), yesIf(p.GetSensitive()), yesIf(p.GetReserved()), requires, p.GetDeployment()}
				},
			}.Show(c, cmd, &list, all, all.GetPermissions())
		}),
	}
	list.AddFlags(cmd)
	return cmd
}

func permissionsNamed(c *api.Connection, client permissionsv1.PermissionsServiceClient) namecheck.NameSearch {
	return func(ctx context.Context, text string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		answer, err := client.ListPermissions(ctx, &permissionsv1.ListPermissionsRequest{ProjectName: c.Project, Search: &text, Pagination: page})
		return cli.Names(answer.GetPermissions()), answer.GetPagination(), err
	}
}
