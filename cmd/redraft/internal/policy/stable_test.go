package policy

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

var rewrite = flag.Bool("rewrite", false, "add the missing lines to the lists in testdata/stable; no line is ever removed")

func checkStable(t *testing.T, name string, have []string, resolve func(string) string) {
	t.Helper()
	StableList{Path: filepath.Join(repository, "cmd/redraft/testdata/stable", name), Rewrite: *rewrite, Resolve: resolve}.Check(t, have)
}

func TestStableComparison(t *testing.T) {
	moved := &api{aliases: map[string]string{"a.T": "a/b.U"}}
	for _, c := range []struct {
		listed, have     string
		broken, unlisted bool
	}{
		{"x: default 5", "x: default 5", false, false},
		{"x: default 5", "y: default 5", true, true},
		{"x: default 5", "x: default 6", true, true},
		{"x: default at least 9", "x: default at least 10", false, true},
		{"x: default at least 9", "x: default at least 8", true, true},
		{"x: default at least 9", "y: default at least 10", true, true},
		{"a.Max: at least 9", "a.Max: at least 10", false, true},
		{"x: minimum at most 1", "x: minimum at most 0", false, true},
		{"x: minimum at most 1", "x: minimum at most 2", true, true},
		{"a.F: func(...a.T) *a.T", "a.F: func(...a/b.U) *a/b.U", false, false},
		{"a.F: func(a.TT)", "a.F: func(a/b.U)", true, true},
		{"a.I: type interface {A}", "a.I: type interface {A, B}", true, true},
	} {
		broken, unlisted := compareLists([]string{c.listed}, []string{c.have}, moved.resolve)
		if len(broken) > 0 != c.broken || len(unlisted) > 0 != c.unlisted {
			t.Errorf("listed %q, and have %q: broken %q, unlisted %q", c.listed, c.have, broken, unlisted)
		}
	}
}

// TestStableAPI: the exported names of all packages that other modules can import must stay, with their types. Comparable types must
// stay comparable, and constants must keep their values.
func TestStableAPI(t *testing.T) {
	a, err := loadAPI(repository)
	if err != nil {
		t.Fatal(err)
	}
	checkStable(t, "api.txt", a.lines, a.resolve)
	checkStable(t, "constants.txt", constantValues(a.constants), nil)
}

// TestStableAPIFindsBreaks: the description of a package must lose a line exactly if a change can break a program that uses the package.
func TestStableAPIFindsBreaks(t *testing.T) {
	for _, c := range []struct {
		before, after string
		breaks        bool
	}{
		{"type T struct{ A int }", "type T struct{ A int; B *[]int }", false},
		{"type T struct{ A int }", "type T struct{ A int; B []int }", true},
		{"type T struct{ A int }", "type T struct{ A int; b func() }", true},
		{"type T struct{ a []int }", "type T struct{ a int }", false},
		{"type T struct{ a u }; type u int", "type T struct{ a u }; type u []int", true},
		{"type T [2]u; type u int", "type T [2]u; type u []int", true},
		{"type T = u; type u struct{}", "type T = u; type u struct{ m map[int]int }", true},
		{"const Window = 120", "const Window = 2 * 60", false},
		{"const Window = 120", "const Window = 3600", true},
		{"const (A = iota; B)", "const (A = iota; B; C)", false},
		{"const (A = iota; B)", "const (A = iota; C; B)", true},
		{"func F(a int) {}", "func F(b int) {}", false},
		{"func F(int) {}", "func F(int, ...int) {}", true},
	} {
		broken, _ := compareLists(describeSource(t, c.before), describeSource(t, c.after), nil)
		if len(broken) > 0 != c.breaks {
			t.Errorf("from %q to %q: the broken lines are %q", c.before, c.after, broken)
		}
	}
}

// describeSource returns the lines that TestStableAPI would list for a package with these declarations.
func describeSource(t *testing.T, declarations string) []string {
	t.Helper()
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "p.go", "package p; "+declarations, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check("p", set, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	a := &api{aliases: map[string]string{}}
	a.addPackage(pkg)
	return append(a.lines, constantValues(a.constants)...)
}

// constantValues describes the values of constants. A limit may rise, and only the version may change freely.
func constantValues(constants []*types.Const) (lines []string) {
	limits := []string{"fsm.NewestLevel", "fsm/arena.Capacity", "fsm/blocked.KeysMost", "fsm/clustermap.MaxGroups",
		"fsm/replication.MaxEntryBytes", "fsm/upload.Max*", "fsm/value.MaxDeadline", "fsm/value/listpack.MaxSize"}
	for _, c := range constants {
		name, value := qualify(c), c.Val().ExactString()
		switch {
		case matches(limits, name):
			lines = append(lines, name+": at least "+value)
		case name != "server/node.Version":
			lines = append(lines, name+": "+value)
		}
	}
	return lines
}

// TestStableParameters: every parameter must keep its names, its default and the values that it takes. The default of a limit may rise.
func TestStableParameters(t *testing.T) {
	limits := []string{"client-query-buffer-limit", "lua-max-memory", "lua-max-steps", "max-command-work", "max-item-bytes",
		"max-upload-bytes", "maxclients", "proto-max-bulk-len", "queue-bytes", "tracking-table-max-keys"}
	var have []string
	for _, p := range config.Parameters() {
		add := func(format string, args ...any) { have = append(have, p.Name+": "+fmt.Sprintf(format, args...)) }
		if slices.Contains(limits, p.Name) {
			add("default at least %s", p.Default)
		} else {
			add("default %q", p.Default)
		}
		for _, alias := range p.Aliases {
			add("alias %s", alias)
		}
		if p.Reason != "" {
			continue // it has no effect, so it has no other values
		}
		for _, value := range p.Values {
			add("value %s", value)
		}
		if p.Kind == parameter.Int || p.Kind == parameter.Memory {
			add("minimum at most %d", p.Min)
			add("maximum at least %d", p.Max)
		}
		if !p.Is(parameter.Immutable) {
			add("changed by CONFIG SET")
		}
	}
	checkStable(t, "parameters.txt", have, nil)
}
