package operate

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// leaveTimeout is how long a removal is tried again after the node that was asked has gone, and leavePause
	// the wait between two attempts.
	leaveTimeout = 30 * time.Second
	leavePause   = 200 * time.Millisecond
)

// A leaving is one run of remit leave.
type leaving struct {
	*api.Connection
	nodes []string // all that --addr names
	force bool
	// shutDown is the operator's word that an unreachable node no longer runs.
	shutDown bool
	// missingIsFine says that a node which is no member needs no removal.
	missingIsFine bool
	tell          *cli.Progress
	removed       int
}

func NewLeaveCommand(c *api.Connection) *cobra.Command {
	l := &leaving{Connection: c}
	cmd := &cobra.Command{
		Use:   "leave [NODE...]",
		Short: "Permanently remove nodes from the cluster",
		Long: `Removes nodes from the cluster, one at a time, by name or ID. Without NODE, it removes the node at
--addr.

A removed node finishes its in-flight requests and exits. Unreachable nodes can be removed too. To
reuse a removed node, delete its data directory first.

A removal that would cost the cluster its quorum is rejected unless you use --force.

An unreachable node may keep serving checks until its staleness bound has passed, so remit stop and
--everywhere wait for it even after its removal. If you know that it no longer runs, use --shut-down.
A node that has been removed already must then be given by its ID, which the error of remit stop shows.

With --ignore-not-found, you can rerun the command after an interruption. Progress is printed to
standard error. Requires a cluster key.`,
		Example: `  remit leave
  remit leave node3 --addr 127.0.0.1:7601
  remit leave node4 node5 --ignore-not-found
  remit leave 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --force`,
		Args: l.namedNodes,
		RunE: c.AboutNode(func(args []string) bool { return len(args) > 0 }, l.run),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().BoolVar(&l.force, "force", false, "proceed even if the cluster loses quorum and can no longer accept writes")
	cmd.Flags().BoolVar(&l.shutDown, "shut-down", false, "confirm that an unreachable or already removed NODE is shut down for good")
	cmd.Flags().BoolVar(&l.missingIsFine, "ignore-not-found", false, "ignore a NODE that is not a member of the cluster")
	return cmd
}

// namedNodes refuses an empty NODE. It is a variable of a script that is not set, and would mean the node at --addr.
func (l *leaving) namedNodes(_ *cobra.Command, args []string) error {
	if l.shutDown && len(args) == 0 {
		return cli.Usagef("--shut-down requires NODE, so nothing was removed: specify the name or ID of the node that no longer runs")
	}
	if slices.ContainsFunc(args, func(node string) bool { return strings.TrimSpace(node) == "" }) {
		return cli.Usagef("NODE must not be empty, so nothing was removed: specify a name or ID, or omit it to remove the node at --addr")
	}
	return nil
}

func (l *leaving) run(cmd *cobra.Command, args []string) error {
	l.tell, l.nodes = cli.NewProgress(cmd), strings.Split(l.Addr, ",")
	if len(args) == 0 {
		args = []string{""}
	}
	waiting := args
	if len(args) > 1 {
		waiting = l.inOrder(cmd, args)
	}
	for i, node := range waiting {
		if err := l.remove(cmd, node); err != nil && i+1 < len(waiting) {
			return cli.AddHint(err, "also not removed: "+cli.ShellWords(waiting[i+1:]))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// inOrder returns the nodes in the order in which they go, each of them once, however often and by whatever name the
// command line has it. The node at --addr comes last, since the others are removed through it. If that node does not say
// who is who, the first removal tells why.
func (l *leaving) inOrder(cmd *cobra.Command, nodes []string) (ordered []string) {
	var members []*clusterv1.Member
	asked := ""
	_ = l.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, _ []string) error {
		ctx, cancel := api.Aside(cmd.Context())
		defer cancel()
		is, err := client.GetStatus(ctx, &clusterv1.GetStatusRequest{})
		if err != nil {
			return err
		}
		asked, members = is.GetNode().GetId(), []*clusterv1.Member{is.GetNode()}
		all, err := client.ListMembers(ctx, &clusterv1.ListMembersRequest{})
		if err == nil {
			members = all.GetMembers()
		}
		return err
	})(cmd, nil)
	seen := map[string]bool{}
	var last []string
	for _, node := range nodes {
		id := idOf(members, node)
		switch {
		case seen[id]:
		case id == asked:
			last = append(last, node)
		default:
			ordered = append(ordered, node)
		}
		seen[id] = true
	}
	return append(ordered, last...)
}

// idOf returns the id of the only member that somebody can mean by an id or a name, and otherwise the text itself.
func idOf(members []*clusterv1.Member, node string) string {
	id := node
	for _, m := range members {
		switch {
		case m.GetId() == node, m.GetName() == node && id != node:
			return node
		case m.GetName() == node:
			id = m.GetId()
		}
	}
	return id
}

// remove removes one node. The node that is asked may be one that was removed a moment ago, or lead
// no more: then another one is asked.
func (l *leaving) remove(cmd *cobra.Command, node string) error {
	begun, said := false, ""
	for deadline := time.Now().Add(leaveTimeout); ; {
		l.Addr = strings.Join(l.nodes, ",") // the first that can be reached may be another one now
		var last *clusterv1.LeaveResponse
		err := l.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, _ []string) (err error) {
			stream, err := client.Leave(cmd.Context(), &clusterv1.LeaveRequest{Node: node, Force: l.force, ShutDown: l.shutDown})
			last, err = follow(stream, err, func(step *clusterv1.LeaveResponse) {
				begun = true
				l.tell.Step("%s", step.GetStep())
			})
			return err
		})(cmd, nil)
		switch missing := node != "" && reason.Of(err) == "MEMBER_NOT_FOUND"; {
		case err == nil, missing && begun: // an attempt before has removed it
			l.removed++
			return l.say(cmd, result{last.GetStep(), node, true})
		case missing && l.missingIsFine:
			return l.say(cmd, result{"it is no member", node, false})
		case node == "" || !l.isPassing(err, begun) || time.Now().After(deadline):
			return adviseForce(err, l.force)
		}
		if said != err.Error() {
			said = err.Error()
			l.tell.Step("%s; retrying", said)
		}
		if asked := slices.IndexFunc(l.nodes, func(addr string) bool { return strings.TrimSpace(addr) == l.Addr }); asked >= 0 {
			l.nodes = append(slices.Delete(l.nodes, asked, asked+1), l.Addr) // the others come first now
		}
		if err := cli.Sleep(cmd.Context(), leavePause); err != nil {
			return err
		}
	}
}

// isPassing reports whether an error may be due to nodes that leave just now.
func (l *leaving) isPassing(err error, begun bool) bool {
	switch reason.Of(err) {
	case "LEAVE_UNDER_WAY":
		return true
	case "NOT_APPLIED", "OUTCOME_UNKNOWN", "QUORUM_LOST", "NODE_WITHOUT_CLUSTER": // that takes an operator
		return false
	case "": // no answer
		return status.Code(err) == codes.Unavailable && (begun || l.removed > 0)
	}
	return status.Code(err) == codes.Unavailable
}

// A result is what has become of one node.
type result struct {
	Step    string `json:"step"` // the last one
	Node    string `json:"node"` // as the command line names it
	Removed bool   `json:"removed"`
}

func (l *leaving) say(cmd *cobra.Command, r result) error {
	if l.Output == cli.AsJSON {
		return cli.WriteIndented(cmd.OutOrStdout(), r)
	}
	what := "has left the cluster"
	if !r.Removed {
		what = "is not a member of the cluster"
	}
	who := "the node at " + l.Addr
	if r.Node != "" {
		who = cli.Name(r.Node)
	}
	return cli.Printf(cmd, "%s %s\n", who, what)
}
