package operate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
)

// heldNotice ends a command that leaves the cluster on hold.
const heldNotice = "The cluster is on hold: no node serves checks until you run remit recover revocations, and then remit release."

// addHoldFlag is for a command that takes the cluster back in time.
func addHoldFlag(cmd *cobra.Command, hold *bool) {
	cmd.Flags().BoolVar(hold, "hold", true,
		"reject checks until you run remit release; with --hold=false, access that was revoked since is allowed at once")
}

// NewHoldCommand returns the command that puts the cluster on hold.
func NewHoldCommand(c *api.Connection) *cobra.Command {
	confirm := cli.Confirmation{Verb: "hold"}
	cmd := &cobra.Command{
		Use:   "hold",
		Short: "Reject checks on all nodes while you repair the data",
		Long: `Puts the cluster on hold: in all organisations, every node rejects checks, list filters, access
queries and local replicas as unavailable. Nodes stay ready, and writes, relays and reads of stored
grants continue to work. The hold lasts until remit release. It survives restarts and restores, and
applies to nodes that join later.

Like remit stop, the command succeeds once every node has applied the hold, or has been unreachable
for its staleness bound. If that bound is unknown or exceeds --timeout (a minute unless you set it),
the command fails and names the node, but the hold remains committed. It does not wait for local
replicas or SDK caches, which discard their data when they hear of the hold.

At a terminal, the command asks for confirmation. Requires a cluster key.`,
		Example: `  remit hold
  remit hold --reason "the import granted too much" --yes`,
		Args: cli.ExactArgs(),
		RunE: c.RunCluster(func(cmd *cobra.Command, _ clusterv1.ClusterServiceClient, _ []string) error {
			const what = "all checks in all organisations until you run remit release"
			if cli.IsTerminal(cmd.InOrStdin()) {
				if err := confirm.Agree(cmd, "Reject "+what+"?", "this rejects "+what); err != nil {
					return err
				}
			}
			held, err := holdCluster(cmd.Context(), c)
			if err != nil {
				return err
			}
			return c.Print(cmd, held, func() error { return printHold(cmd, held) })
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	confirm.AddFlag(cmd)
	return cmd
}

// holdCluster returns once no node serves checks.
func holdCluster(ctx context.Context, c *api.Connection) (*clusterv1.HoldClusterResponse, error) {
	held, err := clusterv1.NewHoldServiceClient(c.Node()).HoldCluster(ctx, &clusterv1.HoldClusterRequest{})
	switch {
	case reason.Of(err) == "NOT_EVERYWHERE":
		return nil, cli.Hinted(err, "the other nodes stay on hold until you run remit release")
	case api.IsPassing(err):
		return nil, cli.Hinted(err, "remit status shows whether the cluster is on hold")
	}
	return held, err
}

func printHold(cmd *cobra.Command, held *clusterv1.HoldClusterResponse) error {
	line := "put the cluster on hold"
	if held.Changed != nil && !held.GetChanged() {
		line = "the cluster was already on hold"
	}
	var rows [][]string
	for _, node := range held.GetNodes() {
		since := node.GetAppliedAt().AsTime().Format("2006-01-02T15:04:05.000Z")
		if node.GetOutOfTouch() {
			since = fmt.Sprintf("unreachable for %s, so it no longer serves checks", time.Duration(node.GetStalenessBoundMs())*time.Millisecond)
		}
		rows = append(rows, []string{node.GetNodeId(), since})
	}
	return cmp.Or(
		cli.Printf(cmd, "%s: no node serves checks until you run remit release (revision %d)\n", line, held.GetRevision()),
		cli.WriteTable(cmd.OutOrStdout(), []string{"NODE", "HAD IT AT"}, rows))
}

// NewReleaseCommand returns the command that ends a hold.
func NewReleaseCommand(c *api.Connection) *cobra.Command {
	request := new(clusterv1.ReleaseClusterRequest)
	cmd := &cobra.Command{
		Use:        "release",
		SuggestFor: []string{"unhold"},
		Short:      "End a hold, so that all nodes serve checks again",
		Long: `Ends the hold that remit hold, a restore or a recovery has placed on the cluster.

After a restore or recovery, the command fails until remit recover revocations has succeeded for
each organisation. If you cannot run that, or have repeated the removals by hand, pass
--accept-restored-access. The history records that you did.

The command does not wait for relays. Checks in a project with a mapping fail until its relay has
repaired it. An unreachable node serves checks again once it has caught up.

Requires a cluster key.`,
		Example: `  remit release
  remit release --accept-restored-access --reason "a copy for staging"`,
		Args: cli.ExactArgs(),
		RunE: c.RunCluster(func(cmd *cobra.Command, _ clusterv1.ClusterServiceClient, _ []string) error {
			released, err := clusterv1.NewHoldServiceClient(c.Node()).ReleaseCluster(cmd.Context(), request)
			if err != nil {
				return err
			}
			if released.Changed != nil && !released.GetChanged() {
				return c.Say(cmd, released, "the cluster was not on hold")
			}
			return c.Say(cmd, released, "released the cluster (revision %d)", released.GetRevision())
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().BoolVar(&request.AcceptRestoredAccess, "accept-restored-access", false,
		"release although lost removals have not been repeated, so that revoked access and invalidated keys may work again")
	return cmd
}

// holdBeforeRestore places the hold of a restore, unless the cluster's level lets the commit do that. It reports whether it did.
func holdBeforeRestore(ctx context.Context, c *api.Connection, client clusterv1.ClusterServiceClient) (bool, error) {
	status, err := client.GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil || status.GetNode().GetLevel() >= fsm.LevelOfRepairs {
		return false, err
	}
	_, err = holdCluster(ctx, c)
	return err == nil, err
}

// reportHold says after a restore that the cluster is on hold. It fails if somebody has released the hold that the restore placed.
func reportHold(cmd *cobra.Command, client clusterv1.ClusterServiceClient, wasPlaced bool) error {
	status, err := client.GetStatus(cmd.Context(), &clusterv1.GetStatusRequest{})
	switch {
	case status.GetHeldSince() != nil:
		cmd.PrintErrln(heldNotice)
	case wasPlaced && err != nil:
		cmd.PrintErrf("warning: cannot confirm that the cluster is still on hold; see remit status: %v\n", err)
	case wasPlaced:
		return &cli.Failure{Message: "the data was restored, but the hold was released meanwhile, so the nodes serve checks", Hint: "run remit hold"}
	}
	return nil
}

// holdLine is the line of remit status about a hold, or empty.
func holdLine(status *clusterv1.GetStatusResponse) string {
	if status.GetHeldSince() == nil {
		return ""
	}
	line := "since " + cli.Instant(status.GetHeldSince()) + ": no node serves checks until you run "
	if left := int(status.GetUnrepairedOrganisations()); left > 0 {
		line += "remit recover revocations (for " + cli.Count(left, "organisation") + "), and then "
	}
	return line + "remit release"
}

// heldSince returns when the hold began, or nil if there is none.
func heldSince(status *clusterv1.GetStatusResponse) *time.Time {
	if status.GetHeldSince() == nil {
		return nil
	}
	return new(status.GetHeldSince().AsTime())
}
