package main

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

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/policy"
	"github.com/redraftdb/redraft/server/config"
)

// The tests of this file keep the promise of compatibility. Each compares what the program has with a list in testdata/stable.
// Every line of a list must stay true, and all that the program has must be listed.

var rewrite = flag.Bool("rewrite", false, "add the missing lines to the lists in testdata/stable; no line is ever removed")

func checkStable(t *testing.T, name string, have []string, resolve func(string) string) {
	t.Helper()
	policy.StableList{Path: filepath.Join(repository, "cmd/redraft/testdata/stable", name), Rewrite: *rewrite, Resolve: resolve}.Check(t, have)
}

// TestStableFlags: the subcommands and all flags must stay, with their short forms and defaults. The defaults of the flags that are
// parameters are left to TestStableParameters.
func TestStableFlags(t *testing.T) {
	var have []string
	add := func(command, name, short, value string) {
		have = append(have, command+" --"+name)
		if short != "" {
			have = append(have, command+" --"+name+": short -"+short)
		}
		if value != "" {
			have = append(have, command+" --"+name+": default "+value)
		}
	}
	newFlags(&options{config: config.New()}).VisitAll(func(f *pflag.Flag) {
		value := f.DefValue
		if _, ok := f.Value.(*parameterFlag); ok {
			value = ""
		}
		add("redraft", f.Name, f.Shorthand, value)
	})
	usage := regexp.MustCompile(`(?m)^  (?:-(\w), |    )--([\w-]+) .*?(?:\(default (.*)\))?$`)
	for _, sub := range subcommands() {
		have = append(have, "redraft "+sub.name)
		help, stderr, status := execute(t, nil, program, "help", sub.name)
		if status != 0 {
			t.Fatalf("redraft help %s: %s", sub.name, stderr)
		}
		for _, m := range usage.FindAllStringSubmatch(help, -1) {
			add("redraft "+sub.name, m[2], m[1], m[3])
		}
	}
	for _, hidden := range []string{"import --tls", "compare --tls"} { // the help does not show them
		if _, _, status := execute(t, nil, program, strings.Fields(hidden+" --help")...); status == 0 {
			have = append(have, "redraft "+hidden)
		}
	}
	checkStable(t, "flags.txt", have, nil)
}

// TestStableInfo: the fields of INFO must stay. Those that every node has must also stay in their sections.
func TestStableInfo(t *testing.T) {
	var have []string
	conditional := conditionalInfoFields(t)
	for _, parts := range conditional {
		have = append(have, parts...)
	}
	section := ""
	for line := range strings.Lines(asText(newNode(t, "node").start().ready().must("INFO", "everything"))) {
		if title, ok := strings.CutPrefix(line, "# "); ok {
			section = strings.TrimSpace(title)
			have = append(have, "# "+section)
		} else if name, _, ok := strings.Cut(line, ":"); ok && !isConditional(conditional, name) {
			have = append(have, name+": in "+section)
		}
	}
	checkStable(t, "info.txt", have, nil)
}

// conditionalInfoFields returns the fields of INFO that depend on the state of a node, each with its lines for the list. No node has
// all of them, so they are taken from the source: infoSection.lines writes each with a call of line. A name that goes on with a
// number or another name ends with "*". The lines of a field such as db0:keys=1,expires=0 include its parts.
func conditionalInfoFields(t *testing.T) map[string][]string {
	fields := map[string][]string{}
	part := regexp.MustCompile(`(\w+)=`)
	files, _ := filepath.Glob(filepath.Join(repository, "server", "*.go"))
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
