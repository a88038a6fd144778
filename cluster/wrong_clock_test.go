package cluster

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

const (
	// noticeableDrift is a difference from the real time that does not come from measuring.
	noticeableDrift = 100 * time.Millisecond
	// idleTime is what tests add to the right clocks, as if that much time had passed without an entry.
	idleTime = 10 * time.Minute
)

// expectTime writes to a group, and checks that the entry's timestamp is ahead of the real time by want, give or take slack.
func expectTime(t testing.TB, n *testNode, number int, want, slack time.Duration) {
	t.Helper()
	g, err := n.group(number)
	check(t, err)
	before := time.Now()
	_, err = n.Propose(testContext(t), number, [][]byte{[]byte("a=1")}, nil)
	check(t, err)
	if got := time.UnixMilli(g.machine.Clock()).Add(-want); got.Before(before.Add(-slack)) || got.After(time.Now().Add(slack)) {
		t.Errorf("the time of group %d is %v ahead of the right clocks", number, got.Sub(before))
	}
}

// keepDeadline makes the machines of group 0 act as if a key expired in the far future.
func (c *testCluster) keepDeadline() {
	for _, n := range c.nodes {
		n.machine.setDue(time.Now().Add(24 * time.Hour).UnixMilli())
	}
}

// TestNewGroupWithWrongClock: a node with a wrong clock creates a data group, and is its only voter. The group must have the time of
// the other nodes, also after that node has restarted.
func TestNewGroupWithWrongClock(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 4)
		wrong := c.followers()[0]
		for i, off := range []time.Duration{time.Hour, -time.Hour} {
			offsets[wrong].Store(int64(off))
			g := newTestGroup(t, i+1, wrong)
			expectTime(t, g.put(c, "b=1"), g.number, 0, time.Minute)
			wrong.kill()
			c.restart(wrong, nil)
			g.mustOpen(wrong, false)
			expectTime(t, g.put(c, "b=2"), g.number, 0, time.Minute)
		}
	})
}

// TestLeaderDoesNotDrift: the timestamps must not move towards the wrong clock of the leader. In a cluster of two, nobody can tell
// which clock is wrong, so they must not move towards either.
func TestLeaderDoesNotDrift(t *testing.T) {
	t.Parallel()
	for nodes, off := range map[int]time.Duration{2: -time.Hour, 3: time.Hour} {
		t.Run(off.String(), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c, offsets := newClockCluster(t, nodes)
				c.keepDeadline()
				offsets[c.leader()].Store(int64(off))
				c.readClocks()
				time.Sleep(15 * noticeableDrift) // timestamps drift by a tenth of the time
				expectTime(t, c.leader(), 0, 0, noticeableDrift)
			})
		})
	}
}

// TestNewLeaderIsBehind: a node whose clock is behind must not begin at the time of the last entry. The time would jump forward at
// the next election, and keys that have got their deadlines meanwhile would expire early.
func TestNewLeaderIsBehind(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		c.keepDeadline()
		old, next := c.leader(), c.followers()[0]
		offsets[next].Store(int64(-time.Hour))
		c.readClocks()
		time.Sleep(5 * noticeableDrift) // without an entry
		check(t, old.TransferLeadership(testContext(t), 0, next.ID()))
		expectTime(t, c.leader(old), 0, 0, noticeableDrift)
	})
}

