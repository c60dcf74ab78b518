package main

import (
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A goAPI has everything that a program can reach through some packages: declarations, and the fields and methods of their types.
// A type that has moved to an internal package goes by the name of its alias, where apidiff would report it and all its uses as changed.
type goAPI struct {
	members map[string]string // descriptions by name, such as fsm.State.Revision
	aliases map[*types.TypeName]string
}

// readGoAPI compiles packages of the module in a directory, and returns their API.
func readGoAPI(ctx context.Context, dir string, packages []string) (map[string]string, error) {
	listed, err := harness.Go(ctx, dir, append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, packages...)...)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for line := range strings.Lines(listed) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	loader := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	a, objects := goAPI{map[string]string{}, map[*types.TypeName]string{}}, []types.Object(nil)
	for _, path := range slices.Sorted(maps.Keys(files)) { // their dependencies can have the aliases
		if !strings.HasPrefix(path, module) || strings.Contains(path, "/internal/") {
			continue
		}
		pkg, err := loader.Import(path)
		if err != nil {
			return nil, err
		}
		for _, name := range slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool { return !token.IsExported(name) }) {
			o := pkg.Scope().Lookup(name)
			_, isType := o.(*types.TypeName)
			if named, ok := types.Unalias(o.Type()).(*types.Named); ok && isType && named.Obj().Name() == name && isInternal(named.Obj()) {
				a.aliases[named.Obj()] = qualified(o)
			}
			if slices.Contains(packages, path) {
				objects = append(objects, o)
			}
		}
	}
	for _, o := range objects {
		switch description := a.describe(o.Type()); o := o.(type) {
		case *types.Const:
			a.members[qualified(o)] = "const " + description + " = " + o.Val().ExactString()
		case *types.Var:
			a.members[qualified(o)] = "var " + description
		default:
			a.members[qualified(o)] = description
		}
	}
	return a.members, nil
}

func qualified(o types.Object) string {
	return strings.TrimPrefix(o.Pkg().Path(), module+"/") + "." + o.Name()
}

func isInternal(o types.Object) bool {
	return o.Pkg() != nil && strings.Contains(o.Pkg().Path(), "/internal/")
}

// describe returns a type without the names of parameters, and adds the module's types that it refers to.
func (a goAPI) describe(t types.Type) string {
	list := func(all []types.Type) string {
		var texts []string
		for _, t := range all {
			texts = append(texts, a.describe(t))
		}
		return strings.Join(texts, ", ")
	}
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if t.Obj().Pkg() == nil {
			return t.String()
		}
		name, ok := a.aliases[t.Obj()]
		if !ok {
			name = qualified(t.Obj())
		}
		if a.members[name+" (type)"] == "" && strings.HasPrefix(t.Obj().Pkg().Path(), module) {
			a.addType(name, t.Origin())
		}
		return strings.TrimSuffix(name+"["+list(slices.Collect(t.TypeArgs().Types()))+"]", "[]")
	case *types.Pointer:
		return "*" + a.describe(t.Elem())
	case *types.Slice:
		return "[]" + a.describe(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), a.describe(t.Elem()))
	case *types.Map:
		return "map[" + a.describe(t.Key()) + "]" + a.describe(t.Elem())
	case *types.Tuple:
		var all []types.Type
		for v := range t.Variables() {
			all = append(all, v.Type())
		}
		return "(" + list(all) + ")"
	case *types.Signature:
		return "func" + a.describe(t.Params()) + map[bool]string{true: "..."}[t.Variadic()] + " " + a.describe(t.Results())
	default:
		return t.String()
	}
}

// addType adds a named type with its fields and methods, including promoted ones.
func (a goAPI) addType(name string, t *types.Named) {
	a.members[name+" (type)"] = "struct"
	if _, isStruct := t.Underlying().(*types.Struct); types.IsInterface(t) {
		a.members[name+" (type)"] = "interface"
	} else if !isStruct {
		a.members[name+" (type)"] = a.describe(t.Underlying())
	}
	if types.Comparable(t) {
		a.members[name+" (comparable)"] = "yes"
	}
	a.addFields(name, t)
	for suffix, receiver := range map[string]types.Type{"": t, " (on a pointer)": types.NewPointer(t)} {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				a.members[name+"."+m.Obj().Name()+suffix] = a.describe(m.Type())
			}
		}
	}
}

// addFields adds the exported fields of a struct, and those of embedded structs that it does not shadow.
func (a goAPI) addFields(name string, t types.Type) {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		t = pointer.Elem()
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Embedded() {
				defer a.addFields(name, f.Type())
			}
			if key := name + "." + f.Name(); f.Exported() && a.members[key] == "" {
				a.members[key] = a.describe(f.Type())
			}
		}
	}
}

// incompatible returns the differences that can break a program: what was removed or changed, and new methods of interfaces.
func incompatible(before, now map[string]string) (differences []string) {
	for name, was := range before {
		if is, ok := now[name]; !ok {
			differences = append(differences, name+": removed")
		} else if is != was {
			differences = append(differences, fmt.Sprintf("%s: changed from %s to %s", name, was, is))
		}
	}
	for name := range now {
		if owner := name[:strings.LastIndexByte(name, '.')]; before[name] == "" && before[owner+" (type)"] == "interface" {
			differences = append(differences, name+": added")
		}
	}
	slices.Sort(differences)
	return differences
}
