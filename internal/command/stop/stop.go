// Package stop has the commands that suspend access and resume it: stop and start.
package stop

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/eventtext"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// NewStopCommand returns the command that stops somebody, and shows what they have changed.
func NewStopCommand(c *api.Connection) *cobra.Command {
	var (
		list    bool
		target  resourceStop
		confirm = cli.Confirmation{Verb: "stop"}
		preview api.Preview
	)
	cmd := &cobra.Command{
		Use:        "stop [PRINCIPAL]",
		SuggestFor: []string{"block", "ban", "suspend", "disable", "pause", "kill"},
		Short:      "Suspend a principal or API key immediately, everywhere or on one resource",
		Long: `Stops (suspends) a principal, such as an agent. Every check for the principal is denied, regardless
of its current or future grants, and so is every check in which it acts for someone else. A stopped
API key cannot make requests, and neither can keys that are bound to a stopped principal. To stop a
key, name it as key:ID or key:NAME.

--on stops the principal only on a resource and below it, such as a tenant. It also inherits nothing
through that resource by links. --everyone applies such a stop to all principals. --permission limits
it to some permissions and those that require them there. A requirement that is checked above the
resource, such as on its tenant, stays met. Warnings list the linked resources outside on which
access remains by another route. Groups and API keys cannot be stopped on a resource.

At a terminal, the command asks before it stops a name that has no grants or memberships. In a
script, or with --yes, the stop always applies. It never affects a node: to remove one, use remit leave.

With --project remit, a user from an identity provider can no longer call the API with any token.

The command succeeds once no node can still allow the principal. As evidence, it prints when each
node applied the stop, by that node's clock. A node that has lost contact with the cluster stops
serving checks after its own staleness bound, ten seconds by default. If that bound is unknown or
exceeds --timeout (here 20 seconds unless you set it), the command fails and names the node, but
the stop remains committed. It does not wait for local replicas or SDK caches.

Without --on, the command then shows the changes made with the principal's keys, and how to undo
them. Nothing is undone automatically. Grants are kept: use remit start to lift the stop.

--list lists who is stopped in the whole project. With --on, it lists the stops on that resource,
above it and below it instead, optionally only those of PRINCIPAL, --everyone or one --permission.`,
		Example: `  remit stop agent:invoices
  remit stop key:deploy-bot --reason "it deletes grants" --yes
  remit stop corp/anna --project remit
  remit stop anna --on /ws/1
  remit stop --everyone --on /ws/1 --permission issue.edit --permission issue.create
  remit stop --list
  remit stop --list --on /`,
		Args: func(cmd *cobra.Command, args []string) error { return target.checkArgs(cmd, args, list) },
	}
	run := api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
		switch {
		case target.on != "" && list:
			return listResourceStops(c, cmd, target.named(args))
		case target.on != "":
			return stopOnResource(c, cmd, target.named(args), &preview, &confirm)
		case list:
			c.TenantFlag = "--on"
			return listStopped(c, cmd, client)
		}
		c.TenantFlag = "--on"
		s, err := suspectOf(c, cmd, args[0])
		if err != nil {
			return err
		}
		preview.Deed = "stop " + s.String()
		request := &accessv1.StopPrincipalRequest{PrincipalId: s.principal}
		change := &changesv1.Change{Change: &changesv1.Change_StopPrincipal{StopPrincipal: request}}
		if done, err := preview.Try(c, cmd, change); done || err != nil {
			if err == nil {
				s.hintIfUnknown(c, cmd)
			}
			return err
		}
		askedAboutName, err := s.confirm(c, cmd, &preview, &confirm)
		if err != nil {
			return err
		}
		request.ProjectName = c.Project
		receipt, err := client.StopPrincipal(cmd.Context(), request)
		if err != nil {
			return err
		}
		line := "stopped " + s.String()
		if receipt.Changed != nil && !*receipt.Changed {
			line = s.String() + " was already stopped"
		}
		if err := c.Print(cmd, receipt, func() error { return printReceipt(cmd, line, receipt) }); err != nil || c.Output == cli.AsJSON {
			return err
		}
		if !askedAboutName {
			s.hintIfUnknown(c, cmd)
		}
		s.noteResourceStops(c, cmd, receipt.GetToken(), "is also")
		if provider, _ := c.ProviderOf(cmd.Context(), s.principal); provider != "" {
			if c.Project != api.AdminProject {
				cmd.PrintErrln("note: this user can still call the remit API: " + cli.Command("stop", args, "--project", api.AdminProject) + " blocks that too")
				return s.printChanges(c, cmd)
			}
			s.keys = append(s.keys, &organisationv1.APIKey{Id: s.principal, Name: s.principal}) // the history takes a person for a key
		}
		return s.printChanges(c, cmd)
	}))
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c.Everywhere = !list // so that there is time to wait for it
		return run(cmd, args)
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().BoolVar(&list, "list", false, "list stopped principals and keys, or with --on the stops on resources")
	target.addFlags(cmd, "stop the principal only on this resource and below it")
	preview.AddFlag(cmd)
	confirm.AddFlag(cmd)
	return cmd
}

