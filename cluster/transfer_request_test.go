package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/diskspace"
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
		if err := next.groups()[0].handleTransfer(testContext(t), asker.ID(), nil); !errors.Is(err, errMalformed) {
			t.Errorf("an empty request: %v, want errMalformed", err)
		}
	})
}

func TestRequestTransferFromPreviousVersion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, func(o *Options) { avoidElections(o); o.newestCall = callRequest })
		f := c.followers()[0]
		if err := f.RequestTransfer(testContext(t), 0, f.Status(0).Term, f.ID()); !errors.Is(err, errLeaderTooOld) {
			t.Errorf("got %v, want errLeaderTooOld", err)
		}
	})
}

// TestAgreedTimeInStatus: the times follow the port, which a node may not have.
func TestAgreedTimeInStatus(t *testing.T) {
	t.Parallel()
	for _, port := range []uint64{0, 26379} {
		for _, ms := range []int64{0, 1798349924000} {
			got, err := decodeStatus((&nodeStatus{sentinelPort: port, agreedTime: ms, logTime: 2 * ms}).encode())
			if err != nil || got.sentinelPort != port || got.agreedTime != ms || got.logTime != 2*ms {
				t.Errorf("port %d and time %d were decoded as %+v, %v", port, ms, got, err)
			}
		}
	}
}

// TestSentinelPortInStatus: the port follows the report about the disk, which a node may not have.
func TestSentinelPortInStatus(t *testing.T) {
	t.Parallel()
	for _, space := range []diskspace.Report{{}, {Known: true, Spare: -5, SpareForDeletes: 7}} {
		for _, port := range []uint64{0, 26379} {
			got, err := decodeStatus((&nodeStatus{space: space, sentinelPort: port}).encode())
			if err != nil || got.sentinelPort != port || got.space.OrUnlimited() != space.OrUnlimited() {
				t.Errorf("port %d and space %+v were decoded as %+v, %v", port, space, got, err)
			}
		}
	}
}
