package api

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// Unreadable names the source of access that a response has redacted.
const Unreadable = "a linked resource whose grants you cannot read"

// linkLookups is for how many resources of a preview the linked children are looked up.
const linkLookups = 5

// NoteLinked says on stderr if a preview's differences also reach linked descendants, which it does not list. It is best effort.
func (c *Connection) NoteLinked(cmd *cobra.Command, e *changesv1.Effect) {
	if c.Output == cli.AsJSON || c.Project == AdminProject {
		return
	}
	var patterns []string
	for _, d := range slices.Concat(e.GetDifferences(), e.GetExpiryDifferences()) {
		isCovered := slices.ContainsFunc(patterns, func(pattern string) bool { return index.Covers(pattern, d.GetResourceUri()) })
		if !isCovered && len(patterns) < linkLookups && d.GetProjectName() != AdminProject {
			patterns = append(patterns, d.GetResourceUri())
		}
	}
	ctx, cancel := Aside(cmd.Context())
	defer cancel()
	for _, pattern := range patterns {
		plain, _, _ := strings.Cut(pattern+"/", "/"+index.Wildcard+"/")
		found, err := Collect(ctx, First(MaxPage), c.Access().ListLinks, &accessv1.ListLinksRequest{
			ProjectName: c.Project, ResourceUri: "/" + strings.Trim(plain, "/"), Children: true, IncludeBelow: true,
		})
		if err != nil {
			return
		}
		for _, link := range ListedLinks(found) {
			if index.Covers(pattern, link.GetParentUri()) && !index.Covers(pattern, link.GetResourceUri()) {
				cmd.PrintErrf("note: this also affects the resources that inherit from %s through links\n", cli.Name(link.GetParentUri()))
				return
			}
		}
	}
}
