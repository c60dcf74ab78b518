package access

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/proto/reason"
)

func warnOfClosedLink(cmd *cobra.Command, uri string) {
	cmd.PrintErrf("warning: %s is closed, so its links have no effect until you open it with remit resource open\n", cli.Name(uri))
}

// warnOfPublicParent gives the warning of remit grant --everyone for a link that has the same effect.
func warnOfPublicParent(c *api.Connection, cmd *cobra.Command, child, parent string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	public, err := c.Access().ListResources(ctx, &accessv1.ListResourcesRequest{
		ProjectName: c.Project, Everyone: true, Below: parent, AcceptClosedResources: true, AcceptPagedClosedResources: true,
		IncludeSources: true, Pagination: api.Page(1),
	})
	if reason.Of(err) == "NODE_ON_HOLD" {
		cmd.PrintErrf("warning: cannot tell during a hold whether %s is public; if so, this link makes %s public too\n",
			cli.Name(parent), cli.Name(child))
	}
	if api.IsStale(err) {
		cmd.PrintErrf("warning: cannot tell while a mapping is stale whether %s is public; if so, this link makes %s public too\n",
			cli.Name(parent), cli.Name(child))
	}
	if len(public.GetHolders()) == 0 || public.Holders[0].GetResourceUri() != parent {
		return
	}
	h, rules := public.Holders[0], sources.ReadRules(ctx, c)
	var roles, permissions []string
	for _, s := range h.GetSources() {
		roles, permissions = append(roles, ids(s.GetRoles())...), append(permissions, cli.Names(s.GetPermissions())...)
	}
	if given, ok := onlyRequired(ctx, rules, roles, permissions); ok && len(given) > 0 && !h.GetMoreSources() {
		warnOfMet(ctx, c, cmd, rules, given, child)
		return
	}
	cmd.PrintErrf("warning: %s is public, so this link makes %s public too, including to anonymous users\n", cli.Name(parent), cli.Name(child))
}

// hintAtMissingLink explains why access remains although there is no link to remove.
func hintAtMissingLink(c *api.Connection, cmd *cobra.Command, child, parent string) {
	switch {
	case c.Output == cli.AsJSON || child == parent:
	case api.IsBelow(child, parent):
		cmd.PrintErrf("hint: %s is below the path %s, so it inherits without a link, unless you close it with remit resource close\n",
			cli.Name(child), cli.Name(parent))
	case len(linksTo(api.LinksOf(peekAt(c, cmd, parent)), child)) > 0:
		cmd.PrintErrf("hint: %s is linked to %s: to remove that link, swap the two resources\n", cli.Name(parent), cli.Name(child))
	}
}

// peekAt describes a resource for a warning. It returns nil if the key may not see it, or the call fails.
func peekAt(c *api.Connection, cmd *cobra.Command, uri string) *accessv1.Resource {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	found, _ := c.Access().DescribeResources(ctx, &accessv1.DescribeResourcesRequest{ProjectName: c.Project, ResourceUris: []string{uri}})
	if len(found.GetResources()) == 0 {
		return nil
	}
	return found.Resources[0]
}
