package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// reopened is the result of reopen.
type reopened struct {
	node *testNode
	err  error
}

// reopen starts a stopped node again with its directory, address and id. It returns at once, because the node may have to wait
// for others before its start completes. The channel receives the result.
func (c *testCluster) reopen(n *testNode, tune func(*Options)) <-chan reopened {
	o := n.options
	o.Listen, o.NodeID = n.Addr(), n.ID()
	o.Machine, o.Join = nil, nil
	if tune != nil {
		tune(&o)
	}
	result := make(chan reopened, 1)
	go func() {
		again, err := openTestNode(c.t, c.net, o)
		result <- reopened{again, err}
	}()
	return result
}

// replaceNode makes n the node that reopen has started. The test fails if the start has failed.
func (c *testCluster) replaceNode(n *testNode, r reopened) {
	c.t.Helper()
	if r.err != nil {
		c.t.Fatal(r.err)
	}
	n.Node, n.machine, n.dead = r.node.Node, r.node.machine, false
	n.options, n.fatal = r.node.options, r.node.fatal
}

// losses returns functions that delete parts of a stopped node's directory, by the name of what is lost.
func losses() map[string]func(t testing.TB, n *testNode) {
	remove := func(elems ...string) func(testing.TB, *testNode) {
		return func(t testing.TB, n *testNode) {
			t.Helper()
			path := filepath.Join(append([]string{n.options.Dir}, elems...)...)
			if _, err := os.Stat(path); err != nil {
				t.Fatal(err)
			}
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
		}
	}
	return map[string]func(testing.TB, *testNode){
		"term and vote": remove("group-0", "stable.db"),
		"log":           remove("group-0", "log"),
		"group":         remove("group-0"),
		"everything": func(t testing.TB, n *testNode) {
			t.Helper()
			if err := os.RemoveAll(n.options.Dir); err != nil {
				t.Fatal(err)
			}
		},
	}
}

// TestLossWithLaggingVoter checks that a voter that has lost data does not vote before it has recovered. Otherwise a write would
// be lost:
//
//  1. The leader and one follower have the write. The third node lacks it.
//  2. The follower loses data and is started again.
//  3. The leader stops.
//  4. The follower and the third node elect a leader that lacks the write.
func TestLossWithLaggingVoter(t *testing.T) {
	t.Parallel()
	for _, store := range []string{storage.WAL, storage.BoltDB} {
		for name, lose := range losses() {
			if name == "group" || store == storage.BoltDB && name != "log" {
				continue // the same as "everything", or does not depend on the store
			}
			t.Run(store+" "+name, func(t *testing.T) {
				simtest.Run(t, func(t *simtest.T) {
					c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.LogStore = store })
					leader, f := c.leader(), c.followers()
					follower, third := f[0], f[1]
					c.net.cut(third.Addr())
					leader.put("a=1")
					follower.kill()
					lose(t, follower)
					back := c.reopen(follower, func(o *Options) {
						if name == "everything" {
							o.Join = func(context.Context, AskFunc) (string, error) { return leader.Addr(), nil }
						}
					})
					var r reopened
					early := false
					redistest.Eventually(t, "the follower to start, or the leader to lose its leadership", func() bool {
						select {
						case r = <-back:
							early = true
							return true
						default:
							return leader.Status(0).Role != "leader"
						}
					})
					if early {
						t.Errorf("the follower started before a majority of the other voters had the write (error %v)", r.err)
					}
					c.net.heal(third.Addr())
					if !early {
						r = <-back
					}
					c.replaceNode(follower, r)
					leader.kill()
					if got := c.readFrom(c.leader(leader), "a"); got != "1" {
						t.Errorf("a = %q on the next leader, want the acknowledged 1", got)
					}
					c.restart(leader, nil)
					c.checkEqual()
				})
			})
		}
	}
}

// readFrom returns the value of a key on a node after a linearizable read.
func (c *testCluster) readFrom(n *testNode, key string) string {
	c.t.Helper()
	redistest.Eventually(c.t, "the node to answer reads", func() bool { return n.WaitLinearizable(testContext(c.t), 0, false) == nil })
	return n.machine.get(key)
}