// TestElectionKeepsTheTime: after a restart of all nodes, a wrong clock has made the log lag. When a majority is right again, an
// election must not remove the lag at once, since keys would expire that much early. It does so if no key has a deadline.
func TestElectionKeepsTheTime(t *testing.T) {
	t.Parallel()
	for deadlines, want := range map[bool]time.Duration{true: 0, false: idleTime} {
		t.Run(fmt.Sprint("deadlines=", deadlines), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c, offsets := newClockCluster(t, 3)
				for _, n := range c.nodes {
					n.kill()
				}
				offsets[c.nodes[1]].Store(int64(idleTime)) // the clock of the first node has stood still
				offsets[c.nodes[2]].Store(int64(idleTime))
				c.restart(c.nodes[0], nil)
				c.restart(c.nodes[1], nil)
				old, next := c.leader(), c.nodes[2]
				expectTime(t, old, 0, 0, time.Minute)
				c.restart(next, nil)
				if deadlines {
					c.keepDeadline()
				}
				c.readClocks()
				redistest.Eventually(t, "the leader's time", func() bool { return next.groups()[0].leaderTime.Last() != nil })
				check(t, old.TransferLeadership(testContext(t), 0, next.ID()))
				redistest.Eventually(t, "the expected time", func() bool {
					return (c.clockAhead(c.leader(old)) - want).Abs() < time.Minute
				})
			})
		})
	}
}

// TestElectionKeepsTimeThatIsAhead: the first node's clock was ahead, so the log is. Its time must go on while the group has no leader.
// Otherwise it would fall behind that of other groups, and jump forward when slots come from them.
func TestElectionKeepsTimeThatIsAhead(t *testing.T) {
	t.Parallel()
	const gap = 2 * time.Second
	for _, restarted := range []bool{false, true} {
		t.Run(fmt.Sprint("restarted=", restarted), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newOffsetCluster(t, time.Hour, nil, nil)
				c.readClocks()
				old, next := c.leader(), c.followers()[0]
				began, before := time.Now(), c.clockAhead(old)
				newest := old.machine.Clock()
				time.Sleep(gap)
				if restarted {
					next.groups()[0].leaderTime.Replace(nil)
				}
				first := next.clocks.Start(next.groups()[0].clock, proposal.BeginLeadership(next.clocks), newest)
				lost, leaned := before-time.Until(time.UnixMilli(first)), time.Since(began)/10
				if (lost - leaned).Abs() > gap/2 {
					t.Errorf("the time has lost %v, want %v", lost, leaned)
				}
			})
		})
	}
}

// TestRestartedFollowerKnowsTheTime: a follower applies old entries again. Its TTLs must not count from that moment.
func TestRestartedFollowerKnowsTheTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const downtime = 20 * noticeableDrift
		c := newTestCluster(t, 3, avoidElections)
		f := c.followers()[0]
		c.put("a=1")
		f.kill()
		time.Sleep(downtime)
		c.restart(f, nil)
		redistest.Eventually(t, "the time of the leader", func() bool {
			return time.Since(time.UnixMilli(f.machine.Clock()+f.ClockLag(0))).Abs() < noticeableDrift
		})
	})
}

// TestReadLearnsTheTime: a linearizable read does not depend on the leader's regular report of the time.
func TestReadLearnsTheTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		f := c.followers()[0]
		c.put("a=1")
		for _, strict := range []bool{false, true} {
			time.Sleep(20 * noticeableDrift)
			g := f.groups()[0]
			g.leaderTime.Replace(nil) // as after a restart, with the last entry applied just now
			g.applier.LastClock.Store(&proposal.Reading{Timestamp: f.machine.Clock(), At: time.Now()})
			if err := f.WaitLinearizable(context.Background(), 0, strict); err != nil {
				t.Fatal(err)
			}
			if off := time.Since(time.UnixMilli(f.machine.Clock() + f.ClockLag(0))); off.Abs() > noticeableDrift {
				t.Errorf("strict=%v: the follower's time is %v behind", strict, off)
			}
		}
	})
}

// TestRestartWithWrongClock: all nodes stop, and only two of three return, one of them with a wrong clock.
func TestRestartWithWrongClock(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		t.Run(off.String(), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c, offsets := newClockCluster(t, 3)
				for _, n := range c.nodes {
					n.kill()
				}
				offsets[c.nodes[1]].Store(int64(idleTime))
				offsets[c.nodes[0]].Store(int64(off))
				c.restart(c.nodes[0], nil)
				c.restart(c.nodes[1], nil)
				expectTime(t, c.leader(), 0, idleTime, time.Minute)
			})
		})
	}
}

