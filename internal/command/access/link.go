package access

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A linking is one run of remit resource link.
type linking struct {
	c *api.Connection
	linkRequest
	flags  linkFlags
	stored []*permissionsv1.Link // the resource's links before the write, if the key may read them
	steps  []linkStep
}

func newLinkCommand(c *api.Connection) *cobra.Command {
	l := &linking{c: c, flags: linkFlags{confirm: cli.Confirmation{Verb: "move"}}}
	cmd := &cobra.Command{
		Use:        "link RESOURCE",
		SuggestFor: []string{"share", "parent", "attach"},
		Short:      "Make a resource inherit from a parent, or move it to another",
		Long: `Links a resource to a parent. The resource, and everything below it, then inherits all present and
future access to the parent. A resource can have 1,000 parents, and links cannot form a cycle. The links
of a closed resource have no effect until it is opened.

A link can have limits. With --holders-of, it works only for principals who have that permission on
the resource, by path. With --up-to, it passes on at most the unconditional permissions of that role.

--until sets an expiry; without it, the link does not expire. Linking again never shortens an
expiry: use remit resource unlink --at for that.

--from replaces the links to a parent, in one atomic write. Name the old parent to move the resource,
or the same parent to change the limits. The new link keeps the expiry and each limit, unless you set
another one or use --remove-limit. The command fails if there is no link to replace. Paths and grants
stay as they are. In a terminal, the command asks for confirmation if anyone would lose access.

Access through several links to one parent adds up, so a second link never restricts the first. If
the resource has a link to that parent with other limits, the command therefore fails, unless you
replace that link or pass --keep-other-links.`,
		Example: `  remit resource link /ws/1/folder/3 --to /ws/1/folder/2
  remit resource link /ws/1/folder/3 --to /ws/1/folder/5 --from /ws/1/folder/2 --dry-run
  remit resource link /ws/1/space/7 --to /ws/1/team/4 --up-to viewer --until 30d
  remit resource link /ws/1/page/9 --to /ws/1/page/8 --from /ws/1/page/8 --holders-of page.pass`,
		Args: childArg("--to"),
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, l.run)),
	}
	cmd.Flags().Var(&l.to, "to", "parent to inherit from")
	cmd.Flags().Var(&l.from, "from", "parent whose links are replaced in the same write, for a move or a change of limits")
	cmd.Flags().Var(&l.limits.holdersOf, holdersOfFlag, "let the link work only for those who have this `permission` on RESOURCE")
	cmd.Flags().Var(&l.limits.upTo, upToFlag, "pass on at most the permissions of this `role`")
	cmd.Flags().StringArrayVar(&l.removed, "remove-limit", nil, "with --from, `limit` not to keep: holders-of or up-to; can be repeated")
	cmd.Flags().BoolVar(&l.keepOther, "keep-other-links", false, "add the link even if there are links with other limits to the same parent")
	l.until.AddFlag(cmd, "until", "when the link expires")
	l.flags.add(c, cmd)
	return cmd
}

func (l *linking) run(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) (err error) {
	if err := l.check(); err != nil {
		return err
	}
	if l.child, err = index.ParseURI(args[0]); err != nil {
		return err
	}
	namecheck.WarnOfPaths(l.c, cmd, l.child, string(l.to))
	if err := l.prepare(cmd); err != nil {
		return err
	}
	seesLimits := slices.ContainsFunc(linksTo(l.stored, string(l.to)), func(link *permissionsv1.Link) bool {
		return api.HasLimits(link) || link.GetUntil() != nil
	})
	changes := l.changes(l.c.Project, l.steps, l.keepOther || seesLimits)
	namecheck.WarnOfMisfits(l.c, cmd, changes[0])
	if done, err := l.flags.review(l.c, cmd, changes, l.from != ""); done || err != nil {
		if err == nil && peekAt(l.c, cmd, l.child).GetClosed() { // the response to a dry run does not say
			warnOfClosedLink(cmd, l.child)
		}
		return err
	}
	response, result, err := l.write(cmd, client, changes)
	if err != nil {
		return err
	}
	isForAll := slices.ContainsFunc(l.steps, func(s linkStep) bool { return s.link.GetHoldersOf() == "" })
	if result.GetClosed() {
		warnOfClosedLink(cmd, l.child)
	} else if result.GetChanged() && isForAll {
		warnOfPublicParent(l.c, cmd, l.child, string(l.to))
	}
	if l.from != "" && !isUnchanged(result.Changed) {
		defer api.HintAtUndo(l.c, cmd, response.GetToken())
	}
	defer l.hintAtLaterExpiry(cmd, result)
	return l.c.Say(cmd, response, "%s", l.outcome(result))
}

// prepare plans the steps. A key that may link a resource need not be able to read it, so that is no error for a plain link.
func (l *linking) prepare(cmd *cobra.Command) (err error) {
	l.stored, err = readLinks(l.c, cmd, l.child)
	isPlain := l.limits.isZero() && l.until.IsZero()
	if err != nil && !isPlain && !l.keepOther { // the node guards only plain links
		return &cli.Failure{
			Message: fmt.Sprintf("nothing changed: cannot read the links of %s, and access through this one would add to that through another link to %s",
				cli.Name(l.child), cli.Name(string(l.to))),
			Hint: "use a key that may read the resource's grants; --keep-other-links adds this link whatever the others are",
		}
	}
	if len(linksTo(l.stored, string(l.to))) > 0 {
		l.limits = l.limits.byName(l.c, cmd)
	}
	if l.steps, err = l.plan(l.stored); err != nil {
		return err
	}
	if others := l.otherLinks(l.stored, l.steps); len(others) > 0 && !l.keepOther {
		return l.rejectOthers(l.c, others)
	}
	return nil
}

