package server

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestIdleTick: the periodic work must be done less often only while no client is active, and no client of another node waits.
func TestIdleTick(t *testing.T) {
	t.Parallel()
	leader := start(t)
	follower := leader.follower()
	leader.srv.cronPaused.Store(true)
	paused := leader.srv.now.Load()
	redistest.Eventually(t, "a tick that does nothing", func() bool { return leader.srv.now.Load() != paused })
	var state tickState
	busy := func() bool { return leader.srv.doPeriodicWork(time.Now(), &state) }
	idle := func() bool { return !busy() }

	redistest.Eventually(t, "a new server to be idle", idle)
	own := leader.dial()
	own.send("blpop own 0")
	leader.waitBlocked(1)
	if idle() {
		t.Error("the server is idle right after a command")
	}
	redistest.Eventually(t, "the server to be idle while its own client waits", idle)

	follower.dial().send("blpop other 0")
	follower.waitBlocked(1)
	for range 100 { // more than there are samples of the throughput
		if idle() {
			t.Fatal("the leader is idle while a client of another node waits")
		}
	}
}
