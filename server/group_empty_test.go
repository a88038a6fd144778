package server

import "testing"

// TestProposeNoItems: the controller proves with an empty entry that a change of the members is committed.
func TestProposeNoItems(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		if index, err := proposeEmptyEntry(t.Context(), start(t).srv); err != nil || index == 0 {
			t.Errorf("got the index %d and the error %v", index, err)
		}
	})
}
