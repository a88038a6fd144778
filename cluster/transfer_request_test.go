package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestRequestTransfer: a follower has the leadership transferred. The same request changes nothing when it arrives again.
func TestRequestTransfer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		old, asker, next := c.leader(), c.followers()[0], c.followers()[1]
		term := old.Status(0).Term
		if err := asker.RequestTransfer(testContext(t), 0, term, next.ID()); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the follower to know the new leader", func() bool { return asker.Status(0).LeaderID == next.ID() })
		err := asker.RequestTransfer(testContext(t), 0, term, old.ID())
		if err == nil || !strings.Contains(err.Error(), errTermOver.Error()) || c.leader() != next {
			t.Errorf("a request of an earlier term: %v, want a refusal", err)
		}
		if err := next.groups()[0].handleTransfer(testContext(t), asker.ID(), nil); !errors.Is(err, protocol.ErrMalformed) {
			t.Errorf("an empty request: %v, want errMalformed", err)
		}
	})
}

func TestRequestTransferFromPreviousVersion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, func(o *Options) { avoidElections(o); o.newestCall = protocol.CallRequest })
		f := c.followers()[0]
		if err := f.RequestTransfer(testContext(t), 0, f.Status(0).Term, f.ID()); !errors.Is(err, errLeaderTooOld) {
			t.Errorf("got %v, want errLeaderTooOld", err)
		}
	})
}
