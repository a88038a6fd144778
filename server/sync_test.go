package server

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// startMaster starts a node whose replicas get their snapshots at once, and no PING.
func startMaster(t testing.TB, settings ...string) (*node, *client) {
	n := start(t, append([]string{"dir", t.TempDir(), "repl-diskless-sync-delay", "0"}, settings...)...)
	c := n.dial()
	c.expect("config set repl-ping-replica-period 3600", "+OK")
	return n, c
}

// syncLine reads a line of the answer to SYNC or PSYNC. It skips the newlines that keep the connection alive.
func (c *client) syncLine() string {
	c.t.Helper()
	for {
		line, err := c.in.ReadString('\n')
		if err != nil {
			c.t.Fatalf("reading the answer to SYNC: %v", err)
		}
		if line != "\n" {
			return strings.TrimSuffix(line, "\r\n")
		}
	}
}

// readRDB reads the snapshot that follows SYNC, or the reply to PSYNC.
func (c *client) readRDB() string {
	c.t.Helper()
	line := c.syncLine()
	size, err := strconv.Atoi(strings.TrimPrefix(line, "$"))
	if err != nil {
		c.t.Fatalf("got %q, want the length of a snapshot", line)
	}
	rdb := make([]byte, size)
	if _, err := io.ReadFull(c.in, rdb); err != nil || !bytes.HasPrefix(rdb, []byte("REDIS00")) {
		c.t.Fatalf("the snapshot is %.20q, error %v", rdb, err)
	}
	return string(rdb)
}

// fullResync makes the client a replica, and returns the id and the offset of its snapshot.
func (c *client) fullResync() (id string, offset int) {
	c.t.Helper()
	c.send("psync ? -1")
	line := c.syncLine()
	if _, err := fmt.Sscanf(line, "+FULLRESYNC %s %d", &id, &offset); err != nil || len(id) != 40 {
		c.t.Fatalf("PSYNC: %q", line)
	}
	c.readRDB()
	return id, offset
}

// expectStream reads commands of the replication stream, and compares them in any case.
func (c *client) expectStream(want ...string) {
	c.t.Helper()
	for _, w := range want {
		if got := c.read(); !strings.EqualFold(got, "["+w+"]") {
			c.t.Fatalf("the stream has %s, want [%s]", got, w)
		}
	}
}

// TestSync: each client of SYNC must get the data, SELECT, and the writes that follow, without anything else.
func TestSync(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		c.expect("select 9", "+OK")
		c.expect("set before 1", "+OK")
		for range 2 {
			r := n.dial()
			r.do("hello 3")
			r.expect("subscribe channel", ">[subscribe channel :1]")
			r.send("sync")
			if !strings.Contains(r.readRDB(), "before") {
				t.Error("the snapshot lacks a key")
			}
			r.send("replconf ack 5", "replconf getack *", "sync", "psync ? -1", "monitor")
			c.expect("set k v", "+OK")
			c.expect("publish channel m", ":0")
			c.expect("del k", ":1")
			r.expectStream("select 9", "set k v", "publish channel m", "del k")
		}
	})
}

// pacedExport is a cluster that records what is written to the paced writers of BetweenSnapshots.
type pacedExport struct {
	*testCluster
	paced bytes.Buffer
}

func (c *pacedExport) BetweenSnapshots(ctx context.Context, group int, f func(func(io.Writer) io.Writer) error) error {
	return c.testCluster.BetweenSnapshots(ctx, group, func(paced func(io.Writer) io.Writer) error {
		return f(func(w io.Writer) io.Writer { return io.MultiWriter(paced(w), &c.paced) })
	})
}

// TestExportIsPaced: the snapshot for a replica must go through the cluster's writer, which pauses while clients write.
func TestExportIsPaced(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, _ := startMaster(t)
		export := &pacedExport{testCluster: n.cluster}
		setCluster(n.srv, export)
		r := n.dial()
		r.send("sync")
		rdb := r.readRDB()
		synctest.Wait()
		if paced := export.paced.String(); paced != rdb {
			t.Errorf("%d of the snapshot's %d bytes were paced", len(paced), len(rdb))
		}
	})
}

