package access

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// describedAtOnce is how many resources DescribeResources takes.
const describedAtOnce = 100

// A shownResource is the output of remit resource show, which combines several responses.
type shownResource struct {
	namedResource
	Closed     bool            `json:"closed"`
	Parents    []namedResource `json:"parents"`
	Children   []namedResource `json:"children"`
	Pagination struct {
		NextCursor string `json:"next_cursor"`
	} `json:"pagination"`
	Token string `json:"token"`
}

type namedResource struct {
	URI  string `json:"resource_uri"`
	Name string `json:"display_name"` // empty if there is none, or the caller may not read it
}

func newShowCommand(c *api.Connection) *cobra.Command {
	var list api.Listing
	cmd := &cobra.Command{
		Use:        "show RESOURCE",
		SuggestFor: []string{"get", "describe", "parents", "children"},
		Short:      "Show the display name, parents and linked children of a resource",
		Long: `Shows the display name of a resource, whether it is closed, the parents that it is linked to, and the
children that are linked to it. --limit and --cursor apply to the children.

The resource also inherits from those above its path, and through their links. Use remit who to see
all access to it.`,
		Example: `  remit resource show /ws/1/folder/3
  remit resource show /ws/1/folder/3 -o json`,
		Args: cli.ExactArgs("RESOURCE"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			children, err := api.Collect(cmd.Context(), &list, client.ListLinks, &accessv1.ListLinksRequest{ProjectName: c.Project, ResourceUri: args[0], Children: true})
			if err != nil {
				return err
			}
			r, err := readResource(cmd.Context(), c, args[0], children)
			if err != nil {
				return err
			}
			if c.Output == cli.AsJSON {
				return cli.WriteIndented(cmd.OutOrStdout(), r)
			}
			return c.Print(cmd, children, func() error {
				closed := "no"
				if r.Closed {
					closed = "yes, so it inherits nothing"
				}
				return cli.WriteFields(cmd.OutOrStdout(), cli.Named("Resource", r.URI), cli.Named("Name", r.Name), cli.Line("Closed", closed),
					resourceField("Parents", r.Parents), resourceField("Children", r.Children))
			})
		})),
	}
	list.AddFlags(cmd)
	return cmd
}

// readResource completes a page of a resource's children, with data that is at least as fresh.
func readResource(ctx context.Context, c *api.Connection, uri string, children *accessv1.ListLinksResponse) (*shownResource, error) {
	read := func(uris ...string) ([]*accessv1.Resource, error) {
		response, err := c.Access().DescribeResources(ctx, &accessv1.DescribeResourcesRequest{
			ProjectName: c.Project, ResourceUris: uris, Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: children.GetToken(),
		})
		return response.GetResources(), err
	}
	found, err := read(uri)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, &cli.Failure{Message: "you are not allowed to read " + cli.Name(uri), Hint: "it requires the admin permission principal.assignment.get there"}
	}
	own, related := found[0], slices.Clone(found[0].GetParentUris())
	for _, l := range children.GetLinks() {
		related = append(related, l.GetResourceUri())
	}
	names := map[string]string{}
	for part := range slices.Chunk(related, describedAtOnce) {
		if found, err = read(part...); err != nil {
			return nil, err
		}
		for _, r := range found {
			names[r.GetResourceUri()] = r.GetDisplayName()
		}
	}
	named := make([]namedResource, len(related))
	for i, uri := range related {
		named[i] = namedResource{uri, names[uri]}
	}
	r := &shownResource{
		namedResource: namedResource{own.GetResourceUri(), own.GetDisplayName()}, Closed: own.GetClosed(),
		Parents: named[:len(own.GetParentUris())], Children: named[len(own.GetParentUris()):], Token: children.GetToken(),
	}
	r.Pagination.NextCursor = children.GetPagination().GetNextCursor()
	return r, nil
}

func resourceField(label string, all []namedResource) cli.Field {
	lines := make([]string, len(all))
	for i, r := range all {
		if lines[i] = cli.Name(r.URI); r.Name != "" {
			lines[i] += " (" + cli.Cell(r.Name) + ")"
		}
	}
	return cli.Line(label, lines...)
}
