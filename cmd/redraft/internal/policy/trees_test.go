package policy

import (
	"maps"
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
		search + "lexicon", search + "posting", search + "vector", "fsm/internal/types/timeseries/chunk", "fsm/internal/types/vectorset",
		"fsm/internal/components/messages"}

	packages := map[string]string{} // by archive
	for line := range strings.Lines(goOutput(t, "list", "-export", "-f", "{{.ImportPath}} {{.Export}}", "./fsm/...")) {
		name, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		packages[archive] = strings.TrimPrefix(name, module)
	}
	var compilers []string
	nm := slices.AppendSeq([]string{"tool", "nm", "-sort", "none"}, maps.Keys(packages))
	for line := range strings.Lines(goOutput(t, nm...)) {
		if strings.Contains(line, " T github.com/tidwall/btree.") && strings.HasSuffix(line, ").nodeSplit\n") {
			archive := line[:strings.IndexAny(line, "(:")]
			compilers = append(compilers, packages[archive])
		}
	}
	slices.Sort(owners)
	slices.Sort(compilers)
	compilers = slices.Compact(compilers)
	if !slices.Equal(compilers, owners) {
		t.Errorf("these packages compile B-trees:\n%s\nwant only\n%s", compilers, owners)
	}
}

func goOutput(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.Command("go", args...)
	cmd.Dir = repository
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go %s %s: %v", args[0], args[1], err)
	}
	return string(out)
}
