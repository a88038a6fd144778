package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// TestUnknownCall checks that a node can tell when another node has an earlier version, which does not know a kind of call.
func TestUnknownCall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		g := c.nodes[0].groups()[0]
		other := c.nodes[1].groups()[0]
		if _, err := g.call(testContext(t), string(other.transport.LocalAddr()), 255, nil); !protocol.IsUnknownCall(err) {
			t.Errorf("a call of the unknown kind 255 fails with %v, which isUnknownCall does not recognise", err)
		}
		if _, err := g.call(testContext(t), string(other.transport.LocalAddr()), protocol.CallTimeoutNow, nil); err == nil || protocol.IsUnknownCall(err) {
			t.Errorf("a call with a body that is too short fails with %v, which looks like an unknown kind", err)
		}
	})
}

// TestLeaderOfPreviousVersion: a follower must forward writes to a leader that does not tell commits with its answers, and read what
// is written there. Each write must be applied once.
func TestLeaderOfPreviousVersion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var c *testCluster
		tune := applyForwarded(&c)
		c = newTestCluster(t, 2, func(o *Options) { tune(o); o.newestCall = protocol.CallPositions })
		f := c.followers()[0]
		for i := range 20 {
			item := fmt.Sprintf("a=%d", i)
			if b, _, err := f.Forward(testContext(t), 0, []byte(item), 1, nil); err != nil || string(b) != "<nil>" {
				t.Fatalf("forwarding %s: %s, %v", item, b, err)
			}
			if err := f.WaitLinearizable(testContext(t), 0, i%2 == 0); err != nil || f.machine.get("a") != fmt.Sprint(i) {
				t.Fatalf("a = %s, %v, want %d", f.machine.get("a"), err, i)
			}
		}
		if got := len(f.machine.history()); got != 20 {
			t.Errorf("%d entries were applied, want 20", got)
		}
	})
}

// TestAsk: a request must reach the named member, with the id of the sender. An error there must not look like an answer.
func TestAsk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, func(o *Options) {
			o.HandleAsk = func(_ context.Context, from string, request []byte) ([]byte, error) {
				if len(request) == 0 {
					return nil, protocol.ErrMalformed
				}
				return append(request, from...), nil
			}
		})
		a, b := c.nodes[0], c.nodes[1]
		if answer, err := a.Ask(testContext(t), 0, b.ID(), []byte("from ")); err != nil || string(answer) != "from "+a.ID() {
			t.Errorf("the answer is %q, %v", answer, err)
		}
		if _, err := a.Ask(testContext(t), 0, b.ID(), nil); err == nil {
			t.Error("a request that was refused got an answer")
		}
		if _, err := a.Ask(testContext(t), 0, "nobody", []byte("x")); !errors.Is(err, errNoMember) {
			t.Errorf("a request to a node that is not a member: %v, want errNoMember", err)
		}
	})
}

// TestCanceledStatusRequest: callers cancel their requests when a majority has answered. The other members must not count as down for that.
// A member that does not answer in time must.
func TestCanceledStatusRequest(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		g := c.followers()[0].groups()[0]
		peer, _ := g.members.Find(c.leader().ID())
		canceled, cancel := context.WithCancel(testContext(t))
		cancel()
		p := roster.NewPeers(g.peers.PeersConfig)
		if _, err := p.Request(canceled, peer); err == nil || p.Failure(string(peer.ID)) != nil {
			t.Errorf("a canceled request returns %v, and the failure of the member is %v", err, p.Failure(string(peer.ID)))
		}
		expired, cancel := context.WithTimeout(testContext(t), 0)
		defer cancel()
		if _, err := p.Request(expired, peer); err == nil || p.Failure(string(peer.ID)) == nil {
			t.Errorf("a request that timed out returns %v, and the failure of the member is %v", err, p.Failure(string(peer.ID)))
		}
	})
}
