package timing

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

const (
	interval = 50 * time.Millisecond
	samples  = 10
	notice   = 6 * time.Millisecond // how long a node that waits for another node may take to notice a command
)

// sendDuringStall calls send at intervals while no node hears from another one, so that nothing is committed. It returns the times of the
// calls, in ms.
func sendDuringStall(nodes []*harness.Node, send func(i int)) (sent []int64) {
	for _, node := range nodes {
		resume := node.Stall()
		defer resume()
	}
	for i := range samples {
		sent = append(sent, time.Now().UnixMilli())
		send(i)
		time.Sleep(interval)
	}
	return sent
}

// expectSpacing checks that the times of commands, in ms, are as far apart as the commands were sent. It ignores the first command: unlike
// the others, it may have the exact time of the leader, and not a follower's estimate.
func expectSpacing(t *harness.T, what string, times []int64) {
	t.Helper()
	for i := 2; i < len(times); i++ {
		if gap := time.Duration(times[i]-times[i-1]) * time.Millisecond; (gap - interval).Abs() > notice {
			t.Errorf("%s: commands that were sent %v apart have the times %v", what, interval, times)
			return
		}
	}
}

// TestSamplesBehindSlowCommit: commands that wait for the same commit keep the times of their arrivals.
func TestSamplesBehindSlowCommit(t *testing.T) {
	t.Parallel()
	t.Run("one group", func(t *testing.T) {
		harness.AlwaysSimulated(t, func(t *harness.T) {
			nodes := t.StartCluster(3, harness.AvoidElections()...)
			places := replicatedPlaces(t, nodes)
			testPipelinedSamples(t, nodes, places)
			testSeparateConnections(t, nodes, places[0])
			testPipelinedAlone(t, nodes, places[0])
		})
	})
	t.Run("sharded", func(t *testing.T) {
		harness.AlwaysSimulated(t, func(t *harness.T) {
			c := t.StartSpread(4, harness.AvoidElections()...)
			testPipelinedSamples(t, c.Nodes, shardedPlaces(t, c))
			testSamplesAcrossGroups(t, c.Nodes, shardedPlaces(t, c)[0])
			testTransactionsAcrossGroups(t, c.Nodes, shardedPlaces(t, c)[0])
		})
	})
}

// testSamplesAcrossGroups sends each sample to series in two groups, without waiting for replies.
func testSamplesAcrossGroups(t *harness.T, nodes []*harness.Node, p place) {
	c, keys := p.connect(), []string{p.key("near"), p.farTag + "far"}
	for _, key := range keys {
		c.do("TS.CREATE", key)
	}
	sendDuringStall(nodes, func(int) { c.send("TS.MADD", keys[0], "*", "1", keys[1], "*", "1") })
	times := make([][]int64, len(keys))
	for range samples {
		for i, answer := range elements(c.receive()) {
			times[i] = append(times[i], number(answer))
		}
	}
	for i, key := range keys {
		expectSpacing(t, key, times[i])
	}
}

// testTransactionsAcrossGroups is like testSamplesAcrossGroups, but sends transactions with a command and a script.
func testTransactionsAcrossGroups(t *harness.T, nodes []*harness.Node, p place) {
	c, keys := p.connect(), []string{p.key("queued"), p.farTag + "scripted"}
	sendDuringStall(nodes, func(int) {
		c.send("MULTI")
		c.send("TS.ADD", keys[0], "*", "1")
		c.send("EVAL", addSample, "1", keys[1])
		c.send("EXEC")
	})
	times := make([][]int64, len(keys))
	for range samples {
		for range 1 + len(keys) {
			c.receive()
		}
		for i, answer := range elements(c.receive()) {
			times[i] = append(times[i], number(answer))
		}
	}
	for i, key := range keys {
		if len(times[i]) != samples {
			t.Errorf("%s: got the times %v", key, times[i])
		}
		expectSpacing(t, key, times[i])
	}
}

// testPipelinedSamples sends samples on one connection, without waiting for replies. Meanwhile other clients write, and advance the clock.
func testPipelinedSamples(t *harness.T, nodes []*harness.Node, places []place) {
	for _, p := range places {
		for _, inTransaction := range []bool{false, true} {
			c := p.connect()
			c.do("DEL", p.key("series"))
			sendDuringStall(nodes, func(int) {
				p.connect().send("INCR", p.key("other"))
				if inTransaction {
					c.send("MULTI")
					defer c.send("EXEC")
				}
				c.send("TS.ADD", p.key("series"), "*", "1")
			})
			var times []int64
			for range samples {
				answer := c.receive()
				if inTransaction {
					c.receive()
					answer = append(elements(c.receive()), nil)[0]
				}
				times = append(times, number(answer))
			}
			if stored := elements(c.do("TS.RANGE", p.key("series"), "-", "+")); len(stored) != samples {
				t.Errorf("%s: %d of %d samples are stored. The replies were %v", p.name, len(stored), samples, times)
			}
			expectSpacing(t, p.name, times)
		}
	}
}

