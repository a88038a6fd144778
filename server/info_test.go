package server

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// info returns the fields of the given sections of INFO.
func (c *client) info(sections string) map[string]string {
	c.t.Helper()
	fields := map[string]string{}
	for line := range strings.SplitSeq(c.do(strings.TrimSpace("info "+sections)), "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

func TestInfoSections(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		titles := func(line string) string {
			return strings.Join(regexp.MustCompile(`(?m)^# (\w+)`).FindAllString(c.do(line), -1), " ")
		}
		const usual = "# Server # Clients # Memory # Persistence # Stats # Replication # CPU # Modules # Errorstats # Cluster # Keyspace # Migration # Raft"
		const all = "# Server # Clients # Memory # Persistence # Stats # Replication # CPU # Modules # Search # Commandstats # Errorstats # Latencystats # Cluster # Keyspace # Migration # Raft # Events"
		for line, want := range map[string]string{
			"info":                             usual,
			"info default":                     usual,
			"info all":                         all,
			"info everything":                  all,
			"info SERVER":                      "# Server",
			"info cpu server":                  "# Server # CPU",
			"info default commandstats server": strings.Replace(usual, "# Errorstats", "# Commandstats # Errorstats", 1),
			"info nosuch":                      "",
		} {
			if got := titles(line); got != want {
				t.Errorf("%s returned the sections %s, want %s", line, got, want)
			}
		}
		if got := c.do("info cpu"); !strings.HasPrefix(got, "# CPU\r\nused_cpu_sys:") || !strings.HasSuffix(got, "\r\n") {
			t.Errorf("INFO CPU returned %q", got)
		}
	})
}

func TestInfoFields(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.send("set a 1", "set b 2 px 100000", "get a", "get nosuch", "nosuch", "incr x y", "hset a f v", "select 5", "set z 1")
		for range 9 {
			c.read()
		}
		f := c.info("all")
		for name, want := range map[string]string{
			"redis_version": "7.0.15", "redraft_version": "1.2.3", "role": "master", "connected_slaves": "0", "loading": "0",
			"keyspace_hits": "1", "keyspace_misses": "1", "connected_clients": "1", "aof_enabled": "1",
			"db5": "keys=1,expires=0,avg_ttl=0", "errorstat_ERR": "count=2", "errorstat_WRONGTYPE": "count=1",
			"raft_node_id": "n1", "raft_state": "leader", "raft_joined": "1", "raft_applied_index": fmt.Sprint(n.applied()),
			"master_replid": (n.cluster.ClusterID() + strings.Repeat("0", 40))[:40], "run_id": strings.Repeat("a", 40), "rdb_bgsave_in_progress": "0",
			"total_error_replies": "3", "tcp_port": n.addr[strings.LastIndex(n.addr, ":")+1:],
		} {
			if f[name] != want {
				t.Errorf("field %s is %s, want %s", name, f[name], want)
			}
		}
		for name, want := range map[string]string{
			"db0": `^keys=2,expires=1,avg_ttl=\d+$`, "used_memory_human": `^[\d.]+[BKMG]$`, "used_memory": `^[1-9]\d+$`, "used_memory_rss": `^[1-9]\d+$`,
			"cmdstat_set": `^calls=3,usec=\d+,usec_per_call=[\d.]+,rejected_calls=0,failed_calls=0$`, "cmdstat_incr": `rejected_calls=1,failed_calls=0$`,
			"cmdstat_hset": `rejected_calls=0,failed_calls=1$`, "total_commands_processed": `^7$`, "used_cpu_user": `^\d+\.\d{6}$`,
			"rdb_last_save_time": `^\d+$`,
		} {
			if !regexp.MustCompile(want).MatchString(f[name]) {
				t.Errorf("field %s is %s, want a match of %s", name, f[name], want)
			}
		}
		c.expect("config resetstat", "+OK")
		f = c.info("all")
		if f["keyspace_hits"] != "0" || f["total_commands_processed"] != "1" || f["cmdstat_set"] != "" || f["errorstat_ERR"] != "" {
			t.Errorf("fields after CONFIG RESETSTAT: %v", f)
		}
		redistest.Eventually(t, "instantaneous_ops_per_sec to change", func() bool {
			for range 100 {
				c.do("ping")
			}
			return c.info("stats")["instantaneous_ops_per_sec"] != "0"
		})
	})
}