// awaitMembersSaved waits until a node has saved all members of the cluster in node.json.
func (c *testCluster) awaitMembersSaved(n *testNode) {
	c.t.Helper()
	redistest.Eventually(c.t, "node.json to have all members", func() bool {
		voters := 0
		for _, m := range n.dir.Identity().Members {
			if m.Voter {
				voters++
			}
		}
		return voters == len(c.nodes)
	})
}

// TestEmptiedLeader: a leader's directory is emptied, and the node joins again with its id. This must work although the other
// nodes still name it as the leader.
func TestEmptiedLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for range 2 {
			old := c.leader()
			other := c.followers()[0]
			old.put("a=1")
			old.kill()
			if err := os.RemoveAll(old.options.Dir); err != nil {
				t.Fatal(err)
			}
			asked := false
			c.replaceNode(old, <-c.reopen(old, func(o *Options) {
				o.Join = func(context.Context, AskFunc) (string, error) {
					if !asked {
						asked = true
						return old.Addr(), nil // at first, the other nodes still name this address as the leader's
					}
					return other.Addr(), nil
				}
			}))
			if got := c.readFrom(old, "a"); got != "1" {
				t.Errorf("a = %q on the node that has joined again, want 1", got)
			}
			redistest.Eventually(t, "the node to become a voter", func() bool { return old.Status(0).Voter })
		}
		c.checkEqual()
	})
}

// TestDamagedIdentity: a node cannot read its node.json. If it is started with its id and an address to join, it must join again
// as if its directory had been emptied. Otherwise it must refuse to start, and change nothing.
func TestDamagedIdentity(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		for _, damage := range []func([]byte) []byte{
			func([]byte) []byte { return []byte{} },
			func(b []byte) []byte { return make([]byte, len(b)) },
			func([]byte) []byte { return []byte("{}") },
		} {
			f := c.followers()[0]
			f.kill()
			path := filepath.Join(f.options.Dir, "node.json")
			storagetest.Change(t, path, damage)
			for _, tune := range []func(*Options){
				func(o *Options) { o.NodeID, o.Join = f.id, nil },
				func(o *Options) { o.NodeID, o.Join = "", c.joinAddr },
			} {
				o := f.options
				o.Machine = nil
				tune(&o)
				if _, err := openTestNode(t, c.net, o); !errors.Is(err, datadir.ErrDamaged) {
					t.Fatal(err)
				}
			}
			c.replaceNode(f, <-c.reopen(f, func(o *Options) { o.NodeID, o.Join = f.id, c.joinAddr }))
			if got := c.readFrom(f, "a"); got != "1" {
				t.Errorf("a = %q on the node that has joined again, want 1", got)
			}
			redistest.Eventually(t, "the node to become a voter", func() bool { return f.Status(0).Voter })
			if kept, err := filepath.Glob(path + ".damaged-*"); err != nil || len(kept) == 0 {
				t.Error("the damaged node.json was not kept")
			}
		}
		c.checkEqual()
	})
}

var errTestCrash = errors.New("the test simulates a crash")

// crashAt makes a node's start fail at a step of the recovery, as if the node had crashed there.
func crashAt(step string) func(*Options) {
	return func(o *Options) {
		o.onRecoveryStep = func(name string) error {
			if name == step {
				return errTestCrash
			}
			return nil
		}
	}
}

// TestRecoveryCrashes: a node crashes during its recovery from a loss of data. Whatever the step, the next start must repeat the
// recovery. Until the recovery is complete, node.json must have a format that older versions refuse.
func TestRecoveryCrashes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		f := c.followers()[0]
		for step, what := range map[string]string{
			"noticed": "group", "set aside": "log", "made": "log", "replaced": "term and vote", "done": "term and vote",
		} {
			c.awaitMembersSaved(f)
			f.kill()
			losses()[what](t, f)
			if r := <-c.reopen(f, crashAt(step)); !errors.Is(r.err, errTestCrash) {
				t.Fatalf("crash at step %q: the start returned %v, want the simulated crash", step, r.err)
			}
			raw, err := os.ReadFile(filepath.Join(f.options.Dir, "node.json"))
			if err != nil {
				t.Fatal(err)
			}
			if healthy := bytes.Contains(raw, []byte(`"format": 1,`)); healthy != (step == "done") {
				t.Errorf("crash at step %q: node.json has the wrong format: %s", step, raw)
			}
			c.replaceNode(f, <-c.reopen(f, nil))
			if id := f.dir.Identity(); id.Loss != nil || id.Format != 1 {
				t.Errorf("crash at step %q: after the recovery the identity is %+v, want no loss and format 1", step, id)
			}
			c.checkEqual()
		}
		kept, err := filepath.Glob(filepath.Join(f.options.Dir, "group-0.damaged-*"))
		if err != nil || len(kept) < 5 {
			t.Errorf("the damaged data of five losses is in %v (error %v), want at least 5 directories", kept, err)
		}
	})
}