// timedCommands are commands that show their time, each with a function that extracts it in ms.
func timedCommands(p place) (commands [][]string, times []func(any) int64) {
	id := func(answer any) int64 {
		ms, _, _ := strings.Cut(harness.AsText(answer), "-")
		return number(ms)
	}
	expiry := "redis.call('SET', KEYS[1], 1, 'EX', 100) return redis.call('PEXPIRETIME', KEYS[1]) - 100000"
	return [][]string{
		{"XADD", p.key("stream"), "*", "n", "1"},
		{"EVAL", withNow + "redis.call('SET', KEYS[1], 1) return now / 1000", "1", p.key("k")},
		{"EVAL", expiry, "1", p.key("k")},
	}, []func(any) int64{id, number, number}
}

// testSeparateConnections sends each command on a connection of its own, so that they wait in the leader's queue.
func testSeparateConnections(t *harness.T, nodes []*harness.Node, leader place) {
	conns := make([]conn, samples)
	for i := range conns {
		conns[i] = leader.connect()
	}
	testTimedCommands(t, nodes, leader, conns)
}

// testPipelinedAlone sends all commands on one connection, so that they wait in its query buffer.
func testPipelinedAlone(t *harness.T, nodes []*harness.Node, leader place) {
	testTimedCommands(t, nodes, leader, slices.Repeat([]conn{leader.connect()}, samples))
}

// testTimedCommands sends the i-th command on conns[i], and checks that its time is when it was sent.
func testTimedCommands(t *harness.T, nodes []*harness.Node, leader place, conns []conn) {
	commands, timeOf := timedCommands(leader)
	for kind, words := range commands {
		for range 5 { // so that the leader knows that the script writes
			conns[0].do(words...)
		}
		sent := sendDuringStall(nodes, func(i int) { conns[i].send(words...) })
		for i, c := range conns {
			if got := timeOf[kind](c.receive()); max(got-sent[i], sent[i]-got) > 2 {
				t.Errorf("%.40q was sent at %d, but has the time %d", words, sent[i], got)
			}
		}
	}
}

// TestTTLAfterBlockingCommand: the time that a command waits behind a blocking command of its connection does not shorten its TTL.
func TestTTLAfterBlockingCommand(t *testing.T) {
	harness.AlwaysSimulated(t, testTTLAfterBlockingCommand)
}

func testTTLAfterBlockingCommand(t *harness.T) {
	c := t.StartSpread(4, harness.AvoidElections()...)
	for _, p := range shardedPlaces(t, c) {
		client := p.connect()
		sendDuringStall(c.Nodes, func(i int) {
			switch i {
			case 0:
				client.send("INCR", p.farTag+"n")
			case samples - 1:
				client.send("BLPOP", p.farTag+"list", "5")
				client.send("SET", p.key("k"), "v", "EX", "2")
			}
		})
		for range 3 {
			client.receive()
		}
		if ttl := number(client.do("PTTL", p.key("k"))); ttl < 1800 {
			t.Errorf("%s: PTTL returns %d directly after SET with EX 2", p.name, ttl)
		}
	}
}

// TestSamplesDuringFailover: samples that wait for an election keep the times of their arrivals.
func TestSamplesDuringFailover(t *testing.T) {
	t.Parallel()
	for _, add := range [][]string{
		{"TS.ADD", "series", "*", "1"},
		{"EVAL", addSample, "1", "series"},
	} {
		t.Run(add[0], func(t *testing.T) {
			harness.AlwaysSimulated(t, func(t *harness.T) { testSamplesDuringFailover(t, add) })
		})
	}
}

const addSample = "return redis.call('TS.ADD', KEYS[1], '*', 1)"

func testSamplesDuringFailover(t *harness.T, add []string) {
	nodes := t.StartCluster(3)
	places := replicatedPlaces(t, nodes)
	c := places[1].connect()
	time.Sleep(2 * time.Second) // until the leader has reported the time
	places[0].node.Kill()
	const count = 4 * samples
	for range count {
		c.send(add...)
		time.Sleep(interval)
	}
	for range count {
		c.receive()
	}
	if stored := elements(c.do("TS.RANGE", "series", "-", "+")); len(stored) != count {
		t.Errorf("%d of %d samples are stored: %v", len(stored), count, stored)
	}
}
