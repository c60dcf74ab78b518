package access

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// The flags for the limits of a link.
const (
	holdersOfFlag = "holders-of"
	upToFlag      = "up-to"
)

// A limitName is the value of such a flag. An unset variable in a script must not lift the limit, so it cannot be blank.
type limitName string

func (n *limitName) String() string { return string(*n) }

// Type names the value in the help.
func (n *limitName) Type() string { return "name" }

// Set reads it.
func (n *limitName) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("must not be empty: specify a name, or omit the flag")
	}
	*n = limitName(text)
	return nil
}

// linkLimits identify one of the links between two resources. The zero value is the link without limits.
type linkLimits struct{ holdersOf, upTo limitName }

func limitsOf(link *permissionsv1.Link) linkLimits {
	return linkLimits{limitName(link.GetHoldersOf()), limitName(link.GetUpTo())}
}

func (l linkLimits) isZero() bool { return l == linkLimits{} }

func (l linkLimits) between(child, parent string) *permissionsv1.Link {
	return &permissionsv1.Link{
		ResourceUri: child, ParentUri: parent, HoldersOf: api.Given(string(l.holdersOf)), UpTo: api.Given(string(l.upTo)),
	}
}

// flags returns the flags that give a link these limits.
func (l linkLimits) flags() (flags []string) {
	if l.holdersOf != "" {
		flags = append(flags, "--"+holdersOfFlag, string(l.holdersOf))
	}
	if l.upTo != "" {
		flags = append(flags, "--"+upToFlag, string(l.upTo))
	}
	return flags
}

// byName replaces IDs by names, which is how a node lists limits. What it cannot look up stays as it is, for the write to reject.
func (l linkLimits) byName(c *api.Connection, cmd *cobra.Command) linkLimits {
	known := catalogue.New(cmd.Context(), c.Node(), c.Project)
	if name, _ := known.Permissions.Find(string(l.holdersOf)); name != "" {
		l.holdersOf = limitName(name)
	}
	if name, _ := known.Roles.Find(string(l.upTo)); name != "" {
		l.upTo = limitName(name)
	}
	return l
}

// readLinks returns the current links of a resource.
func readLinks(c *api.Connection, cmd *cobra.Command, uri string) ([]*permissionsv1.Link, error) {
	found, err := c.Access().DescribeResources(cmd.Context(), &accessv1.DescribeResourcesRequest{
		ProjectName: c.Project, ResourceUris: []string{uri}, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
	})
	if err != nil {
		return nil, err
	}
	if len(found.GetResources()) == 0 {
		return nil, notReadable(uri)
	}
	return api.LinksOf(found.Resources[0]), nil
}

func notReadable(uri string) error {
	return &cli.Failure{
		Message: "you are not allowed to read " + cli.Name(uri),
		Hint:    "it requires the admin permission principal.assignment.get there",
	}
}

// linksTo selects the links to one parent.
func linksTo(links []*permissionsv1.Link, parent string) []*permissionsv1.Link {
	return slices.DeleteFunc(slices.Clone(links), func(link *permissionsv1.Link) bool { return link.GetParentUri() != parent })
}

// termsOf describes the limits and the expiry of a link, also if it has none.
func termsOf(link *permissionsv1.Link) string {
	if !api.HasLimits(link) {
		return "without limits" + cli.AndUntil(link.GetUntil())
	}
	return strings.TrimSpace(api.LinkTerms(link))
}

// listTerms tells the links between two resources apart, as in "without limits, and up to role viewer".
func listTerms(links []*permissionsv1.Link) string {
	return strings.Join(cli.Map(links, termsOf), ", and ")
}

// applyAtomically makes several changes in one write.
func applyAtomically(c *api.Connection, cmd *cobra.Command, changes []*changesv1.Change) (*changesv1.ApplyResponse, error) {
	request := &changesv1.ApplyRequest{ProjectName: c.Project, Changes: changes, Everywhere: c.Everywhere}
	return changesv1.NewChangesServiceClient(c.Node()).Apply(cmd.Context(), request)
}

// isUnchanged reports whether a response says that nothing has changed. That of a retry does not say.
func isUnchanged(changed *bool) bool { return changed != nil && !*changed }
