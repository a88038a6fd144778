package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot"
)

// upgradeSpread upgrades a spread cluster from the binary old, whose newest feature level is level. With four nodes, each node lacks
// one group, so it relays commands to nodes of the other version.
func upgradeSpread(t *testing.T, level int, old string) {
	c := &spreadCluster{t: t, args: avoidElections()}
	for i := range 4 {
		p := newNode(t, fmt.Sprint("node", i+1), c.args...)
		if p.bin = old; i > 0 {
			p.args = append(p.args, "--join", c.nodes[0].addr)
		}
		c.nodes = append(c.nodes, p.start().ready())
	}
	awaitVoters(t, c.nodes[0], 4)
	c.spread()
	expiring := c.setDeadlines()
	w := startWriters(c.nodes, 4)
	for i, p := range c.nodes {
		w.await(t, w.count()+200)
		c.expectLevel(level)
		p.stop()
		p.bin = program
		p.start().ready()
		c.settle()
		if i == 1 { // slots move from a leader of the old version to one of the new, and the other way
			c.moveSome(c.nodes[3], c.nodes[0])
			c.moveSome(c.nodes[1], c.nodes[2])
		}
		c.countThroughAll(fmt.Sprint("upgraded", i))
		switch i {
		case 0: // the only new node relays to old ones
			c.relayDuringElection(p)
		case 2: // the only old node relays to new ones
			c.relayDuringElection(c.nodes[3])
		}
		expiring.verify(c.nodes[0])
		expiring.verify(c.nodes[3])
		c.agree()
	}
	c.moveSome(c.nodes[2], c.nodes[3]) // while the level rises, or soon after
	c.expectLevel(fsm.NewestLevel)
	w.await(t, w.count()+200)
	w.stop(t)

	tryDowngrade(t, c.nodes[1], old) // the node also reads the snapshots of the new level
	c.settle()
	for _, p := range c.nodes {
		expiring.verify(p)
		c.verifyWrites(w, p)
	}
	c.agree()
}

// countThroughAll increments a new counter in each group through each node. So each node forwards or relays writes to each other one, and
// the replies show that each is applied once.
func (c *spreadCluster) countThroughAll(prefix string) {
	c.t.Helper()
	for _, home := range c.nodes {
		key := c.keyAt(home, prefix)
		for i, p := range c.nodes {
			conn := relayCase{tag: key}.dial(c.t, p)
			conn.run("INCR @", fmt.Sprint(2*i+1), "INCR @", fmt.Sprint(2*i+2), "GET @", fmt.Sprint(2*i+2))
			conn.close()
		}
	}
}

// relayDuringElection kills the leader of the group of which origin has no copy, and sends a write that has to wait at another member.
// Only from feature level 6 on does a member ask the origin before it proposes such a write, and only such an origin answers.
func (c *spreadCluster) relayDuringElection(origin *process) {
	c.t.Helper()
	home := c.node(c.find("no copy at "+origin.name, func(g groupInfo) bool { return !slices.Contains(g.members, origin.addr) }).home)
	conn := relayCase{tag: c.keyAt(home, "election")}.dial(c.t, origin)
	defer conn.close()
	home.kill()
	conn.run("RAFT CONSISTENCY stale", "OK", "EXISTS @", "0") // now the origin has a stream to a member that runs
	var got string
	eventually(c.t, "the end of the election", func() error {
		conn.send("INCR @")
		if got = conn.reply(); got == "CLUSTERDOWN" { // the write was not applied
			return errors.New(got)
		}
		return nil
	})
	if got != "1" {
		c.t.Fatalf("%s: INCR of a new key during an election: got %s", origin.name, got)
	}
	home.start().ready()
	c.settle()
	conn.run("RAFT CONSISTENCY linearizable", "OK", "GET @", "1")
}

// moveSome moves a thousand slots from the home group of a node to that of another one.
func (c *spreadCluster) moveSome(from, to *process) {
	c.t.Helper()
	var some []string
	for slot, owned := 0, c.home(from).slots; len(some) < 1000; slot++ {
		if owned.Has(slot) {
			some = append(some, strconv.Itoa(slot))
		}
	}
	c.move(strings.Join(some, ","), to)
}

