package cluster

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestDialSession: a stream must reach the named member with the id of the dialer, and nodes that are not members get none.
func TestDialSession(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var stopping atomic.Bool
		c := newTestCluster(t, 2, func(o *Options) {
			o.HandleSession = func(from string, conn net.Conn) { _, _ = io.WriteString(conn, from) }
			o.Stopping = stopping.Load
		})
		leader, follower := c.leader(), c.followers()[0]
		redistest.Eventually(t, "the follower knows the members", func() bool { return follower.admitsSession(leader.ID()) })
		conn, err := leader.DialSession(testContext(t), follower.ID())
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); err != nil || string(got) != leader.ID() {
			t.Errorf("got %q, %v, want %q", got, err, leader.ID())
		}
		_ = conn.Close()
		if _, err := leader.DialSession(testContext(t), "nobody"); !errors.Is(err, errNoMember) {
			t.Errorf("a stream to an unknown node: %v", err)
		}
		stranger, err := link.Listen(link.Options{Network: t.Network, Listen: t.FreeAddr(), NodeID: "stranger",
			Secret: leader.Node.options.Secret})
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
		if _, err := stranger.DialSession(testContext(t), leader.Addr()); !errors.Is(err, link.ErrGroup) {
			t.Errorf("a stream from a node that is no member: %v", err)
		}
		stopping.Store(true)
		if _, err := leader.DialSession(testContext(t), follower.ID()); !errors.Is(err, link.ErrNotSent) {
			t.Errorf("a stream to a node that stops: %v", err)
		}
	})
}
