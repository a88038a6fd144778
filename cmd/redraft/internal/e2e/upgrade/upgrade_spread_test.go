package upgrade

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/snapshot"
)

// upgradeSpread upgrades a sharded cluster from the binary old, whose newest feature level is level. With four nodes, each node lacks one
// group, so it relays commands to nodes of the other version.
func upgradeSpread(t *harness.T, level int, old string) {
	c := &harness.SpreadCluster{T: t, Args: harness.AvoidElections()}
	for i := range 4 {
		p := t.NewNode(fmt.Sprint("node", i+1), c.Args...)
		p.Bin = old
		if i > 0 {
			p.Args = append(p.Args, "--join", c.Nodes[0].Addr)
		}
		c.Nodes = append(c.Nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, c.Nodes[0], 4)
	c.Spread()
	expiring := setDeadlines(c)
	w := harness.StartWriters(c.Nodes, 4)
	for i, p := range c.Nodes {
		w.Await(t, w.Count()+200)
		expectLevel(c, level)
		p.Stop()
		p.Bin = ""
		p.Start().Ready()
		c.Settle()
		if i == 1 { // slots move from a leader of the old version to one of the new, and the other way
			moveSome(c, c.Nodes[3], c.Nodes[0])
			moveSome(c, c.Nodes[1], c.Nodes[2])
		}
		countThroughAll(c, fmt.Sprint("upgraded", i))
		switch i {
		case 0: // the only new node relays to old nodes
			relayDuringElection(c, p)
		case 2: // the only old node relays to new nodes
			relayDuringElection(c, c.Nodes[3])
		}
		expiring.verify(c.Nodes[0])
		expiring.verify(c.Nodes[3])
		harness.Agree(c.T, c.Nodes)
	}
	moveSome(c, c.Nodes[2], c.Nodes[3]) // while the level rises, or soon after
	expectLevel(c, fsm.NewestLevel)
	w.Await(t, w.Count()+200)
	w.Stop(t)

	tryDowngrade(t, c.Nodes[1], old) // the node also reads the snapshots of the new level
	c.Settle()
	for _, p := range c.Nodes {
		expiring.verify(p)
		w.Verify(t, p)
	}
	harness.Agree(c.T, c.Nodes)
}

// countThroughAll increments a new counter in each group through each node. Each node therefore forwards or relays writes to every other
// node, and the replies show that each is applied once.
func countThroughAll(c *harness.SpreadCluster, prefix string) {
	c.T.Helper()
	for _, home := range c.Nodes {
		key := c.KeyAt(home, prefix)
		for i, p := range c.Nodes {
			conn := harness.NewPipeline(c.T, p, key)
			conn.Run("INCR @", fmt.Sprint(2*i+1), "INCR @", fmt.Sprint(2*i+2), "GET @", fmt.Sprint(2*i+2))
			conn.Close()
		}
	}
}

// relayDuringElection kills the leader of the group of which origin has no copy, and sends a write that has to wait at another member.
// Only from feature level 6 on does a member ask the origin before it proposes such a write, and only such an origin answers.
func relayDuringElection(c *harness.SpreadCluster, origin *harness.Node) {
	c.T.Helper()
	home := c.Node(c.Find("no copy at "+origin.Name, func(g harness.Group) bool { return !slices.Contains(g.Members, origin.Addr) }).Home)
	conn := harness.NewPipeline(c.T, origin, c.KeyAt(home, "election"))
	defer conn.Close()
	home.Kill()
	conn.Run("RAFT CONSISTENCY stale", "OK", "EXISTS @", "0") // now the origin has a stream to a member that runs
	var got string
	redistest.Eventually(c.T, "the end of the election", func() error {
		conn.Send("INCR @")
		got = conn.Reply()
		if got == "CLUSTERDOWN" { // the write was not applied
			return errors.New(got)
		}
		return nil
	})
	if got != "1" {
		c.T.Fatalf("%s: INCR of a new key during an election: got %s", origin.Name, got)
	}
	home.Start().Ready()
	c.Settle()
	conn.Run("RAFT CONSISTENCY linearizable", "OK", "GET @", "1")
}

// moveSome moves a thousand slots from one node's home group to another's.
func moveSome(c *harness.SpreadCluster, from, to *harness.Node) {
	c.T.Helper()
	var some []string
	for slot, owned := 0, c.Home(from).Slots; len(some) < 1000; slot++ {
		if owned.Has(slot) {
			some = append(some, strconv.Itoa(slot))
		}
	}
	c.Move(strings.Join(some, ","), to)
}

// expiringKeys are keys in all groups whose deadline is at, in ms.
type expiringKeys struct {
	c  *harness.SpreadCluster
	at int64
}

const expiringCount = 200

// setDeadlines writes keys that expire in an hour, and others that expire at once.
func setDeadlines(c *harness.SpreadCluster) expiringKeys {
	c.T.Helper()
	now, _ := strconv.ParseInt(c.Nodes[0].Must("TIME").([]any)[0].(string), 10, 64)
	e := expiringKeys{c, (now + 3600) * 1000}
	c.EachKey(c.Nodes[0], expiringCount, func(key, value string) ([]string, any) {
		return []string{"SET", key, value, "PXAT", fmt.Sprint(e.at)}, "OK"
	})
	c.EachKey(c.Nodes[0], expiringCount, func(key, value string) ([]string, any) {
		return []string{"SET", "gone:" + key, value, "PX", "1"}, "OK"
	})
	return e
}

// verify checks through a node that the keys have their deadline, and that the expired ones have not returned.
func (e expiringKeys) verify(p *harness.Node) {
	e.c.T.Helper()
	e.c.EachKey(p, expiringCount, func(key, _ string) ([]string, any) { return []string{"PEXPIRETIME", key}, e.at })
	e.c.EachKey(p, expiringCount, func(key, _ string) ([]string, any) { return []string{"EXISTS", "gone:" + key}, int64(0) })
}

// expectLevel waits until every copy of every group has a feature level. A level never falls, so the test fails if one is higher.
// Only snapshots show the level of a data group.
func expectLevel(c *harness.SpreadCluster, level int) {
	c.T.Helper()
	for _, p := range c.Nodes {
		const copies = 4 // copies of group 0 and three data groups
		redistest.Eventually(c.T, fmt.Sprintf("the groups of %s to have feature level %d", p.Name, level), func() error {
			if _, err := p.Ask("RAFT", "SNAPSHOT"); err != nil {
				return err
			}
			levels, err := snapshotLevels(p.Dir())
			for _, got := range levels {
				if got != level {
					return fmt.Errorf("the levels are %v", levels)
				}
			}
			if err == nil && len(levels) != copies {
				err = fmt.Errorf("want %d groups in %v", copies, levels)
			}
			return err
		})
	}
}

// snapshotLevels returns, for each directory of snapshots below dir, the highest feature level in it.
func snapshotLevels(dir string) (map[string]int, error) {
	levels := map[string]int{}
	return levels, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "state.bin" {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		for r := snapshot.NewReader(f, snapshot.Limits{}); ; {
			e, err := r.Next()
			if err != nil || e.Op != snapshot.OpAux {
				return fmt.Errorf("%s has no feature level (error %v)", path, err)
			}
			if string(e.Key) == "redraft-level" {
				level, err := strconv.Atoi(string(e.Value))
				group := filepath.Dir(filepath.Dir(path))
				levels[group] = max(levels[group], level)
				return err
			}
		}
	})
}
