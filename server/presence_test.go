package server

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestAnswerPresent: a node says that it is present only if the leader means this run of it.
func TestAnswerPresent(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		incarnation := n.cluster.Status(0).Incarnation
		for asked, want := range map[uint64]string{incarnation: "\x01", incarnation + 1: ""} {
			request := append(binary.AppendUvarint([]byte("J\x00"), asked), 1)
			answer, err := n.srv.HandleAsk(t.Context(), "n2", request)
			if string(answer) != want || err != nil {
				t.Errorf("%q: got the answer %q and the error %v, want %q", request, answer, err, want)
			}
		}
		if _, err := n.srv.HandleAsk(t.Context(), "n2", []byte("J\x00")); err == nil {
			t.Error("an incomplete request was answered")
		}
	})
}

// TestClientOfNodeThatAppliesNothing: a node answers requests, but cannot apply entries. Its client must be passed over until it can.
func TestClientOfNodeThatAppliesNothing(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c, producer := n.dial(), leader.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		n.lagBehind()
		n.cluster.onRead(func(ctx context.Context, _ int) error {
			<-ctx.Done()
			return ctx.Err()
		})
		producer.expect("set key value", "+OK")
		time.Sleep(time.Second)
		producer.expect("rpush list x", ":1")
		producer.expect("llen list", ":1")
		n.cluster.onRead(nil)
		n.cluster.applier.release()
		c.expectReplies("[list x]")
	})
}

// TestPushOvertakesDisconnect: a client has left, but its node cannot forward that. The leader learns of it before it proposes a push.
func TestPushOvertakesDisconnect(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c, producer := n.dial(), leader.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		n.cluster.failForwards(&clusterError{})
		c.conn.Close()
		redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 0 })
		producer.expect("rpush list x", ":1")
		producer.expect("llen list", ":1")
	})
}
