package access

import (
	"cmp"
	"fmt"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// chainLines say where the chains of links from a resource end. A project without resource types has no words for that.
func (e *explainer) chainLines(who *subject, uri, permission string, d *accessv1.Denial) (lines []string) {
	ends := d.GetChainEnds()
	if len(ends) == 0 || e.asked.Row.Peek(e.c, e.cmd).Schema == nil && ends[0].GetType() == "" {
		return nil
	}
	child := "resource"
	if t := e.asked.Row.TypeOf(uri); t != nil {
		child = t.Name
	}
	names := e.resourceNames(cli.Map(ends, (*accessv1.ChainEnd).GetResourceUri))
	for _, end := range ends {
		if end.GetResourceUri() == d.GetClosedParent().GetResourceUri() { // which has a line of its own
			continue
		}
		line := fmt.Sprintf("the %s's %s %s", child, cmp.Or(end.GetType(), "parent"), withName(cli.Name(end.GetResourceUri()), names[end.GetResourceUri()]))
		if end.GetClosed() {
			line += " is closed, so it inherits nothing that " + e.label(who) + " has"
		} else { // the subject may have other permissions there
			line += " is not linked to anything on which " + e.label(who) + " has " + permission
		}
		if len(end.GetLinks()) > 1 {
			line += "; it is reached" + sources.Chain(&accessv1.Source{Links: end.GetLinks()})
		}
		lines = append(lines, line)
	}
	return lines
}

// blockingLinkLines name the link whose limit blocks a grant. With a pass, its child is the restricted ancestor.
func (e *explainer) blockingLinkLines(who *subject, permission string, blocking *accessv1.BlockingLink) []string {
	link := blocking.GetLink()
	if link == nil {
		return nil
	}
	why := "that role does not have " + cli.Name(permission) + " without conditions"
	if blocking.GetPassMissing() {
		child := link.GetResourceUri()
		restricted := withName(cli.Name(child), e.resourceNames([]string{child})[child])
		why = fmt.Sprintf("%s does not have %s on %s", e.label(who), cli.Name(link.GetHoldersOf()), restricted)
	}
	lines := []string{"the " + api.DescribeLink(link) + " does not apply: " + why}
	if source := blocking.GetSource(); source != nil {
		lines = append(lines, "that limit blocks "+sources.Describe(e.c, source))
	}
	return lines
}

// resourceNames returns the display names of some resources, as far as the key may read them.
func (e *explainer) resourceNames(uris []string) map[string]string {
	ctx, cancel := api.Aside(e.cmd.Context())
	defer cancel()
	described, _ := e.c.Access().DescribeResources(ctx, &accessv1.DescribeResourcesRequest{ProjectName: e.c.Project, ResourceUris: uris})
	names := map[string]string{}
	for _, r := range described.GetResources() {
		names[r.GetResourceUri()] = r.GetDisplayName()
	}
	return names
}