// TestWrongClocksStartFirst: two of five nodes have wrong clocks, and are the first to return after all have stopped. They can elect a
// leader in their data group, but must not set its time.
func TestWrongClocksStartFirst(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 5)
		wrong, right := c.nodes[:2], c.nodes[2:]
		g := newTestGroup(t, 1, wrong...)
		for _, n := range c.nodes {
			n.kill()
		}
		for _, n := range wrong {
			offsets[n].Store(int64(time.Hour))
			c.restart(n, nil)
			g.mustOpen(n, false)
		}
		redistest.Eventually(t, "an election", func() bool { return wrong[0].Status(g.number).LeaderID != "" })
		time.Sleep(3 * longHeartbeatTimeout) // the leader asks for the clocks
		for _, n := range right {
			c.restart(n, nil)
		}
		expectTime(t, g.put(c, "b=1"), g.number, 0, time.Minute)
	})
}

// TestRestartedNodeLearnsAgreedTime: one node is down, and another restarts with a clock that is a little behind. The two clocks cannot
// tell it which is right, but the node that has kept running remembers the agreed time.
func TestRestartedNodeLearnsAgreedTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		followers := c.followers()
		c.readClocks()
		followers[0].kill()
		followers[1].kill()
		offsets[followers[1]].Store(int64(-50 * time.Second))
		restarted := followers[1]
		c.restart(restarted, nil)
		g := restarted.groups()[0]
		redistest.Eventually(t, "the other node's clock", func() bool { return len(restarted.clocks.Ask(g.clock, g.clock, 2, nil).Readings) == 2 })
		if got := restarted.clocks.Nearest(0) - time.Duration(time.Now().UnixNano()); got.Abs() > 10*time.Second {
			t.Errorf("the earliest time that the node takes for possible is %v ahead", got)
		}
	})
}

// newOffsetCluster starts a cluster of three whose first node has a wrong clock. alone is called before the others join.
func newOffsetCluster(t *simtest.T, offset time.Duration, change func(*Options), alone func(*testCluster)) *testCluster {
	c := newTestCluster(t, 0, change)
	c.add(func(o *Options) { o.WallClock = func() time.Time { return time.Now().Add(offset) } })
	if alone != nil {
		alone(c)
	}
	c.add(nil)
	c.add(nil)
	redistest.Eventually(t, "three voters", func() bool { return len(c.leader().groups()[0].members.Voters()) == 3 })
	return c
}

// TestFirstNodeIsBehind: the node that creates a cluster knows only its own clock. When most voters show a later time, and nothing has
// a deadline yet, the next entry must have that time. It must not depend on the regular comparison of the clocks.
func TestFirstNodeIsBehind(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newOffsetCluster(t, -time.Hour, avoidElections, func(c *testCluster) {
			monitor := c.leader().groups()[0].clockMonitor
			redistest.Eventually(t, "the last comparison", func() bool { return monitor.TryBegin() })
		})
		expectTime(t, c.leader(), 0, 0, time.Second)
	})
}

// TestGroupsShareWrongTime: the first node of a sharded cluster had a wrong clock. A new group must have the time of group 0, also after
// its only voter has restarted. Otherwise keys would expire early when their slots move.
func TestGroupsShareWrongTime(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{-time.Hour, time.Hour} {
		t.Run(off.String(), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newOffsetCluster(t, off, func(o *Options) { o.IsSpread = func() bool { return true } }, nil)
				c.readClocks()
				n := c.followers()[0]
				g := newTestGroup(t, 1, n)
				expectTime(t, g.put(c, "b=1"), g.number, off, time.Minute)
				n.kill()
				c.restart(n, nil)
				g.mustOpen(n, false)
				expectTime(t, g.put(c, "b=2"), g.number, off, time.Minute)
				expectTime(t, c.leader(), 0, off, time.Minute)
			})
		})
	}
}

