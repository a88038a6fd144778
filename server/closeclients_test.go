package server

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestCloseClients: a server stops. It must go on executing the commands of clients that do not pause, and close each connection only after
// the reply.
func TestCloseClients(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		prolongClose(n.srv, time.Hour)
		a, b, idle := n.dial(), n.dial(), n.dial()
		idle.expect("ping", "+PONG")
		a.expect("ping", "+PONG")
		ended := make(chan error)
		go func() { ended <- n.srv.Close(t.Context()) }()
		synctest.Wait()
		for range 10 {
			a.expect("set key value", "+OK")
			b.expect("get key", "value")
		}
		n.delayLog(100 * time.Millisecond)
		a.send("set key other")
		awaitArrival() // the command waits for its entry
		_, hurry, _ := stagesOfClose(n.srv)
		hurry()
		a.expectReplies("+OK")
		for _, c := range []*client{a, b, idle} {
			c.expectClosed()
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// TestCloseClientsQuiet: a server stops while a client waits for the reply to a slow command. The connections of others must be closed at
// once, so that they send no more commands there.
func TestCloseClientsQuiet(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		prolongClose(n.srv, 0)
		slow, idle := n.dial(), n.dial()
		slow.expect("ping", "+PONG")
		idle.expect("ping", "+PONG")
		release := make(chan struct{})
		var waits atomic.Bool
		n.cluster.onRead(func(ctx context.Context, _ int) error {
			ctx.Done() // other sessions get their turns
			waits.Store(true)
			<-release
			return nil
		})
		slow.send("get key")
		redistest.Eventually(t, "the command to be executed", waits.Load)
		ended := make(chan error)
		go func() { ended <- n.srv.Close(t.Context()) }()
		idle.expectClosed()
		close(release)
		slow.expectReplies("(nil)")
		slow.expectClosed()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
