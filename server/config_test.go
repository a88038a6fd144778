package server

import (
	"flag"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/commands.md")

func TestConfigCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		const reserved = 96 // files that are not for clients
		var files syscall.Rlimit
		if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
			t.Fatal(err)
		}
		failed := func(name, why string) string {
			return "-ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + why
		}
		for _, step := range []struct{ line, want string }{
			{"config get maxclients", "[maxclients 10000]"},
			{"config get MAXCLIENTS nosuch", "[maxclients 10000]"},
			{"config get maxclient*", "[maxclients 10000]"},
			{"config get hash-max-*-entries", "[hash-max-listpack-entries 512 hash-max-ziplist-entries 512]"},
			{"config get replicaof", "[replicaof ]"},
			{"config set nosuch 1", "-ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'"},
			{"config set port 1 nosuch 2", "-ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'"},
			{"config set a b c", "-ERR syntax error"},
			{"config set maxclients abc", failed("maxclients", "argument couldn't be parsed into an integer")},
			{"config set maxclients 0", failed("maxclients", "argument must be between 1 and 4294967295 inclusive")},
			{"config set maxclients 4000000000", failed("maxclients",
				fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d",
					files.Cur-reserved))},
			{"config set unixsocket 1", failed("unixsocket", "can't set immutable config")},
			{"config set databases 3", failed("databases", "can't set immutable config")},
			{"config set appendonly maybe", failed("appendonly", "argument must be 'yes' or 'no'")},
			{"config set appendonly no", failed("appendonly", "only 'yes' is true of this server: every write is an entry of the log")},
			{"config set appendonly yes", "+OK"},
			{"config set appendfsync everysec", failed("appendfsync", "only 'always' is true of this server: a reply means that a majority has the write on disk")},
			{"config set replica-ignore-maxmemory no", failed("replica-ignore-maxmemory", "only 'yes' is true of this server: the leader evicts for all nodes, by its own memory")},
			{"config set slave-ignore-maxmemory yes", "+OK"},
			{"config set maxmemory 100mb", "+OK"},
			{"config get maxmemory", "[maxmemory 104857600]"},
			{"config set maxmemory abc", failed("maxmemory", "argument must be a memory value")},
			{"config set maxmemory-policy foo", failed("maxmemory-policy", "argument(s) must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction, volatile-lrm, allkeys-lrm")},
			{"config set maxmemory 0 maxmemory 1", failed("maxmemory", "duplicate parameter")},
			{"config set hash-max-listpack-entries 1 hash-max-ziplist-entries 2", "+OK"},
			{"config get hash-max-listpack-entries", "[hash-max-listpack-entries 2]"},
			{"config set save 'foo bar'", failed("save", "Invalid save parameters")},
			{"config set save '900 1 300 10'", "+OK"},
			{"config get save", "[save 900 1 300 10]"},
			{`config set save ""`, "+OK"},
			{"config set client-output-buffer-limit 'foo 0 0 0'", failed("client-output-buffer-limit", "Invalid client class specified in buffer limit configuration.")},
			{"config set client-output-buffer-limit 'normal 1mb 0 0'", "+OK"},
			{"config get client-output-buffer-limit", "[client-output-buffer-limit normal 1048576 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60]"},
			{"config set proto-max-bulk-len 1gb", "+OK"},
			{"config get proto-max-bulk-len", "[proto-max-bulk-len 1073741824]"},
			{"config set timeout 5 maxclients 7 requirepass x", "+OK"},
			{"config set requirepass ''", "+OK"},
			{"config rewrite", "-ERR The server is running without a config file"},
			{"config resetstat", "+OK"},
		} {
			c.expect(step.line, step.want)
		}
		// The cluster refuses the replicated parameter, so the node's own parameter must not change either.
		n.cluster.failProposals(&clusterError{queueFull: true})
		c.expect("config set timeout 9 hash-max-listpack-value 9", "-"+errs.MovingOn)
		c.expect("config get timeout hash-max-listpack-value", "[timeout 5 hash-max-listpack-value 64]")
	})
}

// logLimits is a cluster that records the last arguments of KeepLog and LimitLog.
type logLimits struct {
	*testCluster
	kept, limited atomic.Int64
}

func (c *logLimits) KeepLog(bytes int64) {
	c.kept.Store(bytes)
	c.testCluster.KeepLog(bytes)
}

func (c *logLimits) LimitLog(bytes int64) {
	c.limited.Store(bytes)
	c.testCluster.LimitLog(bytes)
}

// TestBacklogSize: repl-backlog-size must be passed to the cluster, at the start and when it changes.
func TestBacklogSize(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t, "repl-backlog-size", "1mb")
		limits := &logLimits{testCluster: n.cluster}
		n.srv.Attach(limits)
		n.srv.Ready()
		if got := limits.kept.Load(); got != 1<<20 {
			t.Errorf("at the start, KeepLog was called with %d, want 1 MiB", got)
		}
		n.dial().expect("config set repl-backlog-size 2mb", "+OK")
		if got := limits.kept.Load(); got != 2<<20 {
			t.Errorf("after CONFIG SET, KeepLog was called with %d, want 2 MiB", got)
		}
	})
}

// TestHiddenAndImmutable: CONFIG GET must return a hidden parameter only for its full name. CONFIG SET must accept an immutable
// parameter with its current value.
func TestHiddenAndImmutable(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("config get key-load-*", "[]")
		c.expect("config get key-load-delay", "[key-load-delay 0]")
		c.expect("config set daemonize no key-load-delay 0", "+OK")
		c.expect("config set daemonize yes", "-ERR CONFIG SET failed (possibly related to argument 'daemonize') - can't set immutable config")
	})
}