func TestInfoOfReplication(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.cluster.applyItems(fsm.SetNode("n1", "10.0.0.1:7001"), fsm.SetNode("n2", "10.0.0.2:7002"))
		n.cluster.changeStatus(func(s *Status) { s.Applied = 2 })
		n.cluster.setMembers(Member{ID: "n1", Voter: true, Leader: true}, Member{ID: "n2", Voter: true, Known: true, Applied: 2, Last: 2, Contact: 1500 * time.Millisecond},
			Member{ID: "n3", Addr: "10.0.0.3:17003"}, Member{ID: "n4", Known: true, Contact: 5 * time.Second})
		c := n.dial()
		f := c.info("replication")
		if f["role"] != "master" || f["connected_slaves"] != "1" || f["slave0"] != "ip=10.0.0.2,port=7002,state=online,offset=2,lag=1" ||
			f["slave1"] != "" {
			t.Errorf("INFO replication of a leader: %v", f)
		}
		n.cluster.changeStatus(func(s *Status) { s.FirstIndex = 4 })
		if f := c.info("replication"); !strings.Contains(f["slave0"], "state=send_bulk") || f["connected_slaves"] != "0" {
			t.Errorf("a replica that needs a snapshot: %v", f)
		}
		c.expect("role", "[master :2 [[10.0.0.2 7002 2]]]")
		c.expect("wait 1 0", ":2")
		c.expect("wait 3 10", ":2")
		n.cluster.follows.Store(true)
		n.cluster.changeStatus(func(s *Status) { s.State, s.NodeID = "follower", "n2" })
		f = c.info("replication")
		if f["role"] != "slave" || f["master_host"] != "10.0.0.1" || f["master_port"] != "7001" || f["master_link_status"] != "up" {
			t.Errorf("INFO replication of a follower: %v", f)
		}
		c.expect("role", "[slave 10.0.0.1 :7001 connected :2]")
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "" })
		f = c.info("replication")
		if f["master_link_status"] != "down" || f["master_last_io_seconds_ago"] != "-1" {
			t.Errorf("INFO replication of a follower without a leader: %v", f)
		}
		n.cluster.follows.Store(false)
		n.cluster.changeStatus(func(s *Status) { s.Joined = false })
		f = c.info("replication")
		if f["role"] != "slave" || f["master_link_status"] != "down" {
			t.Errorf("INFO replication of a node that has not joined: %v", f)
		}
	})
}

func TestRaftCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.cluster.setMembers(Member{ID: "n1", Addr: "127.0.0.1:17001", Voter: true, Leader: true, Known: true, Last: 5, Applied: 4})
		changes := n.interceptMemberChanges()
		c := n.dial()
		for _, line := range []string{"raft add n2 10.0.0.2:17002", "raft remove n2", "raft promote n2", "raft demote n2", "raft transfer", "raft transfer n3"} {
			c.expect(line, "+OK")
		}
		want := "add n2 10.0.0.2:17002,remove n2,promote n2,demote n2,transfer ,transfer n3"
		got := changes.take()
		if got != want {
			t.Errorf("the calls of the cluster are %s, want %s", got, want)
		}
		for i, line := range []string{"raft snapshot", "save"} {
			c.expect("set k v", "+OK")
			c.expect(line, "+OK")
			if s := n.cluster.Status(0); s.Snapshots != uint64(i+1) || s.SnapshotIndex != n.applied() {
				t.Errorf("after %s the node has taken %d snapshots, the last at entry %d of %d", line, s.Snapshots, s.SnapshotIndex, n.applied())
			}
		}
		c.expect("bgsave", "+Background saving started")
		redistest.Eventually(t, "the snapshot to complete", func() bool { return c.info("persistence")["rdb_bgsave_in_progress"] == "0" })
		c.expect("raft members", "[[id n1 addr 127.0.0.1:17001 client_addr  voter :1 leader :1 last_index :5 applied :4 heard_ms_ago :0 down :0 lag :0]]")
		want = "node_id n1 cluster_id " + n.cluster.ClusterID() + " joined 1 state leader"
		got = c.do("raft status")
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want a reply that contains %q", got, want)
		}
		one, two := c.do("raft digest"), c.info("raft")
		if !strings.Contains(one, two["raft_digest"]) || len(two["raft_digest"]) != 40 {
			t.Errorf("RAFT DIGEST returned %s, but INFO shows %s", one, two["raft_digest"])
		}
		changes.fail(&clusterError{})
		c.expect("config set request-timeout 10", "+OK")
		c.expect("raft remove n2", "-"+errs.NotLead)
		if help := c.do("raft help"); !strings.Contains(help, "CONSISTENCY") {
			t.Errorf("got %q, want a reply that contains %q", help, "CONSISTENCY")
		}
	})
}

// TestRaftCommandsWithAddresses: a member can be named by its address for clients or for other nodes, unless two members have it.
func TestRaftCommandsWithAddresses(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.cluster.setMembers(Member{ID: "n1", Addr: "a:17001", Leader: true}, Member{ID: "n2", Addr: "b:17002"}, Member{ID: "n3", Addr: "c:17003"})
		changes := n.interceptMemberChanges()
		setAddr := func(id, addr string) { n.cluster.applyItems(fsm.SetNode(id, addr)) }
		setAddr("n1", "a:7001")
		setAddr("n2", "b:7002")
		c := n.dial()
		for _, line := range []string{"raft remove b:7002", "raft promote b:17002", "raft demote c:17003", "raft transfer b:7002"} {
			c.expect(line, "+OK")
		}
		c.expect("raft remove b:7003", "-"+errs.NoSuchMember+"a:7001, b:7002, c:17003")
		setAddr("n3", "b:7002")
		c.expect("raft remove b:7002", "-"+errs.SeveralMembers+"n2, n3")
		got, want := changes.take(), "remove n2,promote n2,demote n3,transfer n2"
		if got != want {
			t.Errorf("the calls of the cluster are %s, want %s", got, want)
		}
	})
}

// TestInfoOfSnapshots: INFO and LASTSAVE must describe all snapshots of the cluster, not only those that a client has requested.
func TestInfoOfSnapshots(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		check := func(want map[string]string) {
			t.Helper()
			f := c.info("persistence raft")
			for name, value := range want {
				if f[name] != value {
					t.Errorf("field %s is %s, want %s", name, f[name], value)
				}
			}
		}
		setCluster(n.srv, knownDisk{n.cluster})
		check(map[string]string{"rdb_last_bgsave_time_sec": "-1", "rdb_bgsave_in_progress": "0", "rdb_current_bgsave_time_sec": "-1",
			"rdb_last_bgsave_status": "ok", "rdb_saves": "0", "raft_log_bytes": "4711", "aof_current_size": "4711"})
		n.cluster.changeStatus(func(s *Status) {
			s.SnapshotTook = 3 * time.Second
			s.Snapshots = 2
			s.LastSnapshot = time.Unix(1700000000, 0)
			s.SnapshotBegan, s.SnapshotFailed = time.Now().Add(-7*time.Second), true
			s.SnapshotBytes, s.SinceEntries, s.SinceBytes = 12, 34, 56
		})
		check(map[string]string{"rdb_last_bgsave_time_sec": "3", "rdb_bgsave_in_progress": "1", "rdb_current_bgsave_time_sec": "7",
			"rdb_last_bgsave_status": "err", "rdb_saves": "2", "rdb_last_save_time": "1700000000", "raft_snapshot_bytes": "12",
			"raft_since_snapshot_entries": "34", "raft_since_snapshot_bytes": "56"})
		c.expect("lastsave", ":1700000000")
		c.expect("bgsave", "-"+errs.Snapshot)
	})
}

