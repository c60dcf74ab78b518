package group

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/owners"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func newAddCommand(c *api.Connection) *cobra.Command {
	var (
		until   cli.End
		preview api.Preview
	)
	cmd := &cobra.Command{
		Use:   "add GROUP MEMBER...",
		Short: "Add members to a group",
		Long: `Adds principals to a group. They immediately get the group's access. To add a member, you need the
admin permissions to grant all of that access directly.

--until sets an expiry; without it, the membership does not expire. Adding a member never shortens
an existing membership. To bring an expiry forward, use remit group remove --at.`,
		Example: `  remit group add engineering anna ben
  remit group add support dora --until 8h
  remit group add staff group:engineering
  remit group add eng carl --scope /ws/1`,
		Args: cli.MinArgs("GROUP", "MEMBER"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			if done, err := preview.Only(c, cmd, additions(cli.GroupName(args[0]), args[1:], until)...); done || err != nil {
				return err
			}
			if len(args) == 2 && c.Output != cli.AsJSON {
				namecheck.WarnOfGroup(c, cmd, args[1], api.ScopeInName(args[0]))
			}
			if len(args[1:]) > maxCallMembers {
				if err := requireUnmapped(c, cmd, cli.GroupName(args[0]), args[1:], owners.Owners.Has); err != nil {
					return err
				}
			}
			added, err := addMembers(c, cmd, client, cli.GroupName(args[0]), args[1:], until, "")
			if err != nil {
				return err
			}
			return c.Print(cmd, added, func() error {
				none := "%[2]s already has all of these members: nothing changed"
				if !until.IsZero() {
					none = "%[2]s already has all of these members until that time or later: nothing changed"
					if added.Added != nil && *added.Added == 0 {
						defer cmd.PrintErrln("hint: to bring the expiry forward, run: " + c.Command("group remove", args, "--at", until.String()))
					}
				}
				some := "added %s to %s" + until.Phrase()
				if !until.IsZero() && (added.Until == nil || added.Until.AsTime().After(until.Time)) {
					some += "; existing memberships that last longer are not shortened"
				}
				return say(cmd, some, none, added.Added, cli.GroupName(args[0]))
			})
		}),
	}
	c.AddReasonFlags(cmd)
	until.AddFlag(cmd, "until", "when the membership expires")
	new(api.ScopeFlag).AddForArgument(c, cmd, "group")
	preview.AddFlag(cmd)
	return cmd
}

// maxCallMembers is how many members one call can add or remove.
const maxCallMembers = 1000

// requireUnmapped precedes a change of members that takes several calls, so that a mapping does not stop it halfway.
func requireUnmapped(c *api.Connection, cmd *cobra.Command, group string, members []string, isMapped func(owners.Owners, planner.Record) bool) error {
	if len(members) == 0 {
		return nil
	}
	mappings, err := owners.ReadIfAllowed(cmd, c)
	if err != nil {
		return err
	}
	memberships := cli.Map(members, func(member string) planner.Record {
		return planner.Record{Kind: planner.Membership, Principal: member, Name: group}
	})
	return owners.RequireNone(memberships, func(r planner.Record) bool { return isMapped(mappings, r) })
}

// additions are the changes that add members.
func additions(group string, members []string, until cli.End) (changes []*changesv1.Change) {
	for part := range slices.Chunk(members, maxCallMembers) {
		changes = append(changes, &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_AddMembers{
			AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: part},
		}})
	}
	return changes
}

// addMembers adds members. If it stops on the way, again says how to go on, unless the same command does that.
func addMembers(
	c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient, group string, members []string, until cli.End, again string,
) (*accessv1.AddGroupMembersResponse, error) {
	namecheck.WarnOfMembers(c, cmd, group, members)
	all := &accessv1.AddGroupMembersResponse{Added: new(int32)}
	how := api.Parts{Done: "added", Things: "members", Most: maxCallMembers, Again: again}
	isPermanent := false
	_, err := api.InParts(cmd, how, members, func(part []string) error {
		request := &accessv1.AddGroupMembersRequest{ProjectName: c.Project, Name: group, Members: part}
		change := &changesv1.Change{Until: until.InRequest(), Change: &changesv1.Change_AddMembers{AddMembers: request}}
		added, err := api.Change(c, cmd, change, client.AddGroupMembers, request, (*changesv1.Result).GetAddMembers)
		if err == nil {
			all.Added, all.Token, all.Until = sum(all.Added, added.Added), added.Token, later(all.Until, added.Until)
			isPermanent = isPermanent || added.Until == nil
		}
		return err
	})
	if isPermanent {
		all.Until = nil
	}
	return all, err
}

// later ignores a time that is nil.
func later(a, b *timestamppb.Timestamp) *timestamppb.Timestamp {
	if a == nil || b != nil && b.AsTime().After(a.AsTime()) {
		return b
	}
	return a
}

// sum adds a number to a sum; nil is one that nobody knows.
func sum(a, b *int32) *int32 {
	if a == nil || b == nil {
		return nil
	}
	return proto.Int32(*a + *b)
}

