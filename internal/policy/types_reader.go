package policy

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// ReadTypes returns the resource types of policy files, and the sorted names of their roles without a scope. It needs no node, and
// prints the errors in the files. The schema is nil if there are no types.
func ReadTypes(cmd *cobra.Command, paths ...string) (schema *fsm.Schema, roles []string, err error) {
	typed, declared := newFile(""), map[string]bool{}
	for _, path := range paths {
		f, err := parseFile(cmd, path)
		if err != nil {
			return nil, nil, err
		}
		if f.types.isDeclared && typed.types.isDeclared {
			return nil, nil, &cli.Failure{
				Message: fmt.Sprintf("both %s and %s declare types", cli.Name(typed.path), cli.Name(f.path)),
				Hint:    "declare all types of a project in one file",
			}
		}
		if f.types.isDeclared {
			typed = f
		}
		for _, p := range f.permissions {
			declared[p.text] = true
		}
		for _, r := range f.roles {
			if r.scope == "" {
				roles = append(roles, r.text)
			}
		}
	}
	where := "the file"
	if len(paths) > 1 {
		where = "the policy"
	}
	if err := missingPermissions(where, typed.types.permissions, declared).failure(cmd, typed.path); err != nil {
		return nil, nil, err
	}
	return typed.types.schema, planner.SetOf(roles), nil
}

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
		r.add(at(n), "expected types with their paths: write {} to remove all of them, or omit types")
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
		r.parts = append(r.parts, typePart{"", fmt.Sprintf("request value %q", key.text), key.at})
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
	var err error
	if t.schema, err = fsm.NewSchema(r.declared); err != nil {
		r.add(r.placeOf(err), "%v", err)
	} else if t.isDeclared && t.schema == nil && t.enforces() {
		r.add(t.enforcedAt, "there are no types to enforce: declare some, or remove enforce_types")
	}
}

// placeOf returns the narrowest place that an error of the schema is about.
func (r *typesReader) placeOf(err error) place {
	found := r.file.types.at
	if e, ok := errors.AsType[*fsm.Error](err); ok {
		about := e.Metadata()
		for _, p := range r.parts {
			if p.typ == about["type"] && strings.HasPrefix(about["hint"], p.prefix) {
				found = p.at
			}
		}
	}
	return found
}
