//go:build linux

package operations

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestOperationsUnderLoad follows the handbook while clients write: it replaces a node, spreads the cluster over six nodes, drains one,
// and upgrades all. Each block runs once, and its work must be done when it ends. No acknowledged write may be lost.
//
// The first three nodes begin with an earlier version, or with another build of this one.
func TestOperationsUnderLoad(t *testing.T) { harness.Processes(t, testOperationsUnderLoad) }

func testOperationsUnderLoad(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make")
	if !harness.Nightly() {
		t.Skip("`make nightly` runs this test")
	}
	t.Run("this version", func(t *harness.T) { operateUnderLoad(t, t.Program()) })
	t.Run("earlier version", func(t *harness.T) { operateUnderLoad(t, t.OldProgram(harness.Version01())) })
}

func operateUnderLoad(t *harness.T, firstProgram string) {
	c := startLoadedCluster(t, firstProgram)
	c.step("membership", "Add a node")
	c.step("membership", "Replace a node")
	c.expect(3, 1)
	c.step("membership", "Add a node", c.hosts[4:]...)
	c.step("sharding", "Turn on sharding")
	c.expect(6, 7)
	c.step("sharding", "Drain a node")
	before := c.expect(6, 6)
	c.step("upgrading", "Upgrade each node", slices.Concat(c.hosts[:2], c.hosts[3:])...)
	for _, n := range c.expect(6, 6).Nodes {
		if n.Version == before.Nodes[0].Version || n.Version != before.Nodes[5].Version {
			t.Errorf("%s has version %q after the upgrade", n.Addr, n.Version)
		}
	}
	c.step("sharding", "Undo a drain")
	c.expect(6, 7)
	c.step("sharding", "Go back to one group")
	c.expect(6, 1)

	c.writers.Stop(t)
	for _, p := range slices.Delete(c.nodes, 2, 3) {
		c.writers.Verify(t, p)
	}
	t.Logf("%d writes were acknowledged, and %d had an unknown outcome", c.writers.Count(), c.writers.Unknown.Load())
}

// A loadedCluster is the cluster of the tutorial with four spare hosts, and clients that write to it.
type loadedCluster struct {
	t       *harness.T
	hosts   []*host
	nodes   []*harness.Node // how clients reach the hosts
	writers *harness.Writers
}

// startLoadedCluster installs this version on all hosts. The three nodes run program until they are restarted.
func startLoadedCluster(t *harness.T, program string) *loadedCluster {
	c := &loadedCluster{t: t, hosts: newHosts(t, 7)}
	bin := t.TempDir()
	for _, h := range c.hosts {
		h.must("mkdir -p bin; mount --bind " + bin + " bin")
		c.nodes = append(c.nodes, &harness.Node{T: t, Name: h.addr, Addr: h.addr + ":6379", On: loggedIn{h.machine}})
	}
	pageSteps(t, "docs/tutorial.md", "1.")[0].runOn(t, c.hosts)
	for _, h := range c.hosts[:3] {
		h.must("install " + program + " /usr/local/bin/redraft")
		h.must("sed -i /^redis-version/d /usr/local/share/redraft/redraft.conf") // version 0.1 does not know it
	}
	for _, s := range pageSteps(t, "docs/tutorial.md", "2.", "3.") {
		s.runOn(t, c.hosts[:3])
	}
	for _, h := range c.hosts[:3] {
		h.must("systemctl restart redraft@6379; sudo make install; redraft status -a PASSWORD --wait 1m")
	}
	c.writers = harness.StartWriters(c.nodes, 3)
	c.writers.Await(t, 1000)
	return c
}

// step runs each block of a section once. If there are hosts, the first block runs on these instead of those that it names.
func (c *loadedCluster) step(page, heading string, hosts ...*host) {
	c.t.Helper()
	began := time.Now()
	before := c.writers.Count()
	for i, s := range pageSteps(c.t, "docs/"+page+".md", heading) {
		s.script = withPassword + s.script
		s.output = nil
		if i == 0 && len(hosts) > 0 {
			s.where = "# on all hosts"
			s.runOn(c.t, hosts)
		} else {
			s.runOn(c.t, c.hosts)
		}
	}
	if c.writers.Count() == before {
		c.t.Errorf("%s: no write was acknowledged meanwhile", heading)
	}
	c.t.Logf("%s: %.1f s, %d writes, at most %.2f s without one", heading, time.Since(began).Seconds(), c.writers.Count()-before,
		c.writers.Gap(began).Seconds())
}

// expect checks the numbers of nodes and groups, and that each data group has its slots and its three voters.
func (c *loadedCluster) expect(nodes, groups int) (state overview.Cluster) {
	c.t.Helper()
	out, _ := c.hosts[3].run(withPassword + "redraft status --json") // different versions are a warning
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&state); err != nil || len(state.Nodes) != nodes || len(state.Groups) != groups {
		c.t.Fatalf("want %d nodes and %d groups; error %v:\n%s", nodes, groups, err, out)
	}
	for _, g := range state.Groups[1:] {
		if !g.Settled || len(g.Members) != 3 || g.SlotCount < 16384/(groups-1) {
			c.t.Fatalf("group %d is not complete:\n%s", g.Number, out)
		}
	}
	return state
}

// loggedIn is a machine whose clients have sent the password of the pages.
type loggedIn struct{ *machine }

// DialContext connects a client, and logs in.
func (m loggedIn) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := m.machine.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(conn.SetDeadline(time.Now().Add(redistest.Timeout)), client.New(conn).Auth("PASSWORD")); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}
