package access

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// reaches reports whether a template has resources on or below a path, and how many segments that has.
func reaches(template []fsm.TemplatePart, uri string) (depth int, ok bool) {
	segments := strings.FieldsFunc(uri, func(r rune) bool { return r == '/' })
	depth = len(segments)
	return depth, len(template) >= depth && slices.EqualFunc(template[:depth], segments, func(p fsm.TemplatePart, segment string) bool {
		return segment == p.Prefix || p.Column != "" && strings.HasPrefix(segment, p.Prefix) && strings.HasSuffix(segment, p.Suffix)
	})
}

// leaves reports whether one end of an edge can be on or below a path, and the other outside.
func leaves(end, other []fsm.TemplatePart, uri string) bool {
	depth, ok := reaches(end, uri)
	return ok && !slices.EqualFunc(end[:depth], other[:min(depth, len(other))], func(a, b fsm.TemplatePart) bool {
		return a.Prefix == b.Prefix && a.Column == b.Column && a.Suffix == b.Suffix
	})
}

// rowTypes returns the types below a list's resource on whose rows a principal can have access without being listed: through a value,
// through a parent outside, or because one parent has the grant and another meets a requirement.
func rowTypes(p *fsm.Project, uri string, req *accessv1.ListHoldersRequest) (names []string) {
	wanted, _ := p.Permission(req.Permission)
	takesSeveral := req.ActorId != "" || p.WithoutResourceStops().IsRestricted(wanted)
	for _, t := range p.Schema().Types() {
		if depth, ok := reaches(t.Resource, uri); !req.IncludeBelow || !ok || depth == len(t.Resource) ||
			wanted != nil && len(t.Permissions) > 0 && !slices.Contains(t.Permissions, wanted.Name) {
			continue
		}
		depends := len(t.RowValues) > 0 && !req.IncludeConditional
		for _, e := range t.Edges {
			depends = depends || takesSeveral || leaves(e.Child, e.Parent, uri)
		}
		if depends {
			names = append(names, t.Name)
		}
	}
	return names
}

// hasRowsOutside reports whether a row outside a path can name a parent on or below it.
func hasRowsOutside(schema *fsm.Schema, uri string) bool {
	for _, t := range schema.Types() {
		for _, e := range t.Edges {
			if leaves(e.Parent, e.Child, uri) {
				return true
			}
		}
	}
	return false
}
