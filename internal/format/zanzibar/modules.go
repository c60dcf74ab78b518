package zanzibar

import (
	"net/url"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v4"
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
	s.noteUnused(f.Path, root, "schema", "contents")
	if count := len(items(child(root, "contents"))); count == 0 || count > maxModules {
		m.at.failf("contents must list between 1 and %d module files", maxModules)
	}
	if version := textOf(child(root, "schema")); version != "1.2" {
		m.at.failf("unsupported schema version %q: expected schema: '1.2'", excerpt(version))
	}
	var modules []File
	size := 0
	for _, item := range items(child(root, "contents")) {
		where := at(f.Path, item)
		module := s.beside(where, modulePath(where, item), maxModelBytes)
		if size += len(module.Text); size > maxModuleBytes {
			where.failf("the modules exceed %d MiB in total", maxModuleBytes>>20)
		}
		modules = append(modules, module)
	}
	for _, module := range modules {
		parsed := parseDSL(place{module.Path, 1}, module.Text)
		if !parsed.isModule() {
			place{module.Path, 1}.failf("this is not a module: it must begin with module and a name")
		}
		m.addFile(parsed)
	}
	m.extend()
	return m
}

// modulePath reads an item of fga.mod as OpenFGA does: it can have percent escapes, and the separators of Windows.
func modulePath(where place, item *yaml.Node) string {
	path, err := url.QueryUnescape(textOf(item))
	path = strings.ReplaceAll(path, `\`, "/")
	if err != nil || !filepath.IsLocal(path) || !strings.HasSuffix(path, ".fga") {
		where.failf("invalid contents item %s: expected a .fga file in this directory or below it", excerpt(textOf(item)))
	}
	return path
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
