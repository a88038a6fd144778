package server

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestOnceNeedsLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startAtLevel(t, config.New(), fsm.LevelOnce-1)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		c, unknown := n.dial(), "-"+commandinfo.UnknownSubcommand("raft", []byte("once"))
		c.write(request("raft", "once", "t", "incr", "n"), request("multi"), request("raft", "once", "t"), request("incr", "n"), request("exec"))
		c.expectReplies(unknown, "+OK", unknown, "+QUEUED", "-"+errs.ExecAbort)
		c.expect("dbsize", ":0")
	})
}

func TestOnceOutlastsEviction(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("raft once t incr n", ":1")
		c.expect("config set maxmemory-policy allkeys-random maxmemory 1", "+OK")
		redistest.Eventually(t, "the eviction", func() bool { return c.do("dbsize") == ":0" })
		c.expect("config set maxmemory 0", "+OK")
		c.expect("raft once t incr n", ":1")
		c.expect("dbsize", ":0")
	})
}
