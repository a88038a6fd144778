package server

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestScriptKillAtFollower: with redis-version 8.6, an endless script that has not written stays out of the log.
func TestScriptKillAtFollower(t *testing.T) {
	t.Parallel()
	leader := start(t)
	n := leader.follower()
	c, killer := n.dial(), n.dial()
	leader.dial().expect("config set redis-version 8.6", "+OK")
	killer.expect("config set busy-reply-threshold 1", "+OK")
	c.expect("set n 0", "+OK")
	c.expect("get n", "0") // the follower has applied the changes
	c.send(`eval "while true do end" 0`)
	redistest.Eventually(t, "SCRIPT KILL to succeed", func() bool { return killer.do("script kill") == "+OK" })
	if got := c.read(); !strings.Contains(got, "Script killed") {
		t.Errorf("got %s", got)
	}
	for _, want := range []string{":1", ":2"} { // tried as a read, and then forwarded at once
		c.expect(`eval "return redis.call('incr', 'n')" 0`, want)
	}
}

func TestQueueAtFollowerWithoutMemory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		admin, c := leader.dial(), leader.follower().dial()
		c.expect("set k v", "+OK")
		for _, step := range [][2]string{{"maxmemory 1", "+QUEUED"}, {"redis-version 8.6", "-OOM"}, {"maxmemory-policy allkeys-lru", "+QUEUED"}} {
			admin.expect("config set "+step[0], "+OK")
			c.do("get k") // the follower has applied the change
			c.expect("multi", "+OK")
			if got := c.do("set k w"); !strings.HasPrefix(got, step[1]) {
				t.Errorf("after %s: got %s, want %s", step[0], got, step[1])
			}
			c.expect("discard", "+OK")
		}
	})
}
