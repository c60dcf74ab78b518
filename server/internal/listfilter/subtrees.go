package listfilter

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// fewSubtrees is up to how many subtrees are searched one by one, in place of their common ancestor.
const fewSubtrees = 16

// searched returns the subtrees whose grants and links matter for the term. Each template has its own, since their common ancestor can
// have a whole tenant's links, or all other tenants.
func (x *translation) searched() []string {
	templates := []*template{x.at}
	if len(x.followed) > 0 {
		templates = append(templates, x.templates...)
	}
	all := map[string]bool{}
	for _, t := range templates {
		subtrees := []string{t.subtree("/")}
		if x.isRequired { // which is often granted to everyone, in every tenant
			subtrees = t.subtreesOf(x.selected)
		}
		if listed, ok := x.fewResources(t); ok {
			subtrees = listed
		}
		for _, uri := range subtrees {
			all[uri] = true
		}
	}
	return outermost(all)
}

// subtreesOf returns a few disjoint subtrees that have the template's resource in all of some rows. Without the request's below, these are
// typically the tenants in which the principal has grants.
func (t *template) subtreesOf(rows *expression) []string {
	whole, all := t.subtree("/"), map[string]bool{}
	if t.path != nil {
		patterns, _ := valuesOf(rows, accessv1.Operator_UNDER, t.path.Column, MaxValues)
		if len(patterns) > fewSubtrees {
			patterns = []string{commonAncestor(patterns)}
		}
		for _, pattern := range patterns {
			uri := firstSegments(pattern, cmp.Or(depthOf(t.pattern), index.MaxURISegments))
			if all[uri] = true; !index.Covers(whole, uri) {
				return []string{whole}
			}
		}
	} else if depth := depthOf(whole); depth < len(t.segments) {
		first := t.segments[depth]
		values, _ := valuesOf(rows, accessv1.Operator_IN, first.column.Column, fewSubtrees)
		for _, value := range values {
			if segment := first.segmentFor(value); isSegment(segment) { // a condition can name others, which the guard rejects
				all[t.subtree(strings.TrimSuffix(whole, "/")+"/"+segment)] = true
			}
		}
	}
	if len(all) == 0 {
		return []string{whole}
	}
	return outermost(all)
}

// valuesOf returns values such that an expression is true only if the operator is true for a column and one of them. It is not ok if it
// finds none, or too many.
func valuesOf(e *expression, operator accessv1.Operator, c *accessv1.Column, most int) (all []string, ok bool) {
	switch at := slices.Index(e.Columns, c); {
	case e.Operator == accessv1.Operator_AND:
		for _, operand := range e.Operands {
			if values, has := valuesOf(operand, operator, c, most); has && (!ok || len(values) < len(all)) {
				all, ok = values, true
			}
		}
		return all, ok
	case e.Operator == accessv1.Operator_OR:
		for _, operand := range e.Operands {
			values, has := valuesOf(operand, operator, c, most)
			if all = append(all, values...); !has {
				return nil, false
			}
		}
	case e.Operator != operator || at < 0:
		return nil, false
	default:
		for ; at < len(e.Values) && len(all) <= most; at += len(e.Columns) {
			if len(all) > fewSubtrees || !slices.Contains(all, e.Values[at]) {
				all = append(all, e.Values[at])
			}
		}
	}
	if len(all) > most {
		return nil, false
	}
	return all, true
}

// outermost returns the resources that are not below another, in order.
func outermost(uris map[string]bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(uris)), func(uri string) bool {
		for uri != "/" {
			if uri = parentOf(uri); uris[uri] {
				return true
			}
		}
		return false
	})
}

func commonAncestor(uris []string) string {
	common := uris[0]
	for _, uri := range uris {
		for !index.Covers(common, uri) {
			common = parentOf(common)
		}
	}
	return common
}

func parentOf(uri string) string { return cmp.Or(uri[:strings.LastIndexByte(uri, '/')], "/") }

// firstSegments returns the resource that up to so many segments of a pattern name before any wildcard.
func firstSegments(pattern string, n int) string {
	end := 0
	for ; n > 0 && end < len(pattern)-1 && pattern[end+1] != '*'; n-- {
		segment, _, _ := strings.Cut(pattern[end+1:], "/")
		end += 1 + len(segment)
	}
	return cmp.Or(pattern[:end], "/")
}
