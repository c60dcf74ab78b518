package recordtest

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
)

// readFSM returns the source files of fsm and of its journal, and their constants, so that no list has to be kept in step with them. It
// reads both as one package, without the aliases by which fsm exports the journal's names.
func readFSM(t *testing.T) ([]*ast.File, *types.Scope) {
	var paths []string
	for _, directory := range []string{"fsm/internal/journal", "fsm"} {
		more, err := filepath.Glob("../../../" + directory + "/*.go")
		if err != nil || len(more) == 0 {
			t.Fatalf("no source files in %s: %v", directory, err)
		}
		paths = append(paths, more...)
	}
	var files []*ast.File
	positions := token.NewFileSet()
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") || filepath.Base(path) == "api_journal.go" {
			continue
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		file.Name.Name = "fsm"
		files = append(files, file)
	}
	// The constants need no imports, so the errors about those do not matter.
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check("fsm", positions, files, nil)
	return files, pkg.Scope()
}

// valueOf returns the value of a constant as a scenario would have it, or nil if the table need not have it.
func valueOf(object types.Object) any {
	c, ok := object.(*types.Const)
	if !ok {
		return nil
	}
	switch c.Type().String() {
	case "fsm.RecordType":
		return fsm.RecordType(constant.StringVal(c.Val()))
	case "fsm.Action":
		return fsm.Action(constant.StringVal(c.Val()))
	case "fsm.Kind":
		n, _ := constant.Int64Val(c.Val())
		return fsm.Kind(n)
	case "fsm.CauseKind":
		n, _ := constant.Int64Val(c.Val())
		return fsm.CauseKind(n)
	}
	return nil
}

// A pair is a record type and an action.
type pair struct{ recordType, action any }

// TestScenariosAreComplete requires a scenario for each command kind, record type, action and cause that fsm declares, and for each pair
// of a type and an action that it writes into a Change or that a scenario reports.
func TestScenariosAreComplete(t *testing.T) {
	t.Parallel()
	covered, reported := map[any]bool{}, map[pair]bool{}
	for name, of := range recordTypes {
		for _, s := range of.scenarios {
			covered[name], covered[s.action], covered[pair{name, s.action}] = true, true, true
			data, err := commandOf(s.command).Encode()
			if err != nil {
				t.Fatalf("%s: %v", s.name, err)
			}
			covered[fsm.Kind(data[1])] = true
			r := start(t, name, s)
			for _, c := range r.changes {
				reported[pair{c.Type, c.Action}] = true
			}
			for _, c := range newestEntry(r.after).Causes {
				covered[c.Kind] = true
			}
			for _, c := range newestEntry(r.after).Requests() {
				covered[c.Action] = true
			}
		}
	}

	files, scope := readFSM(t)
	declared := map[any]bool{}
	for _, name := range scope.Names() {
		if value := valueOf(scope.Lookup(name)); value != nil {
			if declared[value] = true; !covered[value] {
				t.Errorf("scenarios_test.go has no scenario for fsm.%s", name)
			}
		}
	}
	for value := range covered {
		if _, isPair := value.(pair); !isPair && !declared[value] && value != fsm.RecordType("") && value != fsm.Action("") {
			t.Errorf("%#v was not found in the source of fsm: has its constant moved?", value)
		}
	}
	for _, file := range files {
		for node := range ast.Preorder(file) {
			if literal, ok := node.(*ast.CompositeLit); ok {
				if p := (pair{constantField(scope, literal, "Type"), constantField(scope, literal, "Action")}); p.recordType != nil && p.action != nil {
					reported[p] = true
				}
			}
		}
	}
	for p := range reported {
		if !covered[p] && withoutScenario[p] == "" {
			t.Errorf("scenarios_test.go has no scenario in which a %s is %s", p.recordType, p.action)
		}
	}
}

// constantField returns the constant that a struct literal has in a field, or nil.
func constantField(scope *types.Scope, literal *ast.CompositeLit, name string) any {
	for _, element := range literal.Elts {
		if field, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(field.Key) == name {
			return valueOf(scope.Lookup(strings.TrimPrefix(types.ExprString(field.Value), "journal.")))
		}
	}
	return nil
}