// TestJoinCrashes: a node whose directory was emptied crashes while it joins again. The next start must complete the recovery.
func TestJoinCrashes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		f := c.followers()[0]
		for _, step := range []string{"made", "replaced"} {
			f.kill()
			losses()["everything"](t, f)
			join := func(o *Options) { o.Join = c.joinAddr }
			if r := <-c.reopen(f, func(o *Options) { join(o); crashAt(step)(o) }); !errors.Is(r.err, errTestCrash) {
				t.Fatalf("crash at step %q: the start returned %v, want the simulated crash", step, r.err)
			}
			c.replaceNode(f, <-c.reopen(f, join))
			c.checkEqual()
		}
	})
}

// TestRecoveredVote: when a node has recovered from the loss of its term and vote, and before raft starts, its disk must have at
// least the leader's term. If it is that term, the vote must be for the leader, so that the node cannot vote for another
// candidate.
func TestRecoveredVote(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		leader, f := c.leader(), c.followers()[0]
		f.kill()
		losses()["term and vote"](t, f)
		term := leader.Status(0).Term
		if r := <-c.reopen(f, crashAt("done")); !errors.Is(r.err, errTestCrash) {
			t.Fatal(r.err)
		}
		s, err := storage.OpenStableOn(fileutil.Disk{}, filepath.Join(f.options.Dir, "group-0"), func(error) {})
		if err != nil {
			t.Fatal(err)
		}
		current, err := s.GetUint64([]byte("CurrentTerm"))
		if err != nil || current < term {
			t.Errorf("the recovered term is %d (error %v), want at least the leader's term %d", current, err, term)
		}
		candidate, _ := s.Get([]byte("LastVoteCand"))
		if voted, err := s.GetUint64([]byte("LastVoteTerm")); err != nil || voted != current ||
			(voted == term && string(candidate) != leader.Addr()) {
			t.Errorf("the recovered vote is for %s in term %d (error %v), want one for the leader in the current term",
				candidate, voted, err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		c.replaceNode(f, <-c.reopen(f, nil))
		c.checkEqual()
	})
}

// TestHealthyStartNeedsNoOthers: a node without signs of damage must start while all other nodes are stopped.
func TestHealthyStartNeedsNoOthers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		for _, n := range c.nodes {
			n.kill()
		}
		for _, n := range c.nodes {
			c.restart(n, nil)
		}
		c.checkEqual()
	})
}

// TestDuplicateNodeID: a node must be refused if its id is that of a running member, whatever address it has.
func TestDuplicateNodeID(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		for _, n := range []*testNode{c.leader(), c.followers()[0]} {
			for name, advertise := range map[string]string{"an address of its own": "", "the same address": n.Addr()} {
				o := testOptions(t)
				avoidElections(&o)
				o.NodeID, o.Join, o.Advertise = n.ID(), c.joinAddr, advertise
				twin, err := openTestNode(t, c.net, o)
				if err == nil {
					twin.kill()
				}
				if join.Permanent(err) == nil || !strings.Contains(err.Error(), n.Addr()) {
					t.Errorf("joining with %s (id of the leader: %v): %v, want a permanent refusal that names the member's address",
						name, n == c.leader(), err)
				}
			}
		}
		c.checkEqual()
	})
}

// TestEmptiedWithoutID: a member whose directory was emptied is started without its id. It must be refused with an error that
// names the id. With the id, it can join.
func TestEmptiedWithoutID(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		f := c.followers()[0]
		f.kill()
		losses()["everything"](t, f)
		join := func(o *Options) { o.Join = c.joinAddr }
		r := <-c.reopen(f, func(o *Options) { join(o); o.NodeID = "" })
		if r.err == nil || !strings.Contains(r.err.Error(), f.ID()) || !strings.Contains(r.err.Error(), "--node-id. Or run `redraft member replace") {
			t.Fatal(r.err)
		}
		c.replaceNode(f, <-c.reopen(f, join))
		c.checkEqual()
	})
}

