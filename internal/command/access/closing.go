package access

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func newCloseCommand(c *api.Connection) *cobra.Command {
	var keep []string
	cmd := newClosingCommand(c, &cobra.Command{
		Use:        "close RESOURCE",
		SuggestFor: []string{"lock", "restrict", "private", "deny", "exclude"},
		Short:      "Stop a resource from inheriting grants",
		Long: `Closes a resource, which turns off inheritance: only grants on the resource or below it apply there.
Grants on its ancestors no longer apply, and neither do grants that match it through a wildcard or
reach it through its links. The links of resources below it still count. This also cuts off required
permissions that are granted above the resource, so the command warns of those.

The command first shows who would lose access. Use --keep to name principals that should keep it.
Their current access, including access through groups, links and grants to everyone, is copied to
grants on the resource, with the same conditions and expiry and in the same transaction. In a
terminal, you can also enter the names at the prompt. Required and reserved permissions that are
granted to everyone are not copied. The command fails if a copy could bypass a stop on a linked parent,
or the limit of a link.

A list request that has to exclude a closed resource fails unless the client sets
accept_closed_resources.`,
		Example: `  remit resource close /workspace/acme/payroll --dry-run
  remit resource close /workspace/acme/payroll --keep anna --keep group:hr`,
	}, &keep)
	cmd.Flags().StringArrayVar(&keep, "keep", nil, "`principal` or group that keeps its access; can be repeated")
	return cmd
}

func newOpenCommand(c *api.Connection) *cobra.Command {
	return newClosingCommand(c, &cobra.Command{
		Use:        "open RESOURCE",
		SuggestFor: []string{"unlock", "reopen"},
		Short:      "Let a closed resource inherit grants again",
		Long: `Opens a closed resource, so that grants on its ancestors and linked parents apply to it again. Grants
on the resource itself are kept.

The command first shows who would gain access.`,
		Example: `  remit resource open /workspace/acme/payroll --dry-run
  remit resource open /workspace/acme/payroll`,
	}, nil)
}

// newClosingCommand completes a command that closes a resource or, if nobody can be kept, opens it.
func newClosingCommand(c *api.Connection, cmd *cobra.Command, keep *[]string) *cobra.Command {
	var dryRun bool
	confirm := cli.Confirmation{Verb: cmd.Name()}
	cmd.Args = cli.ExactArgs("RESOURCE")
	cmd.RunE = api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) error {
		closing := closing{c: c, cmd: cmd, client: client, uri: c.Resource(args[0]), opens: keep == nil, stops: map[string]sources.Stops{}}
		if canonical, err := index.ParseURI(closing.uri); err == nil { // otherwise, the node says what is wrong
			closing.uri = canonical
		}
		if !closing.opens {
			if err := namecheck.RejectListOfPaths(closing.uri); err != nil {
				return err
			}
			if err := closing.keep(*keep...); err != nil {
				return err
			}
			namecheck.WarnOfMisfits(c, cmd, closing.change())
			warnOfCutRequirements(c, cmd, closing.uri)
		}
		if dryRun {
			tried, err := closing.apply(true)
			if err != nil {
				return err
			}
			defer closing.noteUnaffected()
			defer c.NoteLinked(cmd, tried.Effect)
			return c.Print(cmd, tried, func() error { return cli.WriteLines(cmd, api.EffectLines(tried.Effect, c.Details)) })
		}
		if !confirm.Yes {
			if err := closing.agree(&confirm); err != nil {
				return err
			}
			if err := closing.checkGains(); err != nil { // a stop may have been placed while the prompt waited
				return err
			}
		}
		applied, err := closing.apply(false)
		if err != nil {
			return err
		}
		answer, line := closing.result(applied)
		defer api.HintAtUndo(c, cmd, applied.GetToken())
		return c.Print(cmd, answer, func() error { return cli.WriteLines(cmd, append([]string{line}, closing.kept...)) })
	}))
	c.AddReasonFlags(cmd)
	c.AddEverywhereFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show whose access would change, without changing anything")
	cli.AddDetailsFlag(cmd)
	confirm.AddFlag(cmd)
	return cmd
}

// A closing closes a resource or opens it, together with the grants of those who keep access.
type closing struct {
	c      *api.Connection
	cmd    *cobra.Command
	client changesv1.ChangesServiceClient
	uri    string
	opens  bool
	grants []*changesv1.Change
	kept   []string // a line for each grant
	looked string   // the revision at which they had that. It must not have been taken from them since

	rules        *sources.Rules
	uncopied     []uncopied
	stops        map[string]sources.Stops // on linked parents, by holders and parent
	copiesLinked bool                     // whether a grant is the copy of one that is inherited through a link
	stopsUnknown bool                     // whether a stop on such a link may have been missed
}

