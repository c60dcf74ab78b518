// Package schema has the resource types of a project. They describe what resources look like, and tell which paths, links, conditions and
// values do not fit. They take no part in a decision.
//
// Apply depends on which declarations Parse accepts, so that changes only with a level. Messages and everything else may change.
package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// These limits are part of level 26, so they never change.
const (
	MaxBytes   = 256 << 10 // of the JSON form
	maxTypes   = 500
	maxParents = 8  // of a type, as in a list filter
	maxEdges   = 32 // with one type as their child
	// maxNodes bounds the work to match a pattern with wildcards, and maxVisited that for a path without.
	maxNodes, maxVisited = 5000, 256
)

// Declarations are the resource types of a project, as its owner wrote them. Their JSON form is that of the API.
type Declarations struct {
	Types         []Declaration   `json:"types,omitempty"`
	RequestValues map[string]Kind `json:"request_values,omitempty"`
}

// A Declaration says how a row becomes a check.
type Declaration struct {
	Name        string            `json:"name"`
	Path        string            `json:"path"`
	Parents     []Parent          `json:"parents,omitempty"`     // sent with a check
	Links       []string          `json:"links,omitempty"`       // the types of the parents that remit can store
	Values      map[string]string `json:"values,omitempty"`      // templates, by name
	Permissions []string          `json:"permissions,omitempty"` // for generated code
	Subpaths    bool              `json:"subpaths,omitempty"`    // whether every path below the resource fits
}

// A Parent is a link with templates at both ends. An empty Child is the row's resource.
type Parent struct {
	Child  string `json:"resource_uri,omitempty"`
	Parent string `json:"parent_uri"`
}

// A Schema is a set of valid resource types. It is immutable. nil has none, and everything fits it.
type Schema struct {
	types         []*Type // by name
	requestValues []Value // likewise
	values        map[string][]*Part
	root          node
	text          string
}

// A Type is a declaration with its parsed templates. Do not change it.
type Type struct {
	Declaration
	Resource  Template
	Edges     []Edge   // one for each of Parents
	RowValues []Value  // by name
	Columns   []Column // in the order of their first use: the path, the parents, the values

	edges []*Edge // those of all types whose child is of this one
}

// An Edge is a parsed Parent.
type Edge struct {
	Child, Parent Template
	// ParentType is nil if the parent is only a path above a type.
	ParentType *Type

	declared Parent
	shared   [][2]int // the segments of the child and the parent that have the same column
	// common is the number of segments with which both start, if those have all shared columns and the child's template is that of its type.
	// Otherwise it is -1.
	common int
}

// A Value is a value for conditions. That of a request has a column of its own name.
type Value struct {
	Name string
	Part
}

// A Column is one that the templates of a type use.
type Column struct {
	Name   string
	Kind   Kind
	InPath bool // otherwise it can be NULL
}

// Parse returns the schema that has a JSON form. It is nil if there are no types.
func Parse(text string) (*Schema, *base.Error) {
	if text == "" {
		return nil, nil
	}
	var d Declarations
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields() // a later version may declare something that restricts
	if err := decoder.Decode(&d); err != nil {
		return nil, base.TypesInvalid.With(err)
	}
	return New(d)
}

// New validates declarations. The schema is nil if there are no types.
func New(d Declarations) (*Schema, *base.Error) {
	switch {
	case len(d.Types) > maxTypes:
		return nil, base.TypesInvalid.With(fmt.Sprintf("%d types exceeds the limit of %d", len(d.Types), maxTypes))
	case len(d.Types) == 0 && len(d.RequestValues) > 0:
		return nil, base.TypesInvalid.With("there are request values but no types: declare at least one type")
	case len(d.Types) == 0:
		return nil, nil
	}
	d.Types = slices.SortedFunc(slices.Values(d.Types), func(a, b Declaration) int { return cmp.Compare(a.Name, b.Name) })
	for i := range d.Types {
		t := &d.Types[i]
		t.Links, t.Permissions = slices.Compact(slices.Sorted(slices.Values(t.Links))), slices.Compact(slices.Sorted(slices.Values(t.Permissions)))
	}
	text, _ := json.Marshal(d) // strings and maps of them cannot fail
	if len(text) > MaxBytes {
		return nil, base.TypesInvalid.With(fmt.Sprintf("%d bytes exceeds the limit of %d", len(text), MaxBytes))
	}
	s := &Schema{text: string(text), values: map[string][]*Part{}}
	if err := s.addRequestValues(d.RequestValues); err != nil {
		return nil, base.TypesInvalid.With(err)
	}
	for _, declaration := range d.Types {
		if err := s.add(&Type{Declaration: declaration}); err != nil {
			return nil, base.TypeInvalid.With(base.Excerpt(declaration.Name), err)
		}
	}
	if nodes, visited := s.root.size(); nodes > maxNodes || visited > maxVisited {
		const format = "the paths have %d different segments (the limit is %d), of which one path can match %d (the limit is %d): use fewer or shorter ones"
		return nil, base.TypesInvalid.With(fmt.Sprintf(format, nodes, maxNodes, visited, maxVisited))
	}
	for _, t := range s.types {
		if err := s.connect(t); err != nil {
			return nil, base.TypeInvalid.With(t.Name, err)
		}
	}
	return s, nil
}

