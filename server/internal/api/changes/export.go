package changes

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/rows"
)

// maxRestrictionsNamed is how many restrictions of each kind the first page names for a caller that did not ask for them.
const maxRestrictionsNamed = 100

// Export returns a page of all grants and memberships of a project, or of the grants on a resource and below it. It can also have the
// permissions, roles and groups, all at the same revision.
func (s *Service) Export(ctx context.Context, req *changesv1.ExportRequest) (*changesv1.ExportResponse, error) {
	c, v := rpc.InProject(ctx)
	below, err := index.ParseURI(cmp.Or(req.ResourceUri, "/"))
	if err != nil {
		return nil, err
	}
	selection := &rows.Selection{NeededOnly: req.NeededOnly, LinksOnly: req.LinksOnly, Subtree: fsm.Subtree{URI: below}}
	list, all := rpc.ListingOf(v, "export", below), selection.Of
	if req.WithDefinitions {
		list, all = rpc.ListingOf(v, "export with definitions", below), selection.WithDefinitions
	} else if req.LinksOnly {
		list, all = rpc.ListingOf(v, "export of links", below), rows.Links
	}
	hasRestrictions := !req.GrantsOnly && !req.ClosedOnly
	switch {
	case req.Live && below != "/":
		return nil, problem.FieldsExclusive.With("live", "resource_uri")
	case req.GrantsOnly && req.WithDefinitions:
		return nil, problem.FieldsExclusive.With("grants_only", "with_definitions")
	case req.GrantsOnly && req.ClosedOnly:
		return nil, problem.FieldsExclusive.With("grants_only", "closed_only")
	case req.LinksOnly && req.GrantsOnly:
		return nil, problem.FieldsExclusive.With("links_only", "grants_only")
	case req.LinksOnly && req.ClosedOnly:
		return nil, problem.FieldsExclusive.With("links_only", "closed_only")
	case req.LinksOnly && req.WithDefinitions:
		return nil, problem.FieldsExclusive.With("links_only", "with_definitions")
	case req.GrantsOnly:
		list, all = rpc.ListingOf(v, "export of grants", below), rows.Grants
	case req.ClosedOnly:
		all = rows.ClosedResources
	case req.AcceptRestrictions:
		all = selection.WithRestrictions(all, req.WithDefinitions)
	}
	hasLinks := req.LinksOnly || req.WithDefinitions && !req.ClosedOnly
	var usesScopes, usesRequirements, omitsLinks bool
	page := rpc.VersionPage[rows.Exported]
	if req.Live {
		page = rpc.LivePage
	}
	taken, next, token, err := page(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[rows.Exported], error) {
		usesScopes = v.Project.UsesScopes()
		usesRequirements = v.Project.HasRequirements() || v.Project.HasLimitedLinks()
		v.Project = c.Confine(v.Project)
		omitsLinks = !hasLinks && rows.HasLinks(v.Project, below)
		mayRead := readableBy(c, v.Project)
		return rpc.Source[rows.Exported]{
			After:  func(place string) iter.Seq[rows.Exported] { return all(v.Project, below, place) },
			Place:  rows.Exported.Place,
			Keep:   func(e rows.Exported) bool { return !e.IsEmpty() && mayRead(e) },
			Weigh:  rows.Exported.Weigh,
			Survey: &selection.Subtree,
		}, nil
	})
	if err == nil && !req.WithRules {
		err = requireNoRules(taken, req.GrantsOnly)
	}
	if err != nil {
		return nil, err
	}
	resp := &changesv1.ExportResponse{Pagination: next, Token: token, UsesScopes: convert.OnlyTrue(usesScopes), OmitsLinks: convert.OnlyTrue(omitsLinks)}
	if resp.UsesRequirements = convert.OnlyTrue(usesRequirements); req.WithDefinitions || req.ClosedOnly || req.LinksOnly {
		resp.Definitions = &changesv1.Definitions{}
	}
	switch {
	case !hasRestrictions:
	case req.AcceptRestrictions:
		resp.Restrictions = &changesv1.Restrictions{}
	case req.GetPagination().GetCursor() == "":
		resp.Restrictions = s.firstRestrictions(ctx, c, v, selection, req.WithDefinitions)
	}
	for _, e := range taken {
		e.Restriction.AddTo(resp.Restrictions)
		e.AddTo(resp.Definitions)
		e.AddOmittedTo(resp)
		resp.Rows, resp.ReservedPermissions = append(resp.Rows, e.Rows...), append(resp.ReservedPermissions, e.Reserved()...)
	}
	slices.Sort(resp.ReservedPermissions)
	if resp.ReservedPermissions = slices.Compact(resp.ReservedPermissions); req.GrantsOnly && !req.WithRules && len(resp.ReservedPermissions) > 0 {
		omitReserved(resp)
	}
	return resp, nil
}

