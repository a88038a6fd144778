package interop

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// A steadyWriter sends 5,000 writes per second to a server, until one is refused. Every fifth one increments the key "count".
type steadyWriter struct {
	began  time.Time
	writes atomic.Int64 // writes that the server has acknowledged
	counts atomic.Int64 // the last value of "count" that it has acknowledged
	last   atomic.Int64 // ns from began to the last acknowledgement
	ended  chan error
}

func writeSteadily(t *harness.T, p *harness.Node) *steadyWriter {
	c, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Time{})
	w := &steadyWriter{began: time.Now(), ended: make(chan error, 1)}
	go func() {
		var err error
		for err == nil {
			time.Sleep(2 * time.Millisecond)
			err = w.send(c, int64(time.Since(w.began)/(time.Second/5000)))
		}
		w.ended <- err
	}()
	return w
}

// send sends the writes up to number end in a pipeline.
func (w *steadyWriter) send(c *client.Conn, end int64) error {
	forms := []string{"INCR count", "SET string:%d %d EX 100000", "RPUSH list:%d %d", "HINCRBY hash:%d f %d", "XADD stream:%d * f %d"}
	var pipeline strings.Builder
	first := w.writes.Load()
	for n := first; n < end; n++ {
		line := forms[n%5]
		if n%5 != 0 {
			line = fmt.Sprintf(line, n%101, n)
		}
		pipeline.WriteString(line + "\r\n")
	}
	if _, err := io.WriteString(c, pipeline.String()); err != nil {
		return err
	}
	for n := first; n < end; n++ {
		answer, err := c.Receive()
		if err != nil {
			return err
		}
		if n%5 == 0 {
			w.counts.Store(answer.(int64))
		}
		w.last.Store(int64(time.Since(w.began)))
		w.writes.Add(1)
	}
	return nil
}

// awaitMore waits until the old server has accepted n more writes, and a node has received them.
func (w *steadyWriter) awaitMore(t *harness.T, n int64, node *harness.Node) {
	t.Helper()
	want := w.counts.Load() + n/5
	redistest.Eventually(t, fmt.Sprintf("the count %d at %s", want, node.Name), func() error {
		answer, err := node.Ask("GET", "count")
		if got, _ := strconv.ParseInt(fmt.Sprint(answer), 10, 64); err == nil && (got < want || got < w.counts.Load()-200) {
			err = fmt.Errorf("it has %d, and the old server %d", got, w.counts.Load())
		}
		return err
	})
}

// firstWrite sends a write to a node again and again, and returns when it was accepted.
func firstWrite(t *harness.T, c *client.Conn) time.Time {
	t.Helper()
	for end := time.Now().Add(redistest.Timeout); time.Now().Before(end); time.Sleep(time.Millisecond) {
		_, err := c.Do("SET", "first", "write")
		if err == nil {
			return time.Now()
		}
		if !strings.HasPrefix(err.Error(), "READONLY") {
			t.Fatalf("a write during the cut-over: %v", err)
		}
	}
	t.Fatal("the cluster does not accept writes after the FAILOVER")
	return time.Time{}
}

// TestInteropMigration migrates from a redis-server under 5,000 writes per second. The cluster's leader is killed in the middle.
func TestInteropMigration(t *testing.T) { harness.Processes(t, testInteropMigration) }

func testInteropMigration(t *harness.T) {
	requireInterop(t)
	old := t.StartRedis("--repl-backlog-size", "64mb", "--enable-protected-configs", "yes")
	old.Must("DEBUG", "POPULATE", "1000", "old", "1000")
	old.Must("FUNCTION", "LOAD", mixedLibrary)
	// Without its directory the old server cannot receive a snapshot. So it keeps its own data until the test has compared them.
	if err := os.Remove(old.Dir()); err != nil {
		t.Fatal(err)
	}
	nodes := startPatientCluster(t)
	w := writeSteadily(t, old)
	first := harness.Leader(t, nodes)
	other := nodes[(first+1)%3]
	other.Must("REPLICAOF", "127.0.0.1", old.Port())
	w.awaitMore(t, 10_000, other)

	fullSyncs, err := old.InfoField("sync_full")
	if err != nil {
		t.Fatal(err)
	}
	first = harness.Leader(t, nodes)
	other = nodes[(first+1)%3]
	nodes[first].Kill()
	w.awaitMore(t, 10_000, other)
	nodes[first].Start().Ready()
	w.awaitMore(t, 5000, nodes[first])
	old.AwaitInfo("sync_full", fullSyncs)

	c, err := other.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	target := awaitLinkAt(t, old, nodes)
	old.Must("FAILOVER", "TO", "127.0.0.1", target.Port())
	accepted := firstWrite(t, c)
	other.Must("DEL", "first")
	sameData(t, old.Addr, target.Addr)

	old.AwaitInfo("master_link_status", "down")
	old.Must("CONFIG", "SET", "dir", t.TempDir())
	if err := <-w.ended; !strings.HasPrefix(err.Error(), "READONLY") {
		t.Errorf("the old server has answered a write with %v", err)
	}
	last := time.Duration(w.last.Load())
	gap := accepted.Sub(w.began) - last
	t.Logf("%d writes in %v, %.0f a second; %v from the old server's last write to the cluster's first",
		w.writes.Load(), last.Round(time.Millisecond), float64(w.writes.Load())/last.Seconds(), gap.Round(100*time.Microsecond))
	if got := other.Must("GET", "count"); got != fmt.Sprint(w.counts.Load()) || redistest.TooSlow(gap, time.Second) {
		t.Errorf("the count is %v after a pause of %v, want %d after less than a second", got, gap, w.counts.Load())
	}

	old.AwaitInfo("master_link_status", "up")
	other.Must("SET", "the way", "back")
	sameData(t, old.Addr, target.Addr)
	harness.Agree(t, nodes)
}