// NewStartCommand returns the command that ends a stop.
func NewStartCommand(c *api.Connection) *cobra.Command {
	var (
		target      resourceStop
		keepLimited bool
		preview     api.Preview
	)
	cmd := &cobra.Command{
		Use:        "start [PRINCIPAL]",
		SuggestFor: []string{"resume", "unblock", "enable", "continue"},
		Short:      "Resume a stopped principal or API key",
		Long: `Lifts a stop: the principal's grants apply again, and its API keys work again. To see who is
stopped, run remit stop --list.

Stops on resources are separate. --on lifts the principal's stops on exactly that resource, or with
--permission only the stops of those permissions. Notes list the stops that remain.`,
		Example: `  remit start agent:invoices
  remit start key:deploy-bot --reason "the bug is fixed"
  remit start anna --on /ws/1
  remit start --everyone --on /ws/1 --permission issue.edit`,
		Args: func(cmd *cobra.Command, args []string) error { return target.checkArgs(cmd, args, false) },
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			if keepLimited && (target.on == "" || cmd.Flags().Changed("permission")) {
				return cli.Usagef("--keep-limited requires --on, and cannot be combined with --permission")
			}
			if target.on != "" {
				return startOnResource(c, cmd, target.named(args), keepLimited, &preview)
			}
			c.TenantFlag = "--on"
			s, err := suspectOf(c, cmd, args[0])
			if err != nil {
				return err
			}
			request := &accessv1.StartPrincipalRequest{ProjectName: c.Project, PrincipalId: s.principal}
			preview.Deed = "start " + s.String()
			if done, err := preview.Only(c, cmd, &changesv1.Change{Change: &changesv1.Change_StartPrincipal{StartPrincipal: request}}); done || err != nil {
				return err
			}
			started, err := client.StartPrincipal(cmd.Context(), request)
			if err != nil {
				return err
			}
			defer s.noteResourceStops(c, cmd, started.GetToken(), "is still")
			if started.Changed != nil && !*started.Changed {
				return c.Say(cmd, started, "%s is not stopped: nothing changed", s)
			}
			return c.Say(cmd, started, "started %s: its grants apply again", s)
		})),
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	target.addFlags(cmd, "lift the stops on exactly this resource")
	cmd.Flags().BoolVar(&keepLimited, "keep-limited", false, "with --on, lift only the stop of all permissions, and keep those of single ones")
	preview.AddFlag(cmd)
	return cmd
}

func listStopped(c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient) error {
	all, err := api.Collect(cmd.Context(), api.All(), client.ListStoppedPrincipals, &accessv1.ListStoppedPrincipalsRequest{ProjectName: c.Project})
	if err != nil {
		return err
	}
	all.Pagination = nil // it is the whole list
	if c.Output != cli.AsJSON {
		if others := sources.ReadStops(c, cmd, api.Freshness{}, "/"); len(others.All) > 0 {
			defer cmd.PrintErrf("note: stops on resources are not listed: %s lists them\n", others.List(c))
		}
	}
	return api.Principals("No stopped principals in project "+cli.Name(c.Project)+".").Show(c, cmd, api.All(), all, all.PrincipalIds)
}

// A suspect is who is stopped or started.
type suspect struct {
	principal string
	keys      []*organisationv1.APIKey // its own, or itself
	isUnknown bool                     // whether the caller may not see keys
}

// suspectOf finds out whom a name means. A key may have its own name, and it may be an organisation key: those are stopped in the project of
// the administration, which then becomes that of the command.
func suspectOf(c *api.Connection, cmd *cobra.Command, text string) (s suspect, err error) {
	if text == "everyone" || text == "*" {
		return s, cli.Usagef("everyone cannot be stopped in the whole project: use --everyone with --on, or remit revoke --everyone to revoke public grants")
	}
	s.principal = text
	if name, isKey := strings.CutPrefix(text, "key:"); isKey {
		key, err := c.FindKey(cmd, name)
		if key == nil {
			s.isUnknown = true
			return s, err
		}
		c.Project = key.ProjectName
		return suspect{principal: "key:" + key.Id, keys: []*organisationv1.APIKey{key}}, nil
	}
	s.keys, err = c.ListKeys(cmd.Context(), &organisationv1.ListAPIKeysRequest{ProjectName: c.Project, ActorId: &text},
		func(key *organisationv1.APIKey) bool { return key.ActorId == text })
	if api.IsDenied(err) {
		s.isUnknown = true
		return s, nil
	}
	return s, err
}