// TestLossOfTheMajority: two of three nodes have lost data. Both must refuse to start, and name the option that creates a new
// cluster. With this option, the third node creates a new cluster from its data. The other two can join that with empty
// directories.
func TestLossOfTheMajority(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		last := c.leader()
		last.put("a=1")
		old := last.ClusterID()
		var lost []*testNode
		for _, f := range c.followers() {
			f.kill()
			losses()["log"](t, f)
			lost = append(lost, f)
		}
		began := time.Now()
		first, second := c.reopen(lost[0], nil), c.reopen(lost[1], nil)
		for _, r := range []reopened{<-first, <-second} {
			if r.err == nil || !strings.Contains(r.err.Error(), "--force-new-cluster "+old) || !strings.Contains(r.err.Error(), "group-0.damaged-") {
				t.Fatalf("after %v the start returned %v, want an error that explains --force-new-cluster", time.Since(began), r.err)
			}
		}
		last.kill()
		force := func(o *Options) { o.ForceNewCluster = old }
		o := testOptions(t)
		force(&o)
		if _, err := openTestNode(t, nil, o); err == nil || !strings.Contains(err.Error(), "has no data of cluster "+old) {
			t.Errorf("creating a new cluster from an empty directory: %v, want a refusal", err)
		}
		c.restart(last, force)
		if got := c.readFrom(c.leader(), "a"); got != "1" || last.ClusterID() == old {
			t.Errorf("a = %q in cluster %s, want 1 in a new cluster", got, last.ClusterID())
		}
		forcedID := last.ClusterID()
		last.kill()
		c.restart(last, force) // the option is still set, but must have no effect
		if last.ClusterID() != forcedID {
			t.Error("the second start with the same option created another cluster")
		}
		for _, n := range lost {
			losses()["everything"](t, n)
			c.replaceNode(n, <-c.reopen(n, func(o *Options) { o.Join = c.joinAddr }))
		}
		c.checkEqual()
	})
}

// TestLossOfTheOnlyNode: the only node of a cluster must refuse to start with a damaged log. With --force-new-cluster it must
// keep the entries before the damage, even if it crashes during this recovery. The damage to k10 must not
// matter, since the snapshot covers it.
func TestLossOfTheOnlyNode(t *testing.T) {
	t.Parallel()
	for _, store := range []string{storage.WAL, storage.BoltDB} {
		t.Run(store, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newTestCluster(t, 1, func(o *Options) { o.LogStore = store })
				n := c.leader()
				for i := range 40 {
					n.put(fmt.Sprintf("k%d=value-%d", i, i))
					if i == 20 {
						if err := n.TakeSnapshot(testContext(t), 0); err != nil {
							t.Fatal(err)
						}
					}
				}
				n.kill()
				corrupt(t, filepath.Join(n.options.Dir, "group-0", "log"), "k10=value-10")
				corrupt(t, filepath.Join(n.options.Dir, "group-0", "log"), "k30=value-30")
				old := n.ClusterID()
				r := <-c.reopen(n, nil)
				if r.err == nil || !strings.Contains(r.err.Error(), "--force-new-cluster "+old) {
					t.Fatal(r.err)
				}
				force := func(o *Options) { o.ForceNewCluster = old }
				for _, step := range []string{"set aside", "made", "replaced"} {
					if r := <-c.reopen(n, func(o *Options) { force(o); crashAt(step)(o) }); !errors.Is(r.err, errTestCrash) {
						t.Fatalf("crash at step %q: the start returned %v, want the simulated crash", step, r.err)
					}
				}
				c.replaceNode(n, <-c.reopen(n, force))
				for i := range 40 {
					want := ""
					if i < 30 {
						want = fmt.Sprintf("value-%d", i)
					}
					if got := c.readFrom(n, fmt.Sprintf("k%d", i)); got != want {
						t.Errorf("k%d = %q, want %q", i, got, want)
					}
				}
				n.put("k30=again")
				n.kill()
				c.restart(n, nil)
				if got := c.readFrom(n, "k30"); got != "again" {
					t.Errorf("k30 = %q after a restart, want the new value", got)
				}
			})
		})
	}
}

