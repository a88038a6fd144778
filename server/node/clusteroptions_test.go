package node

import (
	"strings"
	"testing"
	"time"
)

func TestFirstWait(t *testing.T) {
	if got := firstWait(300 * time.Millisecond); got != 750*time.Millisecond {
		t.Errorf("with the default timeouts a first start waits for %v, and the docs say 0.75 s", got)
	}
}

// TestLargestWholeWrite: the cluster has room for the limit that the leader adds to an item of nearly max-item-bytes.
func TestLargestWholeWrite(t *testing.T) {
	simulate(t, func(r *rig) {
		n := r.ready(r.options("max-item-bytes", "1mb"))
		r.expect(n, "SETRANGE k 0 "+strings.Repeat("x", 1<<20-40), "1048536")
	})
}
