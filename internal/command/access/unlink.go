package access

import (
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// An unlinking is one run of remit resource unlink.
type unlinking struct {
	c             *api.Connection
	child         string
	from          cli.Resource
	limits        linkLimits
	withoutLimits bool
	at            cli.End
	flags         linkFlags
}

func newUnlinkCommand(c *api.Connection) *cobra.Command {
	u := &unlinking{c: c, flags: linkFlags{confirm: cli.Confirmation{Verb: "unlink"}}}
	cmd := &cobra.Command{
		Use:        "unlink RESOURCE",
		SuggestFor: []string{"unshare", "detach"},
		Short:      "Stop a resource from inheriting from a linked parent",
		Long: `Removes all links from a resource to one of its parents, whatever their limits are. The resource keeps
its own grants, and still inherits from its other parents and from the resources above its path.
Removing a link that does not exist is not an error.

--holders-of and --up-to remove only the link that has exactly those limits, and --without-limits
only the one that has neither. --at makes the links expire instead. It never extends an expiry.

In a terminal, the command asks for confirmation if anyone would lose access.`,
		Example: `  remit resource unlink /ws/1/folder/3 --from /ws/1/folder/2 --dry-run
  remit resource unlink /ws/1/folder/3 --from /ws/1/folder/2 --everywhere
  remit resource unlink /ws/1/space/7 --from /ws/1/team/4 --up-to viewer --at 7d`,
		Args: childArg("--from"),
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, u.run)),
	}
	cmd.Flags().Var(&u.from, "from", "parent to unlink")
	cmd.Flags().Var(&u.limits.holdersOf, holdersOfFlag, "remove only the link for the holders of this `permission`")
	cmd.Flags().Var(&u.limits.upTo, upToFlag, "remove only the link that passes on at most this `role`")
	cmd.Flags().BoolVar(&u.withoutLimits, "without-limits", false, "remove only the link that has neither limit")
	u.at.AddFlag(cmd, "at", "let the links expire at this time instead")
	u.flags.add(c, cmd)
	return cmd
}

func (u *unlinking) run(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) (err error) {
	if u.from == "" {
		return cli.Usagef("--from is required: specify the parent")
	}
	if u.withoutLimits && !u.limits.isZero() {
		return cli.Usagef("--without-limits cannot be combined with --holders-of or --up-to")
	}
	if u.child, err = index.ParseURI(args[0]); err != nil {
		return err
	}
	changes, err := u.changes(cmd)
	if err != nil {
		return err
	}
	done, err := u.flags.review(u.c, cmd, changes, true)
	if err != nil {
		return err
	}
	if done {
		u.warnIfMissing(cmd)
		return nil
	}
	response, changed, err := u.write(cmd, client, changes)
	if err != nil {
		return err
	}
	child, parent := cli.Name(u.child), cli.Name(string(u.from))
	if isUnchanged(changed) {
		defer u.hintAtLinks(cmd)
		missing := child + " is not linked to " + parent + u.selection()
		if !u.at.IsZero() {
			missing += " beyond that time"
		}
		return u.c.Say(cmd, response, "%s: nothing changed. To see its parents: %s", missing, u.c.Command("resource show", args))
	}
	defer api.HintAtUndo(u.c, cmd, response.GetToken())
	if !u.at.IsZero() {
		return u.c.Say(cmd, response, "%s will be unlinked from %s%s by %s", child, parent, u.selection(), &u.at)
	}
	if u.selectsOne() {
		defer u.noteRemaining(cmd)
	}
	return u.c.Say(cmd, response, "unlinked %s from %s%s", child, parent, u.selection())
}

func (u *unlinking) selectsOne() bool { return u.withoutLimits || !u.limits.isZero() }

// selection says which link the flags select. It is empty for all.
func (u *unlinking) selection() string {
	if u.withoutLimits {
		return " without limits"
	}
	return api.LinkLimits(u.limits.between(u.child, string(u.from)))
}

