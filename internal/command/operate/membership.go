package operate

import (
	"cmp"
	"errors"
	"io"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
)

// optionalArg accepts one argument, or none.
func optionalArg(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return cli.ExactArgs(name)(cmd, args)
	}
}

// argument is the first argument, or nothing.
func argument(args []string) string {
	if len(args) == 0 {
		return ""
	}
	return args[0]
}

// follow calls a function with every answer of a stream, and returns the last one.
func follow[M any](stream grpc.ServerStreamingClient[M], err error, each func(*M)) (last *M, _ error) {
	for err == nil {
		var answer *M
		if answer, err = stream.Recv(); err == nil {
			last = answer
			each(answer)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return last, err
}

func NewJoinCommand(c *api.Connection) *cobra.Command {
	c.AwaitsStart = true
	cmd := &cobra.Command{
		Use:   "join ADDR",
		Short: "Add a node to a cluster",
		Long: `Adds a node to a cluster. First start the new node with remit serve and an empty data directory. ADDR is
the gossip address (HOST:PORT) of any existing member, and --addr is the gRPC address of the new node,
which must not already belong to a cluster. Requires a cluster key of the cluster that it joins, such as
the root key. If the new node is still starting, the command waits up to 10 seconds for it.

The node first catches up on the data and then becomes a voter, unless it was started with
--replica. A former member that has lost its data replaces its old membership. Progress is printed
to standard error.`,
		Example: `  remit join 10.0.0.1:7603 --addr 10.0.0.4:7601 --tls-ca ca.pem
  remit join node1.example.com:7603`,
		Args: cli.ExactArgs("ADDR"),
		RunE: c.AboutNode(func([]string) bool { return false }, c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			tell := cli.NewProgress(cmd)
			stream, err := client.Join(cmd.Context(), &clusterv1.JoinRequest{Address: args[0]})
			last, err := follow(stream, err, func(step *clusterv1.JoinResponse) {
				if step.GetTargetRevision() > 0 {
					tell.Step("%s (revision %d of %d)", step.GetStep(), step.GetAppliedRevision(), step.GetTargetRevision())
					return
				}
				tell.Step("%s", step.GetStep())
			})
			if status.Code(err) == codes.Unauthenticated || api.IsDenied(err) {
				return cli.SetHint(err, "REMIT_KEY (or --key) must be a cluster key for the cluster at "+cli.Name(args[0]))
			} else if err != nil {
				return err
			}
			return c.Say(cmd, last, "the node at %s has joined the cluster at %s", c.Addr, cli.Name(args[0]))
		})),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	return cmd
}

// adviseForce says what to do if the cluster would lose its quorum, or has lost it.
func adviseForce(err error, forced bool) error {
	switch {
	case reason.Of(err) == "QUORUM_AT_RISK" && !forced:
		return cli.SetHint(err, "remit members lists the nodes; use --force to proceed anyway")
	case reason.NotApplied.Is(err):
		return cli.SetHint(err, "restart a majority of the voters (remit members lists them); if they are permanently lost, see remit recover --help")
	}
	return err
}

func NewTransferCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfer-leadership [NODE]",
		Short: "Transfer leadership to another node",
		Long: `Transfers Raft leadership to another voter, by name or ID. Without NODE, it chooses the most
up-to-date voter. Writes pause briefly during the transfer. Requires a cluster key.`,
		Example: `  remit transfer-leadership
  remit transfer-leadership node2`,
		Args: optionalArg("NODE"),
		RunE: c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			moved, err := client.TransferLeadership(cmd.Context(), &clusterv1.TransferLeadershipRequest{Node: argument(args)})
			if err != nil {
				return err
			}
			return c.Say(cmd, moved, "%s is the leader (%s)", cli.Name(cmp.Or(moved.GetLeaderName(), moved.GetLeaderId())), moved.GetLeaderId())
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	return cmd
}

func NewPromoteCommand(c *api.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "promote NODE",
		Short: "Promote a replica to a voter",
		Long: `Promotes a replica to a voter, by name or ID. A cluster with more voters tolerates more failures,
but each write waits for more nodes. Requires a cluster key.`,
		Example: `  remit promote node4
  remit promote 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11`,
		Args: cli.ExactArgs("NODE"),
		RunE: c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			promoted, err := client.Promote(cmd.Context(), &clusterv1.PromoteRequest{Node: args[0]})
			if err != nil {
				return err
			}
			return c.Say(cmd, promoted, "%s is a voter", cli.Name(args[0]))
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	return cmd
}

func NewDemoteCommand(c *api.Connection) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "demote NODE",
		Short: "Demote a voter to a replica",
		Long: `Demotes a voter to a non-voting replica, by name or ID. The node continues to serve reads. A
demotion that would cost the cluster its quorum is rejected unless you use --force. Requires a
cluster key.`,
		Example: `  remit demote node4
  remit demote 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --force`,
		Args: cli.ExactArgs("NODE"),
		RunE: c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			demoted, err := client.Demote(cmd.Context(), &clusterv1.DemoteRequest{Node: args[0], Force: force})
			if err != nil {
				return adviseForce(err, force)
			}
			return c.Say(cmd, demoted, "%s is a replica", cli.Name(args[0]))
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "proceed even if the cluster loses quorum and can no longer accept writes")
	return cmd
}
