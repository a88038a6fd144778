package policy

import (
	"go/ast"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestCommandNames: code that serves all commands must not compare the names of commands. What is special about a command must be
// a flag or a hook of its declaration (command.Spec). Only the files cmd_*.go, which declare and implement commands, may compare
// names.
func TestCommandNames(t *testing.T) {
	var files []*goFile
	names := commandNames{}
	for _, p := range listPackages(t) {
		if p.name() == "fsm/internal/machinetest" {
			continue // it makes suitable arguments for particular commands
		}
		if slices.Contains(p.Imports, module+"fsm/command") || p.name() == "fsm/command" {
			for _, f := range parsePackage(t, p) {
				files = append(files, f)
				ast.Inspect(f.syntax, names.collect)
			}
		}
	}
	if !names["get"] || !names["nameOnce"] {
		t.Fatal("the test did not find the declarations of commands")
	}
	for _, f := range files {
		if strings.HasPrefix(filepath.Base(f.name), "cmd_") {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			for _, e := range names.compared(n) {
				t.Errorf("%s: the command %s is recognised by its name; use a flag or a hook of its declaration (command.Spec) instead", f.at(e), word(e))
			}
			return true
		})
	}
}

// commandNames has the names of all commands, and of the constants for such names.
type commandNames map[string]bool

// collect adds the name of a command if n is the declaration of one (a literal of command.Spec).
func (c commandNames) collect(n ast.Node) bool {
	literal, ok := n.(*ast.CompositeLit)
	if !ok {
		return true
	}
	fields := map[string]ast.Expr{}
	for _, e := range literal.Elts {
		if field, ok := e.(*ast.KeyValueExpr); ok {
			if key, ok := field.Key.(*ast.Ident); ok {
				fields[key.Name] = field.Value
			}
		}
	}
	if name := word(fields["Name"]); name != "" && (fields["Handler"] != nil || fields["Sub"] != nil) {
		c[name] = true
	}
	return true
}

// has reports whether an expression is the name of a command, the full name of a subcommand, or the beginning of one.
func (c commandNames) has(e ast.Expr) bool {
	container, sub, full := strings.Cut(word(e), "|")
	return c[container] && (!full || sub == "" || c[sub])
}

// compared returns the names of commands that n compares with a name: with an operator, a switch, or a function like
// strings.HasPrefix.
func (c commandNames) compared(n ast.Node) (found []ast.Expr) {
	add := func(with ast.Expr, names ...ast.Expr) {
		for _, e := range names {
			if isName(with) && c.has(e) {
				found = append(found, e)
			}
		}
	}
	switch n := n.(type) {
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			add(n.X, n.Y)
			add(n.Y, n.X)
		}
	case *ast.SwitchStmt:
		for _, s := range n.Body.List {
			add(n.Tag, s.(*ast.CaseClause).List...)
		}
	case *ast.CallExpr:
		if len(n.Args) == 2 {
			add(n.Args[0], n.Args[1])
		}
	}
	return found
}

// isName reports whether an expression denotes a name, like name, spec.Name or spec.FullName().
func isName(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.CallExpr:
		return isName(e.Fun)
	case *ast.SelectorExpr:
		return isName(e.Sel)
	case *ast.Ident:
		return slices.Contains([]string{"name", "Name", "FullName"}, e.Name)
	}
	return false
}

// word returns the text of a string literal, or the name of a constant like nameTransaction.
func word(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)
		return text
	case *ast.Ident:
		if len(e.Name) > len("name") && strings.HasPrefix(e.Name, "name") {
			return e.Name
		}
	}
	return ""
}
