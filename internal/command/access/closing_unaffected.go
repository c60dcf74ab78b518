package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

const shownUnaffected = 20

// noteUnaffected names the principals whose grants still apply once the resource is closed. A preview lists only what changes, so it would
// seem that only those in --keep have access afterwards.
func (cl *closing) noteUnaffected() {
	if cl.opens || cl.c.Output == cli.AsJSON {
		return
	}
	names, err := cl.unaffected()
	if len(names) > shownUnaffected {
		names = append(names[:shownUnaffected], "and "+cli.Count(len(names)-shownUnaffected, "other"))
	}
	switch {
	case err != nil && !api.IsDenied(err):
		cl.cmd.PrintErrf("note: closing does not affect grants on or below %s, which could not be listed\n", cli.Name(cl.uri))
	case len(names) > 0:
		cl.cmd.PrintErrf("note: closing does not affect grants on or below %s, so these keep access: %s\n", cli.Name(cl.uri), strings.Join(names, ", "))
	}
}

// unaffected returns the principals with a grant on or below the resource, or with one that a link below it lets in.
func (cl *closing) unaffected() ([]string, error) {
	ctx, cancel := api.Aside(cl.cmd.Context())
	defer cancel()
	var names []string
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		listed, err := cl.c.Access().ListHolders(ctx, &accessv1.ListHoldersRequest{
			ProjectName: cl.c.Project, ResourceUri: cl.uri, IncludeBelow: true, Stored: true, Pagination: page,
			AcceptClosedResources: true, MaxClosedResources: 1,
		})
		for _, h := range listed.GetHolders() {
			stillApplies := func(s *accessv1.Source) bool { return placeOfCopy(h, s, cl.uri) == "" }
			if slices.ContainsFunc(h.GetSources(), stillApplies) {
				names = append(names, cli.Principal(h, cli.Name))
			}
		}
		return listed.GetPagination(), err
	})
	return cli.Distinct(names), err
}
