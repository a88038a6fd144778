package cluster

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestOldDiskElectsNobody: a member continues at its address with a copy of its directory, and acknowledges a write. Later the directory
// that it has left starts at another address. That has the lock file with which the member once ran, but must wait like any copy.
func TestOldDiskElectsNobody(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	for name, test := range map[string]struct{ renamed, emptied bool }{
		"the third node has met the copy":  {},
		"the third node was emptied since": {emptied: true},
		"the old directory is renamed":     {renamed: true},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) { testOldDisk(t, test.renamed, test.emptied) })
		})
	}
}

func testOldDisk(t *simtest.T, renamed, emptied bool) {
	c := newTestCluster(t, 3, nil)
	leader, member, third := c.leader(), c.followers()[0], c.followers()[1]
	c.put("a=0")
	c.checkEqual()
	member.kill()
	old, newDisk := testOptions(t), member.options.Dir
	if renamed {
		third.kill()
		old.Dir += ".old"
		check(t, os.Rename(newDisk, old.Dir))
	} else {
		old.Dir, newDisk = newDisk, old.Dir
	}
	copyDir(t, old.Dir, newDisk)
	c.restart(member, func(o *Options) { o.Dir = newDisk })
	if emptied {
		time.Sleep(2 * protocol.StatusInterval)
		third.empty()
		c.replaceNode(third, <-c.reopen(third, func(o *Options) { o.Join = leader.contact }))
		c.checkEqual()
		c.awaitMembersSaved(third)
	}
	if !renamed {
		time.Sleep(2 * protocol.StatusInterval)
		third.kill()
	}
	c.put("a=1")
	leader.kill()
	member.kill()
	c.restart(third, nil)
	successor := c.start(old)
	expectNoLeader(t, 0, third, successor)

	c.restart(leader, nil)
	successor.awaitConfirmed(0)
	c.expect("a", "1")
}

// TestCopyOfFirstNode: a copy from the time when the first node was alone must not elect itself if Options.Join finds a member that has more.
func TestCopyOfFirstNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 1, nil)
		c.put("a=0")
		first := c.nodes[0]
		o := c.copyOf(first)
		c.add(nil)
		c.add(nil)
		for _, n := range c.nodes {
			redistest.Eventually(t, "three voters", func() bool { return len(n.groups()[0].members.Voters()) == 3 })
		}
		first.kill()
		c.put("a=1")
		o.Join = c.followers()[0].contact
		early := c.start(o)
		if early.groups()[0].members.IsOnlyVoter() {
			t.Fatal("the copy is a cluster of its own")
		}
		c.expect("a", "1")
	})
}

// TestLastNodeMoves: a node that is alone keeps its data, even if Options.Join finds a former member that does not know of its removal.
func TestLastNodeMoves(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 1, nil)
		last := c.nodes[0]
		removed := c.add(func(o *Options) { o.Replica = true })
		c.checkEqual()
		removed.kill()
		check(t, last.RemoveMember(testContext(t), 0, removed.ID()))
		c.put("a=1")
		last.kill()
		c.restart(removed, nil)
		c.restart(last, func(o *Options) { o.Listen, o.Join = t.FreeAddr(), removed.contact })
		last.awaitConfirmed(0)
		redistest.Eventually(t, "the data", func() bool { return last.machine.get("a") == "1" })
	})
}

// TestMistypedFork: a fork says why it cannot reach the other copies, and a second fork with the right name repairs it.
func TestMistypedFork(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, nil)
		c.put("a=1")
		copies := c.copyAll()
		for i, name := range []string{"test", "test", "tset"} {
			_, err := datadir.Fork(copies[i].Dir, name)
			check(t, err)
		}
		var log warnings
		copies[2].Log = slog.New(slog.NewTextHandler(&log, nil))
		fork := c.sibling()
		fork.start(copies[:2]...)
		var found atomic.Bool // the other copies do not answer yet when this one starts
		copies[2].Join = func(context.Context, AskFunc) (string, error) {
			if !found.Swap(true) {
				return "", errors.New("no answer")
			}
			return copies[0].Listen, nil
		}
		mistyped := fork.start(copies[2])
		redistest.Eventually(t, "a warning", func() bool { return log.has("belongs to another cluster") && log.has("redraft fork") })
		mistyped.kill()
		_, err := openTestNode(t, c.net, copies[2])
		if err == nil || strings.Count(err.Error(), "another cluster") != 1 || !strings.Contains(err.Error(), "redraft fork") {
			t.Errorf("the next start returned %v", err)
		}
		_, err = datadir.Fork(copies[2].Dir, "test")
		check(t, err)
		fork.restart(mistyped, nil)
		fork.expect("a", "1")
	})
}
