package nodetest_test

import (
	"fmt"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/node/nodetest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestFailovers: no acknowledged write may be lost when leaders end, or when all nodes do.
func TestFailovers(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3, "requirepass", "secret")
	rdb := redis.NewClient(&redis.Options{Dialer: c.Dial, Password: "secret", ReadTimeout: redistest.Timeout})
	defer rdb.Close()
	writes := int64(0)
	write := func() {
		t.Helper()
		writes++
		if err := rdb.SAdd(t.Context(), "writes", writes).Err(); err != nil {
			t.Fatal(err)
		}
		if got, err := rdb.SCard(t.Context(), "writes").Result(); got != writes {
			t.Fatalf("%d of %d writes are there: %v", got, writes, err)
		}
	}
	for _, end := range []func(int){c.Kill, c.Stop} {
		write()
		old := c.Leader()
		end(old)
		if c.Leader() == old {
			t.Errorf("node %d has ended, and is still the leader", old)
		}
		write()
		c.Restart(old)
	}
	for i := range 3 {
		c.Kill(i)
	}
	for i := range 3 {
		c.Restart(2 - i)
	}
	write()
}

// TestNothingIsLeft: a cluster must leave no goroutine and no open file, also with backups, an archive and clients that still wait.
func TestNothingIsLeft(t *testing.T) {
	openFiles(t) // the first file makes the runtime open its poller
	before, running := openFiles(t), goleak.IgnoreCurrent()
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a finalizer would close a forgotten file
	t.Run("cluster", func(t *testing.T) {
		c := nodetest.Start(t, 3, "backup-dir", t.TempDir(), "archive-dir", t.TempDir())
		for _, addr := range c.Addrs() {
			conn, err := client.Dial(t.Context(), nil, addr, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			for _, command := range []string{"INCR counter", "SAVE", "RAFT BACKUP BEGIN", "SUBSCRIBE news"} {
				if _, err := conn.Do(strings.Fields(command)...); err != nil {
					t.Fatalf("%s: %v", command, err)
				}
			}
		}
		c.Restart(c.Leader())
		c.Kill(c.Leader())
	})
	goleak.VerifyNone(t, running)
	if after := openFiles(t); after != before {
		t.Errorf("%d files are open, and %d were before", after, before)
	}
}

func openFiles(t *testing.T) int {
	files, err := filepath.Glob("/dev/fd/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("listing the open files: %v", err)
	}
	return len(files)
}

// failure is a test that Fatalf ends with a panic.
type failure struct{ testing.TB }

func (failure) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// TestMistakes: a wrong call must fail the test at once, and say why.
func TestMistakes(t *testing.T) {
	t.Parallel()
	f := failure{t}
	c := nodetest.Start(f, 1)
	c.Kill(0)
	for want, call := range map[string]func(){
		"at least one node": func() { nodetest.Start(f, 0) },
		"a value for each":  func() { nodetest.Start(f, 1, "maxmemory") },
		"maxmemroy":         func() { nodetest.Start(f, 1, "maxmemroy", "1gb") },
		"sets it itself":    func() { nodetest.Start(f, 1, "port", "6379") },
		"DIR is given":      func() { nodetest.Start(f, 1, "DIR", "data") },
		"no node 1":         func() { c.Restart(1) },
		"only 0 of 1":       func() { c.Leader() },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("the test fails with %q, want %q", got, want)
				}
			}()
			call()
		}()
	}
}

// TestShutdownByClient: a node that has stopped by itself must not count as running.
func TestShutdownByClient(t *testing.T) {
	t.Parallel()
	c := nodetest.Start(t, 3)
	old := c.Leader()
	conn, err := client.Dial(t.Context(), nil, c.Addr(old), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Do("SHUTDOWN") // it has no reply
	if c.Leader() == old {
		t.Errorf("node %d has shut down, and is still the leader", old)
	}
	c.Restart((old + 1) % 3)
}
