package groups

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestProgressAfter: requests that have arrived together share a Moment, and no confirmation from before it counts for their reads.
func TestProgressAfter(t *testing.T) {
	t.Parallel()
	const hosted, relayed = 1, 2
	s := &Set{relayedUpTo: map[int]uint64{relayed: 7}}
	s.list.Store(&[]*Copy{{Number: hosted, Machine: fsm.NewDataMachine(hosted)}})

	arrived := s.Now()
	confirmation := s.Next()
	first := s.ProgressAfter(hosted, arrived)
	if first.By < confirmation {
		t.Errorf("a confirmation at %d counts for %+v, which was noted later", confirmation, first)
	}
	confirmation = s.Next()
	if second := s.ProgressAfter(hosted, arrived); second != first {
		t.Errorf("two requests that arrived together got %+v and %+v", first, second)
	}
	if got := s.ProgressAfter(relayed, arrived); got.Index != 7 || got.By < confirmation {
		t.Errorf("a group without a copy: got %+v after a confirmation at %d", got, confirmation)
	}
	if later := s.ProgressAfter(hosted, s.Now()); later.By <= confirmation {
		t.Errorf("a request that arrived after a confirmation at %d got %+v", confirmation, later)
	}
}
