package server

import "testing"

// TestPfcountStoresCount: PFCOUNT stores the count that it has calculated in the key. On a leader, it must do this with one
// entry, so that the next command of the pipeline sees it. On a follower, it must not propose anything.
func TestPfcountStoresCount(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("pfadd h a b c", ":1")
		c.expect("getrange h 15 15", "\x80")
		before := n.applied()
		c.send("pfcount h", "getrange h 15 15", "pfcount h")
		c.expectReplies(":3", "\x00", ":3")
		if got := n.applied() - before; got != 1 {
			t.Errorf("PFCOUNT caused %d entries, want 1", got)
		}
		c.expect("pfadd h d", ":1")
		n.cluster.follows.Store(true)
		before = n.applied()
		c.expect("raft consistency stale", "+OK")
		c.expect("pfcount h", ":4")
		c.expect("getrange h 15 15", "\x80")
		if n.applied() != before {
			t.Error("PFCOUNT on a follower proposed an entry")
		}
	})
}
