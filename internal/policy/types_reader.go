package policy

import (
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
)

// A typesReader collects the declarations of types, and where each part of them is.
type typesReader struct {
	*reader
	declared fsm.TypeDeclarations
	parts    []typePart
	values   place // of request_values
	isWrong  bool
}

// A typePart is a place to which an error of the schema can refer: that about a type, or none, whose hint starts with a prefix.
type typePart struct {
	typ, prefix string
	at          place
}

func (r *typesReader) types(n *yaml.Node) {
	if isNothing(n) {
		r.add(at(n), "expected types with their paths: write {} for none, or omit types")
	}
	before := len(r.mistakes)
	r.file.types.isDeclared, r.file.types.at = true, at(n)
	r.entries(n, "type names to paths", func(key name, value *yaml.Node) {
		d, before := fsm.TypeDeclaration{Name: key.text}, len(r.mistakes)
		r.parts = append(r.parts, typePart{d.Name, "", key.at})
		path := func(n *yaml.Node) { d.Path = r.template(n, d.Name, "path", "a path such as /doc/{id:int}") }
		if value.Kind != yaml.MappingNode {
			path(value)
		} else {
			r.fields(value,
				field{"path", path},
				field{"parents", func(n *yaml.Node) { r.parents(n, &d) }},
				field{"links", func(n *yaml.Node) {
					d.Links, r.parts = textsOf(r.optionalTexts(n, "a type name")), append(r.parts, typePart{d.Name, "links", at(n)})
				}},
				field{"values", func(n *yaml.Node) { r.rowValues(n, &d) }},
				field{"permissions", func(n *yaml.Node) {
					permissions := r.optionalTexts(n, "a permission name")
					d.Permissions, r.file.types.permissions = textsOf(permissions), append(r.file.types.permissions, permissions...)
				}},
				field{"subpaths", func(n *yaml.Node) { r.truth(n, &d.Subpaths) }},
			)
		}
		if d.Path == "" && len(r.mistakes) == before {
			r.add(key.at, "path is missing: add one such as path: /doc/{id:int}")
		}
		r.declared.Types = append(r.declared.Types, d)
	})
	r.isWrong = r.isWrong || len(r.mistakes) > before
}

// template reads a text with columns. Without quotes, YAML reads one that starts with a column as a mapping.
func (r *typesReader) template(n *yaml.Node, typ, key, what string) string {
	if n.Kind == yaml.MappingNode && n.Style&yaml.FlowStyle != 0 && len(n.Content) == 2 {
		column := strings.TrimSuffix(n.Content[0].Value+":"+n.Content[1].Value, ":")
		r.add(at(n), `YAML reads this template as a mapping: quote it, as in "{%s}"`, cli.Printable(column))
		return ""
	}
	text, _ := r.text(n, what)
	r.parts = append(r.parts, typePart{typ, fmt.Sprintf("%s %q", key, text.text), text.at})
	return text.text
}

func (r *typesReader) parents(n *yaml.Node, d *fsm.TypeDeclaration) {
	if isNothing(n) {
		return
	}
	const what = `a path such as "/team/{team_id:int}"`
	seen := map[fsm.ParentTemplate]bool{}
	for _, item := range r.list(n) {
		p, before := fsm.ParentTemplate{}, len(r.mistakes)
		parent := func(n *yaml.Node) { p.Parent = r.template(n, d.Name, "parent", what) }
		if item.Kind != yaml.MappingNode {
			parent(item)
		} else {
			r.fields(item, field{"resource", func(n *yaml.Node) { p.Child = r.template(n, d.Name, "child", what) }}, field{"parent", parent})
		}
		switch {
		case len(r.mistakes) > before:
		case p.Parent == "":
			r.add(at(item), "parent is missing")
		case seen[p]:
			r.twice(name{p.Parent, at(item)})
		default:
			seen[p], d.Parents = true, append(d.Parents, p)
		}
	}
}

func (r *typesReader) rowValues(n *yaml.Node, d *fsm.TypeDeclaration) {
	d.Values = map[string]string{}
	r.entries(n, "value names to templates", func(key name, value *yaml.Node) {
		d.Values[key.text] = r.template(value, d.Name, "value", `a template such as "{status:text}"`)
		r.parts = append(r.parts, typePart{d.Name, fmt.Sprintf("value %q", key.text), key.at})
	})
}

func (r *typesReader) requestValues(n *yaml.Node) {
	before := len(r.mistakes)
	r.values, r.declared.RequestValues = at(n), map[string]fsm.ColumnKind{}
	r.entries(n, "value names to their types", func(key name, value *yaml.Node) {
		kind, _ := r.text(value, "text, int, uuid, bool, decimal or ip")
		r.declared.RequestValues[key.text] = fsm.ColumnKind(kind.text)
		r.parts = append(r.parts, typePart{"", requestValuePart(key.text), key.at})
	})
	r.isWrong = r.isWrong || len(r.mistakes) > before
}

func (r *typesReader) enforce(n *yaml.Node) {
	r.file.types.enforcedAt = at(n)
	r.file.types.enforced = new(bool)
	r.truth(n, r.file.types.enforced)
}

// finish makes the schema, once all sections are read.
func (r *typesReader) finish() {
	t := &r.file.types
	if r.isWrong {
		return
	}
	if !t.isDeclared && r.values.line > 0 {
		r.add(r.values, "request_values is part of the types: move it to the file that declares them, or add types")
		return
	}
	t.own = r.declared
	t.parts = r.parts
	var err error
	t.schema, err = fsm.NewSchema(r.declared)
	switch {
	case err != nil && r.isPart && mayLackOthers(r.declared): // which the set of files decides
	case err != nil:
		r.add(t.placeOf(err), "%v", err)
	case t.isDeclared && t.schema == nil && t.enforces():
		r.add(t.enforcedAt, "there are no types to enforce: declare some, or remove enforce_types")
	}
}

func requestValuePart(name string) string { return fmt.Sprintf("request value %q", name) }

// placeOf returns the narrowest place that an error of the schema is about.
func (t resourceTypes) placeOf(err error) place {
	if e, ok := errors.AsType[*fsm.Error](err); ok {
		about := e.Metadata()
		return t.placeOfPart(about["type"], about["hint"])
	}
	return t.at
}

func (t resourceTypes) placeOfType(name string) place { return t.placeOfPart(name, "") }

// placeOfPart returns the narrowest place in a type, or outside of all, that a text starts with.
func (t resourceTypes) placeOfPart(typ, text string) place {
	found := t.at
	for _, p := range t.parts {
		if p.typ == typ && strings.HasPrefix(text, p.prefix) {
			found = p.at
		}
	}
	return found
}
