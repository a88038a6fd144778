package metrics

import "testing"

// TestVoterWithoutZone: a voter without a zone may be in the zone that fails.
func TestVoterWithoutZone(t *testing.T) {
	l := &layout{zones: map[string]string{"a": "x", "b": "y"}, up: map[string]bool{"a": true, "b": true, "c": true},
		voters: [][]string{{"a", "b", "c"}}}
	if l.survives("x") {
		t.Error("the loss of zone x counts as survivable, although c has no zone")
	}
	l.zones["c"] = "z"
	if !l.survives("x") {
		t.Error("three voters in three zones do not survive the loss of zone x")
	}
}
