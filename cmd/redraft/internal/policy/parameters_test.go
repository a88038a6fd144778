package policy

import (
	"go/ast"
	"go/token"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// TestParametersHaveEffect finds parameters that are accepted and then ignored. A parameter has an effect if it is replicated, or
// if its name is an argument of a call, because code then reads it or registers a function for it. Parameters with a Reason
// need no effect: the node says that they have none.
func TestParametersHaveEffect(t *testing.T) {
	used := map[string]bool{}
	for _, p := range listPackages(t) {
		if name := p.name(); name != "cmd/redraft" && name != "server" && !strings.HasPrefix(name, "server/") {
			continue
		}
		for _, f := range parsePackage(t, p) {
			ast.Inspect(f.syntax, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok {
					for _, arg := range call.Args {
						if word, ok := arg.(*ast.BasicLit); ok && word.Kind == token.STRING {
							name, _ := strconv.Unquote(word.Value)
							used[name] = true
						}
					}
				}
				return true
			})
		}
	}
	for _, p := range config.Parameters() {
		runByReader := p.Name == "include" || p.Name == "loadmodule"
		if !p.Is(parameter.Replicated) && p.Reason == "" && !used[p.Name] && !runByReader {
			t.Errorf("parameter %s has no effect", p.Name)
		}
	}
}
