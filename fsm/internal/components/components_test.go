package components_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// TestEveryComponentRunsTheSuite checks that the folder of each component has a test that calls componenttest.Run.
//
// A data type that declares only Commands or a Type is exempt. All its state is in the keys, so it has no declaration to forget. The
// transcripts and TestTypes cover it.
func TestEveryComponentRunsTheSuite(t *testing.T) {
	t.Parallel()
	for _, c := range components.All() {
		folder := c.Name
		if types, _ := filepath.Glob(filepath.Join("..", "types", c.Name)); len(types) > 0 {
			if hasOnlyCommands(c) {
				continue
			}
			folder = types[0]
		}
		path := filepath.Join(folder, "suite_test.go")
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Errorf("the component %s needs a test that calls componenttest.Run: %v", c.Name, err)
		} else if !callsSuite(file) {
			t.Errorf("%s does not call componenttest.Run", path)
		}
	}
}

// hasOnlyCommands reports whether a component declares nothing but Commands or a Type.
func hasOnlyCommands(c machine.Component) bool {
	c.Name = ""
	c.Commands = nil
	c.Type = nil
	return reflect.ValueOf(c).IsZero()
}

func callsSuite(file *ast.File) bool {
	for node := range ast.Preorder(file) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok || selector.Sel.Name != "Run" {
			continue
		}
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "componenttest" {
			return true
		}
	}
	return false
}
