package interop

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestInteropReplica: a redis-server replicates the cluster for a minute under load. Its node is killed, it is pointed at another node, and
// the leader changes twice. It must need no second snapshot, and have the same data at the end.
func TestInteropReplica(t *testing.T) { harness.Loopback(t, testInteropReplica) }

func testInteropReplica(t *harness.T) {
	requireInterop(t)
	nodes := t.StartCluster(3, "--enable-debug-command", "yes", "--repl-ping-replica-period", "1")
	stop := mixedLoad(t, nodes[0].Addr, nodes[1].Addr, nodes[2].Addr)
	redistest.Eventually(t, "data for the snapshot", func() error {
		if n, err := nodes[0].Ask("DBSIZE"); err != nil || n.(int64) < 50 {
			return fmt.Errorf("%v keys, error %v", n, err)
		}
		return nil
	})
	replica := t.StartRedis()
	at := (harness.Leader(t, nodes) + 1) % 3
	replicate(replica, nodes[at])
	began := time.Now()
	loadUntil := func(seconds time.Duration) { time.Sleep(time.Until(began.Add(seconds * time.Second))) }

	loadUntil(15)
	nodes[at].Kill()
	replica.AwaitInfo("master_link_status", "down")
	nodes[at].Start().Ready() // the replica continues there, from the backlog that the node has made of its log
	replica.AwaitInfo("master_link_status", "up")
	nodes[at].Kill()
	killed := at
	at = (at + 1) % 3
	replicate(replica, nodes[at])
	nodes[killed].Start().Ready()

	for _, seconds := range []time.Duration{30, 45} {
		loadUntil(seconds)
		changeLeader(t, nodes, nodes[at])
	}
	loadUntil(60)
	t.Logf("%d commands have succeeded", stop())

	sameData(t, nodes[at].Addr, replica.Addr)
	awaitAcknowledged(t, nodes[at], replica)
	log := replica.LogText()
	if full, partial := strings.Count(log, "Full resync from master"), strings.Count(log, "Successful partial"); full != 1 || partial < 2 {
		t.Errorf("%d full and %d partial resyncs, want 1 and at least 2", full, partial)
	}
	if n, err := replica.InfoField("unexpected_error_replies"); n != "0" {
		t.Errorf("unexpected_error_replies of the replica is %s, error %v", n, err)
	}
}

// replicate makes a redis-server a replica of a node, and waits until it is in sync.
func replicate(p *harness.Node, node *harness.Node) {
	p.T.Helper()
	p.Must("REPLICAOF", "127.0.0.1", node.Port())
	p.AwaitInfo("master_link_status", "up")
}

// changeLeader kills the leader and starts it again, or makes it hand over if it is the node to spare. It returns when another node leads.
func changeLeader(t *harness.T, nodes []*harness.Node, spare *harness.Node) {
	t.Helper()
	old := nodes[harness.Leader(t, nodes)]
	if old != spare {
		old.Kill()
		old.Start().Ready()
	}
	redistest.Eventually(t, "another leader", func() error {
		if nodes[harness.Leader(t, nodes)] != old {
			return nil
		}
		_, err := old.Ask("RAFT", "TRANSFER")
		return errors.Join(errors.New("it is the same"), err)
	})
}

// awaitAcknowledged waits until a node shows that a replica has acknowledged all that the stream has now.
func awaitAcknowledged(t *harness.T, node, replica *harness.Node) {
	t.Helper()
	var end, acknowledged int64
	text, err := node.InfoField("master_repl_offset")
	if _, e := fmt.Sscan(text, &end); e != nil || end == 0 {
		t.Fatalf("master_repl_offset is %q, error %v", text, err)
	}
	redistest.Eventually(t, "the replica to acknowledge offset "+text, func() error {
		info := fmt.Sprint(node.Must("INFO", "replication"))
		_, rest, _ := strings.Cut(info, ",port="+replica.Port()+",state=online,offset=")
		if _, err := fmt.Sscanf(rest, "%d", &acknowledged); err != nil || acknowledged < end {
			return errors.New(info)
		}
		return nil
	})
}

// TestInteropSharedSnapshot: two replicas that ask at the same time must get one snapshot. They use a user with the fewest permissions.
func TestInteropSharedSnapshot(t *testing.T) { harness.Loopback(t, testInteropSharedSnapshot) }

func testInteropSharedSnapshot(t *harness.T) {
	requireInterop(t)
	node := t.StartCluster(1, "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "3600",
		"--repl-diskless-sync-max-replicas", "2")[0]
	node.Must("DEBUG", "POPULATE", "10000")
	node.Must("ACL", "SETUSER", "replica", "on", ">secret", "+psync", "+replconf", "+ping")
	var replicas []*harness.Node
	for range 2 {
		r := t.StartRedis("--masteruser", "replica", "--masterauth", "secret")
		r.Must("REPLICAOF", "127.0.0.1", node.Port())
		replicas = append(replicas, r)
	}
	for _, r := range replicas {
		r.AwaitInfo("master_link_status", "up")
	}
	node.Must("SET", "later", "1")
	digest := node.Must("DEBUG", "DIGEST")
	for _, r := range replicas {
		awaitAcknowledged(t, node, r)
		if got := r.Must("DEBUG", "DIGEST"); got != digest {
			t.Errorf("a replica has the digest %v, want %v", got, digest)
		}
	}
	node.AwaitInfo("sync_full", "2")
	node.AwaitInfo("sync_snapshots", "1")
}

// TestInteropRedisCli: redis-cli must get snapshots and the stream from a follower.
func TestInteropRedisCli(t *testing.T) { harness.Loopback(t, testInteropRedisCli) }

func testInteropRedisCli(t *harness.T) {
	requireInterop(t)
	nodes := startPatientCluster(t)
	lead := harness.Leader(t, nodes)
	follower := nodes[(lead+1)%3]
	nodes[lead].Must("FUNCTION", "LOAD", mixedLibrary)
	nodes[lead].Must("HSET", "hash", "field", "value")
	fetch := func(option string) *harness.Node {
		r := t.NewRedis()
		file := filepath.Join(r.Dir(), "dump.rdb")
		if _, stderr, status := t.Execute(nil, "redis-cli", "-p", follower.Port(), option, file); status != 0 {
			t.Fatalf("redis-cli %s: %s", option, stderr)
		}
		return r.Start().Loaded()
	}
	sameData(t, follower.Addr, fetch("--rdb").Addr)
	if r := fetch("--functions-rdb"); r.Must("DBSIZE") != int64(0) || len(r.Must("FUNCTION", "LIST").([]any)) != 1 {
		t.Errorf("the file of --functions-rdb has %v keys and the libraries %v", r.Must("DBSIZE"), r.Must("FUNCTION", "LIST"))
	}

	cli := &harness.Node{T: t, Name: "redis-cli", Bin: "stdbuf", Args: []string{"-oL", "redis-cli", "-p", follower.Port(), "--replica"},
		Log: filepath.Join(t.TempDir(), "cli.log")}
	cli.Start()
	prints := func(text string) {
		redistest.Eventually(t, "redis-cli to print "+text, func() error {
			if !strings.Contains(strings.ToLower(cli.LogText()), text) {
				return errors.New(cli.LogText())
			}
			return nil
		})
	}
	prints("sync done")
	nodes[lead].Must("SET", "key", "value")
	prints("\"select\",\"0\"\n\"set\",\"key\",\"value\"\n")
}