func newRemoveCommand(c *api.Connection) *cobra.Command {
	var (
		at      cli.End
		preview api.Preview
		confirm = cli.Confirmation{Verb: "remove"}
	)
	cmd := &cobra.Command{
		Use:   "remove GROUP MEMBER...",
		Short: "Remove members from a group",
		Long: `Removes principals from a group. They immediately lose the access that they had through it. A note
lists any other access that they still have to the group's resources.

--at schedules the removal. It sets an expiry or brings one forward, but never extends one. To
extend a membership, add the member again with a later --until.`,
		Example: `  remit group remove engineering ben
  remit group remove engineering ben --reason "Moved to support"
  remit group remove engineering ben --at 2027-01-05`,
		Args: cli.MinArgs("GROUP", "MEMBER"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			group := cli.GroupName(args[0])
			var changes []*changesv1.Change
			for part := range slices.Chunk(args[1:], maxCallMembers) {
				changes = append(changes, &changesv1.Change{Until: at.InRequest(), Change: &changesv1.Change_RemoveMembers{
					RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: group, Members: part},
				}})
			}
			if len(changes) > 1 {
				if err := requireUnmapped(c, cmd, group, args[1:], owners.Owners.Keeps); err != nil {
					return err
				}
			}
			if done, err := preview.Confirm(c, cmd, &confirm, changes...); done || err != nil {
				return err
			}
			all := &accessv1.RemoveGroupMembersResponse{Removed: new(int32)}
			var tokens []string
			how := api.Parts{Done: "removed", Things: "members", Most: maxCallMembers}
			_, err := api.InParts(cmd, how, args[1:], func(part []string) error {
				request := &accessv1.RemoveGroupMembersRequest{ProjectName: c.Project, Name: group, Members: part}
				change := &changesv1.Change{Until: at.InRequest(), Change: &changesv1.Change_RemoveMembers{RemoveMembers: request}}
				removed, err := api.Change(c, cmd, change, client.RemoveGroupMembers, request, (*changesv1.Result).GetRemoveMembers)
				if err == nil {
					all.Removed, all.Token, all.Until = sum(all.Removed, removed.Removed), removed.Token, later(all.Until, removed.Until)
					tokens = append(tokens, removed.Token)
				}
				return err
			})
			if err != nil {
				return err
			}
			defer preview.HintAtUndo(c, cmd, tokens...)
			return c.Print(cmd, all, func() error {
				if all.Removed != nil && *all.Removed == 0 {
					defer namecheck.HintAtMembers(c, cmd, group, args[1:])
				}
				defer sources.NoteRemaining(c, cmd, group, args[1:])
				if !at.IsZero() {
					return say(cmd, "%[2]s keeps %[1]s until "+at.String(), "%[2]s has none of these members beyond that time: nothing changed", all.Removed, group)
				}
				return say(cmd, "removed %s from %s", "%[2]s has none of these members: nothing changed", all.Removed, group)
			})
		}),
	}
	c.AddReasonFlags(cmd)
	preview.AddFlag(cmd)
	confirm.AddFlag(cmd)
	c.AddEverywhereFlag(cmd)
	at.AddFlag(cmd, "at", "remove the members at this time instead of now")
	new(api.ScopeFlag).AddForArgument(c, cmd, "group")
	return cmd
}

// say says how many members changed, or that none did.
func say(cmd *cobra.Command, some, none string, count *int32, group string) error {
	members := "them" // if an answer was lost, and nobody knows how many there were
	if count != nil {
		members = cli.Count(int(*count), "member")
		if *count == 0 {
			some = none
		}
	}
	return cli.WriteLines(cmd, []string{fmt.Sprintf(some, members, cli.Name(group))})
}

func newMembersCommand(c *api.Connection) *cobra.Command {
	var (
		list   api.Listing
		nested bool
	)
	cmd := &cobra.Command{
		Use:   "members GROUP",
		Short: "List the members of a group",
		Long: `Lists the members of a group. --nested includes the members of nested groups, and lists each
principal once.`,
		Example: `  remit group members engineering
  remit group members staff --nested`,
		Args: cli.ExactArgs("GROUP"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			request := &accessv1.ListGroupMembersRequest{ProjectName: c.Project, Name: cli.GroupName(args[0]), Recursive: nested}
			return api.List(c, cmd, &list, client.ListGroupMembers, request, api.Table[*accessv1.Membership]{
				Header:  []string{"MEMBER", "GROUP", "[UNTIL]"},
				Nothing: fmt.Sprintf("%s has no members. Add some: %s", cli.Name(request.Name), c.Command("group add", []string{args[0], "usr_123"})),
				Row: func(m *accessv1.Membership) []string {
					return []string{cli.Cell(m.GetPrincipalId()), cli.Cell(m.GetGroup()), cli.Until(m.GetUntil())}
				},
			})
		}),
	}
	cmd.Flags().BoolVar(&nested, "nested", false, "include members of nested groups")
	new(api.ScopeFlag).AddForArgument(c, cmd, "group")
	list.AddFlags(cmd)
	return cmd
}
