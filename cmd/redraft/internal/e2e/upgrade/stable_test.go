package upgrade

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/policy"
)

var rewrite = flag.Bool("rewrite", false, "add the missing lines to the lists in testdata/stable; no line is ever removed")

// TestStableInfo: the fields of INFO must stay. Those that every node has must also stay in their sections.
func TestStableInfo(t *testing.T) { harness.Simulated(t, testStableInfo) }

func testStableInfo(t *harness.T) {
	var have []string
	conditional := conditionalInfoFields(t)
	for _, parts := range conditional {
		have = append(have, parts...)
	}
	section := ""
	for line := range strings.Lines(harness.AsText(t.NewNode("node").Start().Ready().Must("INFO", "everything"))) {
		if title, ok := strings.CutPrefix(line, "# "); ok {
			section = strings.TrimSpace(title)
			have = append(have, "# "+section)
		} else if name, _, ok := strings.Cut(line, ":"); ok && !isConditional(conditional, name) {
			have = append(have, name+": in "+section)
		}
	}
	policy.StableList{Path: harness.Repository + "/cmd/redraft/testdata/stable/info.txt", Rewrite: *rewrite}.Check(t.T, have)
}

// conditionalInfoFields returns the fields of INFO that depend on the state of a node, each with its lines for the list. No node has all of
// them, so they are taken from the source: infoSection.lines writes each with a call of line. A name that continues with a number or
// another name ends with "*". The lines of a field such as db0:keys=1,expires=0 include its parts.
func conditionalInfoFields(t *harness.T) map[string][]string {
	fields := map[string][]string{}
	part := regexp.MustCompile(`(\w+)=`)
	files, _ := filepath.Glob(filepath.Join(harness.Repository, "server", "internal", "info", "*.go"))
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(syntax, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) != 2 || fmt.Sprint(call.Fun) != "line" || literalText(call.Args[0]) == "" {
				return true
			}
			name, _, _ := strings.Cut(literalText(call.Args[0]), "%")
			if _, whole := call.Args[0].(*ast.BasicLit); !whole {
				name += "*"
			}
			fields[name] = append(fields[name], name)
			for _, m := range part.FindAllStringSubmatch(literalText(call.Args[1]), -1) {
				fields[name] = append(fields[name], name+": part "+m[1])
			}
			return true
		})
	}
	return fields
}

func isConditional(fields map[string][]string, name string) bool {
	for pattern := range fields {
		if prefix, wild := strings.CutSuffix(pattern, "*"); pattern == name || wild && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// literalText returns the string literals in an expression, separated by spaces.
func literalText(e ast.Expr) string {
	var texts []string
	ast.Inspect(e, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok {
			if text, _ := strconv.Unquote(literal.Value); text != "" {
				texts = append(texts, text)
			}
		}
		return true
	})
	return strings.Join(texts, " ")
}