// TestLateReportOfTheTime: a follower was paused, and has then read an old report of the leader's time. As the next leader it must not
// continue from that.
func TestLateReportOfTheTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		c.readClocks()
		f := c.followers()[0]
		g, old := f.groups()[0], &proposal.Reading{Timestamp: time.Now().Add(-idleTime).UnixMilli(), At: time.Now()}
		g.leaderTime.Replace(old)
		if lag := time.Since(time.UnixMilli(f.clocks.Start(g.clock, proposal.BeginLeadership(f.clocks), old.Timestamp))); lag > time.Minute {
			t.Errorf("the first timestamp is %v behind", lag)
		}
	})
}

// TestReportFromBeforePartition: after a partition, a follower gets a report that the leader sent at its beginning. It is newer than the
// last one, but the follower must not take it for the present time.
func TestReportFromBeforePartition(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		c.readClocks()
		time.Sleep(2 * protocol.StatusInterval)
		g, next := c.leader().groups()[0], c.followers()[0]
		for _, n := range c.nodes {
			c.net.cut(n.Addr())
		}
		time.Sleep(noticeableDrift)
		report := g.leaderTime.Tell(g.state.Leadership(), g.progress.Index())
		time.Sleep(2 * time.Second)
		next.groups()[0].leaderTime.Hear(report)
		if lag := time.Since(time.UnixMilli(next.machine.Clock() + next.ClockLag(0))); lag > noticeableDrift {
			t.Errorf("a follower computes times to live from %v ago", lag)
		}
		next.groups()[0].applier.LastClock.Store(nil) // as after a restart
		first := next.clocks.Start(next.groups()[0].clock, proposal.BeginLeadership(next.clocks), next.machine.Clock())
		if lag := time.Since(time.UnixMilli(first)); lag > noticeableDrift {
			t.Errorf("the first timestamp is %v behind", lag)
		}
	})
}

// TestElectionKeepsSmallLag: a lag of less than a second is no reason for a warning, but an election must not remove it at once either.
func TestElectionKeepsSmallLag(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const step = 900 * time.Millisecond
		c, offsets := newClockCluster(t, 3)
		c.keepDeadline()
		old, next := c.leader(), c.followers()[0]
		time.Sleep(2 * protocol.StatusInterval)
		for _, offset := range offsets {
			offset.Store(int64(step))
		}
		c.readClocks()
		before := c.clockAhead(old)
		check(t, old.TransferLeadership(testContext(t), 0, next.ID()))
		expectTime(t, c.leader(old), 0, before, noticeableDrift)
	})
}

// TestIdleLogRecordsTimeThatIsAhead: after a restart of all nodes, the last entry of a log shows whether it is ahead. So an idle log
// must get entries, or it would then fall behind the logs of busy groups.
func TestIdleLogRecordsTimeThatIsAhead(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		m := newOffsetCluster(t, time.Hour, nil, nil).leader().machine
		later := m.Clock() + 3000
		redistest.Eventually(t, "an entry without a write", func() bool { return m.Clock() > later })
	})
}

// TestTimeIsNotRecordedOnFullDisk: the entries of an idle log that is ahead must pause while the disks are full, or they would end the nodes.
func TestTimeIsNotRecordedOnFullDisk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		disk := &testVolume{total: 32 << 20, free: 1 << 40}
		c := newOffsetCluster(t, time.Hour, func(o *Options) { avoidElections(o); o.Disk = withSpace(disk.stat) }, nil)
		m := c.leader().machine
		getsEntries := func() bool {
			before := m.Clock()
			time.Sleep(1500 * time.Millisecond)
			return m.Clock() > before
		}
		redistest.Eventually(t, "entries without a write", getsEntries)
		disk.now.Store(1)
		redistest.Eventually(t, "the entries to stop", func() bool { return !getsEntries() })
		disk.now.Store(0)
		redistest.Eventually(t, "the entries to resume", getsEntries)
	})
}

