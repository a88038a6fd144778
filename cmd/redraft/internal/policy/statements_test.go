package policy

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// TestOneActionPerStatement: the head of an if or a switch must not hide a side effect.
func TestOneActionPerStatement(t *testing.T) {
	for _, p := range listPackages(t) {
		for _, f := range parsePackage(t, p) {
			for _, s := range hiddenActions(f.syntax) {
				t.Errorf("%s: make this a statement of its own, in front of the if or the switch", f.at(s))
			}
		}
	}
}

// TestHiddenActions: the check must find calls and assignments, and allow declarations and the usual handling of errors.
func TestHiddenActions(t *testing.T) {
	for head, hides := range map[string]bool{
		"if run(); failed {}":             true,
		"if n++; n > 1 {}":                true,
		"if s.n = f(); s.n > 1 {}":        true,
		"if n, err = f(); err != nil {}":  true,
		"switch n += 2; {}":               true,
		"switch run(); v.(type) {}":       true,
		"if n := f(); n > 1 {}":           false,
		"if _, err = f(); err != nil {}":  false,
		"if failed {} else if n > 1 {}":   false,
		"switch x := v.(type) {default:}": false,
	} {
		syntax, err := parser.ParseFile(token.NewFileSet(), "", "package p\nfunc f() { "+head+" }", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(hiddenActions(syntax)) > 0; got != hides {
			t.Errorf("%s: found a hidden action: %v, want %v", head, got, hides)
		}
	}
}

// TestMixedConditions checks that a condition with both && and || has parentheses, so that readers need not think about precedence.
func TestMixedConditions(t *testing.T) {
	for _, p := range listPackages(t) {
		for _, f := range parsePackage(t, p) {
			for n := range ast.Preorder(f.syntax) {
				or, ok := n.(*ast.BinaryExpr)
				if ok && or.Op == token.LOR && (isAnd(or.X) || isAnd(or.Y)) {
					t.Errorf("%s: give the operand with && a name, or put it in parentheses", f.at(or))
				}
			}
		}
	}
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

// hiddenActions returns the statements in the heads of if and switch statements that do more than declare variables or set err or ok.
func hiddenActions(f *ast.File) (found []ast.Stmt) {
	ast.Inspect(f, func(n ast.Node) bool {
		var head ast.Stmt
		switch n := n.(type) {
		case *ast.IfStmt:
			head = n.Init
		case *ast.SwitchStmt:
			head = n.Init
		case *ast.TypeSwitchStmt:
			head = n.Init
		}
		if head != nil && !isPlainHead(head) {
			found = append(found, head)
		}
		return true
	})
	return found
}

func isPlainHead(head ast.Stmt) bool {
	assignment, ok := head.(*ast.AssignStmt)
	if !ok {
		return false
	}
	if assignment.Tok == token.DEFINE {
		return true
	}
	return assignment.Tok == token.ASSIGN && !slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		name, ok := target.(*ast.Ident)
		return !ok || !slices.Contains([]string{"_", "err", "ok"}, name.Name)
	})
}