func TestSavePoints(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "save", "1 3")
		c := n.dial()
		n.cluster.changeStatus(func(s *Status) { s.LastSnapshot = time.Now().Add(-time.Hour) })
		time.Sleep(time.Second) // the server checks its save points
		c.send("set a 1", "set b 1", "set c 1")
		for range 3 {
			c.read()
		}
		time.Sleep(time.Second) // the server checks its save points
		redistest.Eventually(t, "a snapshot", func() bool { return n.cluster.Status(0).Snapshots > 0 })
	})
}

// TestRemovedNode: a node that was removed from the cluster refuses commands on data at every level, disconnects its clients, and is
// not ready. It still answers PING and INFO.
func TestRemovedNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		waits, c := n.dial(), n.dial()
		c.expect("set a 1", "+OK")
		c.expect("raft ready", "+OK")
		waits.send("subscribe news")
		waits.read()
		n.cluster.removed.Store(true)
		redistest.Eventually(t, "the server to notice the removal", func() bool { return c.do("get a") != "1" })
		for _, line := range []string{"get a", "set a 2", "publish news x", "subscribe news", "raft ready", "eval_ro 'return 1' 0"} {
			c.expect(line, "-"+errs.Removed)
		}
		c.expect("ping", "+PONG")
		waits.expectClosed()
		c = n.dial()
		c.expect("raft consistency stale", "+OK")
		c.expect("get a", "-"+errs.Removed)
		time.Sleep(1100 * time.Millisecond)
		c.expect("ping", "+PONG") // clients are disconnected only once
		n.cluster.removed.Store(false)
		redistest.Eventually(t, "the server to notice that the node is a member again", func() bool { return c.do("get a") == "1" })
	})
}

// TestReady: RAFT READY needs no password, and fails if the node cannot read what the cluster has.
func TestReady(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.dial().expect("config set requirepass pass", "+OK")
		c := n.dial()
		c.expect("get a", "-"+errs.NoAuth)
		c.expect("raft ready", "+OK")
		n.cluster.failReads(&clusterError{})
		c.expect("raft ready", "-"+errs.NoLeader)
		n = startLoading(t, "requirepass", "pass")
		n.srv.Attach(n.cluster)
		n.dial().expect("raft ready", "-"+errs.CatchingUp)
	})
}

// lateSnapshots is a cluster that begins no snapshot in the background until a channel is closed.
type lateSnapshots struct {
	*testCluster
	begin chan struct{}
}

func (c lateSnapshots) TakeSnapshotUnless(ctx context.Context, group int, cancelled *atomic.Bool) error {
	<-c.begin
	return c.testCluster.TakeSnapshotUnless(ctx, group, cancelled)
}

// TestSnapshotInProgress: INFO must report a snapshot as soon as BGSAVE has replied, even if the cluster has not begun it yet. Backup
// scripts take the first 0 for its end.
func TestSnapshotInProgress(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		late := lateSnapshots{n.cluster, make(chan struct{})}
		setCluster(n.srv, late)
		c.expect("bgsave", "+Background saving started")
		info := c.info("persistence")
		close(late.begin)
		if rdb, aof := info["rdb_bgsave_in_progress"], info["aof_rewrite_in_progress"]; rdb != "1" || aof != "1" {
			t.Errorf("rdb_bgsave_in_progress is %s and aof_rewrite_in_progress is %s, want 1 and 1", rdb, aof)
		}
		redistest.Eventually(t, "the snapshot to end", func() bool { return c.info("persistence")["rdb_bgsave_in_progress"] == "0" })
		c.expect("bgsave", "+Background saving started")
	})
}
