package stop

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// The stop of a mistyped name succeeds, and denies nobody. It cannot be rejected, because a principal needs no record to have access: a
// check can send its groups, and grants to everyone apply to it. So a person is asked, and a script gets a hint afterwards.

// canLookUp reports whether the project's records can show that the name is unknown. A user of the API may have admin permissions only
// through the groups in a token.
func (s suspect) canLookUp(c *api.Connection) bool {
	return s.principal != "" && c.Project != api.AdminProject && len(s.keys) == 0 && !fsm.IsKeyPrincipal(s.principal)
}

// confirm asks the user at most one question: about the name if it is unknown, or else about the access that ends. It reports whether it
// has asked about the name.
func (s suspect) confirm(c *api.Connection, cmd *cobra.Command, preview *api.Preview, confirm *cli.Confirmation) (asked bool, err error) {
	canAsk := !confirm.Yes && cli.IsTerminal(cmd.InOrStdin())
	if !canAsk || !s.canLookUp(c) || !namecheck.IsUnknown(cmd.Context(), c, s.principal) {
		return false, preview.Agree(cmd, confirm)
	}
	name := cli.Name(s.principal)
	if isNode(cmd.Context(), c, s.principal) {
		cmd.PrintErrf("%s is a node, and remit stop suspends principals. To remove the node from the cluster, run %s. "+
			"To shut it down, stop its process.\n", name, s.leaveCommand())
	} else {
		namecheck.HintAtAlike(c, cmd, s.principal)
		namecheck.WarnOfGroup(c, cmd, s.principal, "")
	}
	unknown := name + " has no grants or memberships in project " + cli.Name(c.Project)
	return true, confirm.Agree(cmd, unknown+". Stop a principal with this name anyway?", unknown)
}

// hintIfUnknown points out a name that may be mistyped.
func (s suspect) hintIfUnknown(c *api.Connection, cmd *cobra.Command) {
	if c.Output == cli.AsJSON || !s.canLookUp(c) || !namecheck.HintIfUnknown(c, cmd, s.principal) {
		return
	}
	namecheck.WarnOfGroup(c, cmd, s.principal, "")
	if isNode(cmd.Context(), c, s.principal) {
		cmd.PrintErrf("hint: the node %s is not affected: to remove it from the cluster, run %s\n", cli.Name(s.principal), s.leaveCommand())
	}
}

// leaveCommand returns the command that removes a node with the suspect's name.
func (s suspect) leaveCommand() string { return cli.Command("leave", []string{s.principal}) }

// isNode reports whether a member of the cluster has this name or ID. Only cluster keys can see the members, or remove one.
func isNode(ctx context.Context, c *api.Connection, name string) bool {
	ctx, cancel := api.Aside(ctx)
	defer cancel()
	all, err := clusterv1.NewClusterServiceClient(c.Node()).ListMembers(ctx, &clusterv1.ListMembersRequest{})
	if err != nil {
		return false
	}
	return slices.ContainsFunc(all.GetMembers(), func(m *clusterv1.Member) bool { return m.GetName() == name || m.GetId() == name })
}
