package server

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestReadsDuringInstall: while a node has dropped its keys for the leader's snapshot, reads wait a moment, and then get LOADING.
func TestReadsDuringInstall(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "enable-debug-command", "yes")
		c, m := n.dial(), n.cluster.m
		c.expect("rpush k v", ":1")
		var image bytes.Buffer
		write, release, _ := m.Snapshot()
		if err := write(&image); err != nil {
			t.Fatal(err)
		}
		release()
		m.Unload()
		const loading = "-" + errs.Installing
		for _, level := range []string{"linearizable-strict", "linearizable", "session", "bounded:1000", "stale"} {
			c.expect("raft consistency "+level, "+OK")
			for _, read := range []string{"llen k", "dbsize", "scan 0", "eval_ro return(1) 0", "watch k", "xread block 1 streams s 0",
				"memory usage k", "debug object k", "debug digest"} {
				c.expect(read, loading)
			}
			c.send("multi", "llen k", "exec")
			c.expectReplies("+OK", "+QUEUED", loading)
		}
		for _, read := range []string{"dbsize", "eval_ro return(1) 0"} { // a library may repeat the whole pipeline
			c.send(read, "incr n")
			c.expectReplies(loading, loading)
		}
		c.expect("ping", "+PONG")
		if info := c.info("persistence keyspace"); info["loading"] != "1" || !strings.HasPrefix(info["db0"], "keys=1,") {
			t.Errorf("INFO has loading:%s and db0:%s", info["loading"], info["db0"])
		}
		n.cluster.onRead(func(context.Context, int) error { return m.Restore(&image) })
		c.expect("llen k", ":1")
	})
}
