package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestInteropReplica: a redis-server replicates the cluster for a minute under load. Its node is killed, it is told another one, and
// the leader changes twice. It must need no second snapshot, and have the same data at the end.
func TestInteropReplica(t *testing.T) {
	requireInterop(t)
	t.Parallel()
	nodes := startCluster(t, 3, "--enable-debug-command", "yes", "--repl-ping-replica-period", "1")
	stop := mixedLoad(t, nodes[0].addr, nodes[1].addr, nodes[2].addr)
	eventually(t, "data for the snapshot", func() error {
		if n, err := nodes[0].ask("DBSIZE"); err != nil || n.(int64) < 50 {
			return fmt.Errorf("%v keys, error %v", n, err)
		}
		return nil
	})
	replica, at := startRedis(t), (leader(t, nodes)+1)%3
	replica.replicate(nodes[at])
	began := time.Now()
	loadUntil := func(seconds time.Duration) { time.Sleep(time.Until(began.Add(seconds * time.Second))) }

	loadUntil(15)
	nodes[at].kill()
	replica.awaitInfo("master_link_status", "down")
	nodes[at].start().ready() // the replica continues there, from the backlog that the node has made of its log
	replica.awaitInfo("master_link_status", "up")
	nodes[at].kill()
	killed := at
	at = (at + 1) % 3
	replica.replicate(nodes[at])
	nodes[killed].start().ready()

	for _, seconds := range []time.Duration{30, 45} {
		loadUntil(seconds)
		changeLeader(t, nodes, nodes[at])
	}
	loadUntil(60)
	t.Logf("%d commands have succeeded", stop())

	sameData(t, nodes[at].addr, replica.addr)
	awaitAcknowledged(t, nodes[at], replica)
	log := replica.logText()
	if full, partial := strings.Count(log, "Full resync from master"), strings.Count(log, "Successful partial"); full != 1 || partial < 2 {
		t.Errorf("%d full and %d partial resyncs, want 1 and at least 2", full, partial)
	}
	if n, err := replica.infoField("unexpected_error_replies"); n != "0" {
		t.Errorf("unexpected_error_replies of the replica is %s, error %v", n, err)
	}
}

// replicate makes a redis-server a replica of a node, and waits until it is in sync.
func (p *process) replicate(node *process) {
	p.t.Helper()
	p.must("REPLICAOF", "127.0.0.1", node.port())
	p.awaitInfo("master_link_status", "up")
}

// changeLeader kills the leader and starts it again, or makes it hand over if it is the node to spare. It returns when another node leads.
func changeLeader(t *testing.T, nodes []*process, spare *process) {
	t.Helper()
	old := nodes[leader(t, nodes)]
	if old != spare {
		old.kill()
		old.start().ready()
	}
	eventually(t, "another leader", func() error {
		if nodes[leader(t, nodes)] != old {
			return nil
		}
		_, err := old.ask("RAFT", "TRANSFER")
		return errors.Join(errors.New("it is the same"), err)
	})
}

// awaitAcknowledged waits until a node shows that a replica has acknowledged all that the stream has now.
func awaitAcknowledged(t *testing.T, node, replica *process) {
	t.Helper()
	var end, acknowledged int64
	text, err := node.infoField("master_repl_offset")
	if _, e := fmt.Sscan(text, &end); e != nil || end == 0 {
		t.Fatalf("master_repl_offset is %q, error %v", text, err)
	}
	eventually(t, "the replica to acknowledge offset "+text, func() error {
		info := fmt.Sprint(node.must("INFO", "replication"))
		_, rest, _ := strings.Cut(info, ",port="+replica.port()+",state=online,offset=")
		if _, err := fmt.Sscanf(rest, "%d", &acknowledged); err != nil || acknowledged < end {
			return errors.New(info)
		}
		return nil
	})
}

// TestInteropSharedSnapshot: two replicas that ask at the same time must get one snapshot. They use a user with the fewest rights.
func TestInteropSharedSnapshot(t *testing.T) {
	requireInterop(t)
	node := startCluster(t, 1, "--enable-debug-command", "yes", "--repl-diskless-sync-delay", "3600",
		"--repl-diskless-sync-max-replicas", "2")[0]
	node.must("DEBUG", "POPULATE", "10000")
	node.must("ACL", "SETUSER", "replica", "on", ">secret", "+psync", "+replconf", "+ping")
	var replicas []*process
	for range 2 {
		r := startRedis(t, "--masteruser", "replica", "--masterauth", "secret")
		r.must("REPLICAOF", "127.0.0.1", node.port())
		replicas = append(replicas, r)
	}
	for _, r := range replicas {
		r.awaitInfo("master_link_status", "up")
	}
	node.must("SET", "later", "1")
	digest := node.must("DEBUG", "DIGEST")
	for _, r := range replicas {
		awaitAcknowledged(t, node, r)
		if got := r.must("DEBUG", "DIGEST"); got != digest {
			t.Errorf("a replica has the digest %v, want %v", got, digest)
		}
	}
	node.awaitInfo("sync_full", "2")
	node.awaitInfo("sync_snapshots", "1")
}

// TestInteropRedisCli: redis-cli must get snapshots and the stream from a follower.
func TestInteropRedisCli(t *testing.T) {
	requireInterop(t)
	nodes := startPatientCluster(t)
	lead := leader(t, nodes)
	follower := nodes[(lead+1)%3]
	nodes[lead].must("FUNCTION", "LOAD", mixedLibrary)
	nodes[lead].must("HSET", "hash", "field", "value")
	fetch := func(option string) *process {
		r := newRedis(t)
		file := filepath.Join(r.dir(), "dump.rdb")
		if _, stderr, status := execute(t, nil, "redis-cli", "-p", follower.port(), option, file); status != 0 {
			t.Fatalf("redis-cli %s: %s", option, stderr)
		}
		return r.start().loaded()
	}
	sameData(t, follower.addr, fetch("--rdb").addr)
	if r := fetch("--functions-rdb"); r.must("DBSIZE") != int64(0) || len(r.must("FUNCTION", "LIST").([]any)) != 1 {
		t.Errorf("the file of --functions-rdb has %v keys and the libraries %v", r.must("DBSIZE"), r.must("FUNCTION", "LIST"))
	}

	cli := &process{t: t, name: "redis-cli", bin: "stdbuf", args: []string{"-oL", "redis-cli", "-p", follower.port(), "--replica"},
		log: filepath.Join(t.TempDir(), "cli.log")}
	cli.start()
	prints := func(text string) {
		eventually(t, "redis-cli to print "+text, func() error {
			if !strings.Contains(strings.ToLower(cli.logText()), text) {
				return errors.New(cli.logText())
			}
			return nil
		})
	}
	prints("sync done")
	nodes[lead].must("SET", "key", "value")
	prints("\"select\",\"0\"\n\"set\",\"key\",\"value\"\n")
}
