package transfer

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/conditions"
)

// dropped collects the restrictions that an exported file leaves out.
type dropped struct {
	restrictions   *changesv1.Restrictions // nil before the first page
	granted        map[string]bool         // the roles that some row has
	scoped         string                  // the first scoped role or group that a row names
	padded         string                  // the first name with surrounding whitespace, which an import trims
	named          func(principal string)  // if set, it is called for each row
	omitsLinks     bool
	required       []string // the permissions that exported ones require
	below, outside string   // the exported resource, and the first linked parent outside it
}

// of yields the same pages, and collects what they say.
func (d *dropped) of(all pages) pages {
	return func(yield func(*changesv1.ExportResponse, error) bool) {
		for page, err := range all {
			d.add(page)
			if !yield(page, err) {
				return
			}
		}
	}
}

func (d *dropped) add(page *changesv1.ExportResponse) {
	d.omitsLinks = d.omitsLinks || page.GetOmitsLinks()
	for _, rules := range slices.Concat(page.GetDefinitions().GetPermissionRules(), page.GetRestrictions().GetPermissionRules()) {
		for _, r := range conditions.Permissions(rules.AddRequirements...) {
			d.required = append(d.required, r.Permission)
		}
	}
	for _, row := range page.GetRows() {
		if d.findPadded(row.PrincipalId, row.ResourceUri, row.GetStoppedOn()); d.named != nil {
			d.named(row.PrincipalId)
		}
	}
	for _, r := range page.GetDefinitions().GetDisplayNames() {
		d.findPadded(r.ResourceUri, r.DisplayName)
	}
	for _, link := range slices.Concat(page.GetDefinitions().GetLinks(), page.GetDefinitions().GetLimitedLinks()) {
		d.findPadded(link.ResourceUri, link.ParentUri, link.GetUpTo())
		if d.outside == "" && !index.Covers(d.below, link.ParentUri) {
			d.outside = link.ParentUri
		}
	}
	if page.GetRestrictions() == nil {
		return
	}
	if d.restrictions == nil {
		d.restrictions, d.granted = &changesv1.Restrictions{}, map[string]bool{}
	}
	proto.Merge(d.restrictions, page.Restrictions)
	for _, row := range page.Rows {
		if d.scoped == "" && page.GetUsesScopes() {
			d.scoped, _ = scopedName(row.PrincipalId, row.Group, row.Roles...)
		}
		for _, role := range row.Roles {
			d.granted[role] = true
		}
	}
}

func (d *dropped) findPadded(names ...string) {
	for _, name := range names {
		if d.padded == "" && strings.TrimSpace(name) != name {
			d.padded = name
		}
	}
}

// notes has a line for each restriction, up to so many of each kind.
func (d *dropped) notes(most int) (notes []string) {
	r, below := d.restrictions, d.below
	each := func(names []string, format, kind string) {
		for _, name := range names[:min(len(names), most)] {
			notes = append(notes, fmt.Sprintf(format, cli.Name(name)))
		}
		if more := len(names) - most; more > 0 {
			notes = append(notes, fmt.Sprintf("… and %s: --format yaml lists them all", cli.Count(more, "more "+kind)))
		}
	}
	if d.omitsLinks {
		notes = append(notes, "a table of grants omits links and display names: export them with --links, or use --format yaml, which includes them")
	}
	if d.outside != "" {
		notes = append(notes, fmt.Sprintf("the file links to parents outside %s, such as %s: in a copy, they pass on whatever access they have there",
			cli.Name(below), cli.Name(d.outside)))
	}
	closed := r.ClosedResources
	if len(closed) > 0 && !index.Covers(below, closed[0]) {
		notes = append(notes, fmt.Sprintf("%s is inside the closed resource %s, which the file omits: unless that is also closed in the copy, grants above it apply too",
			cli.Name(below), cli.Name(closed[0])))
		closed = closed[1:]
	}
	each(closed, "%s is closed, which a table cannot express: --format yaml includes closed resources", "closed resource")
	each(slices.DeleteFunc(slices.Clone(r.ConditionalRoles), func(role string) bool { return !d.granted[role] }),
		"role %s has conditions, which a table omits: --format yaml includes roles", "conditional role")
	each(r.StoppedPrincipals, "%s is stopped, which the file omits: stop it in the copy too, or it will have access there", "stopped principal")
	each(r.DeactivatedPrincipals, "%s is deactivated by the identity provider, which the file omits: it will have access wherever it is not deactivated", "deactivated user")
	return append(notes, d.ruleNotes(most)...)
}
