package sqlfilter

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// A List is what the call ListResources returns, on all its pages, if you set accept_closed_resources: where a principal
// has a permission, and which resources below that are closed. There, only those count that begin with the closed one. So
// without Closed, a condition selects too much.
type List struct {
	Resources []string // resource_uris
	Closed    []string // closed_resources, in any order. It does no harm if one comes twice
}

// Postgres is the function [Postgres], without the rows in closed resources.
func (l List) Postgres(column, placeholder string) (where string, args []any) {
	return l.inText(newPostgres(), column, placeholder)
}

// SQLite is the function [SQLite], without the rows in closed resources.
func (l List) SQLite(column, placeholder string) (where string, args []any) {
	if len(l.layers()) <= 1 {
		return l.inText(newSQLite(), column, placeholder)
	}
	// An index does not serve what is in AND in OR. So it first finds all rows that could count. Without IS TRUE, SQLite
	// looks for an index for the second OR within each part of the first, which takes many seconds for some hundred parts.
	found, args := SQLite(column, l.Resources, placeholder)
	counts, more := l.inText(newSQLite(), column, numbered(placeholder, len(args)))
	return "(" + found + " AND " + counts + " IS TRUE)", append(args, more...)
}

func (l List) inText(r *renderer, name, placeholder string) (where string, args []any) {
	c := column{name, exactText}
	unlessShort := func(render func(column, []string) string) func([]string) []string {
		return func(patterns []string) (parts []string) {
			if len(patterns) > shortList || slices.ContainsFunc(patterns, hasWildcard) {
				return []string{render(c, patterns)}
			}
			for _, pattern := range patterns {
				parts = append(parts, name+" = "+r.bind(pattern), r.startsWith(c, prefixBelow(pattern), false))
			}
			return parts
		}
	}
	under := func(c column, patterns []string) string {
		if len(patterns) > r.ranges && len(shapesOf(patterns)) > 1 { // SQLite would rather read the table than a broad range for each shape
			return and(r.startsWith(c, start(patterns), true), r.exactlyUnder(c, patterns))
		}
		return r.under(c, patterns)
	}
	return l.condition(r, placeholder, unlessShort(under), unlessShort(r.exactlyUnder))
}

// Ltree is the function [Ltree], without the rows in closed resources. These take more arguments.
func (l List) Ltree(column, placeholder string) (where string, args []any) {
	r := newPostgres()
	return l.condition(r, placeholder,
		func(patterns []string) []string { return []string{matches(column, patterns, r.bindText)} },
		func(closed []string) []string { return isBelow(column, closed, r.bindText) })
}

// condition returns one that is true for resources that count. It gets conditions of which one is true if a resource is on
// or below one of the patterns, or in one of the closed resources.
func (l List) condition(r *renderer, placeholder string, covered, isClosed func([]string) []string) (where string, args []any) {
	var parts []string
	for _, layer := range l.layers() {
		some := covered(layer.patterns)
		if len(layer.closed) > 0 {
			// Resources with few segments make conditions NULL that compare more of them. NOT would leave them out.
			some = []string{"(" + strings.Join(some, " OR ") + ") AND (" + strings.Join(isClosed(layer.closed), " OR ") + ") IS NOT TRUE"}
		}
		parts = append(parts, some...)
	}
	if len(parts) == 0 {
		return "1 = 0", nil
	}
	return r.finish(or(parts...), placeholder)
}

// A layer has the patterns that begin with the same number of closed resources, and the closed ones that begin with one
// more. These are all that its patterns do not count in: a resource in one of them has a nearer closed resource than the
// pattern.
type layer struct{ patterns, closed []string }

// layers returns those that have patterns, first the one without closed resources. Each pattern and each closed resource is
// in one of them at most. So a condition is no longer than the list.
func (l List) layers() (layers []layer) {
	closed := map[string]bool{}
	for _, uri := range l.Closed {
		uri, err := index.ParseURI(uri)
		if err != nil {
			return nil // nobody knows what it closes
		}
		closed[uri] = true
	}
	var all [index.MaxURISegments + 1]layer
	for _, uri := range slices.Sorted(maps.Keys(closed)) {
		if n := beginsWith(uri, closed); n > 0 {
			all[n-1].closed = append(all[n-1].closed, uri)
		}
	}
	for _, pattern := range valid(l.Resources) {
		n := beginsWith(pattern, closed)
		all[n].patterns = append(all[n].patterns, pattern)
	}
	var open layer
	for _, layer := range all {
		if len(layer.closed) == 0 {
			open.patterns = append(open.patterns, layer.patterns...)
		} else if len(layer.patterns) > 0 {
			layers = append(layers, layer)
		}
	}
	if len(open.patterns) > 0 {
		layers = slices.Insert(layers, 0, open)
	}
	return layers
}

// beginsWith returns with how many closed resources a pattern begins. All begin with the root, which does not count.
func beginsWith(pattern string, closed map[string]bool) (n int) {
	for ; len(pattern) > 1; pattern = pattern[:strings.LastIndexByte(pattern, '/')] {
		if closed[pattern] {
			n++
		}
	}
	return n
}