// String returns the canonical JSON form, which is empty for nil.
func (s *Schema) String() string {
	if s == nil {
		return ""
	}
	return s.text
}

// Declarations returns a copy of those that the schema was made of, in their canonical form.
func (s *Schema) Declarations() (d Declarations) {
	_ = json.Unmarshal([]byte(s.String()), &d) // only the empty text, which has no types, is not valid
	return d
}

// Types returns the types, sorted by name. Do not change them.
func (s *Schema) Types() []*Type {
	if s == nil {
		return nil
	}
	return s.types
}

// RequestValues returns the values that come from the request, sorted by name. Do not change them.
func (s *Schema) RequestValues() []Value {
	if s == nil {
		return nil
	}
	return s.requestValues
}

// Named returns the type with a name. The error suggests a similar one.
func (s *Schema) Named(name string) (*Type, error) {
	types := s.Types()
	if i, ok := slices.BinarySearchFunc(types, name, func(t *Type, name string) int { return cmp.Compare(t.Name, name) }); ok {
		return types[i], nil
	}
	names := base.Mapped(slices.Values(types), func(t *Type) string { return t.Name })
	return nil, fmt.Errorf("there is no type %q: %s", base.Excerpt(name), didYouMean(nearest(name, names), "declare it"))
}

var errValueName = errors.New("a name starts with a letter or _, and has letters, digits, _, . and -")

func (s *Schema) addRequestValues(kinds map[string]Kind) error {
	if len(kinds) > eval.MaxValues {
		return fmt.Errorf("%d request values exceeds the limit of %d", len(kinds), eval.MaxValues)
	}
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		if !eval.IsValueName(name) {
			return fmt.Errorf("request value %q: %w", base.Excerpt(name), errValueName)
		}
		if !slices.Contains([]Kind{Text, Int, UUID, Bool, Decimal, IP}, kinds[name]) {
			return fmt.Errorf("request value %q has the unknown type %q: expected text, int, uuid, bool, decimal or ip", name, base.Excerpt(string(kinds[name])))
		}
		part := Part{Column: name, Kind: kinds[name]}
		s.requestValues, s.values[name] = append(s.requestValues, Value{name, part}), []*Part{&part}
	}
	return nil
}

var nameForm = regexp.MustCompile(`^[a-z][a-z0-9_]{0,63}$`)

// add parses the templates of a type. Types must be added in the order of their names.
func (s *Schema) add(t *Type) error {
	switch {
	case !nameForm.MatchString(t.Name):
		return errors.New("a name has up to 64 lowercase letters, digits and underscores, and starts with a letter")
	case len(s.types) > 0 && s.types[len(s.types)-1].Name == t.Name:
		return errors.New("it is declared twice")
	case len(t.Parents) > maxParents:
		return fmt.Errorf("%d parents exceeds the limit of %d", len(t.Parents), maxParents)
	case len(t.Values)+len(s.requestValues) > eval.MaxValues:
		return fmt.Errorf("its values and the request values exceed the limit of %d", eval.MaxValues)
	}
	for _, permission := range t.Permissions {
		if err := base.ValidatePermissionName(permission); err != nil {
			return err
		}
	}
	if err := cmp.Or(t.parsePaths(), t.parseValues()); err != nil {
		return err
	}
	if err := t.resolveColumns(); err != nil {
		return err
	}
	for i := range t.RowValues {
		v := &t.RowValues[i]
		if slices.ContainsFunc(s.requestValues, func(other Value) bool { return other.Name == v.Name }) {
			return fmt.Errorf("value %q is also a request value: declare it once", v.Name)
		}
		s.values[v.Name] = append(s.values[v.Name], &v.Part)
	}
	if other := s.root.add(t); other != nil {
		return fmt.Errorf("it has the same path as the type %q: give each type a path of its own", other.Name)
	}
	s.types = append(s.types, t)
	return nil
}

func (t *Type) parsePaths() (err error) {
	if t.Resource, err = parseTemplate(t.Path); err != nil {
		return fmt.Errorf("path %q: %w", base.Excerpt(t.Path), err)
	}
	for _, p := range t.Parents {
		e := Edge{Child: t.Resource, declared: p}
		if p.Child != "" {
			if e.Child, err = parseTemplate(p.Child); err != nil {
				return fmt.Errorf("child %q: %w", base.Excerpt(p.Child), err)
			}
		}
		if nameForm.MatchString(p.Parent) {
			return fmt.Errorf("parent %q is not a template: write its path with this row's columns, or list it in links if remit stores the link", p.Parent)
		}
		if e.Parent, err = parseTemplate(p.Parent); err != nil {
			return fmt.Errorf("parent %q: %w", base.Excerpt(p.Parent), err)
		}
		t.Edges = append(t.Edges, e)
	}
	return nil
}

