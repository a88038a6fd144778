package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestIdleTick: the periodic work must be done less often only while no client is active, and no client of another node waits.
func TestIdleTick(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t, "enable-debug-command", "yes")
		follower := leader.follower()
		leader.dial().expect("debug pause-cron 1", "+OK")
		synctest.Wait()
		busy := manualTick(leader.srv)
		idle := func() bool { time.Sleep(time.Millisecond); return !busy() }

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
	})
}
