package main

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// TestInteropRestore creates clusters from the files of a redis-server that has run commands of all families. Two nodes join the
// first cluster.
func TestInteropRestore(t *testing.T) {
	requireInterop(t)
	for _, preamble := range []string{"yes", "no"} {
		t.Run("preamble "+preamble, func(t *testing.T) {
			redis := startRedis(t, "--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble,
				"--aof-timestamp-enabled", "yes", "--appendfilename", "with space.aof")
			stop := mixedLoad(t, redis.addr, redis.addr, redis.addr)
			awaitMoreWrites(redis, 1000)
			redis.must("BGREWRITEAOF")
			redis.awaitInfo("aof_rewrite_in_progress", "0")
			awaitMoreWrites(redis, 1000)
			stop()
			redis.must("SAVE")
			redis.stop()

			// An AOF does not have everything, such as the exact times of deliveries. So the server is compared as it loads its own files.
			first := restoredLike(t, redis, "appendonlydir")
			if preamble == "no" {
				return
			}
			redis.args = append(redis.args, "--appendonly", "no")
			restoredLike(t, redis, "dump.rdb").kill()

			nodes := []*process{first, newNode(t, "node2", "--join", first.addr).start(), newNode(t, "node3", "--join", first.addr).start()}
			awaitVoters(t, first, len(nodes))
			agree(t, nodes)
		})
	}
}

// awaitMoreWrites waits until a redis-server has made n more changes.
func awaitMoreWrites(redis *process, n int) {
	changes := func() int {
		text, _ := redis.infoField("rdb_changes_since_last_save")
		count, _ := strconv.Atoi(text)
		return count
	}
	want := changes() + n
	eventually(redis.t, "more writes", func() error {
		if changes() < want {
			return errors.New("there are too few")
		}
		return nil
	})
}

// restoredLike starts a node from a file of a stopped redis-server, and checks that it has the same data as that server after a start.
func restoredLike(t *testing.T, redis *process, name string) *process {
	t.Helper()
	p := newNode(t, "node1", "--restore", filepath.Join(redis.dir(), name), "--enable-debug-command", "yes").start().ready()
	if strings.Contains(p.logText(), "left out") || p.must("DBSIZE").(int64) < 10 {
		t.Errorf("%s: keys are missing", name)
	}
	sameData(t, redis.start().loaded().addr, p.addr)
	redis.kill()
	return p
}
