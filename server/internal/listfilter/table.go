// Package listfilter translates where a principal has a permission into a filter on the columns of an application's table. The filter
// selects exactly the rows that checks would allow. Whatever cannot be translated exactly is an error.
package listfilter

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
)

// MaxEdges limits the parent templates of a table, and maxPathColumns the columns in one path.
const MaxEdges, maxPathColumns = 8, 8

// A Table says how a row becomes a check: its resource, parents and condition values.
type Table struct {
	resource  *template
	edges     []edge
	templates []*template // all of those
	values    map[string]part
	columns   map[string]*column
	narrowed  *expression // selects the rows that the request asks about
	maxValues int
}

// An edge is a link that each row has.
type edge struct {
	child, parent *template
	// isNear says that the child is the row's resource, or a parent of exactly that. Then only a closed resource can keep the row from
	// reaching the child, and that blocks every other route too.
	isNear bool
}

// ParseTable validates the templates of a request.
func ParseTable(req *accessv1.GetListFilterRequest) (*Table, error) {
	if req.MaxValues < 0 {
		return nil, problem.MaxValuesWrong.With(req.MaxValues)
	}
	t := &Table{columns: map[string]*column{}, values: map[string]part{}, maxValues: int(req.MaxValues)}
	for _, step := range []func(*accessv1.GetListFilterRequest) error{
		t.parseResources, t.parseValues, t.finishColumns, t.connectEdges, t.narrowBelow, t.fixColumns,
	} {
		if err := step(req); err != nil {
			return nil, err
		}
	}
	for i, uri := range t.Subtrees() {
		if _, err := index.ParseURI(uri); err != nil {
			return nil, invalid(t.templates[i].text, "%v", err)
		}
	}
	return t, nil
}

// Subtrees returns, for each template, the lowest resource that has all that it can match.
func (t *Table) Subtrees() []string {
	return convert.All(t.templates, func(template *template) string { return template.subtree("/") })
}

// Columns returns the names of the templates' columns, in order.
func (t *Table) Columns() []string { return slices.Sorted(maps.Keys(t.columns)) }

// CheckTypes returns what does not fit a schema in any row, given the constant values. A path column can fit anything.
func (t *Table) CheckTypes(s *fsm.Schema, values map[string]string) *fsm.TypeError {
	if s == nil {
		return nil
	}
	found := inEveryRow(func(fill filler) *fsm.TypeError { return s.CheckResource(t.resource.filled(fill), values) })
	for _, e := range t.edges {
		if found == nil && e.child.path == nil && e.parent.path == nil {
			found = inEveryRow(func(fill filler) *fsm.TypeError {
				return s.CheckLinks(fsm.Link{Child: e.child.filled(fill), Parent: e.parent.filled(fill)})
			})
		}
	}
	return found
}

// A filler returns a segment for a part that has a column.
type filler func(*part) string

var samples = map[fsm.ColumnKind]string{fsm.ColumnInt: "-1", fsm.ColumnUUID: "00000000-0000-0000-0000-000000000000", fsm.ColumnBool: "true"}

// inEveryRow tries a sample row, which tells /doc/{id:int} from /doc/new, and then wildcards, with which a text column can fit an integer.
func inEveryRow(check func(filler) *fsm.TypeError) *fsm.TypeError {
	if check(func(p *part) string { return p.prefix + cmp.Or(samples[p.column.kind], "~") + p.suffix }) == nil {
		return nil
	}
	return check(func(*part) string { return index.Wildcard })
}

func invalid(template, format string, values ...any) error {
	return problem.TemplateWrong.With(template, fmt.Sprintf(format, values...))
}

func (t *Table) parseResources(req *accessv1.GetListFilterRequest) (err error) {
	if t.resource, err = t.parsePath(req.ResourceTemplate); err != nil {
		return err
	}
	for i, link := range req.ParentTemplates {
		if i == MaxEdges {
			return invalid(link.GetParentUri(), "a table can have at most %d parents", MaxEdges)
		}
		var e edge
		if e.child, err = t.parsePath(cmp.Or(link.GetResourceUri(), req.ResourceTemplate)); err == nil {
			e.parent, err = t.parsePath(link.GetParentUri())
		}
		if err != nil {
			return err
		}
		t.edges = append(t.edges, e)
	}
	return nil
}

// parsePath returns the same pointer for equal templates.
func (t *Table) parsePath(text string) (*template, error) {
	if len(text) > index.MaxURIBytes {
		return nil, invalid(text, "%d bytes exceeds the limit of %d", len(text), index.MaxURIBytes)
	}
	parsed, err := t.parseSegments(text)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(t.templates, parsed.equal); i >= 0 {
		return t.templates[i], nil
	}
	t.templates = append(t.templates, parsed)
	return parsed, nil
}

