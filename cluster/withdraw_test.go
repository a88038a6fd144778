package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
)

// TestUnfitSettings: a node whose settings the leader refuses must never be a member.
func TestUnfitSettings(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) {
			o.CheckJoinSettings = func(settings []byte) error { return errors.New("not with " + string(settings)) }
		})
		leader := c.leader()
		before := leader.put("a=1")
		o := testOptions(t)
		o.Join, o.JoinSettings = c.joinAddr, []byte("these")
		if _, err := openTestNode(t, c.net, o); err == nil || !strings.Contains(err.Error(), "not with these") {
			t.Fatalf("the start ends with %v", err)
		}
		g, _ := leader.group(0)
		if changed := g.applier.MembershipIndex.Load(); changed > before {
			t.Errorf("entry %d has changed the members", changed)
		}
	})
}

// TestFailedJoinIsUndone: the disk of a node fails when the leader has added it. A new node must not stay a member. One that was a member
// before must.
func TestFailedJoinIsUndone(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		broken := errors.New("the disk is full")
		fail := func(o *Options) { o.Join, o.onRecoveryStep = c.joinAddr, func(string) error { return broken } }
		o := testOptions(t)
		avoidElections(&o)
		fail(&o)
		_, err := openTestNode(t, c.net, o)
		if members := c.leader().Members(0); !errors.Is(err, broken) || len(members) != 3 {
			t.Fatalf("after a new node has ended with %v, the members are %v", err, members)
		}
		f := c.followers()[0]
		f.kill()
		losses()["everything"](t, f)
		r := <-c.reopen(f, fail)
		if members := c.leader().Members(0); !errors.Is(r.err, broken) || len(members) != 3 {
			t.Fatalf("after an emptied member has ended with %v, the members are %v", r.err, members)
		}
	})
}

// TestWithdraw: a node that has withdrawn must be able to join with the same directory. Its request must not undo that if it arrives again.
func TestWithdraw(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, avoidElections)
		leader, n := c.leader(), c.add(func(o *Options) { o.WantsVote = func() bool { return false } })
		late := n.joiner.NewRequest(join.KindWithdraw, n.joiner.Confirmed())
		n.Withdraw(testContext(t))
		if members := leader.Members(0); len(members) != 1 {
			t.Fatalf("the members are %v", members)
		}
		n.kill()
		leader.put("a=1")
		c.restart(n, func(o *Options) { o.Join = c.joinAddr })
		if _, err := n.joiner.Send(testContext(t), leader.Addr(), late); err == nil {
			t.Error("the late request was granted")
		}
		if got := c.readFrom(n, "a"); got != "1" || len(leader.Members(0)) != 2 {
			t.Errorf("a = %q, and the members are %v", got, leader.Members(0))
		}
	})
}
