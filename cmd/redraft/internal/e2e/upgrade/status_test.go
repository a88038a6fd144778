package upgrade

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// TestStatusInUpgrade: `redraft status` describes nodes of both versions, whichever of them it asks.
func TestStatusInUpgrade(t *testing.T) { harness.Processes(t, testStatusInUpgrade) }

func testStatusInUpgrade(t *harness.T) {
	harness.SkipIfShort(t)
	for _, release := range []harness.Release{harness.Version01(), harness.LatestRelease()} {
		t.Run("from "+release.Commit, func(t *harness.T) { statusInUpgrade(t, release) })
	}
}

func statusInUpgrade(t *harness.T, release harness.Release) {
	earlier := t.NewNode("earlier", harness.AvoidElections()...)
	earlier.Bin = t.OldProgram(release)
	earlier.Start().Ready().Must("SET", "key", "value")
	present := t.NewNode("present", harness.AvoidElections("--join", earlier.Addr)...).Start().Ready()
	expect := func(groups int) {
		for _, p := range []*harness.Node{present, earlier} {
			var c overview.Cluster
			err := json.Unmarshal([]byte(t.MustRun("status", "--json", "--wait", "30s", "-p", p.Port())), &c)
			keys := int64(0)
			for _, g := range c.Groups {
				keys += g.Keys
			}
			lacksVersion := func(n overview.Node) bool { return n.Version == "" }
			if err != nil || len(c.Nodes) != 2 || len(c.Groups) != groups || keys != 1 || slices.ContainsFunc(c.Nodes, lacksVersion) {
				t.Errorf("%s says %+v, %v", p.Name, c, err)
			}
		}
	}
	expect(1)
	earlier.Must("CONFIG", "SET", "min-replicas-to-write", "2")
	t.ExpectRun(3, "status -p "+earlier.Port(), "Writes are refused: too few replicas")
	earlier.MustAll("CONFIG SET min-replicas-to-write 0", "RAFT SPREAD")
	expect(3)
}