// copyDir replaces the directory to by a copy of the directory from.
func copyDir(t testing.TB, from, to string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// TestOldCopy: a node starts with an old copy of its directory, so it has lost a write that it acknowledged. The leader stops
// before it could tell the node. The third node lacks the write as well. The old copy must not elect it, or the write would be
// lost.
func TestOldCopy(t *testing.T) {
	t.Parallel()
	t.Run("of the same files", func(t *testing.T) {
		simtest.Run(t, func(t *simtest.T) { testOldCopy(t, false) })
	})
	t.Run("from before the files were lost", func(t *testing.T) {
		simtest.Run(t, func(t *simtest.T) { testOldCopy(t, true) })
	})
}

func testOldCopy(t *simtest.T, remade bool) {
	c := newTestCluster(t, 3, avoidElections)
	leader, f := c.leader(), c.followers()
	old, third := f[0], f[1]
	old.awaitPut(leader, "a=0")
	old.kill()
	backup := filepath.Join(t.TempDir(), "backup")
	copyDir(t, old.options.Dir, backup)
	if remade {
		losses()["log"](t, old)
	}
	c.restart(old, nil)
	// The third node gets entries that the copy lacks, and learns how far the other follower's log has reached.
	for i := range 20 {
		old.awaitPut(leader, fmt.Sprintf("a=%d", i))
	}
	redistest.Eventually(t, "the third node to know the other follower's position", func() bool {
		return third.groups()[0].positions.Remembers(old.ID(), old.Status(0).Applied)
	})
	c.net.cut(third.Addr())
	old.awaitPut(leader, "b=1")
	old.kill()
	copyDir(t, backup, old.options.Dir)
	leader.kill()
	c.net.heal(third.Addr())
	c.restart(old, nil)
	redistest.Eventually(t, "the node to notice that its directory is an old copy", func() bool { return len(old.fatalErrors()) > 0 })
	var again interface{ AtOnce() bool }
	if err := old.fatalErrors()[0]; !errors.As(err, &again) || !again.AtOnce() || !strings.Contains(err.Error(), "old copy") {
		t.Errorf("the old copy stopped with %v, want an error that asks for a restart at once", err)
	}
	old.kill()
	back := c.reopen(old, nil)
	c.restart(leader, nil)
	c.replaceNode(old, <-back)
	if got := c.readFrom(c.leader(), "b"); got != "1" {
		t.Errorf("b = %q, want the acknowledged 1", got)
	}
	c.checkEqual()
}

// awaitPut makes the leader write an item, and waits until this node has applied it.
func (n *testNode) awaitPut(leader *testNode, item string) {
	n.t.Helper()
	if err := n.WaitApplied(testContext(n.t), 0, leader.put(item)); err != nil {
		n.t.Fatal(err)
	}
}

// corrupt overwrites the first byte of a text wherever it occurs in the files in dir. Choose a text that cannot occur by chance:
// "value-3" and the first byte of its checksum are "value-30" in one run of 256.
func corrupt(t testing.TB, dir, text string) {
	t.Helper()
	done := false
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		if err == nil && bytes.Contains(raw, []byte(text)) { // a bolt file may have the text in free pages, too
			done = true
			err = os.WriteFile(path, bytes.ReplaceAll(raw, []byte(text), []byte("#"+text[1:])), 0o600)
		}
		return err
	})
	if err != nil || !done {
		t.Fatalf("%s is not in %s: %v", text, dir, err)
	}
}

// TestForcedAfterMembership: a node creates a new cluster from a log that ends with a change of the membership.
func TestForcedAfterMembership(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		last := c.leader()
		last.put("a=1")
		old := last.ClusterID()
		if err := last.Demote(testContext(t), 0, c.followers()[0].ID()); err != nil {
			t.Fatal(err)
		}
		for _, n := range append(c.followers(), last) {
			n.kill()
		}
		c.replaceNode(last, <-c.reopen(last, func(o *Options) { o.ForceNewCluster = old }))
		if got := c.readFrom(last, "a"); got != "1" {
			t.Errorf("a = %q in the new cluster, want 1", got)
		}
	})
}