// awaitLinkAt returns the node that is the replica of the old server, when there is only one.
func awaitLinkAt(t *harness.T, old *harness.Node, nodes []*harness.Node) (node *harness.Node) {
	t.Helper()
	redistest.Eventually(t, "one replica at the old server", func() error {
		info, err := old.Ask("INFO", "replication")
		for _, node = range nodes {
			if strings.Contains(fmt.Sprint(info), "connected_slaves:1\r\nslave0:ip=127.0.0.1,port="+node.Port()+",state=online") {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("it reports %v", info))
	})
	return node
}

// TestInteropMigrationOfAllCommands: the cluster must interpret a stream in the same way as a Redis replica. The source writes its snapshot
// to disk, and demands a user that may do nothing else.
func TestInteropMigrationOfAllCommands(t *testing.T) {
	harness.Loopback(t, testInteropMigrationOfAllCommands)
}

func testInteropMigrationOfAllCommands(t *harness.T) {
	requireInterop(t)
	old := t.StartRedis("--repl-diskless-sync", "no")
	old.Must("ACL", "SETUSER", "mover", "on", ">secret", "+psync", "+replconf", "+ping")
	old.Must("SET", "large", strings.Repeat("x", 100_000))
	witness := t.StartRedis("--replicaof", "127.0.0.1", old.Port())
	node := t.StartCluster(1, "--enable-debug-command", "yes")[0]
	node.Must("CONFIG", "SET", "masteruser", "mover", "masterauth", "wrong")
	node.Must("REPLICAOF", "127.0.0.1", old.Port())
	redistest.Eventually(t, "INFO to show the refusal", func() error {
		if text, err := node.InfoField("migration_error"); !strings.Contains(text, "WRONGPASS") {
			return errors.Join(err, errors.New("it shows "+text))
		}
		return nil
	})
	node.Kill()
	node.Start().Ready()
	if _, err := node.Ask("GET", "large"); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
		t.Errorf("a read before the load: %v", err)
	}
	node.Must("CONFIG", "SET", "masterauth", "secret")
	node.AwaitInfo("migration_stage", "streaming")
	witness.AwaitInfo("master_link_status", "up")

	stop := mixedLoad(t, old.Addr, old.Addr, old.Addr)
	for want := 500; want <= 5000; want += 500 { // in steps, because a busy machine needs more than one timeout for all
		redistest.Eventually(t, fmt.Sprint(want, " commands"), func() error {
			text, err := old.InfoField("total_commands_processed")
			if n, _ := strconv.Atoi(text); err == nil && n < want {
				err = errors.New("there are " + text)
			}
			return err
		})
	}
	stop()
	old.Must("SET", "last", "write")
	node.AwaitInfo("migration_error", "")
	sameData(t, witness.Addr, node.Addr)
}

// TestInteropMigrationOfHugeValue: a value of 200 MB must not cost the leader its leadership, because the load would start over again and
// again.
func TestInteropMigrationOfHugeValue(t *testing.T) {
	harness.Processes(t, testInteropMigrationOfHugeValue)
}

func testInteropMigrationOfHugeValue(t *harness.T) {
	requireInterop(t)
	redistest.SkipUnlessTimed(t) // it needs gigabytes of memory, and an idle machine
	old := t.StartRedis("--rdbcompression", "no")
	old.Must("SETRANGE", "huge", "200000000", "x")
	nodes := t.StartCluster(3)
	nodes[0].Must("REPLICAOF", "127.0.0.1", old.Port())
	nodes[0].AwaitInfo("migration_stage", "streaming")
	if got := nodes[0].Must("STRLEN", "huge"); got != int64(200000001) {
		t.Errorf("the value has %v bytes", got)
	}
	old.AwaitInfo("sync_full", "1")
}
