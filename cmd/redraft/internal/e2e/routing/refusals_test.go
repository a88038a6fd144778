package routing

import (
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

func startSpread(t *harness.T, n int) *cluster {
	harness.SkipIfShort(t)
	c := startCluster(t, n)
	c.Spread()
	return c
}

// TestLagDuringGather: a node whose map still has groups that are gone answers without an error, because group 0 is healthy.
func TestLagDuringGather(t *testing.T) { harness.AlwaysSimulated(t, testLagDuringGather) }

func testLagDuringGather(t *harness.T) {
	c := startSpread(t, 4)
	rounds := []round{c.place(t, home).newRound(), c.place(t, localCopy).newRound(), c.place(t, relay).newRound()}
	root := rounds[0].root
	resume := rounds[0].node.Stall()
	root.Must("RAFT", "GATHER")
	redistest.Eventually(t, "one group", func() bool { return client.Field(root.Must("RAFT", "MOVES"), "mode") == "single" })
	time.Sleep(electionTime) // the node no longer knows a leader, so it sends no write whose outcome could stay unknown
	for _, r := range rounds {
		r.send()
	}
	letArrive()
	resume()
	for _, r := range rounds {
		t.Run(string(r.role), func(*harness.T) { r.verify(allowed{watched: "ok <nil>", waits: "ok closed"}) })
	}
}

// TestGroupDown: libraries retry a whole pipeline if its first reply is one of certain errors. No write behind such an error is applied.
func TestGroupDown(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		startSpread(t, 5).runAs([]role{home, localCopy, relay}, check{"group down", groupDown})
	})
}

func isRepeated(word string) bool {
	return slices.Contains([]string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "READONLY", "MASTERDOWN"}, word)
}

// victims returns two members of the place's group, and another group that keeps its leader and its majority without them.
func (p place) victims() (a, b *harness.Node, healthy harness.Group) {
	for _, g := range p.Groups()[1:] {
		for _, a := range p.group.Members {
			for _, b := range p.group.Members {
				if a != b && a != p.node.Addr && b != p.node.Addr && a != g.Leader && !slices.Contains(g.Members, b) {
					return p.Node(a), p.Node(b), g
				}
			}
		}
	}
	p.t.Fatalf("every group depends on the members of %v: %v", p.group, p.Groups())
	return nil, nil, healthy
}

// groupDown sends a pipeline at the moment when the group of its first write fails, and another one when that is known.
func groupDown(p place) {
	first, second, healthy := p.victims()
	c := p.dial()
	other := "{" + p.KeyIn(healthy, p.newName()) + "}"
	first.Kill()
	second.Kill()
	for _, when := range []string{"unknown", "known"} {
		c.Send("INCR @a", "INCR "+other+when)
		a, b := c.Reply(), c.Reply()
		applied := p.node.Must("GET", other+when) != nil
		switch {
		case applied != (b == "1"), a == "1":
			p.t.Errorf("failure %s: the replies are %s and %s; second write applied: %v", when, a, b, applied)
		case applied && isRepeated(a):
			p.t.Errorf("failure %s: the second write was applied, but %s makes a library repeat it", when, a)
		case when == "known" && p.role != relay && (a != "CLUSTERDOWN" || b != a): // only a member is sure to know
			p.t.Errorf("failure %s: the replies are %s and %s, want CLUSTERDOWN for both", when, a, b)
		}
	}
	c.Run("INCR "+other+"alone", "1")
	p.expectEarlierReadRuns(other + "early")
	first.Start()
	second.Start()
	first.Ready()
	second.Ready()
}

// expectEarlierReadRuns checks that a read of a healthy key does not wait for a later read in the place's group, which is down.
func (p place) expectEarlierReadRuns(key string) {
	c := p.dial()
	c.Send("SET "+key+" first", "GET "+key, "GET @a")
	time.Sleep(requestTimeout / 2)
	p.node.Must("SET", key, "second")
	c.Expect("OK", "first")
	if got := c.Reply(); !isRepeated(got) {
		p.t.Errorf("a read in the group that is down has answered %s", got)
	}
}

// TestSilentMembers: if no member of a group answers, relayed scripts and blocking commands fail after a time, as other commands do.
func TestSilentMembers(t *testing.T) { harness.AlwaysSimulated(t, testSilentMembers) }

func testSilentMembers(t *harness.T) {
	p := startSpread(t, 4).place(t, relay)
	defer p.node.Stall()()
	time.Sleep(electionTime) // its streams to the members break
	clients := map[string]harness.Pipeline{"INCR @n": p.dial(), "EVAL " + pushScript + " 1 @l x": p.dial(), "BLPOP @l 1": p.dial()}
	for line, c := range clients {
		c.Send(line)
	}
	for line, c := range clients {
		if got := c.Reply(); got != "TRYAGAIN" {
			t.Errorf("%s: got %s, want TRYAGAIN", line, got)
		}
	}
}
