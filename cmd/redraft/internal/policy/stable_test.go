package policy

import (
	"flag"
	"fmt"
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