func (t *Table) parseSegments(text string) (*template, error) {
	parsed := &template{text: text, within: "/"}
	if !strings.HasPrefix(text, "/") {
		whole, err := t.parsePart(text)
		if parsed.path = whole.column; err != nil || whole.column == nil || whole.prefix+whole.suffix != "" || cmp.Or(whole.column.kind, fsm.ColumnPath) != fsm.ColumnPath {
			return nil, invalid(text, "expected a path such as /doc/{id}, or {name:path} for a column with the whole path")
		}
		whole.column.kind = fsm.ColumnPath
		return parsed, nil
	}
	columns := 0
	for segment := range strings.SplitSeq(strings.TrimSuffix(text[1:], "/"), "/") {
		s, err := t.parsePart(segment)
		if err != nil {
			return nil, invalid(text, "%v", err)
		}
		if parsed.segments = append(parsed.segments, s); s.column != nil {
			columns++
		}
		if !isSegment(segment) {
			return nil, invalid(text, "the segment %q is not allowed in a resource: write a name or a {column}", segment)
		}
	}
	if len(parsed.segments) > index.MaxURISegments || columns > maxPathColumns {
		return nil, invalid(text, "a path can have at most %d segments, of which %d have columns", index.MaxURISegments, maxPathColumns)
	}
	return parsed, nil
}

func (t *Table) parsePart(text string) (part, error) {
	parsed, err := fsm.ParseTemplatePart(text)
	p := part{prefix: parsed.Prefix, suffix: parsed.Suffix}
	if err != nil || parsed.Column == "" {
		return p, err
	}
	if t.columns[parsed.Column] == nil {
		t.columns[parsed.Column] = &column{Column: &accessv1.Column{Name: parsed.Column}}
	}
	p.column = t.columns[parsed.Column]
	if p.column.kind = cmp.Or(p.column.kind, parsed.Kind); parsed.Kind != "" && parsed.Kind != p.column.kind {
		return p, fmt.Errorf("the column %s already has the type %s: give it one type", parsed.Column, p.column.kind)
	}
	return p, nil
}

func (t *Table) parseValues(req *accessv1.GetListFilterRequest) (err error) {
	for i, name := range slices.Sorted(maps.Keys(req.ValueTemplates)) {
		text := req.ValueTemplates[name]
		switch _, isSupplied := req.Values[name]; {
		case i == fsm.MaxValues || len(text) > fsm.MaxValueBytes:
			err = fmt.Errorf("a table can have at most %d values, of %d bytes each", fsm.MaxValues, fsm.MaxValueBytes)
		case !fsm.IsValueName(name):
			err = errors.New("a value's name starts with a letter or _, and has letters, digits, _, . and -")
		case isSupplied:
			err = errors.New("the request also has a constant value with this name: send only one")
		default:
			if t.values[name], err = t.parsePart(text); err == nil && t.values[name].column == nil {
				err = errors.New("it has no {column}: send a constant in values instead")
			}
		}
		if err != nil {
			return invalid(name+"="+text, "%v", err)
		}
	}
	return nil
}

// finishColumns gives each column the type that any of its mentions declares.
func (t *Table) finishColumns(*accessv1.GetListFilterRequest) error {
	if len(t.columns) == 0 { // as after an f-string, when the filter would select all rows or none
		return invalid(t.resource.text, "no template has a column: write one as in /doc/{id}")
	}
	for _, c := range t.columns {
		c.kind = cmp.Or(c.kind, fsm.ColumnText)
		c.Type = columnTypes[c.kind]
	}
	for _, template := range t.templates {
		for _, s := range template.segments {
			if s.column != nil && (s.column.kind == fsm.ColumnPath || s.column.kind == fsm.ColumnDecimal) {
				return invalid(template.text, "the %s column %s cannot be in a segment: use text, escaped, int or uuid", s.column.kind, s.column.Name)
			}
		}
	}
	return nil
}

// connectEdges fails for an edge that no row reaches, or that some would reach only because two of their columns happen to be equal.
func (t *Table) connectEdges(*accessv1.GetListFilterRequest) error {
	reached := []*template{t.resource}
	for i := 0; i < len(reached); i++ {
		for _, e := range t.edges {
			if e.child.covers(reached[i]) && !slices.Contains(reached, e.parent) {
				reached = append(reached, e.parent)
			}
		}
	}
	for i := range t.edges {
		e := &t.edges[i]
		if !slices.ContainsFunc(reached, e.child.covers) {
			return invalid(e.child.text, "a link must start on or above the row's resource or one of its parents: write it as in that template")
		}
		e.isNear = e.child == t.resource || slices.ContainsFunc(t.edges, func(first edge) bool { return first.child == t.resource && first.parent == e.child })
		for _, other := range reached {
			if !e.isNear && other != e.parent && (e.child.path != nil || !e.child.covers(other) && e.child.mayCover(other)) {
				return invalid(e.child.text, "it can match the same resources as %q, so its link cannot be translated exactly: store that link in remit", other.text)
			}
		}
	}
	return nil
}
