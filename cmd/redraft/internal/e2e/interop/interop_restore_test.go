package interop

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestInteropRestore creates clusters from the files of a redis-server that has run commands of all families. Two nodes join the
// first cluster.
func TestInteropRestore(t *testing.T) { harness.Loopback(t, testInteropRestore) }

func testInteropRestore(t *harness.T) {
	requireInterop(t)
	for _, preamble := range []string{"yes", "no"} {
		t.Run("preamble "+preamble, func(t *harness.T) {
			redis := t.StartRedis("--appendonly", "yes", "--appendfsync", "no", "--aof-use-rdb-preamble", preamble,
				"--aof-timestamp-enabled", "yes", "--appendfilename", "with space.aof")
			stop := mixedLoad(t, redis.Addr, redis.Addr, redis.Addr)
			awaitMoreWrites(redis, 1000)
			redis.Must("BGREWRITEAOF")
			redis.AwaitInfo("aof_rewrite_in_progress", "0")
			awaitMoreWrites(redis, 1000)
			stop()
			redis.Must("SAVE")
			redis.Stop()

			// An AOF does not have everything, such as the exact times of deliveries. So the server is compared as it loads its own files.
			first := restoredLike(t, redis, "appendonlydir")
			if preamble == "no" {
				return
			}
			redis.Args = append(redis.Args, "--appendonly", "no")
			restoredLike(t, redis, "dump.rdb").Kill()

			nodes := []*harness.Node{first, t.NewNode("node2", "--join", first.Addr).Start(), t.NewNode("node3", "--join", first.Addr).Start()}
			harness.AwaitVoters(t, first, len(nodes))
			harness.Agree(t, nodes)
		})
	}
}

// awaitMoreWrites waits until a redis-server has made n more changes.
func awaitMoreWrites(redis *harness.Node, n int) {
	changes := func() int {
		text, _ := redis.InfoField("rdb_changes_since_last_save")
		count, _ := strconv.Atoi(text)
		return count
	}
	want := changes() + n
	redistest.Eventually(redis.T, "more writes", func() error {
		if changes() < want {
			return errors.New("there are too few")
		}
		return nil
	})
}

// restoredLike starts a node from a file of a stopped redis-server, and checks that it has the same data as that server after a start.
func restoredLike(t *harness.T, redis *harness.Node, name string) *harness.Node {
	t.Helper()
	p := t.NewNode("node1", "--restore", filepath.Join(redis.Dir(), name), "--enable-debug-command", "yes").Start().Ready()
	if strings.Contains(p.LogText(), "left out") || p.Must("DBSIZE").(int64) < 10 {
		t.Errorf("%s: keys are missing", name)
	}
	sameData(t, redis.Start().Loaded().Addr, p.Addr)
	redis.Kill()
	return p
}
