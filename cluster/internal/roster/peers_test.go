package roster

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// TestPeerLag: entries that were applied after a recent request must not count as lag. They must count if the member stops reporting.
func TestPeerLag(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		reported uint64
		age      time.Duration
		want     int64
	}{{100, protocol.StatusInterval, 0}, {105, protocol.StatusInterval, 5}, {90, protocol.StatusInterval, -10}, {100, time.Minute, -900}} {
		s := PeerStatus{Applied: test.reported, ahead: entriesAhead(test.reported, 100, 100)}
		if got := s.AheadAfter(test.age, 1000); got != test.want {
			t.Errorf("a member that has reported entry %d, %v ago, is ahead by %d, want %d", test.reported, test.age, got, test.want)
		}
	}
}

// TestEntriesAhead: what this node applies while it waits for a member's status counts neither as lead nor as lag.
func TestEntriesAhead(t *testing.T) {
	t.Parallel()
	for applied, want := range map[uint64]int64{90: -10, 100: 0, 105: 0, 110: 0, 117: 7} {
		if got := entriesAhead(applied, 100, 110); got != want {
			t.Errorf("a member at %d while this node went from 100 to 110: got %d, want %d", applied, got, want)
		}
	}
}