func (cl *closing) change() *changesv1.Change {
	if cl.opens {
		return &changesv1.Change{Change: &changesv1.Change_OpenResource{OpenResource: &changesv1.OpenResourceRequest{ResourceUri: cl.uri}}}
	}
	return &changesv1.Change{Change: &changesv1.Change_CloseResource{CloseResource: &changesv1.CloseResourceRequest{ResourceUri: cl.uri}}}
}

func (cl *closing) apply(dryRun bool) (*changesv1.ApplyResponse, error) {
	changes := append(slices.Clone(cl.grants), cl.change())
	if len(cl.grants) > 0 {
		changes = slices.Insert(changes, 0, api.UnchangedSince(cl.looked))
	}
	request := &changesv1.ApplyRequest{
		ProjectName: cl.c.Project, Changes: changes, DryRun: dryRun, Everywhere: !dryRun && cl.c.Everywhere,
	}
	if dryRun {
		return cl.c.DryRun(cl.cmd.Context(), cl.client, request)
	}
	return cl.client.Apply(cl.cmd.Context(), request)
}

// agree shows who loses or gains access, and asks. Who closes can also name those who keep it.
func (cl *closing) agree(confirm *cli.Confirmation) error {
	tried, err := cl.apply(true)
	if api.LeavesMapped(err) { // the resource stays closed, so there is nothing to confirm
		return nil
	}
	if err != nil && !api.IsDenied(err) { // who may not see who has access can still close it
		return err
	}
	deed := showEffect(cl.c, cl.cmd, tried, "changes")
	cl.noteUnaffected()
	if cl.opens || err != nil || !api.Loses(tried.Effect) {
		return confirm.Agree(cl.cmd, "This "+deed+".", "this "+deed)
	}
	names, err := confirm.AgreeOr(cl.cmd, "This "+deed+".\nType yes, or the principals that should keep access (such as anna, group:hr): ", "this "+deed)
	if err != nil || names == "" {
		return err
	}
	return cl.keep(names)
}

// keep lets principals keep what they have on the resource and below it: they get it there.
func (cl *closing) keep(names ...string) error {
	for _, name := range names {
		found, err := cl.keepOne(name)
		if several := strings.Split(name, ","); err == nil && !found && len(several) > 1 { // some principals have commas in their names
			for _, one := range several {
				if found, err = cl.keepOne(strings.TrimSpace(one)); err != nil || !found {
					name = strings.TrimSpace(one)
					break
				}
			}
		}
		if err != nil {
			return err
		}
		if !found {
			return cl.nothingToKeep(name)
		}
	}
	if err := cl.checkGains(); err != nil {
		return err
	}
	cl.warnOfUncopied()
	return nil
}

func (cl *closing) nothingToKeep(name string) error {
	failed := &cli.Failure{
		Message: fmt.Sprintf("%s has no access to %s to keep, so nothing changed", cli.Name(name), cli.Name(cl.uri)),
		Hint:    "check the name; --dry-run shows who would lose access",
	}
	there, _ := cl.c.Access().ListHolders(cl.cmd.Context(), &accessv1.ListHoldersRequest{
		ProjectName: cl.c.Project, ResourceUri: cl.uri, AcceptClosedResources: true, AcceptStops: true, Pagination: api.Page(1),
	})
	var meant []string
	if strings.HasPrefix(name, fsm.GroupPrefix) {
		meant = cl.c.FullNames(cl.cmd.Context(), name, cl.uri)
	}
	switch {
	case len(meant) > 0:
		failed.Hint = api.DidYouMean(meant)
	case there.GetClosedResource() == cl.uri:
		failed.Hint = "the resource is already closed: use remit grant to give access to it"
	case cli.MistakenForEveryone(name) != "":
		failed.Hint = "to keep it public, run remit grant --everyone before you close it"
	}
	return failed
}

