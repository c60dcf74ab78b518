package policy

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// ReadTypes returns the resource types of all policy files, and the sorted names of their roles without a scope. It needs no node, and
// prints the errors in the files. The schema is nil if there are no types.
func ReadTypes(cmd *cobra.Command, paths ...string) (schema *fsm.Schema, roles []string, err error) {
	s, err := readSet(cmd, paths)
	if err != nil {
		return nil, nil, err
	}
	if err := s.requireAllTypes(cmd); err != nil {
		return nil, nil, err
	}
	all := s.combined(s.files[0])
	declared := setOfNames(all.permissions)
	for _, f := range s.files {
		if err := missingPermissions(s.subject(), f.types.permissions, declared).failure(cmd, f.path); err != nil {
			return nil, nil, err
		}
	}
	for _, r := range all.roles {
		if r.scope == "" {
			roles = append(roles, r.text)
		}
	}
	return all.types.schema, planner.SetOf(roles), nil
}

// mayLackOthers reports whether invalid declarations could be valid together with further types.
func mayLackOthers(d fsm.TypeDeclarations) bool {
	if len(d.Types) == 0 {
		return true
	}
	d.Types = mapped(d.Types, withoutReferences)
	_, err := fsm.NewSchema(d)
	return err == nil
}

func withoutReferences(t fsm.TypeDeclaration) fsm.TypeDeclaration {
	t.Links = nil
	t.Parents = nil
	return t
}

// declaredTypes returns the types and request values of all files. Several can declare a request value, if they agree on its kind.
func (s *fileSet) declaredTypes(cmd *cobra.Command) (fsm.TypeDeclarations, error) {
	all := fsm.TypeDeclarations{RequestValues: map[string]fsm.ColumnKind{}}
	for i, f := range s.files {
		var wrong mistakes
		for _, other := range s.files[i+1:] {
			wrong = append(wrong, f.typeConflicts(other)...)
		}
		if err := wrong.failure(cmd, f.path); err != nil {
			return all, err
		}
		all.Types = append(all.Types, f.types.own.Types...)
		for name, kind := range f.types.own.RequestValues {
			all.RequestValues[name] = kind
		}
	}
	return all, nil
}

func (f *file) typeConflicts(other *file) (wrong mistakes) {
	for _, t := range f.types.own.Types {
		if other.types.declares(t.Name) {
			wrong.add(f.types.placeOfType(t.Name), definedTwice, "type", t.Name, where(other.path, other.types.placeOfType(t.Name)))
		}
	}
	for _, name := range sorted(f.types.own.RequestValues) {
		kind, otherKind := f.types.own.RequestValues[name], other.types.own.RequestValues[name]
		if otherKind != "" && otherKind != kind {
			wrong.add(f.types.placeOfPart("", requestValuePart(name)), "request value %s is %s here, but %s in %s: give it one type",
				name, kind, otherKind, cli.Name(other.path))
		}
	}
	return wrong
}

func (t resourceTypes) declares(name string) bool {
	return slices.ContainsFunc(t.own.Types, func(d fsm.TypeDeclaration) bool { return d.Name == name })
}

// combineTypes gives each file the schema of all.
func (s *fileSet) combineTypes(cmd *cobra.Command) error {
	declared, err := s.declaredTypes(cmd)
	if err != nil {
		return err
	}
	schema, err := fsm.NewSchema(declared)
	s.setSchema(schema)
	if err == nil {
		return nil
	}
	s.openTypes = s.locate(err)
	if mayLackOthers(declared) {
		return nil
	}
	return s.requireAllTypes(cmd)
}

func (s *fileSet) setSchema(schema *fsm.Schema) {
	for _, f := range s.files {
		f.types.schema = schema
	}
}

// locate finds the place of an error of the schema.
func (s *fileSet) locate(err error) *fileMistakes {
	culprit := s.files[0]
	if e, isOne := errors.AsType[*fsm.Error](err); isOne {
		for _, f := range s.files {
			if f.types.declares(e.Metadata()["type"]) {
				culprit = f
			}
		}
	}
	found := &fileMistakes{path: culprit.path}
	found.wrong.add(culprit.types.placeOf(err), "%v", err)
	return found
}

// requireAllTypes fails if a type refers to one that no file declares.
func (s *fileSet) requireAllTypes(cmd *cobra.Command) error {
	if s.openTypes == nil {
		return nil
	}
	return s.openTypes.wrong.failure(cmd, s.openTypes.path)
}

// lacksRowTypes reports whether a test has a row of a type that is not in the file's schema.
func (f *file) lacksRowTypes() bool {
	for _, t := range f.tests {
		for _, q := range t.questions {
			for _, on := range q.on {
				if on.row == nil {
					continue
				}
				if _, err := f.types.schema.Named(on.row.typ.text); err != nil {
					return true
				}
			}
		}
	}
	return false
}