func (t *Type) parseValues() error {
	for _, name := range slices.Sorted(maps.Keys(t.Values)) {
		part, err := ParsePart(base.Excerpt(t.Values[name]))
		switch {
		case !eval.IsValueName(name):
			err = errValueName
		case len(t.Values[name]) > base.MaxNameBytes:
			err = fmt.Errorf("its template exceeds the limit of %d bytes", base.MaxNameBytes)
		case err == nil && part.Column == "":
			err = errors.New("it has no {column}: write one as in {status:text}, or declare it in request_values")
		}
		if err != nil {
			return fmt.Errorf("value %q: %w", base.Excerpt(name), err)
		}
		t.RowValues = append(t.RowValues, Value{name, part})
	}
	return nil
}

// resolveColumns gives each column the kind that any of its mentions declares.
func (t *Type) resolveColumns() error {
	var parts []*Part
	templates := []Template{t.Resource}
	for _, e := range t.Edges {
		templates = append(templates, e.Child, e.Parent)
	}
	for _, template := range templates {
		for i := range template {
			parts = append(parts, &template[i])
		}
	}
	segments := len(parts)
	for i := range t.RowValues {
		parts = append(parts, &t.RowValues[i].Part)
	}
	kinds := map[string]Kind{}
	for _, p := range parts {
		if kinds[p.Column] = cmp.Or(kinds[p.Column], p.Kind); p.Kind != "" && p.Kind != kinds[p.Column] {
			return fmt.Errorf("the column %s has the types %s and %s: give it one type", p.Column, kinds[p.Column], p.Kind)
		}
	}
	for i, p := range parts {
		if p.Column == "" {
			continue
		}
		switch p.Kind = cmp.Or(kinds[p.Column], Text); {
		case strings.Contains(p.Column, "."):
			return fmt.Errorf("the column %s names a table: write only the column", p.Column)
		case p.Kind == Path:
			return fmt.Errorf("the column %s holds a whole path, which a type cannot describe: use text, escaped, int or uuid", p.Column)
		case p.Kind == Decimal && i < segments:
			return fmt.Errorf("the decimal column %s cannot be in a segment: use text, escaped, int or uuid", p.Column)
		case !slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Name == p.Column }):
			t.Columns = append(t.Columns, Column{p.Column, p.Kind, i < len(t.Resource)})
		}
	}
	return nil
}

// connect validates what a type says about others.
func (s *Schema) connect(t *Type) error {
	for _, name := range t.Links {
		if _, err := s.Named(name); err != nil {
			return fmt.Errorf("links: %w", err)
		}
	}
	reached := []Template{t.Resource}
	for i := range t.Edges {
		e := &t.Edges[i]
		child := s.TypeOf(e.Child.sample())
		if child == nil || !slices.ContainsFunc(reached, e.Child.covers) {
			return fmt.Errorf("child %q must be of a declared type, and on or above the type's path or an earlier parent", e.declared.Child)
		}
		var fits bool
		if e.ParentType, fits = s.root.find(e.Parent.sample()); !fits {
			return fmt.Errorf("parent %q fits no type: %s", e.declared.Parent, s.templateHint(e.declared.Parent, e.Parent))
		}
		e.findShared(child)
		if reached = append(reached, e.Parent); !slices.ContainsFunc(child.edges, e.hasShapeOf) {
			child.edges = append(child.edges, e)
		}
		if len(child.edges) > maxEdges {
			return fmt.Errorf("all types together give the type %s more than %d different parents", child.Name, maxEdges)
		}
	}
	return nil
}

func (e *Edge) findShared(child *Type) {
	for e.common < min(len(e.Child), len(e.Parent)) && e.Child[e.common] == e.Parent[e.common] {
		e.common++
	}
	for c := range e.Child {
		for p := range e.Parent {
			if e.Child[c].Column != "" && e.Child[c].Column == e.Parent[p].Column {
				e.shared = append(e.shared, [2]int{c, p})
			}
		}
	}
	if !e.Child.hasShapeOf(child.Resource) || slices.ContainsFunc(e.shared, func(at [2]int) bool { return at[0] >= e.common }) {
		e.common = -1
	}
}

// hasShapeOf reports whether two edges match the same links.
func (e *Edge) hasShapeOf(other *Edge) bool {
	return e.Child.hasShapeOf(other.Child) && e.Parent.hasShapeOf(other.Parent) && slices.Equal(e.shared, other.shared)
}

func (t Template) hasShapeOf(other Template) bool {
	return slices.EqualFunc(t, other, func(a, b Part) bool { return a.shape() == b.shape() })
}

// covers reports whether, in every row, another template's resource is on or below this one's.
func (t Template) covers(other Template) bool {
	return len(t) <= len(other) && slices.Equal(t, other[:len(t)])
}
