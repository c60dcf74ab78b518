package listfilter

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// A template says how a row's columns form a resource.
type template struct {
	text     string
	segments []part
	path     *column // in place of segments, a column with the whole path
	within   string  // which is on or below this resource
	pattern  string  // if it is set, the template stands for the prefix of the path that matches it
}

func (t *template) equal(other *template) bool {
	return t.path == other.path && slices.Equal(t.segments, other.segments)
}

// covers reports whether, in every row, another template's resource is on or below this one's.
func (t *template) covers(other *template) bool {
	return t.path == other.path && len(t.segments) <= len(other.segments) && slices.Equal(t.segments, other.segments[:len(t.segments)])
}

// mayCover reports whether that can be so in some row.
func (t *template) mayCover(other *template) bool {
	if t.path == nil && other.pattern != "" {
		segments := strings.Split(other.pattern, "/")
		return len(t.segments) < len(segments) && t.match(strings.Join(segments[:1+len(t.segments)], "/"), new(match))
	}
	return t.path != nil || other.path != nil ||
		len(t.segments) <= len(other.segments) && slices.EqualFunc(t.segments, other.segments[:len(t.segments)], func(a, b part) bool { return a.mayEqual(&b) })
}

// subtree returns the lowest resource that has all of the template's resources, given that they are in a region.
func (t *template) subtree(region string) string {
	if t.path != nil {
		return t.within
	}
	uri := strings.TrimSuffix(region, "/")
	for _, s := range t.segments[strings.Count(uri, "/"):] {
		if s.column != nil {
			break
		}
		uri += "/" + s.prefix
	}
	return cmp.Or(uri, "/")
}

// filled returns the template as a pattern without columns.
func (t *template) filled(fill filler) (pattern string) {
	for _, s := range t.segments {
		if s.column != nil {
			s.prefix = fill(&s)
		}
		pattern += "/" + s.prefix
	}
	return cmp.Or(pattern, t.within)
}

// A match says what a row's columns have to be for a pattern to cover its resource. Use it for one template only.
type match struct {
	progress
	// Most patterns have the same parent as the one before, so how far that got is kept.
	parent   string // with a slash at the end
	atParent progress
}

type progress struct {
	bound  uint64   // a bit for the first segment that fixes each column
	values []string // of those columns, in order
	depth  int      // of the pattern
	isWild bool     // whether the pattern has a wildcard
	failed bool
}

// match fills in a match, and reports whether the pattern covers the resource of any row.
func (t *template) match(pattern string, m *match) bool {
	last, ok := strings.CutPrefix(pattern, m.parent)
	if !ok || strings.IndexByte(last, '/') >= 0 {
		end := strings.LastIndexByte(pattern, '/') + 1
		m.parent, last, m.atParent = pattern[:end], pattern[end:], progress{values: slices.Grow(m.values[:0], maxPathColumns)}
		for segment, rest := "", m.parent[1:]; rest != ""; t.advance(&m.atParent, segment) {
			segment, rest, _ = strings.Cut(rest, "/")
		}
	}
	if m.progress = m.atParent; last != "" {
		t.advance(&m.progress, last)
	}
	return !m.failed
}

// mayBeUnder is match for any template. A path column has no match to fill in.
func (t *template) mayBeUnder(pattern string, m *match) bool {
	if t.path != nil {
		return t.pattern == "" || depthOf(pattern) <= depthOf(t.pattern)
	}
	return t.match(pattern, m)
}

// advance matches the next segment of a pattern.
func (t *template) advance(p *progress, segment string) {
	if p.failed = p.failed || p.depth == len(t.segments); p.failed {
		return
	}
	s := &t.segments[p.depth]
	switch p.depth++; {
	case segment == index.Wildcard:
		p.isWild = true
	case s.column == nil:
		p.failed = segment != s.prefix
	default:
		value, ok := s.valueInPath(segment)
		for i, rest := 0, p.bound; rest != 0; i, rest = i+1, rest&(rest-1) {
			if t.segments[bits.TrailingZeros64(rest)].column == s.column {
				p.failed = !ok || p.values[i] != value
				return
			}
		}
		p.bound, p.values, p.failed = p.bound|1<<(p.depth-1), append(p.values, value), !ok
	}
}

// columns returns those that a match fixes.
func (t *template) columns(bound uint64) (all []*accessv1.Column) {
	for i, s := range t.segments {
		if bound&(1<<i) != 0 {
			all = append(all, s.column.Column)
		}
	}
	return all
}

// guard restricts an expression to the rows whose columns form a valid resource. It skips the segments of an outer template, which may be nil.
func (t *template) guard(e *expression, outer *template) *expression {
	all := []*expression{e}
	if t.path != nil && !restricts(e, t.path.Column, nil) {
		all = append(all, leaf(accessv1.Operator_NOT_NULL, t.path))
	}
	for _, s := range t.segments {
		switch {
		case s.column == nil || outer != nil && slices.Contains(outer.segments, s):
		case s.column.Type != accessv1.ColumnType_TEXT:
			if !restricts(e, s.column.Column, nil) {
				all = append(all, leaf(accessv1.Operator_NOT_NULL, s.column))
			}
		case !restricts(e, s.column.Column, func(value string) bool { return isSegment(s.segmentFor(value)) }):
			if all = append(all, s.compare(accessv1.Operator_NOT_IN, "", ".", "..")); s.column.kind == fsm.ColumnText {
				all = append(all, leaf(accessv1.Operator_SEGMENT, s.column))
			}
		}
	}
	return and(all...)
}

func isSegment(text string) bool {
	return text != "" && text != "." && text != ".." && !strings.ContainsFunc(text, func(r rune) bool { return r == '/' || r == '*' || index.IsControl(r) })
}

// A cover collects patterns, and selects the rows whose resource one of them covers.
type cover struct {
	shapes []shape
	paths  []string // for a path column
}

// A shape has the tuples of the patterns that fix the same columns.
type shape struct {
	bound  uint64
	values []string
}

func (c *cover) add(t *template, pattern string, m *match) {
	if t.path != nil {
		c.paths = appendDoubling(c.paths, pattern)
		return
	}
	i := slices.IndexFunc(c.shapes, func(s shape) bool { return s.bound == m.bound })
	if i < 0 {
		i, c.shapes = len(c.shapes), append(c.shapes, shape{bound: m.bound})
	}
	c.shapes[i].values = appendDoubling(c.shapes[i].values, m.values...)
}

// appendDoubling copies less than append, which grows a long list by only a quarter.
func appendDoubling(all []string, more ...string) []string {
	if len(all)+len(more) > cap(all) {
		all = slices.Grow(all, len(all))
	}
	return append(all, more...)
}

func (c *cover) expression(t *template) *expression {
	if len(c.paths) > 0 {
		return leaf(accessv1.Operator_UNDER, t.path, c.paths...)
	}
	return or(convert.All(c.shapes, func(s shape) *expression { return in(t.columns(s.bound), s.values) })...)
}
