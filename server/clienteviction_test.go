package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestClientMemoryParameter: CONFIG SET maxmemory-clients must accept the same values as redis-server, and return the same
// errors.
func TestClientMemoryParameter(t *testing.T) {
	t.Parallel()
	failed := "-ERR CONFIG SET failed (possibly related to argument 'maxmemory-clients') - "
	ask := func(t *testing.T, c *client) {
		for _, step := range []struct{ set, answer, get string }{
			{"5%", "+OK", "5%"},
			{"100%", "+OK", "100%"},
			{"101%", failed + "percentage argument must be less or equal to 100", "100%"},
			{"10mb", "+OK", "10485760"},
			{"-1", failed + "argument must be a memory or percent value", "10485760"},
			{"-5%", failed + "argument must be a memory or percent value", "10485760"},
			{"007%", failed + "argument must be a memory or percent value", "10485760"},
			{"5 %", failed + "argument must be a memory or percent value", "10485760"},
			{"%", failed + "argument must be a memory or percent value", "10485760"},
			{"x", failed + "argument must be a memory or percent value", "10485760"},
			{"0%", "+OK", "0"},
		} {
			c.expect(fmt.Sprintf("config set maxmemory-clients '%s'", step.set), step.answer)
			c.expect("config get maxmemory-clients", "[maxmemory-clients "+step.get+"]")
		}
	}
	t.Run("redis-server", func(t *testing.T) { ask(t, dialAddr(t, redistest.StartTCP(t))) })
	t.Run("redraft", func(t *testing.T) { ask(t, start(t).dial()) })
}

// TestClientEviction: when clients together use more than maxmemory-clients, those that use most must be disconnected, except
// those with CLIENT NO-EVICT ON.
func TestClientEviction(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const mb = 1 << 20
		n := start(t)
		c := n.dial()
		c.expect("client no-evict on", "+OK")
		hold := func(bytes int) *client { // the memory is used by a transaction that is not executed
			h := n.dial()
			h.expect("multi", "+OK")
			h.expect("set k "+strings.Repeat("x", bytes), "+QUEUED")
			return h
		}
		small, large, middle := hold(mb), hold(6*mb), hold(4*mb)
		shielded := n.dial()
		shielded.expect("client no-evict on", "+OK")
		shielded.expect("multi", "+OK")
		shielded.expect("set k "+strings.Repeat("x", 8*mb), "+QUEUED")
		held := func() int { return c.infoNumber("memory", "mem_clients_normal") }
		redistest.Eventually(t, "the memory of the clients to be measured", func() bool { return held() > 19*mb })

		c.expect(fmt.Sprint("config set maxmemory-clients ", 16*mb), "+OK")
		large.expectClosed()
		redistest.Eventually(t, "the largest client to be disconnected", func() bool { return held() < 16*mb })
		c.expect("config set maxmemory 1gb maxmemory-clients 1%", "+OK")
		middle.expectClosed()
		redistest.Eventually(t, "the next client to be disconnected", func() bool { return held() < 12*mb })
		small.expect("exec", "[+OK]")
		if got := c.info("stats")["evicted_clients"]; got != "2" {
			t.Errorf("evicted_clients is %s, want 2", got)
		}
		c.expect("config set maxmemory-clients 1", "+OK")
		small.expectClosed()
		redistest.Eventually(t, "all clients without protection to be disconnected", func() bool { return clientCount(n.srv) == 2 })
		shielded.expect("exec", "[+OK]")
		c.expect("config resetstat", "+OK")
		if got := c.info("stats")["evicted_clients"]; got != "0" {
			t.Errorf("evicted_clients is %s after CONFIG RESETSTAT, want 0", got)
		}
	})
}