// requireNoRules fails if a page has a stop on a resource or the rules of a permission, which a client without with_rules would drop. They
// precede all grants. It also fails on a direct grant of a reserved permission, which that client would revoke as drift, unless those are omitted.
func requireNoRules(page []rows.Exported, omitsReserved bool) error {
	for _, e := range page {
		if stoppedOn, permission := e.Rule(); stoppedOn != "" {
			return problem.RulesNotExported.With(stoppedOn, "a resource with a stop")
		} else if permission != "" {
			return problem.RulesNotExported.With(permission, "a permission that has requirements or is reserved")
		} else if reserved := e.Reserved(); len(reserved) > 0 && !omitsReserved {
			return problem.RulesNotExported.With(reserved[0], "a reserved permission")
		}
	}
	return nil
}

// omitReserved hides the direct grants of reserved permissions from a client without with_rules, which would revoke them as drift.
func omitReserved(resp *changesv1.ExportResponse) {
	resp.Rows = slices.DeleteFunc(resp.Rows, func(row *changesv1.Row) bool {
		row.Permissions = slices.DeleteFunc(row.Permissions, func(name string) bool {
			_, isReserved := slices.BinarySearch(resp.ReservedPermissions, name)
			return isReserved
		})
		return len(row.Permissions)+len(row.Roles) == 0
	})
}

// readableBy returns which definitions the caller may see. One that may export only a subtree does not get all that its grants refer to.
func readableBy(c *rpc.Call, p *fsm.Project) func(rows.Exported) bool {
	if !c.IsConfined() {
		return func(rows.Exported) bool { return true }
	}
	isUsable := c.UsablePermissions()
	return func(e rows.Exported) bool {
		_, withRules := e.Rule()
		switch permission, role, group := e.Defines(); {
		case permission != "" || withRules != "":
			return isUsable(cmp.Or(permission, withRules))
		case role != "":
			found, _ := p.RoleNamed(role)
			scope := p.ScopeOf(role)
			return c.MaySee("role.list") || scope != "" && c.Caller.HoldsWithin(p, "role.list", scope) || c.Caller.ReadsRole(p, found)
		case group != "":
			return c.Caller.ReadsGroup(p, group)
		}
		return true
	}
}

// firstRestrictions returns some of the restrictions that an export leaves out, or nil if it is certain that there are none. It has a
// budget of its own and never fails, so that restrictions change nothing else for programs that do not know them.
func (s *Service) firstRestrictions(ctx context.Context, c *rpc.Call, v convert.View, of *rows.Selection, hasDefinitions bool) *changesv1.Restrictions {
	w := s.versions.Work(ctx, c)
	defer w.Done()
	hasSteps := func() bool { return w.Spend(1) && w.Used() < rpc.PageSteps }
	return of.FirstRestrictions(c.Confine(v.Project).WithBudget(w.Budget), of.Subtree.URI, hasDefinitions, maxRestrictionsNamed, hasSteps)
}