// TestPsyncAtAnotherNode: a replica must be able to continue at a node that has never had a replica. That node catches up first.
func TestPsyncAtAnotherNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		other := n.follower()
		r := n.dial()
		id, offset := r.fullResync()
		c.expect("set a 1", "+OK")
		r.expectStream("select 0", "set a 1")
		offset += len(request("select", "0") + request("set", "a", "1"))
		c.expect("set b 2", "+OK")
		r = other.dial()
		r.expect("replconf capa eof capa psync2", "+OK")
		waits := other.cluster.recordWaits()
		r.expect(fmt.Sprintf("psync %s %d", id, offset+1), "+CONTINUE "+id)
		if got := waits(); !strings.Contains(strings.Join(got, ","), "WaitLinearizable") {
			t.Errorf("the node has answered PSYNC after %q", got)
		}
		c.expect("set c 3", "+OK")
		r.expectStream("set b 2", "set c 3")

		other.cluster.changeStatus(func(s *Status) { s.ClusterID = "recovered" })
		other.dial().expect("config set repl-diskless-sync no repl-diskless-sync-delay 3600", "+OK")
		r = other.dial()
		r.send(fmt.Sprintf("psync %s %d", id, offset+1))
		if line := r.syncLine(); !strings.HasPrefix(line, "+FULLRESYNC") || strings.Contains(line, id) {
			t.Errorf("PSYNC in a cluster with a new id: %s", line)
		}
		if f := other.dial().info("stats"); f["sync_full"] != "1" || f["sync_partial_ok"] != "1" || f["sync_partial_err"] != "1" {
			t.Errorf("INFO stats: %v", f)
		}
	})
}

func TestInfoOfRedisReplicas(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		n.cluster.setMembers(Member{ID: "n2", Known: true, Applied: 1000, Last: 1000})
		r := n.dial()
		r.expect("replconf listening-port 7777 ip-address replica.example version 8.0.1", "+OK")
		id, _ := r.fullResync()
		c.expect("set a 1", "+OK")
		r.expectStream("select 0", "set a 1")
		end := strconv.Itoa(len(request("select", "0") + request("set", "a", "1")))
		c.expect("client pause 100000 write", "+OK")
		r.send("replconf ack 23 fack 0")
		redistest.Eventually(t, "the acknowledgement", func() bool {
			return strings.HasPrefix(c.info("replication")["slave1"], "ip=replica.example,port=7777,state=online,offset=23,lag=")
		})
		f := c.info("all")
		for name, want := range map[string]string{"connected_slaves": "1", "connected_redis_replicas": "1", "connected_clients": "1",
			"master_replid":      id,
			"master_repl_offset": end, "repl_backlog_first_byte_offset": "1", "repl_backlog_histlen": end, "mem_replication_backlog": end,
			"slave0": "ip=?,port=0,state=online,offset=" + end + ",lag=0", "sync_snapshots": "1"} {
			if f[name] != want {
				t.Errorf("field %s is %s, want %s", name, f[name], want)
			}
		}
		if f["total_net_repl_output_bytes"] == "0" {
			t.Error("total_net_repl_output_bytes is 0")
		}
		c.expect("role", "[master :"+end+" [[? 0 "+end+"] [replica.example 7777 23]]]")
		c.expect("wait 2 1", ":1")
		if list := c.do("client list type replica"); strings.Count(list, "\n") != 1 || !strings.Contains(list, " flags=S ") {
			t.Errorf("CLIENT LIST TYPE replica: %s", list)
		}
		c.expect("client kill type master", ":0")
		c.expect("client kill type normal", ":0")
		c.expect("client kill type replica", ":1")
		r.expectClosed()
		redistest.Eventually(t, "the replica to be gone", func() bool { return c.info("replication")["connected_redis_replicas"] == "0" })
	})
}

// TestSnapshotOnly: a backup must not switch the stream on, and must contain only what was asked for.
func TestSnapshotOnly(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		c.expect("set the-key 1", "+OK")
		c.expect(`function load "#!lua name=thelibrary\nredis.register_function('f', function() end)"`, "thelibrary")
		for options, want := range map[string][2]bool{"": {true, true}, "rdb-filter-only functions": {false, true}, "rdb-filter-only ''": {}} {
			r := n.dial()
			r.expect("replconf rdb-only 1 "+options, "+OK")
			r.send("sync")
			rdb := r.readRDB()
			if got := [2]bool{strings.Contains(rdb, "the-key"), strings.Contains(rdb, "thelibrary")}; got != want {
				t.Errorf("with %q the snapshot has the key and the library: %v, want %v", options, got, want)
			}
			r.expectClosed()
		}
		if at := n.cluster.m.Replication(); at.ID != "" {
			t.Errorf("the stream is on, at %v", at)
		}
	})
}

