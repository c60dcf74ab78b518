package access

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// describedAtOnce is how many resources DescribeResources takes.
const describedAtOnce = 100

// A shownResource is the output of remit resource show, which combines several responses.
type shownResource struct {
	namedResource
	Type     string          `json:"type,omitempty"`
	Closed   bool            `json:"closed"`
	Parents  []namedResource `json:"parents"`
	Children []namedResource `json:"children"`
	// The links that have limits or expire are apart, so that a script that does not know limits cannot mistake them for others.
	LimitedParents  []limitedResource `json:"limited_parents,omitempty"`
	LimitedChildren []limitedResource `json:"limited_children,omitempty"`
	Stops           []shownStop       `json:"stops,omitempty"` // on the resource or above it
	MoreStops       bool              `json:"more_stops,omitempty"`
	Pagination      struct {
		NextCursor string `json:"next_cursor"`
	} `json:"pagination"`
	Token string `json:"token"`
}

type namedResource struct {
	URI  string `json:"resource_uri"`
	Name string `json:"display_name"` // empty if there is none, or the caller may not read it
}

// A limitedResource is the other end of a link that has limits or expires.
type limitedResource struct {
	namedResource
	HoldersOf string `json:"holders_of,omitempty"`
	UpTo      string `json:"up_to,omitempty"`
	Until     string `json:"until,omitempty"`
	terms     string
}

func limitedBy(link *permissionsv1.Link, end namedResource) limitedResource {
	r := limitedResource{namedResource: end, HoldersOf: link.GetHoldersOf(), UpTo: link.GetUpTo(), terms: api.LinkTerms(link)}
	if link.Until != nil {
		r.Until = link.Until.AsTime().Format(time.RFC3339Nano)
	}
	return r
}

type shownStop struct {
	Principal   string   `json:"principal_id"`
	Everyone    bool     `json:"everyone"`
	URI         string   `json:"resource_uri"`
	Permissions []string `json:"permissions"`
}

func newShowCommand(c *api.Connection) *cobra.Command {
	var list api.Listing
	cmd := &cobra.Command{
		Use:        "show RESOURCE",
		SuggestFor: []string{"get", "describe", "parents", "children"},
		Short:      "Show the display name, parents and linked children of a resource",
		Long: `Shows the display name and type of a resource, whether it is closed, the stops on it or above it, the
parents that it is linked to, and the children that are linked to it, with the limits and expiry of
each link. --limit and --cursor apply to the children. In JSON, links that have limits or expire are
in limited_parents and limited_children.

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
			stops := sources.ReadStops(c, cmd, api.Freshness{Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: r.Token}, r.URI).Applying()
			stops.WarnIfUnknown(cmd)
			types, typeField := c.PeekAtTypes(cmd.Context()), cli.Optional("Type")
			if t := types.TypeOf(r.URI); t != nil {
				r.Type, typeField = t.Name, cli.Line("Type", t.Name)
			}
			namecheck.WarnOfMisfit(cmd, types.Misfit(types.CheckPath(r.URI)))
			if c.Output == cli.AsJSON {
				r.MoreStops, r.Stops = stops.More, cli.Map(stops.All, func(s *accessv1.ResourceStop) shownStop {
					return shownStop{s.GetPrincipalId(), s.GetEveryone(), s.GetResourceUri(), append([]string{}, s.GetPermissions()...)}
				})
				return cli.WriteIndented(cmd.OutOrStdout(), r)
			}
			return c.Print(cmd, children, func() error {
				closed := "no"
				if r.Closed {
					closed = "yes, so it inherits nothing"
				}
				return cli.WriteFields(cmd.OutOrStdout(), cli.Named("Resource", r.URI), cli.Named("Name", r.Name), typeField, cli.Line("Closed", closed),
					stopsField(c, stops), resourceField("Parents", r.Parents, r.LimitedParents),
					resourceField("Children", r.Children, r.LimitedChildren))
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
		return nil, notReadable(uri)
	}
	own := found[0]
	related := slices.Concat(cli.Map(api.LinksOf(own), (*permissionsv1.Link).GetParentUri),
		cli.Map(api.ListedLinks(children), (*permissionsv1.Link).GetResourceUri))
	names := map[string]string{}
	for part := range slices.Chunk(cli.Distinct(related), describedAtOnce) {
		if found, err = read(part...); err != nil {
			return nil, err
		}
		for _, r := range found {
			names[r.GetResourceUri()] = r.GetDisplayName()
		}
	}
	named := func(uri string) namedResource { return namedResource{uri, names[uri]} }
	r := &shownResource{
		namedResource: namedResource{own.GetResourceUri(), own.GetDisplayName()}, Closed: own.GetClosed(),
		Parents: []namedResource{}, Children: []namedResource{}, Token: children.GetToken(),
	}
	for _, parent := range own.GetParentUris() {
		r.Parents = append(r.Parents, named(parent))
	}
	for _, link := range own.GetLimitedLinks() {
		r.LimitedParents = append(r.LimitedParents, limitedBy(link, named(link.GetParentUri())))
	}
	for _, link := range children.GetLinks() {
		r.Children = append(r.Children, named(link.GetResourceUri()))
	}
	for _, link := range children.GetLimitedLinks() {
		r.LimitedChildren = append(r.LimitedChildren, limitedBy(link, named(link.GetResourceUri())))
	}
	r.Pagination.NextCursor = children.GetPagination().GetNextCursor()
	return r, nil
}

func stopsField(c *api.Connection, stops sources.Stops) cli.Field {
	lines := cli.Map(stops.All[:min(len(stops.All), sources.MaxShown)], sources.Stopped)
	if stops.More || len(stops.All) > sources.MaxShown {
		lines = append(lines, "… "+stops.List(c)+" lists them all")
	}
	return cli.Optional("Stopped", lines...)
}

func resourceField(label string, plain []namedResource, limited []limitedResource) cli.Field {
	lines := cli.Map(plain, namedResource.line)
	for _, r := range limited {
		lines = append(lines, r.line()+r.terms)
	}
	return cli.Line(label, lines...)
}

func (r namedResource) line() string {
	if r.Name == "" {
		return cli.Name(r.URI)
	}
	return cli.Name(r.URI) + " (" + cli.Cell(r.Name) + ")"
}