// TestRestartKeepsTimeThatIsAhead: the time of a log that is ahead must go on while all nodes are down, or groups that have stopped at
// different moments would differ. One of the two nodes that return has a wrong clock, which must not count.
func TestRestartKeepsTimeThatIsAhead(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{0, 5 * time.Hour} {
		t.Run(wrong.String(), func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				c := newOffsetCluster(t, time.Hour, nil, nil)
				c.readClocks()
				for _, n := range c.nodes {
					monitor := n.groups()[0].clockMonitor
					redistest.Eventually(t, "the last comparison", func() bool { return monitor.TryBegin() })
					monitor.Compare()
				}
				for _, n := range c.nodes {
					n.kill()
				}
				for i, off := range []time.Duration{idleTime + wrong, idleTime} {
					c.restart(c.nodes[i], func(o *Options) { o.WallClock = func() time.Time { return time.Now().Add(off) } })
				}
				expectTime(t, c.leader(), 0, time.Hour+idleTime*9/10, 20*time.Second)
			})
		})
	}
}

// TestClocksCorrectedDuringRestart: all clocks were set back, so the log seemed to be ahead. Their correction must not count as time
// that has passed, even if it leaves them a little behind.
func TestClocksCorrectedDuringRestart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 1)
		n := c.leader()
		offsets[n].Store(int64(-time.Hour))
		redistest.Eventually(t, "a report", func() bool { return n.Status(0).Clocks.LogOffset > time.Minute })
		n.kill()
		offsets[n].Store(int64(-20 * time.Second))
		c.restart(n, nil)
		expectTime(t, c.leader(), 0, 0, time.Minute)
	})
}

// TestFounderWithWrongClock: three nodes with the same options found a cluster. The one that does so has a wrong clock.
func TestFounderWithWrongClock(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		f := newFleet(t, time.Minute)
		var nodes []*starting
		for i := range 3 {
			nodes = append(nodes, f.launch(func(o *Options) {
				var founder atomic.Bool
				o.onRecoveryStep = func(step string) error {
					founder.CompareAndSwap(false, step == "founded")
					return nil
				}
				o.ClientAddr = fmt.Sprintf("client-%d:6379", i)
				o.WallClock = func() time.Time {
					if founder.Load() {
						return time.Now().Add(time.Hour)
					}
					return time.Now()
				}
			}))
		}
		f.form(nodes...)
		if ahead := f.clockAhead(f.leader()); ahead.Abs() > time.Minute {
			t.Errorf("the time of the cluster is %v ahead", ahead)
		}
	})
}

// TestLeaderFollowsMajority: if most clocks are set, the timestamps must approach them slowly, and the leader must say so.
func TestLeaderFollowsMajority(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c, offsets := newClockCluster(t, 3)
		c.keepDeadline()
		leader := c.leader()
		for _, f := range c.followers() {
			offsets[f].Store(int64(time.Hour))
		}
		c.readClocks()
		redistest.Eventually(t, "later timestamps", func() bool { return c.clockAhead(leader) > noticeableDrift })
		redistest.Eventually(t, "a report", func() bool { return leader.Status(0).Clocks.LogOffset.Round(10*time.Minute) == -time.Hour })
	})
}

// TestWrongClockIsReported: each node must name a wrong clock in its status and once in its log, until the clock is corrected.
func TestWrongClockIsReported(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var offset atomic.Int64
		warnings := &lineCounter{wanted: "the clock of client-2:6379 is 1h0m0s behind"}
		c := newTestCluster(t, 1, nil)
		c.add(func(o *Options) { o.Log = warnings.logger() })
		offset.Store(int64(-time.Hour))
		wrong := c.add(func(o *Options) {
			o.WallClock = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
		})
		for _, want := range []string{"client-2:6379", ""} {
			for _, n := range c.nodes {
				redistest.Eventually(t, "the wrong clocks "+want, func() bool {
					s := n.Status(0).Clocks
					return s.Wrong == want && (s.Offset < -time.Minute) == (n == wrong && want != "") && s.LogOffset.Abs() < time.Second
				})
			}
			offset.Store(0)
		}
		if n := warnings.count.Load(); n != 1 {
			t.Errorf("%d warnings, want 1", n)
		}
	})
}