func TestSyncErrors(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		for _, line := range [][2]string{
			{"psync ? x", errs.NotInteger},
			{"psync ? -1 failover", errs.FailoverToMaster},
			{"replconf capa", errs.Syntax},
			{"replconf nosuch 1", "ERR Unrecognized REPLCONF option: nosuch"},
			{"replconf listening-port x", errs.NotInteger},
			{"replconf rdb-only 2", errs.ZeroOrOne},
			{"replconf rdb-filter-only keys", "ERR Unsupported rdb-filter-only option: keys"},
			{`replconf rdb-filter-only '"'`, errs.FilterValues},
			{`replconf ip-address "a\r\nrole:slave"`, errs.Syntax},
			{"replconf ip-address " + strings.Repeat("a", 256), "ERR REPLCONF ip-address provided by replica instance is too long: 256 bytes"},
		} {
			c.expect(line[0], "-"+line[1])
		}
		c.send("replconf ack 1", "multi", "replconf ack 1", "exec", "multi", "sync", "discard")
		c.expectReplies("+OK", "+QUEUED", "[+OK]", "+OK", "-"+errs.InsideMulti, "+OK")
		c.expect("acl setuser app on nopass +@all -@admin ~*", "+OK")
		app := n.dial()
		app.expect("auth app x", "+OK")
		if got := app.do("psync ? -1"); !strings.HasPrefix(got, "-NOPERM") {
			t.Errorf("PSYNC without the right: %s", got)
		}

		old := startAtLevel(t, config.New(), fsm.LevelFailover)
		old.srv.Attach(old.cluster)
		old.srv.Ready()
		old.dial().expect("psync ? -1", "-"+errs.SyncLevel)
	})
}

// TestSyncWithoutCluster: a node that cannot catch up must disconnect its replicas, and refuse them with the one error after which a
// Redis server keeps its offset.
func TestSyncWithoutCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		r := n.dial()
		r.fullResync()
		c.expect("config set request-timeout 50", "+OK")
		n.cluster.failReads(&clusterError{})
		r.expectClosed()
		starting := startLoading(t, "request-timeout", "1")
		starting.srv.Attach(starting.cluster)
		for _, c := range []*client{c, starting.dial()} {
			if got := c.do("psync ? -1"); !strings.HasPrefix(got, "-NOMASTERLINK ") {
				t.Errorf("PSYNC: %s", got)
			}
		}
	})
}

// TestReplicaGetsNoReply: a reply would damage the stream, so the replica is disconnected instead. It must not change data.
func TestReplicaGetsNoReply(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		for _, input := range []string{"ping\r\n", "set k v\r\n", "*x\r\n"} {
			r := n.dial()
			r.fullResync()
			_, _ = io.WriteString(r.conn, input)
			r.expectClosed()
		}
		c.expect("exists k", ":0")
	})
}

// TestReplicaAfterSnapshot: a node that was sent a snapshot lacks a part of the stream.
func TestReplicaAfterSnapshot(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		other := n.follower()
		id, offset := n.dial().fullResync()
		psync := fmt.Sprintf("psync %s %d", id, offset+1)
		r := other.dial()
		r.expect(psync, "+CONTINUE")
		other.cluster.applier.set(func(a *testApplier) { a.discards = true })
		c.expect("set missed 1", "+OK")
		if err := other.cluster.m.Restore(strings.NewReader(n.image())); err != nil {
			t.Fatal(err)
		}
		r.expectClosed()
		if f := other.dial().info("replication"); f["master_repl_offset"] != c.info("replication")["master_repl_offset"] ||
			f["repl_backlog_histlen"] != "0" {
			t.Errorf("INFO replication after the snapshot: %v", f)
		}
	})
}

func TestPingAndLimitsOfReplicas(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, c := startMaster(t)
		r := n.dial()
		r.fullResync()
		c.expect("config set repl-ping-replica-period 1", "+OK")
		r.expectStream("ping")
		c.expect("config set repl-backlog-size 1 client-output-buffer-limit 'replica 1000 0 0'", "+OK")
		c.expect("set k "+strings.Repeat("x", 1000), "+OK")
		if rest, err := io.ReadAll(r.in); err != nil || bytes.Contains(rest, []byte("xxx")) {
			t.Errorf("above the limit the replica got %.50q, and error %v", rest, err)
		}
	})
}

func TestSyncOverTLS(t *testing.T) {
	t.Parallel()
	n := startTLS(t, "tls-auth-clients", "no", "dir", t.TempDir(), "repl-diskless-sync-delay", "0")
	c, r := n.dialTLS(n.config()), n.dialTLS(n.config())
	c.expect("config set repl-ping-replica-period 3600", "+OK")
	r.fullResync()
	large := strings.Repeat("x", 4<<20) // more than the socket takes at once
	c.expect("set k "+large, "+OK")
	r.send("replconf ack 7")
	redistest.Eventually(t, "the acknowledgement", func() bool { return strings.Contains(c.info("replication")["slave0"], "offset=7,") })
	r.expectStream("select 0", "set k "+large)
}
