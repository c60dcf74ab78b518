package typecheck

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// Reaches reports whether a template has resources on or below a path, and how many segments that has.
func Reaches(template []fsm.TemplatePart, uri string) (depth int, ok bool) {
	segments := strings.FieldsFunc(uri, func(r rune) bool { return r == '/' })
	depth = len(segments)
	return depth, len(template) >= depth && slices.EqualFunc(template[:depth], segments, func(p fsm.TemplatePart, segment string) bool {
		return segment == p.Prefix || p.Column != "" && strings.HasPrefix(segment, p.Prefix) && strings.HasSuffix(segment, p.Suffix)
	})
}

// Leaves reports whether one end of an edge can be on or below a path, and the other outside.
func Leaves(end, other []fsm.TemplatePart, uri string) bool {
	depth, ok := Reaches(end, uri)
	return ok && !slices.EqualFunc(end[:depth], other[:min(depth, len(other))], func(a, b fsm.TemplatePart) bool {
		return a.Prefix == b.Prefix && a.Column == b.Column && a.Suffix == b.Suffix
	})
}

// HasRowsOutside reports whether a row outside a path can name a parent on or below it.
func HasRowsOutside(schema *fsm.Schema, uri string) bool {
	for _, t := range schema.Types() {
		for _, e := range t.Edges {
			if Leaves(e.Parent, e.Child, uri) {
				return true
			}
		}
	}
	return false
}

// HasParentsOutside reports whether a row on or below a path can name a parent outside of it.
func HasParentsOutside(schema *fsm.Schema, uri string) bool {
	for _, t := range schema.Types() {
		for _, e := range t.Edges {
			if Leaves(e.Child, e.Parent, uri) {
				return true
			}
		}
	}
	return false
}
