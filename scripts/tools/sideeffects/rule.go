package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
)

type finding struct {
	path   string
	header lines
	effect string
}

// find returns the untested side effects in the headers of a file, unless it is generated.
func find(path string, source []byte) ([]finding, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}
	var findings []finding
	for node := range ast.Preorder(file) {
		init, body := partsOf(node)
		if init == nil {
			continue
		}
		effect := untestedEffect(init, conditionsOf(node))
		if effect == "" {
			continue
		}
		header := lines{first: positions.Position(node.Pos()).Line, last: positions.Position(body.Lbrace).Line}
		findings = append(findings, finding{path: path, header: header, effect: effect})
	}
	return findings, nil
}

func partsOf(node ast.Node) (init ast.Stmt, body *ast.BlockStmt) {
	switch s := node.(type) {
	case *ast.IfStmt:
		return s.Init, s.Body
	case *ast.SwitchStmt:
		return s.Init, s.Body
	case *ast.TypeSwitchStmt:
		return s.Init, s.Body
	}
	return nil, nil
}

// conditions are the expressions that select a statement's branch.
type conditions []ast.Node

func conditionsOf(node ast.Node) conditions {
	var all conditions
	switch s := node.(type) {
	case *ast.IfStmt:
		all = append(all, s.Cond)
	case *ast.TypeSwitchStmt:
		all = append(all, s.Assign)
	case *ast.SwitchStmt:
		if s.Tag != nil {
			all = append(all, s.Tag)
		}
		for _, clause := range s.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				all = append(all, value)
			}
		}
	}
	return all
}

// test reports whether a condition reads the target of an assignment.
func (c conditions) test(target ast.Expr) bool {
	text := types.ExprString(ast.Unparen(target))
	for _, condition := range c {
		fields := map[ast.Expr]bool{} // the n in a.n is not the variable n
		for node := range ast.Preorder(condition) {
			if selector, ok := node.(*ast.SelectorExpr); ok {
				fields[selector.Sel] = true
			}
			if expr, ok := node.(ast.Expr); ok && !fields[expr] && types.ExprString(expr) == text {
				return true
			}
		}
	}
	return false
}

// untestedEffect describes the first side effect of a statement that no condition tests, or returns "".
func untestedEffect(init ast.Stmt, c conditions) string {
	switch s := init.(type) {
	case *ast.ExprStmt:
		return types.ExprString(s.X)
	case *ast.SendStmt:
		return "the send to " + types.ExprString(s.Chan)
	case *ast.IncDecStmt:
		if !c.test(s.X) {
			return types.ExprString(s.X) + s.Tok.String()
		}
	case *ast.AssignStmt:
		return untestedAssignment(s, c)
	}
	return ""
}

func untestedAssignment(s *ast.AssignStmt, c conditions) string {
	for i := range s.Rhs {
		targets := s.Lhs[i : i+1]
		if len(s.Rhs) == 1 { // the results of one operation are one effect, as in n, err = f()
			targets = s.Lhs
		}
		// A new variable ends with the statement, so declaring it is no side effect. Computing its value can be one.
		onlyDeclares := s.Tok == token.DEFINE && !mayHaveEffect(s.Rhs[i])
		if !onlyDeclares && !slices.ContainsFunc(targets, c.test) {
			return "the assignment to " + types.ExprString(targets[0])
		}
	}
	return ""
}

// mayHaveEffect reports whether an expression receives from a channel, or calls anything but len.
func mayHaveEffect(value ast.Expr) bool {
	for node := range ast.Preorder(value) {
		if call, ok := node.(*ast.CallExpr); ok && types.ExprString(call.Fun) != "len" {
			return true
		}
		if operation, ok := node.(*ast.UnaryExpr); ok && operation.Op == token.ARROW {
			return true
		}
	}
	return false
}
