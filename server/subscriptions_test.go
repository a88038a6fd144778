package server

import (
	"fmt"
	"strings"
	"testing"
)

// TestSubscriptionsTakeMemory: the memory of a client must include its subscriptions and its name. Otherwise one client could use
// all memory, whatever maxmemory-clients is.
func TestSubscriptionsTakeMemory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("ping", "+PONG")
		observer := n.dial()
		memory := func() int { // without the buffers
			line := observer.do("client list id 1")
			total := c.number(field(line, "tot-mem"))
			for _, buffer := range []string{"qbuf", "qbuf-free", "argv-mem", "multi-mem", "rbs", "omem"} {
				total -= c.number(field(line, buffer))
			}
			return total
		}
		before := memory()
		for i := range 1000 {
			c.do(fmt.Sprint("subscribe c", i))
		}
		if took := memory() - before; took < 100*1000 {
			t.Errorf("1000 subscriptions count as %d bytes, want at least 100000", took)
		}
		c.expect("reset", "+RESET")
		if left := memory() - before; left != 0 {
			t.Errorf("after RESET, %d bytes are still counted for subscriptions", left)
		}
		c.expect("client setname "+strings.Repeat("x", 5000), "+OK")
		if took := memory() - before; took != 5000 {
			t.Errorf("a name of 5000 bytes counts as %d bytes", took)
		}
	})
}
