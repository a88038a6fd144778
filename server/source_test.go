package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

const sourceID = "0123456789012345678901234567890123456789"

// deadAddress returns a host and a port, as two words, at which each connection is closed at once.
func deadAddress(t testing.TB) string { return fakeAddress(t, func(net.Conn) {}) }

// fakeAddress returns a host and a port, as two words, at which one connection after the other is served, and then closed.
func fakeAddress(t testing.TB, serve func(net.Conn)) string {
	l := listenLocal(t)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serve(conn)
			_ = conn.Close()
		}
	}()
	return strings.Replace(l.Addr().String(), ":", " ", 1)
}

// finishLoad applies the steps of an empty snapshot, after which the source's stream is at offset 100.
func (n *node) finishLoad() {
	n.t.Helper()
	items := [][]byte{n.cluster.m.Source().Load(1001, 0),
		fsm.SourcePosition{Generation: 1001}.Stream(fsm.Source{Generation: 1002, Offset: 100, ID: sourceID})}
	n.cluster.applyItems(items...)
}

func TestReplicaof(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const readOnly, loading = "-" + errs.ReadOnly, "-" + errs.Loading
		n, source := start(t, "enable-debug-command", "yes"), deadAddress(t)
		f := n.follower().dial()
		c, queued := n.dial(), n.dial()
		c.expect("set k v", "+OK")
		if got := f.do("replicaof " + source); !strings.Contains(got, "holds keys") {
			t.Fatalf("REPLICAOF with a key: %s", got)
		}
		c.expect("replicaof a,b 1", "-"+errs.MasterHost)
		c.expect("replicaof "+strings.Replace(n.addr, ":", " ", 1), "+OK") // itself
		c.expect("del k", ":1")
		queued.send("multi", "set k v")
		queued.expectReplies("+OK", "+QUEUED")

		f.expect("replicaof "+source, "+OK")
		f.expect("slaveof "+source, "+OK Already connected to specified master")
		queued.expect("exec", "-EXECABORT Transaction discarded because of: "+errs.ReadOnly)
		for _, c := range []*client{c, f} {
			c.send("set k v", "get k", "psync ? -1", "ping")
			c.expectReplies(readOnly, loading, loading, "+PONG")
		}
		redistest.Eventually(t, "INFO to say why the link is down", func() bool { return c.info("migration")["migration_error"] != "" })
		got := c.info("all")
		if got["migration_stage"] != "waiting" || got["migration_link"] != "down" || got["loading"] != "1" || got["role"] != "master" {
			t.Errorf("INFO: %v", got)
		}
		n.finishLoad()
		c.expect("debug populate 2", readOnly)
		got = f.info("migration")
		if addr, ok := got["migration_leader"]; !ok || addr != n.cluster.m.ClientAddr("n1") {
			t.Errorf("INFO on a follower does not name the leader: %v", got)
		}
		if got["migration_stage"] != "streaming" || got["migration_link"] != "elsewhere" || got["migration_offset"] != "100" {
			t.Errorf("INFO on a follower: %v", got)
		}
		f.send("dbsize", "incr n", "replicaof no one", "incr n", "slaveof NO ONE")
		f.expectReplies(":0", readOnly, "+OK", ":1", "+OK")
	})
}

// TestSourceThatReplicatesTheCluster: if each followed the other, the first step of the load would delete the data of both.
func TestSourceThatReplicatesTheCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		id, _ := n.dial().fullResync()
		source := fakeAddress(t, func(conn net.Conn) {
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				switch lines.Text() {
				case "INFO", "REPLCONF":
					_, _ = io.WriteString(conn, "+OK\r\n")
				case "PSYNC":
					_, _ = io.WriteString(conn, "+FULLRESYNC "+id+" 0\r\n$1\r\nx")
				}
			}
		})
		c.expect("replicaof "+source, "+OK")
		redistest.Eventually(t, "the migration to stop", func() bool { return n.cluster.m.Source().Stopped != "" })
		if got := c.info("migration")["migration_error"]; !strings.Contains(got, "is a replica of this cluster") {
			t.Errorf("the migration has stopped because of %q", got)
		}
	})
}

// TestFailoverAtFollower: the source gets an error only if the cluster has refused, because it then accepts writes again.
func TestFailoverAtFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		c, source := n.dial(), f.dial()
		f.dial().expect("config set repl-diskless-sync-delay 3600", "+OK") // a cut-over does not wait for other replicas
		c.expect("replicaof "+deadAddress(t), "+OK")
		n.finishLoad()
		if got := source.do("psync " + sourceID + " 102 failover"); !strings.Contains(got, "would lose writes") {
			t.Fatalf("PSYNC FAILOVER with a write that the cluster lacks: %s", got)
		}
		c.expect("set k v", "-"+errs.ReadOnly)

		n.cluster.hideOutcomes()
		source.send(fmt.Sprintf("psync %s 101 failover", sourceID))
		redistest.Eventually(t, "the cut-over", func() bool { return !n.cluster.m.Source().Following() })
		n.cluster.failProposals(nil)
		if got := source.syncLine(); !strings.HasPrefix(got, "+FULLRESYNC") {
			t.Fatalf("PSYNC FAILOVER: %s", got)
		}
		source.readRDB()
		c.expect("set k v", "+OK")
	})
}

// TestSourceLeavesBeforeCutOver: a source that has given up its FAILOVER accepts writes again, so the cluster must go on following it.
func TestSourceLeavesBeforeCutOver(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "600000")
		c, source := n.dial(), n.dial()
		c.expect("replicaof "+deadAddress(t), "+OK")
		n.finishLoad()
		n.cluster.failProposals(&clusterError{queueFull: true})
		source.send(fmt.Sprintf("psync %s 101 failover", sourceID))
		source.closeWrite()
		source.expectClosed()
		n.cluster.failProposals(nil)
		c.expect("set k v", "-"+errs.ReadOnly)
	})
}