// String names a key by both of its names.
func (s suspect) String() string {
	if strings.HasPrefix(s.principal, "key:") && len(s.keys) == 1 {
		return fmt.Sprintf("key %s (%s)", cli.Name(s.keys[0].Name), s.keys[0].Id)
	}
	return cli.Name(s.principal)
}

// A stopReceipt is the response to a stop of either kind.
type stopReceipt interface {
	GetRevision() uint64
	GetNodes() []*accessv1.StopReceipt
	GetStalenessBoundMs() int64
}

func printReceipt(cmd *cobra.Command, line string, receipt stopReceipt) error {
	if err := cli.WriteLines(cmd, []string{fmt.Sprintf("%s: denied on every node (revision %d)", line, receipt.GetRevision())}); err != nil {
		return err
	}
	var rows [][]string
	for _, node := range receipt.GetNodes() {
		bound := cmp.Or(node.GetStalenessBoundMs(), receipt.GetStalenessBoundMs())
		since := fmt.Sprintf("unreachable for %s, so it no longer serves checks", time.Duration(bound)*time.Millisecond)
		if node.AppliedAt != nil {
			since = node.AppliedAt.AsTime().Format("2006-01-02T15:04:05.000Z")
		}
		rows = append(rows, []string{node.NodeId, since})
	}
	return cli.WriteTable(cmd.OutOrStdout(), []string{"NODE", "HAD IT AT"}, rows)
}

// printChanges shows the latest changes that were made with the keys, and how to take them back.
func (s suspect) printChanges(c *api.Connection, cmd *cobra.Command) error {
	if s.isUnknown && len(s.keys) == 0 {
		cmd.PrintErrln("note: this key is not allowed to see the keys of " + s.String() + " or their changes")
		return nil
	}
	hasChanged := false
	for _, key := range s.keys {
		request := &historyv1.ListEventsRequest{Key: key.Id, Pagination: api.Page(api.MaxPage)}
		answer, err := historyv1.NewHistoryServiceClient(c.Node()).ListEvents(cmd.Context(), request)
		if api.IsDenied(err) {
			cmd.PrintErrln("note: this key is not allowed to see the changes made " + byWhom(key))
			continue
		}
		if err != nil {
			return err
		}
		if len(answer.Events) == 0 {
			continue
		}
		hasChanged = true
		if err := cli.WriteLines(cmd, changesWith(c, key, answer)); err != nil {
			return err
		}
	}
	if !hasChanged && len(s.keys) > 0 {
		nothing := "No changes were made with its keys."
		if s.keys[0].Id == s.principal {
			nothing = "This user has made no changes."
		}
		cmd.PrintErrln(nothing)
	}
	return nil
}

// byWhom names a key, or the person who stands in its place.
func byWhom(key *organisationv1.APIKey) string {
	if key.Id == key.Name {
		return "by " + cli.Name(key.Name)
	}
	return "with key " + cli.Name(key.Name)
}

func changesWith(c *api.Connection, key *organisationv1.APIKey, answer *historyv1.ListEventsResponse) []string {
	lines := []string{"", "Changes made " + byWhom(key) + ", newest first:"}
	var changes, projects []string
	for _, event := range answer.Events {
		changes = append(changes, eventtext.Lines(event, c.Project)...)
		for _, change := range event.Changes {
			if name := change.ProjectName; name != "" && !slices.Contains(projects, name) {
				projects = append(projects, name)
			}
		}
	}
	lines = append(lines, eventtext.Beginning(changes)...)
	first := answer.Events[len(answer.Events)-1].Time.AsTime().Truncate(time.Second) // as people write it
	since := cli.Instant(timestamppb.New(first))
	if answer.GetPagination().GetNextCursor() != "" {
		lines = append(lines, "To see more: "+cli.Command("history", nil, "--by", key.Id))
	}
	for _, project := range projects {
		lines = append(lines, "To undo: "+cli.Command("undo", nil, "--by", key.Id, "--since", since, "--project", project))
	}
	return lines
}
