package policy

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestTreesAreCompiledOnce: only the packages that create B-trees may compile them (go doc ./fsm/internal/ordered). A tree that other packages
// can reach doubles the time of a build.
func TestTreesAreCompiledOnce(t *testing.T) {
	const search = "fsm/internal/types/search/"
	owners := []string{"fsm/blocked", "fsm/internal/idempotence", "fsm/keyspace", "fsm/value/stream", search + "catalog", search + "index",
		search + "lexicon", search + "posting", search + "vector", "fsm/internal/types/timeseries/chunk", "fsm/internal/types/vectorset"}

	list := exec.Command("go", "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", "./fsm/...")
	list.Dir = repository
	archives, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	for line := range strings.Lines(string(archives)) {
		name, archive, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), module), " ")
		symbols, err := exec.Command("go", "tool", "nm", archive).Output()
		if err != nil {
			t.Fatalf("go tool nm of %s: %v", name, err)
		}
		compiles := bytes.Contains(symbols, []byte(").nodeSplit\n"))
		if owns := slices.Contains(owners, name); compiles != owns {
			t.Errorf("package %s compiles a B-tree: got %t, want %t", name, compiles, owns)
		}
	}
}