// keepOne copies stored grants, not effective access: what allows nothing now may do so later. It returns false if there are none.
func (cl *closing) keepOne(name string) (found bool, err error) {
	if name == "" {
		return false, cli.Usagef("the list of principals that keep access contains an empty name")
	}
	err = api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		answer, err := cl.c.Access().ListResources(cl.cmd.Context(), &accessv1.ListResourcesRequest{
			ProjectName: cl.c.Project, PrincipalId: name, Below: cl.uri, Stored: true, AcceptLimitedLinks: new(true), Pagination: page,
			AcceptClosedResources: true, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
		})
		if err == nil && !answer.GetStored() { // effective access omits grants, which closing would then block
			return nil, api.ErrOlderNode
		}
		cl.looked = cmp.Or(cl.looked, answer.GetToken())
		for _, h := range answer.GetHolders() {
			if h.GetMoreSources() {
				return nil, &cli.Failure{
					Message: fmt.Sprintf("%s has access to %s through too many grants to list, so nothing changed", cli.Name(name), cli.Name(cl.uri)),
					Hint:    grantInstead,
				}
			}
			has, err := cl.keepSources(name, h)
			if err != nil {
				return nil, err
			}
			found = found || has
		}
		return answer.GetPagination(), err
	})
	return found, err
}

// keepSources copies the sources of a holder that closing blocks. It returns false if they only meet requirements for everyone.
func (cl *closing) keepSources(name string, h *accessv1.Holder) (found bool, err error) {
	if found = sources.IsRedacted(h); found && h.GetResourceUri() == cl.uri {
		return false, &cli.Failure{
			Message: fmt.Sprintf("%s has %s, or through a limited link that is too far up its chain to list. "+
				"That cannot be kept, so nothing changed", cli.Name(name), sources.Redacted(h)),
			Hint: grantInstead,
		}
	}
	for _, s := range h.GetSources() {
		place := placeOfCopy(h, s, cl.uri)
		if s, err = cl.withoutRules(s, place); err != nil {
			return false, err
		}
		if found = found || s != nil; s == nil || place == "" {
			continue
		}
		if len(s.GetLinks()) > 0 {
			if err := cl.checkLimits(name, s); err != nil {
				return false, err
			}
			if err := cl.checkStops(name, s); err != nil {
				return false, err
			}
		}
		cl.add(name, s, place)
	}
	return found, nil
}

// placeOfCopy returns where a source no longer applies once a resource is closed, or "". Grants inside the resource count anyway, and so do
// links below it.
func placeOfCopy(h *accessv1.Holder, s *accessv1.Source, closed string) string {
	switch isLinked := len(s.GetLinks()) > 0; {
	case isLinked && h.GetResourceUri() == closed:
		return closed
	case !isLinked && !index.Covers(closed, s.GetResourceUri()):
		return index.Narrow(s.GetResourceUri(), closed)
	}
	return ""
}

// add adds grants on a resource of what a source gives, each part until it ends.
func (cl *closing) add(name string, s *accessv1.Source, uri string) {
	parts := map[string]*accessv1.Source{}
	part := func(given *historyv1.NamedRecord) *accessv1.Source {
		until := given.GetUntil()
		if s.Until != nil && (until == nil || s.Until.AsTime().Before(until.AsTime())) { // a membership ends before
			until = s.Until
		}
		end := ""
		if until != nil {
			end = until.AsTime().Format(time.RFC3339Nano)
		}
		if parts[end] == nil {
			parts[end] = &accessv1.Source{Until: until}
		}
		return parts[end]
	}
	for _, role := range s.GetRoles() {
		p := part(role)
		p.Roles = append(p.Roles, role)
	}
	for _, permission := range s.GetPermissions() {
		p := part(permission)
		p.Permissions = append(p.Permissions, permission)
	}
	for _, end := range slices.Sorted(maps.Keys(parts)) {
		given := parts[end]
		grant := &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: name, ResourceUri: uri, Permissions: ids(given.Permissions), Roles: ids(given.Roles),
		}}}
		if end != "" {
			grant.Until = &end
		}
		if slices.ContainsFunc(cl.grants, func(other *changesv1.Change) bool { return proto.Equal(other, grant) }) {
			continue
		}
		cl.grants = append(cl.grants, grant)
		cl.kept = append(cl.kept, fmt.Sprintf("%s keeps %s on %s%s", cli.Name(name), sources.Gives(given), cli.Name(uri), cli.AndUntil(given.Until)))
	}
}

// result returns the answer to the last change, and what to say.
func (cl *closing) result(applied *changesv1.ApplyResponse) (proto.Message, string) {
	if len(applied.GetResults()) == 0 {
		return applied, "done"
	}
	last, name := applied.Results[len(applied.Results)-1], cli.Name(cl.uri)
	if opened := last.GetOpenResource(); opened != nil {
		if opened.Changed != nil && !*opened.Changed {
			return opened, name + " is not closed: nothing changed"
		}
		return opened, "opened " + name + ": it inherits grants again"
	}
	closed := last.GetCloseResource()
	if closed.Changed != nil && !*closed.Changed {
		return closed, name + " is already closed"
	}
	return closed, "closed " + name + ": only grants on it or below it apply"
}
