package api

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// The API keeps the links that have limits or expire apart from the others. These functions put them together again.

// ListedLinks returns all links of a list, the permanent ones without limits first.
func ListedLinks(list *accessv1.ListLinksResponse) []*permissionsv1.Link {
	return slices.Concat(list.GetLinks(), list.GetLimitedLinks())
}

// LinksOf returns all links of a resource, sorted by parent.
func LinksOf(r *accessv1.Resource) []*permissionsv1.Link {
	links := cli.Map(r.GetParentUris(), func(parent string) *permissionsv1.Link {
		return &permissionsv1.Link{ResourceUri: r.GetResourceUri(), ParentUri: parent}
	})
	links = append(links, r.GetLimitedLinks()...)
	slices.SortStableFunc(links, func(a, b *permissionsv1.Link) int { return strings.Compare(a.GetParentUri(), b.GetParentUri()) })
	return links
}

// IsLinkType reports whether a type of record is a link, with limits or without.
func IsLinkType(t historyv1.RecordType) bool {
	return t == historyv1.RecordType_LINK || t == historyv1.RecordType_LIMITED_LINK
}

// HasLimits reports whether a link has a pass or a role. An expiry does not count.
func HasLimits(link *permissionsv1.Link) bool {
	return link.GetHoldersOf() != "" || link.GetUpTo() != ""
}

// LinkLimits describes the limits of a link, as in " for holders of page.pass up to role viewer". It is empty if there are none.
func LinkLimits(link *permissionsv1.Link) string {
	record, _ := planner.LinkOf(link)
	return record.LimitsText()
}

// LinkTerms is LinkLimits, followed by the expiry.
func LinkTerms(link *permissionsv1.Link) string {
	return LinkLimits(link) + cli.AndUntil(link.GetUntil())
}

// DescribeLink names a link with its limits, as in "link from /a to /b up to role viewer".
func DescribeLink(link *permissionsv1.Link) string {
	return "link from " + cli.Name(link.GetResourceUri()) + " to " + cli.Name(link.GetParentUri()) + LinkLimits(link)
}
