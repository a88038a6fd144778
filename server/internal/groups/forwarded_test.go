package groups

import "testing"

// TestForwardedRepliesOverLimit: if the replies to forwarded writes are too long for an answer, the leader must stop collecting
// them. The follower's client then learns that the outcome is unknown.
func TestForwardedRepliesOverLimit(t *testing.T) {
	t.Parallel()
	f := new(forwardedPool).get()
	part := make([]byte, forwardedMost/4)
	for range 10 {
		f.out.Bulk(part)
	}
	if !f.out.Overflowed || len(f.out.Buf) > forwardedMost {
		t.Errorf("the answer has %d bytes, and overflowed is %v, want at most %d bytes and true",
			len(f.out.Buf), f.out.Overflowed, forwardedMost)
	}
}
