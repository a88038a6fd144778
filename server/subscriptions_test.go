package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/pubsub"
)

// subscribe subscribes a session to the channels c0, c1 and so on. It sends nothing to the client.
func (n *node) subscribe(s *session, channels int) {
	for i := range channels {
		n.srv.hub.Subscribe(s.subscriber, pubsub.Channel, fmt.Sprint("c", i), func() {})
	}
}

// TestSubscriptionsTakeMemory: the memory of a client must include its subscriptions and its name. Otherwise one client could use
// all memory, whatever maxmemory-clients is.
func TestSubscriptionsTakeMemory(t *testing.T) {
	t.Parallel()
	n := start(t)
	c := n.dial()
	c.expect("ping", "+PONG")
	s := n.srv.sessions.list()[0]
	figures := func() int64 { f := s.figures(); return f.total() }
	before := figures()
	n.subscribe(s, 1000)
	if took := figures() - before; took < 100*1000 {
		t.Errorf("1000 subscriptions count as %d bytes, want at least 100000", took)
	}
	c.expect("reset", "+RESET")
	if left := s.figures().chosen; left != 0 {
		t.Errorf("after RESET, %d bytes are still counted for subscriptions", left)
	}
	c.expect("client setname "+strings.Repeat("x", 5000), "+OK")
	if took := s.figures().chosen; took != 5000 {
		t.Errorf("a name of 5000 bytes counts as %d bytes", took)
	}
}
