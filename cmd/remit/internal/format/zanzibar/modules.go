package zanzibar

import (
	"net/url"
	"strings"
)

// Limits on a modular model. OpenFGA itself takes 256 KiB by default.
const (
	maxModules     = 1000
	maxModuleBytes = 16 << 20 // of all together
)

// An extension has the relations that a module adds to a type, with extend type.
type extension struct {
	at place
	*objectType
}

// readModules reads the modules that fga.mod lists, as one model.
func (s *Store) readModules(f File) *model {
	root := parseMapping(f)
	m := newModel(at(f.Path, root))
	if version := textOf(child(root, "schema")); version != "1.2" {
		m.at.failf("unsupported module schema version %q: expected 1.2", excerpt(version))
	}
	s.noteUnused(f.Path, root, "schema", "contents")
	contents := items(child(root, "contents"))
	if len(contents) == 0 || len(contents) > maxModules {
		m.at.failf("contents must list between 1 and %d module files", maxModules)
	}
	size := 0
	for _, n := range contents {
		name, err := url.QueryUnescape(textOf(n)) // as fga does
		if err != nil || name == "" {
			at(f.Path, n).failf("expected the path of a module file, such as core.fga")
		}
		module := s.beside(at(f.Path, n), strings.ReplaceAll(name, `\`, "/"), maxModuleBytes)
		if size += len(module.Text); size > maxModuleBytes {
			at(f.Path, n).failf("the modules exceed %d MiB in total", maxModuleBytes>>20)
		}
		m.readModule(module)
	}
	m.extend()
	return m
}

func (m *model) readModule(f File) {
	t := openFGA.scan(place{f.Path, 1}, f.Text)
	t.skipLines()
	if !t.take("module") {
		t.at().failf("this is not a module: expected module and a name, but found %s", shown(t.peek()))
	}
	t.name("a module name")
	m.readDeclarations(t, true)
}

// extend adds the extensions to their types, which can be in any module.
func (m *model) extend() {
	for _, e := range m.extensions {
		typ := m.types[e.name]
		if typ == nil {
			e.at.failf("the type %s is extended, but no module defines it", excerpt(e.name))
		}
		for _, r := range e.order {
			typ.add(r)
		}
	}
}
