package server

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// Followers repeat their writes until a leader that has just started takes them. A warning for each attempt would flood its log.
func TestForwardToLoadingNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		var log strings.Builder
		warnings := slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})
		n := startWith(t, Options{Config: configWith(t), SharedProcess: true, Log: slog.New(warnings)}, fsm.NewestLevel)
		item := logitem.Append(nil, 0, [][]byte{[]byte("del"), []byte("a")})
		f := forward.Frame{Node: "n2", User: "default", Protocol: 2, Items: [][]byte{item}}
		for _, c := range []struct {
			sender string
			warns  bool
		}{{"n2", false}, {"n3", true}} {
			var a forward.Answer
			if err := a.Decode(n.srv.HandleForward(t.Context(), 0, c.sender, f.Append(nil))); err != nil || a.Outcome != forward.NotApplied {
				t.Errorf("from %s: the answer is %+v, error %v", c.sender, a, err)
			}
			if warned := strings.Contains(log.String(), "frame was refused"); warned != c.warns {
				t.Errorf("from %s: warned is %t; the log:\n%s", c.sender, warned, &log)
			}
		}
	})
}

// A follower may apply an entry before the leader does. The leader must still judge each write by everything that was acknowledged.
func TestAdmissionOnSlowLeader(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, before, change, want string }{
		{"limit lifted", "config set maxmemory 1", "config set maxmemory 0", "+OK"},
		{"limit set", "config set maxmemory 0", "config set maxmemory 1", "-" + errs.OOM},
		{"replicas not required", "config set min-replicas-to-write 2", "config set min-replicas-to-write 0", "+OK"},
		{"replicas required", "config set min-replicas-to-write 0", "config set min-replicas-to-write 2", "-" + errs.NoReplicas},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				leader := start(t)
				follower := leader.follower()
				operator := follower.dial()
				operator.expect("set k v", "+OK") // an empty node may use no memory at all
				operator.expect(c.before, "+OK")
				leader.cluster.applier.set(func(a *testApplier) { a.delay = 100 * time.Millisecond })
				for _, n := range []*node{follower, leader} {
					operator.expect(c.change, "+OK")
					n.dial().expect("set k v", c.want)
					operator.expect(c.before, "+OK")
				}
			})
		})
	}
}

// Like TestAdmissionOnSlowLeader, but a write makes the room.
func TestRoomOnSlowLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		c := leader.follower().dial()
		c.expect("setrange large 20000000 x", ":20000001")
		c.expect(fmt.Sprint("config set maxmemory ", leader.srv.groups.UsedMemory()-10_000_000), "+OK")
		c.expect("set k v", "-"+errs.OOM)
		leader.cluster.applier.set(func(a *testApplier) { a.delay = 100 * time.Millisecond })
		c.expect("del large", ":1")
		c.expect("set k v", "+OK")
	})
}

// A follower that applies its client's entry before the leader answers must not count what the leader counts.
func TestCountersOnSlowLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		c := leader.follower().dial()
		leader.cluster.applier.set(func(a *testApplier) { a.delay = 100 * time.Millisecond })
		c.send("set k v", "get k", "get none", `eval "redis.call('incr', 'undeclared') return redis.pcall('llen', KEYS[1])" 1 k`)
		c.expectReplies("+OK", "v", "(nil)", "-WRONGTYPE Operation against a key holding the wrong kind of value")

		const sections = "stats commandstats errorstats"
		atLeader, atFollower := leader.dial().info(sections), c.info(sections)
		for _, want := range []struct{ field, leader, follower string }{
			{"keyspace_hits", "1", "0"},
			{"keyspace_misses", "1", "0"},
			{"unshardable_undeclared_keys", "1", "0"},
			{"cmdstat_incr", "calls=1", ""},
			{"errorstat_WRONGTYPE", "", "count=1"},
		} {
			onLeader, _, _ := strings.Cut(atLeader[want.field], ",")
			onFollower, _, _ := strings.Cut(atFollower[want.field], ",")
			if onLeader != want.leader || onFollower != want.follower {
				t.Errorf("%s is %q on the leader and %q on the follower, want %q and %q",
					want.field, onLeader, onFollower, want.leader, want.follower)
			}
		}
	})
}
