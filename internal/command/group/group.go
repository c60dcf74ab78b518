// Package group has the commands for groups and their members.
package group

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/relay/owners"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// NewCommand returns the commands for groups.
func NewCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "group",
		SuggestFor: []string{"groups", "team"},
		Short:      "Manage groups and their members",
		Long: `A group is a principal that has members. Every member has the access that is granted to the group.
Groups can be nested.

Group names start with the prefix "group:", which is optional in these commands. When you grant to a
group, use the full name, such as group:engineering.

A scoped group belongs to a resource, such as one tenant, and can be granted access only on or below
it. Its full name ends with its scope: group:eng@/ws/1. Use the full name, or the short one with
--scope. Members are always specified by their full names.`,
		Example: `  remit group create engineering anna ben
  remit group add engineering carl
  remit group members engineering
  remit group create eng --scope /ws/1`,
	}
	c.AddFlags(cmd)
	return cli.CommandGroup(cmd,
		newCreateCommand(c), newGetCommand(c), newDeleteCommand(c), newListCommand(c), newMembersCommand(c), newAddCommand(c), newRemoveCommand(c))
}

func newCreateCommand(c *api.Connection) *cobra.Command {
	var (
		description string
		replace     bool
		scope       api.ScopeFlag
		preview     api.Preview
	)
	cmd := &cobra.Command{
		Use:   "create GROUP [MEMBER...]",
		Short: "Create a group, optionally with members",
		Long: `Creates a group. The command fails if the group already exists, unless you use --replace, which
replaces its description and keeps its members and grants.

--scope creates a group that can be granted access and nested only on or below that resource. Its
full name is group:GROUP@SCOPE, and its scope never changes.`,
		Example: `  remit group create engineering --description "Everybody who builds the product"
  remit group create support dora emil group:night-shift
  remit group create eng anna ben --scope /ws/1`,
		Args: cli.MinArgs("GROUP"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, api.RestartOnConflict(func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			name := cli.GroupName(args[0])
			add := c.Command("group add", []string{args[0], "MEMBER"})
			var readAt string
			if !replace {
				token, err := c.CurrentToken(cmd)
				if err != nil {
					return err
				}
				readAt = token
				present, err := client.GetGroup(cmd.Context(), &accessv1.GetGroupRequest{
					ProjectName: c.Project, Name: name, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
				})
				found, err := cli.Exists(err)
				isScoped := present.GetGroup().GetScope() != ""
				if api.IsDenied(err) && scope != "" {
					isScoped = true
					found, err = catalogue.New(cmd.Context(), c.Node(), c.Project).Groups.IsInScope(name, err)
				}
				if err != nil {
					return api.ExplainLook(err, "create first checks whether the group exists, which requires principal.assignment.list; --replace skips that check")
				} else if found && (scope == "" || isScoped) { // the node explains an unscoped one
					return &cli.Failure{
						Message: cli.Name(name) + " already exists",
						Hint:    add + " adds members; --replace replaces its description",
					}
				}
			}
			namecheck.WarnOfNewGroup(c, cmd, name)
			request := &accessv1.CreateGroupRequest{ProjectName: c.Project, Name: name, Description: description}
			preview.Deed = cli.CreateOrReplace(replace) + " " + cli.Name(name)
			if len(args) > 1 {
				preview.Deed += " with " + cli.Count(len(args)-1, "member")
			}
			change := creation(request, scope)
			namecheck.WarnOfMisfits(c, cmd, change)
			changes := append([]*changesv1.Change{change}, additions(name, args[1:], cli.End{})...)
			if done, err := preview.Only(c, cmd, changes...); done || err != nil {
				return err
			}
			if err := requireUnmapped(c, cmd, name, args[1:], owners.Owners.Has); err != nil {
				return err
			}
			created, err := create(c, cmd, client, name, readAt, change)
			if err != nil {
				return err
			}
			api.WarnIfUnscoped(c, cmd, "group", name, created.GetGroup().GetScope())
			if len(args) > 1 {
				added, err := addMembers(c, cmd, client, name, args[1:], cli.End{}, add+" adds the others")
				if err != nil {
					return fmt.Errorf("%s exists, but not all of these members were added: %w", cli.Name(name), err)
				}
				created.Token = added.Token
			}
			return c.Print(cmd, created, func() error {
				switch {
				case len(args) == 1:
					return printGroup(cmd, created.GetGroup())
				case replace:
					return printGroup(cmd, created.GetGroup(), cli.Named("Added", args[1:]...))
				}
				return printGroup(cmd, created.GetGroup(), cli.Named("Members", args[1:]...))
			})
		})),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	cmd.Flags().StringVar(&description, "description", "", "`text` that describes the group")
	cmd.Flags().BoolVar(&replace, "replace", false, "if the group exists, replace its description")
	scope.AddForArgument(c, cmd, "group")
	return cmd
}

// creation is the change that creates a group. A scoped group has its own kind of change.
func creation(r *accessv1.CreateGroupRequest, scope api.ScopeFlag) *changesv1.Change {
	if scope == "" {
		return &changesv1.Change{Change: &changesv1.Change_CreateGroup{CreateGroup: r}}
	}
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{
		ProjectName: r.ProjectName, Scope: string(scope), Name: api.LocalName(r.Name), Description: r.Description,
	}}}
}

