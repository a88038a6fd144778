package membership

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

func TestBootstrapExpectRefusals(t *testing.T) { harness.Simulated(t, testBootstrapExpectRefusals) }

func testBootstrapExpectRefusals(t *harness.T) {
	for flags, want := range map[string]string{
		"--bootstrap-expect 3":                                  "needs --join",
		"--bootstrap-expect 1 --join a:1":                       "for a single node",
		"--bootstrap-expect 3 --join a:1 --replica":             "is for voters",
		"--bootstrap-expect 3 --join a:1 --force-new-cluster 1": "redraft recover",
		"--bootstrap-expect 3 --join a:1 --restore my.rdb --backup-url s3://bucket/a --backup-restore yes": "leave out --restore",
	} {
		_, text, status := t.Redraft(append(strings.Fields(flags), "--check-config")...)
		if status == 0 || !strings.Contains(text, want) {
			t.Errorf("%s: got %q, want an error with %q", flags, text, want)
		}
	}
}

// TestBootstrapExpect: three nodes form a cluster. One is replaced by an empty node at its address, which is ready only when it has taken
// the place of the old one. Then the old directory comes back in its place, and rejoins by itself.
func TestBootstrapExpect(t *testing.T) { harness.Simulated(t, testBootstrapExpect) }

func testBootstrapExpect(t *harness.T) {
	harness.ChangesAddresses(t)
	nodes := t.IdenticalNodes()
	for _, p := range nodes {
		p.Start()
	}
	nodes[0].Ready().Must("SET", "key", "value")
	p := nodes[1].Ready()
	nodes[2].Ready()
	kept := p.Dir() + ".old"
	for i, swap := range []func() error{
		func() error { return os.Rename(p.Dir(), kept) },
		func() error { return errors.Join(os.RemoveAll(p.Dir()), os.Rename(kept, p.Dir())) },
	} {
		old, err := p.Status("node_id")
		p.Kill()
		if err := errors.Join(err, swap()); err != nil {
			t.Fatal(err)
		}
		p.AsInProduction().Start()
		if i == 0 {
			harness.ExpectNoWriteAlone(p, nodes[0])
		}
		p.Ready().Expect([]string{"key"}, []string{"value"})
		if ids, voters, err := p.MemberIDs(); err != nil || len(ids) != 3 || voters != 3 || slices.Contains(ids, old) {
			t.Fatalf("after %s was replaced, the members are %q, with %d voters (%v)", old, ids, voters, err)
		}
		harness.ExpectOneLogLine(t, nodes, `the earlier node at `+p.Addr+` \(id `+old+`\) was removed from the cluster`)
	}
	if !strings.Contains(p.LogText(), "joins it again as a new member") {
		t.Errorf("the log does not say that the node was removed:\n%s", p.LogText())
	}
}
