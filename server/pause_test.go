package server

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestPauseCoversAllNodes: CLIENT PAUSE at one node holds the writes at the others, for longer than request-timeout, until any node ends it.
func TestPauseCoversAllNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		follower := leader.follower()
		for _, pair := range [][2]*node{{leader, follower}, {follower, leader}} {
			pausing, other := pair[0], pair[1]
			admin, writer := pausing.dial(), other.dial()
			admin.expect("del k", ":0")
			admin.expect("client pause 600000 write", "+OK")
			other.dial().expect("client pause 1 write", "+OK") // does not shorten the pause
			writer.send("set k v")
			time.Sleep(15 * time.Second)
			admin.expect("exists k", ":0")
			if info := other.dial().do("info"); !strings.Contains(info, "blocked_clients:1") {
				t.Errorf("the write is not waiting:\n%s", info)
			}
			other.dial().expect("client unpause", "+OK")
			writer.expectReplies("+OK")
			admin.expect("del k", ":1")
		}
		waiter := follower.dial()
		waiter.send("blpop jobs 1")
		follower.waitBlocked(1)
		leader.dial().expect("client pause 600000 write", "+OK")
		waiter.expectReplies("(nil)") // it was blocked before the pause, and still times out
		leader.dial().expect("client unpause", "+OK")
		leader.dial().expect("client pause 300 all", "+OK")
		began := time.Now()
		follower.dial().expect("set k v", "+OK")
		if waited := time.Since(began); waited < 290*time.Millisecond || waited > time.Second {
			t.Errorf("the write has waited for %v of a pause of 300 ms", waited)
		}
	})
}

// TestPauseLetsReadsThrough: reads that go through the log are not writes.
func TestPauseLetsReadsThrough(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		for _, n := range []*node{leader, leader.follower()} {
			c := n.dial()
			c.expect("client pause 600000 write", "+OK")
			c.expect(`eval "#!lua flags=no-writes\nreturn #redis.call('time')" 0`, ":2")
			c.expect(`eval_ro "return #redis.call('time')" 0`, ":2")
			c.expect("multi", "+OK")
			c.expect(`eval "#!lua flags=no-writes\nreturn 12" 0`, "+QUEUED")
			c.expect(`eval_ro "return 13" 0`, "+QUEUED")
			c.expect("exec", "[:12 :13]")
			c.expect("client unpause", "+OK")
		}
	})
}

// TestKillUserOnAllNodes: the usual way to lock a user out must not leave its connections to other nodes open.
func TestKillUserOnAllNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		follower := leader.follower()
		admin, bystander := leader.dial(), follower.dial()
		admin.expect("acl setuser u on >old ~* +@all", "+OK")
		here, there := leader.dial(), follower.dial()
		here.expect("auth u old", "+OK")
		there.expect("auth u old", "+OK")
		admin.expect("acl setuser u resetpass >new", "+OK")
		admin.expect("client kill user u type pubsub", ":0")
		admin.expect("client kill user u", ":2")
		synctest.Wait()
		here.expectClosed()
		there.expectClosed()
		bystander.expect("ping", "+PONG")
	})
}

// TestPauseStopsWriteAtGate: a push waits for the node of a blocked client, which hangs. It must not commit during a later pause.
func TestPauseStopsWriteAtGate(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t, "heartbeat-timeout", "1000")
		n := leader.follower()
		c, producer, admin := n.dial(), leader.dial(), leader.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		n.lagBehind()
		n.cluster.onRead(func(ctx context.Context, _ int) error {
			<-ctx.Done()
			return ctx.Err()
		})
		producer.expect("set key value", "+OK")
		time.Sleep(time.Second)
		producer.send("rpush list x")
		awaitArrival()
		admin.expect("client pause 600000 write", "+OK")
		time.Sleep(3 * time.Second) // longer than heartbeat-timeout
		admin.expect("llen list", ":0")
		admin.expect("client unpause", "+OK")
		producer.expectReplies(":1")
		n.cluster.onRead(nil)
		n.cluster.applier.release()
		c.expectReplies("[list x]")
	})
}

// TestPauseWaitsForAdmittedWrite: the leader has accepted a write, but is slow to put it into the log. It must not follow the pause's reply.
func TestPauseWaitsForAdmittedWrite(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		writer, admin := leader.follower().dial(), leader.dial()
		leader.cluster.onPropose(func(_ context.Context, _ int, items [][]byte) error {
			if len(items) > 0 && strings.Contains(string(items[0]), "slow") {
				time.Sleep(time.Second)
			}
			return nil
		})
		writer.send("set slow v")
		time.Sleep(100 * time.Millisecond)
		admin.expect("client pause 600000 write", "+OK")
		admin.expect("exists slow", ":1")
		writer.expectReplies("+OK")
	})
}

// TestPauseKnowsNewScript: a follower has not applied the client's SCRIPT LOAD yet. It must not take the script for a write.
func TestPauseKnowsNewScript(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t).follower()
		c := n.dial()
		c.expect("client pause 600000 write", "+OK")
		n.lagBehind()
		digest := c.do(`script load "#!lua flags=no-writes\nreturn 2"`)
		c.expect("evalsha "+digest+" 0", ":2")
	})
}