// verifyWrites checks through a node that the cluster has all writes that were acknowledged.
func (c *spreadCluster) verifyWrites(w *writers, p *process) {
	c.t.Helper()
	next := map[string]string{}
	for i, key := range w.keys {
		next[pipedKey(i)] = key
	}
	c.eachKey(p, len(w.keys), func(key, _ string) ([]string, any) { return []string{"GET", next[key]}, "of " + next[key] })
	text, _ := p.must("GET", counterKey).(string)
	if n, _ := strconv.ParseInt(text, 10, 64); n < w.counted.Load() || n > w.started.Load() {
		c.t.Errorf("%s: the counter is %d, but %d increments were acknowledged and %d sent", p.name, n, w.counted.Load(), w.started.Load())
	}
}

// expiringKeys are keys in all groups whose deadline is at, in ms.
type expiringKeys struct {
	c  *spreadCluster
	at int64
}

const expiringCount = 200

// setDeadlines writes keys that expire in an hour, and others that expire at once.
func (c *spreadCluster) setDeadlines() expiringKeys {
	c.t.Helper()
	now, _ := strconv.ParseInt(c.nodes[0].must("TIME").([]any)[0].(string), 10, 64)
	e := expiringKeys{c, (now + 3600) * 1000}
	c.eachKey(c.nodes[0], expiringCount, func(key, value string) ([]string, any) {
		return []string{"SET", key, value, "PXAT", fmt.Sprint(e.at)}, "OK"
	})
	c.eachKey(c.nodes[0], expiringCount, func(key, value string) ([]string, any) { return []string{"SET", "gone:" + key, value, "PX", "1"}, "OK" })
	return e
}

// verify checks through a node that the keys have their deadline, and that the expired ones have not returned.
func (e expiringKeys) verify(p *process) {
	e.c.t.Helper()
	e.c.eachKey(p, expiringCount, func(key, _ string) ([]string, any) { return []string{"PEXPIRETIME", key}, e.at })
	e.c.eachKey(p, expiringCount, func(key, _ string) ([]string, any) { return []string{"EXISTS", "gone:" + key}, int64(0) })
}

// agree checks that the members of each group have the same digest at the same entry.
func (c *spreadCluster) agree() {
	c.t.Helper()
	var recorded []any
	eventually(c.t, "digests", func() error {
		answer, err := c.nodes[0].ask("RAFT", "DIGEST")
		recorded, _ = answer.([]any)
		return err
	})
	groups := c.groups()
	if len(recorded) != 1+len(groups) {
		c.t.Fatalf("RAFT DIGEST returned %v for %d groups", recorded, len(groups))
	}
	for _, p := range c.nodes {
		want := []string{fmt.Sprintf("raft_digest_index:%d\r\n", recorded[0]), fmt.Sprintf("raft_digest:%s\r\n", recorded[1])}
		for i, g := range groups[1:] {
			if slices.Contains(g.members, p.addr) {
				want = append(want, fmt.Sprintf("raft_digest_group%d:index=%d,digest=%s\r\n", recorded[2+i].([]any)...))
			}
		}
		eventually(c.t, p.name+" to have the digests of the others", func() error {
			info := asText(p.must("INFO", "raft"))
			if slices.ContainsFunc(want, func(line string) bool { return !strings.Contains(info, line) }) {
				return fmt.Errorf("want %q in\n%s", want, info)
			}
			return nil
		})
	}
}

// expectLevel waits until every copy of every group has a feature level. A level never falls, so the test fails if one is higher.
// Only snapshots show the level of a data group.
func (c *spreadCluster) expectLevel(level int) {
	c.t.Helper()
	for _, p := range c.nodes {
		const copies = 4 // of group 0 and three data groups
		eventually(c.t, fmt.Sprintf("the groups of %s to have feature level %d", p.name, level), func() error {
			if _, err := p.ask("RAFT", "SNAPSHOT"); err != nil {
				return err
			}
			levels, err := snapshotLevels(p.dir())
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