// write returns the response to print, and what it says in the form that all calls can share.
func (l *linking) write(
	cmd *cobra.Command, client changesv1.ChangesServiceClient, changes []*changesv1.Change,
) (linkResponse, *changesv1.PutLinkResponse, error) {
	first := changes[0]
	if len(changes) > 1 {
		result, err := l.moveAll(cmd, changes)
		return result, result, err
	}
	if request := first.GetPutLink(); request != nil {
		result, err := api.Change(l.c, cmd, first, client.PutLink, request, (*changesv1.Result).GetPutLink)
		return result, result, err
	}
	linked, err := api.Change(l.c, cmd, first, client.LinkResource, first.GetLinkResource(), (*changesv1.Result).GetLinkResource)
	if err != nil {
		return nil, nil, err
	}
	return linked, &changesv1.PutLinkResponse{Changed: linked.Changed, Closed: linked.GetClosed()}, nil
}

// moveAll moves several links in one transaction.
func (l *linking) moveAll(cmd *cobra.Command, changes []*changesv1.Change) (*changesv1.PutLinkResponse, error) {
	applied, err := applyAtomically(l.c, cmd, changes)
	all := &changesv1.PutLinkResponse{Token: applied.GetToken()}
	for _, result := range applied.GetResults() {
		all.Changed = new(all.GetChanged() || result.GetPutLink().GetChanged())
		all.Closed = result.GetPutLink().GetClosed()
	}
	return all, err
}

// outcome says what the write has done. It names all limits and the expiry, also those that were kept.
func (l *linking) outcome(result *changesv1.PutLinkResponse) string {
	child, from, to := cli.Name(l.child), cli.Name(string(l.from)), cli.Name(string(l.to))
	step := l.steps[0]
	step.link.Until = result.GetUntil()
	terms := api.LinkTerms(step.link)
	if len(l.steps) > 1 {
		terms = " with " + cli.Count(len(l.steps), "link")
	}
	switch {
	case isUnchanged(result.Changed):
		return fmt.Sprintf("%s is already linked to %s%s: nothing changed", child, to, terms)
	case l.from == "" && l.removesExpiry():
		return fmt.Sprintf("linked %s to %s%s: the link no longer expires", child, to, terms)
	case l.from == "":
		return fmt.Sprintf("linked %s to %s%s", child, to, terms)
	case l.from != l.to:
		return fmt.Sprintf("moved %s from %s to %s%s", child, from, to, terms)
	case len(l.steps) > 1:
		return fmt.Sprintf("changed the expiry of %s from %s to %s", cli.Count(len(l.steps), "link"), child, to)
	}
	return fmt.Sprintf("linked %s to %s %s instead of %s", child, to, termsOf(step.link), termsOf(step.previous))
}

// removesExpiry reports whether a link that expires is added again without an expiry.
func (l *linking) removesExpiry() bool {
	expires := func(link *permissionsv1.Link) bool { return limitsOf(link) == l.limits && link.GetUntil() != nil }
	return l.until.IsZero() && slices.ContainsFunc(linksTo(l.stored, string(l.to)), expires)
}

// hintAtLaterExpiry says so if the link outlasts the expiry that the command was to give it, because it existed already.
func (l *linking) hintAtLaterExpiry(cmd *cobra.Command, result *changesv1.PutLinkResponse) {
	wanted := l.until.Time
	if previous := l.steps[0].previous.GetUntil(); wanted.IsZero() && previous != nil {
		wanted = previous.AsTime()
	}
	if wanted.IsZero() || result.Changed == nil || len(l.steps) > 1 {
		return
	}
	if result.Until != nil && !result.Until.AsTime().After(wanted) {
		return
	}
	selection := limitsOf(l.steps[0].link).flags()
	if len(selection) == 0 {
		selection = []string{"--without-limits"}
	}
	end := cli.End{Time: wanted}
	flags := slices.Concat([]string{"--from", string(l.to)}, selection, []string{"--at", end.String()})
	cmd.PrintErrln("warning: the link existed already, and lasts longer: to bring its expiry forward, run: " +
		l.c.Command("resource unlink", []string{l.child}, flags...))
}

// childArg accepts one resource. A second one is probably the parent without its flag.
func childArg(flag string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return cli.Usagef("unexpected argument %q: specify one resource, and its parent with %s", args[1], flag)
		}
		return cli.ExactArgs("RESOURCE")(cmd, args)
	}
}

// linkFlags are the flags that link and unlink share.
type linkFlags struct {
	preview api.Preview
	confirm cli.Confirmation
}

func (f *linkFlags) add(c *api.Connection, cmd *cobra.Command) {
	c.AddReasonFlags(cmd)
	c.AddEverywhereFlag(cmd)
	f.preview.AddFlag(cmd)
	f.confirm.AddFlag(cmd)
}

// review performs a dry run, after which the command is done, or else asks in a terminal before anyone loses access.
func (f *linkFlags) review(c *api.Connection, cmd *cobra.Command, changes []*changesv1.Change, unlinks bool) (done bool, err error) {
	if !unlinks || f.confirm.Yes {
		return f.preview.Only(c, cmd, changes...)
	}
	return f.preview.Confirm(c, cmd, &f.confirm, changes...)
}