// create makes such a change. With a token, it fails if the group has changed since then.
func create(
	c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient, name, readAt string, change *changesv1.Change,
) (*accessv1.CreateGroupResponse, error) {
	applied, err := c.Together(cmd, api.IfUnchanged(readAt, change)...)
	if err != nil {
		return nil, err
	}
	if result := api.LastResult(applied); result != nil {
		group := cmp.Or(result.GetCreateGroup().GetGroup(), result.GetCreateScopedGroup().GetGroup())
		return &accessv1.CreateGroupResponse{Group: group, Token: applied.GetToken()}, nil
	}
	// The response to a retry says only that it is done.
	got, err := client.GetGroup(cmd.Context(), &accessv1.GetGroupRequest{
		ProjectName: c.Project, Name: name, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: applied.GetToken(),
	})
	return &accessv1.CreateGroupResponse{Group: got.GetGroup(), Token: applied.GetToken()}, err
}

func printGroup(cmd *cobra.Command, g *accessv1.Group, more ...cli.Field) error {
	fields := []cli.Field{cli.Named("Name", g.GetName()), cli.OptionalNamed("Scope", g.GetScope()), cli.Line("Description", g.GetDescription())}
	return cli.WriteFields(cmd.OutOrStdout(), append(fields, more...)...)
}

func newGetCommand(c *api.Connection) *cobra.Command {
	var fresh api.Freshness
	cmd := &cobra.Command{
		Use:        "get GROUP",
		SuggestFor: []string{"show"},
		Short:      "Show a group",
		Long: `Shows a group and its first few members. Use remit group members to list all members, and
remit grants to list the group's grants.`,
		Example: `  remit group get engineering
  remit group get engineering -o json`,
		Args: cli.ExactArgs("GROUP"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			got, err := client.GetGroup(cmd.Context(), &accessv1.GetGroupRequest{
				ProjectName: c.Project, Name: cli.GroupName(args[0]), Consistency: fresh.Consistency, Token: fresh.Token,
			})
			if err != nil {
				return err
			}
			return c.Print(cmd, got, func() error {
				return printGroup(cmd, got.GetGroup(), firstMembers(c, cmd, client, got.GetGroup().GetName())...)
			})
		}),
	}
	fresh.AddFlags(cmd)
	new(api.ScopeFlag).AddForArgument(c, cmd, "group")
	return cmd
}

// firstMembers is a field with some members of a group, if the key may see them.
func firstMembers(c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient, group string) []cli.Field {
	const shown = 10
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	answer, err := client.ListGroupMembers(ctx, &accessv1.ListGroupMembersRequest{
		ProjectName: c.Project, Name: group, Pagination: api.Page(shown),
	})
	if err != nil {
		return nil
	}
	members := cli.Named("Members")
	for _, m := range answer.GetMembers() {
		members.Values = append(members.Values, cli.Cell(m.GetPrincipalId())+cli.AndUntil(m.GetUntil()))
	}
	if answer.GetPagination().GetNextCursor() != "" {
		members.Values = append(members.Values, "… (remit group members lists all)")
	}
	return []cli.Field{members}
}

func newDeleteCommand(c *api.Connection) *cobra.Command {
	var (
		preview      api.Preview
		confirmation cli.Confirmation
	)
	cmd := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a group and its grants",
		Long: `Deletes a group with its grants and memberships. Its members immediately lose the access that they
had through it. Deleting a group that does not exist is not an error. A new group with the same name
starts without members or grants.

remit undo restores the group, unless it is too large for the history, in which case the command
warns first. The command asks for confirmation; use --yes in scripts.`,
		Example: `  remit group delete engineering
  remit group delete engineering --yes`,
		Args: cli.ExactArgs("GROUP"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			name := cli.GroupName(args[0])
			change := &changesv1.Change{Change: &changesv1.Change_DeleteGroup{DeleteGroup: &accessv1.DeleteGroupRequest{Name: name}}}
			if done, err := preview.Try(c, cmd, change); done || err != nil {
				return err
			}
			what := cli.Name(name) + " and its grants"
			if loss := preview.Loss(); loss != "" {
				what += ", so that " + loss
			}
			question := "Delete " + what + "?"
			if preview.IsTooLargeToUndo() {
				question += " This cannot be undone."
			}
			if err := confirmation.Agree(cmd, question, "this deletes "+what); err != nil {
				return err
			}
			_, err := client.GetGroup(cmd.Context(), &accessv1.GetGroupRequest{
				ProjectName: c.Project, Name: name, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
			})
			done := "deleted " + cli.Name(name)
			if found, err := cli.Exists(err); err == nil && !found {
				done = cli.Name(name) + " did not exist; any grants to that name were removed"
				defer api.HintAtFullName(c, cmd, "GROUP", name)
			}
			deleted, err := client.DeleteGroup(cmd.Context(), &accessv1.DeleteGroupRequest{ProjectName: c.Project, Name: name})
			if err != nil {
				return err
			}
			return c.Say(cmd, deleted, "%s", done)
		}),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	confirmation.AddFlag(cmd)
	new(api.ScopeFlag).AddForArgument(c, cmd, "group")
	return cmd
}
