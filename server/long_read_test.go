package server

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestWritePassesLongRead: a write does not wait for a read that would take very long. The read ends when its client is killed, or has left
// and the read is beyond max-command-work.
func TestWritePassesLongRead(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"1000000000000", "1000"} {
		n := start(t)
		slow, other := n.dial(), n.dial()
		other.expect(`eval "for i = 1, 100 do redis.call('set', string.rep('a', 1e5) .. i, 1) end" 0`, other.do("get none"))
		other.expect("config set max-command-work "+limit+" lua-max-steps "+limit, "+OK")
		slow.send("keys *" + strings.Repeat("a", 50_000) + "b")
		if limit == "1000" {
			slow.closeWrite()
			if got := slow.read(); !strings.HasPrefix(got, "-ERR the read was stopped") {
				t.Errorf("got %.200q", got)
			}
			continue
		}
		keptForView := func() bool { return n.cluster.m.Stats().Memory.Pending > 0 }
		redistest.Eventually(t, "a write to pass the read", func() bool {
			other.do(`eval "redis.call('incr', string.rep('a', 1e5) .. 1)" 0`)
			return keptForView()
		})
		other.do("client kill skipme yes type normal")
		redistest.Eventually(t, "the read to end", func() bool { return !keptForView() })
	}
}