// changes returns one change, unless several links are to expire.
func (u *unlinking) changes(cmd *cobra.Command) ([]*changesv1.Change, error) {
	parent := string(u.from)
	if u.at.IsZero() && u.limits.isZero() {
		request := &changesv1.UnlinkResourceRequest{ProjectName: u.c.Project, ResourceUri: u.child, ParentUri: parent}
		if u.withoutLimits {
			request.KeepLimited = new(true)
		}
		return []*changesv1.Change{{Change: &changesv1.Change_UnlinkResource{UnlinkResource: request}}}, nil
	}
	var links []*permissionsv1.Link
	if !u.selectsOne() {
		stored, err := readLinks(u.c, cmd, u.child)
		if err != nil {
			return nil, err
		}
		links = linksTo(stored, parent)
	}
	if len(links) == 0 {
		links = append(links, u.limits.between(u.child, parent))
	}
	return cli.Map(links, func(link *permissionsv1.Link) *changesv1.Change {
		return &changesv1.Change{Until: u.at.InRequest(), Change: &changesv1.Change_DeleteLink{DeleteLink: &changesv1.DeleteLinkRequest{
			ProjectName: u.c.Project, ResourceUri: u.child, ParentUri: parent, HoldersOf: link.HoldersOf, UpTo: link.UpTo,
		}}}
	}), nil
}

// A linkResponse is the response to any write of links.
type linkResponse interface {
	proto.Message
	GetToken() string
}

func (u *unlinking) write(
	cmd *cobra.Command, client changesv1.ChangesServiceClient, changes []*changesv1.Change,
) (_ linkResponse, changed *bool, _ error) {
	first := changes[0]
	if request := first.GetUnlinkResource(); request != nil {
		response, err := api.Change(u.c, cmd, first, client.UnlinkResource, request, (*changesv1.Result).GetUnlinkResource)
		if err != nil {
			return nil, nil, err
		}
		return response, response.Changed, nil
	}
	if len(changes) == 1 {
		response, err := api.Change(u.c, cmd, first, client.DeleteLink, first.GetDeleteLink(), (*changesv1.Result).GetDeleteLink)
		if err != nil {
			return nil, nil, err
		}
		return response, response.Changed, nil
	}
	applied, err := applyAtomically(u.c, cmd, changes)
	if err != nil {
		return nil, nil, err
	}
	response := &changesv1.DeleteLinkResponse{Token: applied.GetToken()}
	for _, result := range applied.GetResults() {
		response.Changed = new(response.GetChanged() || result.GetDeleteLink().GetChanged())
	}
	return response, response.Changed, nil
}

// warnIfMissing tells a dry run without any effect from one that has found no link.
func (u *unlinking) warnIfMissing(cmd *cobra.Command) {
	stored, err := readLinks(u.c, cmd, u.child)
	if err != nil {
		return
	}
	selected := u.limits.byName(u.c, cmd)
	isSelected := func(link *permissionsv1.Link) bool { return !u.selectsOne() || limitsOf(link) == selected }
	if !slices.ContainsFunc(linksTo(stored, string(u.from)), isSelected) {
		cmd.PrintErrf("warning: %s is not linked to %s%s\n", cli.Name(u.child), cli.Name(string(u.from)), u.selection())
		u.hintAtLinks(cmd)
	}
}

// hintAtLinks explains why access remains although there was nothing to remove.
func (u *unlinking) hintAtLinks(cmd *cobra.Command) {
	mayHaveLinks := u.selectsOne() || !u.at.IsZero()
	if !mayHaveLinks || !u.noteRemaining(cmd) {
		hintAtMissingLink(u.c, cmd, u.child, string(u.from))
	}
}

// noteRemaining names the links to the parent that still exist, and reports whether there are any. It is best effort.
func (u *unlinking) noteRemaining(cmd *cobra.Command) bool {
	stored, _ := readLinks(u.c, cmd, u.child)
	remaining := linksTo(stored, string(u.from))
	if len(remaining) > 0 {
		cmd.PrintErrf("note: %s is still linked to %s %s\n", cli.Name(u.child), cli.Name(string(u.from)), listTerms(remaining))
	}
	return len(remaining) > 0
}
