package main

import (
	"flag"
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// The tests of this file keep the promise of compatibility. Each compares what the program has with a list in testdata/stable.
// Every line of a list must stay true, and all that the program has must be listed.

var rewrite = flag.Bool("rewrite", false, "add the missing lines to the lists in testdata/stable; no line is ever removed")

// checkStable compares the lines that describe the program with a list. resolve, if not nil, translates a line of the list.
func checkStable(t *testing.T, name string, have []string, resolve func(string) string) {
	t.Helper()
	path := filepath.Join("testdata", "stable", name)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	broken, unlisted := compareLists(listed, have, resolve)
	if len(broken) > 0 {
		t.Errorf("users rely on these lines of %s, which are no longer true; change the program, not the list:\n%s", path, strings.Join(broken, "\n"))
	}
	switch {
	case len(unlisted) == 0:
	case *rewrite:
		all := slices.Sorted(slices.Values(append(listed, unlisted...)))
		if err := os.WriteFile(path, []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s lacks these lines; if they are to stay for good, run `go test ./cmd/redraft -run TestStable -rewrite`:\n%s",
			path, strings.Join(unlisted, "\n"))
	}
}

// compareLists returns the listed lines that are not true any more, and the lines of have that are not listed.
func compareLists(listed, have []string, resolve func(string) string) (broken, unlisted []string) {
	have = slices.Compact(slices.Sorted(slices.Values(have)))
	known := map[string]bool{}
	for _, line := range listed {
		want := line
		if resolve != nil {
			want = resolve(line)
		}
		known[want] = true
		if _, found := slices.BinarySearch(have, want); !found && !slices.ContainsFunc(have, func(h string) bool { return widens(h, want) }) {
			broken = append(broken, line)
		}
	}
	return broken, slices.DeleteFunc(have, func(line string) bool { return known[line] })
}

// widens reports whether two lines describe the same limit, and have allows more than want.
func widens(have, want string) bool {
	for words, sign := range map[string]int{" at least ": 1, " at most ": -1} {
		if subject, limit, ok := strings.Cut(want, words); ok && strings.HasPrefix(have, subject+words) {
			was, _ := strconv.ParseInt(limit, 10, 64)
			is, _ := strconv.ParseInt(strings.TrimPrefix(have, subject+words), 10, 64)
			return sign > 0 && is > was || sign < 0 && is < was
		}
	}
	return false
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

// TestStableAPI: the exported names of all packages that other modules can import must stay, with their types. Some constants must
// also keep their values.
func TestStableAPI(t *testing.T) {
	a, err := loadAPI(repository)
	if err != nil {
		t.Fatal(err)
	}
	checkStable(t, "api.txt", a.lines, a.resolve)
	checkStable(t, "constants.txt", constantValues(a.constants), nil)
}

// constantValues describes the constants whose values are seen outside of a process. Their names or their types select them. The others
// may change: they tune the program, or only tell cases apart in memory.
func constantValues(constants []*types.Const) (lines []string) {
	stored := []string{"cluster/archive.Kind", "cluster/entry.*", "cluster/storage.*", "cluster/storage/snapshots.Dir",
		"cluster/storage/wal.ListFile", "fsm.Level*", "fsm.SourceStage", "fsm.Unblock*", "fsm/clustermap.Mode", "fsm/hll.*",
		"fsm/keyspace.AuxFields", "fsm/ownership.*", "fsm/value/listpack.HeaderSize", "fsm/value/stream.ReadUnknown", "snapshot.Op",
		"snapshot.Type", "snapshot.Version*", "snapshot/aof.*"}
	applied := []string{"fsm/blocked.AwayMost", "fsm/geo.*", "fsm/lua.StepsPerSecond", "fsm/upload.Patience", "fsm/watch.Capacity"}
	sent := []string{"cluster/join.Kind*", "cluster/join.ProtocolVersion", "cluster/join.UnknownKind", "cluster/transport.CommitSize",
		"server/consistency.Kind", "server/forward.Outcome"}
	shown := []string{"cluster/event.Kind", "cmd/redraft/backup.TimeLayout", "cmd/redraft/transfer.By*", "fsm.Param*", "fsm/acl.Default",
		"fsm/command.Slots", "fsm/slots.Count", "server/config.ClusterPortOffset", "server/stats.Event*"}
	limits := []string{"fsm.NewestLevel", "fsm/arena.Capacity", "fsm/blocked.KeysMost", "fsm/clustermap.MaxGroups",
		"fsm/replication.MaxEntryBytes", "fsm/upload.Max*", "fsm/value.MaxDeadline", "fsm/value/listpack.MaxSize"}
	fixed := slices.Concat(stored, applied, sent, shown)
	for _, c := range constants {
		switch name, value := qualify(c), c.Val().ExactString(); {
		case matches(limits, name):
			lines = append(lines, name+": at least "+value)
		case matches(fixed, name) || slices.Contains(fixed, typeText(c.Type())):
			lines = append(lines, name+": "+value)
		}
	}
	return lines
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
	packages := listPackages(t)
	server := packages[slices.IndexFunc(packages, func(p *goPackage) bool { return p.name() == "server" })]
	for _, f := range parsePackage(t, server) {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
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
		if matches([]string{pattern}, name) {
			return true
		}
	}
	return false
}

// literalText returns the string literals in an expression, separated by spaces.
func literalText(e ast.Expr) string {
	var texts []string
	ast.Inspect(e, func(n ast.Node) bool {
		if literal, ok := n.(*ast.BasicLit); ok && word(literal) != "" {
			texts = append(texts, word(literal))
		}
		return true
	})
	return strings.Join(texts, " ")
}
