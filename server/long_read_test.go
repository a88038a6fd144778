package server

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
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

// TestRelayedReadEndsWithoutClient: only the client's node can notice that the client has left.
func TestRelayedReadEndsWithoutClient(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		member.onRequest(func() { time.Sleep(time.Minute) }) // stands for the work
		origin.client.send("GET foo")
		origin.client.closeWrite()
		time.Sleep(30 * time.Second)
		wantInfo(t, origin.node.dial().info("clients"), map[string]string{"connected_clients": "1"})
		time.Sleep(time.Minute)
	})
}

// TestSlotMovesDuringKeys: a KEYS that has its view is not repeated because a slot leaves the group. From level 13 on, a linearizable
// KEYS would be repeated anyway, because the writes that reveal its view also change the group.
func TestSlotMovesDuringKeys(t *testing.T) {
	t.Parallel()
	c, spread := startGroupsAtLevel(t, fsm.LevelProduction)
	spread()
	key := "{foo}" + strings.Repeat("a", 20_000) // in group 2, which is read last
	c.client.expect("SET "+key+" 1", "+OK")
	m, requests, writer := c.groups[2].m, 0, c.node.dial()
	answer := make(chan string, 1)
	go func() { answer <- c.client.do("KEYS *" + strings.Repeat("a", 2000) + "b") }()
	for len(answer) == 0 && m.Stats().Memory.Pending == 0 {
		writer.do("INCR " + key)
	}
	c.onRequest(func() { requests++ })
	c.move(slots.Range(9000, 9000), 2, 1)
	got := <-answer
	c.onRequest(nil)
	if got != "[]" || requests > 0 {
		t.Errorf("got %.100q after %d more requests", got, requests)
	}
}
