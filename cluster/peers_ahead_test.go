package cluster

import "testing"

// TestEntriesAhead: what this node applies while it waits for a member's status counts neither as lead nor as lag.
func TestEntriesAhead(t *testing.T) {
	for applied, want := range map[uint64]int64{90: -10, 100: 0, 105: 0, 110: 0, 117: 7} {
		if got := entriesAhead(applied, 100, 110); got != want {
			t.Errorf("a member at %d while this node went from 100 to 110: got %d, want %d", applied, got, want)
		}
	}
}
