package clients

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// longestMedianPause is the limit for the median time for which a move stops the writes to its slots. Only an idle machine stays within it.
const longestMedianPause = 50 * time.Millisecond

// TestClientsRebalance lets client libraries with their default settings work while a cluster goes from one group to three, and from
// three nodes to six. No client may see an error or a wrong reply. make test-clients runs it.
func TestClientsRebalance(t *testing.T) { harness.Processes(t, testClientsRebalance) }

func testClientsRebalance(t *harness.T) {
	if os.Getenv("REDRAFT_CLIENTS") != "1" {
		t.Skip("skipped without REDRAFT_CLIENTS=1; make test-clients sets it")
	}
	harness.RequirePrograms(t, "redis-cli")
	python := harness.PythonWithRedis(t)
	megabytes := 48
	if redistest.TimeIsLimited() { // beside other tests, three new nodes cannot load this much within the timeout
		megabytes = 384
	}
	t.Run("cluster mode", func(t *harness.T) {
		c := t.StartUnspread(3, "--cluster-enabled", "yes")
		port := c.Nodes[1].Port()
		newClient := func() redis.UniversalClient {
			return closedAtEnd(t, redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{c.Nodes[1].Addr}}))
		}
		rebalance(c, newClient, megabytes, append(goLoads("go-redis ClusterClient", newClient()),
			&clientLoad{name: "redis-py RedisCluster", width: 1, send: oneByOne(lineClient(t, python, "testdata/rebalance.py", port))},
			&clientLoad{name: "redis-py RedisCluster, pipelines", width: 4, send: lineClient(t, python, "testdata/rebalance.py", port)},
			&clientLoad{name: "redis-cli -c", width: 1, send: oneByOne(lineClient(t, "redis-cli", "-c", "-p", port))}))
	})
	t.Run("plain", func(t *harness.T) {
		c := t.StartUnspread(3)
		newClient := func() redis.UniversalClient {
			return closedAtEnd(t, redis.NewClient(&redis.Options{Addr: c.Nodes[1].Addr}))
		}
		rebalance(c, newClient, megabytes/6, goLoads("go-redis Client", newClient()))
	})
}

func closedAtEnd(t *harness.T, c redis.UniversalClient) redis.UniversalClient {
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// rebalance fills a cluster of three nodes, and runs the loads while it is sharded and gets three more nodes. Then it checks all keys.
func rebalance(c *harness.SpreadCluster, newClient func() redis.UniversalClient, megabytes int, loads []*clientLoad) {
	t := c.T
	eachBallast(t, newClient(), megabytes, func(p redis.Pipeliner, key, value string) (redis.Cmder, string) {
		return p.Do(t.Context(), "SET", key, value), "OK"
	})
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for _, l := range loads {
		l.start(ctx)
	}
	awaitRounds(t, loads)
	rest := func() {
		time.Sleep(time.Second) // the time of the measurement
		awaitRounds(t, loads)
	}
	measureLoads(t, loads, "1 group, no moves", rest)
	measureLoads(t, loads, "from 1 to 3 groups", c.Spread)
	measureLoads(t, loads, "small moves", func() { moveAround(c) })
	checkPauses(c, "with 3 nodes", 3)
	measureLoads(t, loads, "3 groups, no moves", rest)
	measureLoads(t, loads, "from 3 to 6 nodes", func() { grow(c, 3) })
	checkPauses(c, "in all", 6)
	measureLoads(t, loads, "6 groups, no moves", rest)
	stop()
	reader := newClient()
	keys := ballastKeys(megabytes)
	for _, l := range loads {
		keys += l.verify(t, reader)
	}
	eachBallast(t, reader, megabytes, func(p redis.Pipeliner, key, value string) (redis.Cmder, string) {
		return p.Do(t.Context(), "GET", key), value
	})
	if n, err := reader.DBSize(t.Context()).Result(); err != nil || n != int64(keys) {
		t.Errorf("DBSIZE returns %d and error %v, want %d", n, err, keys)
	}
}

// moveAround moves some slots from node to node. A rebalance needs few attempts, so clients would rarely run into one.
func moveAround(c *harness.SpreadCluster) {
	for i := range 12 {
		c.Move("0-499", c.Nodes[(i+1)%len(c.Nodes)])
	}
}

// grow starts n nodes at the same time, and waits until they have their share of the slots.
func grow(c *harness.SpreadCluster, n int) {
	flags := append([]string{"--join", c.Nodes[0].Addr}, c.Args...)
	for range n {
		c.Added++
		c.Nodes = append(c.Nodes, c.T.NewNode(fmt.Sprint("node", c.Added), flags...).Start())
	}
	for _, p := range c.Nodes {
		p.Ready()
	}
	c.Spread()
}

// ballastBytes is the size of the values that make the moves take time.
const ballastBytes = 4096

func ballastKeys(megabytes int) int { return megabytes << 20 / ballastBytes }

// eachBallast sends a command for each of the keys that no load changes. add adds it to a pipeline, and returns the reply that it expects.
func eachBallast(t *harness.T, c redis.Cmdable, megabytes int, add func(p redis.Pipeliner, key, value string) (redis.Cmder, string)) {
	t.Helper()
	const batch = 128
	for first := 0; first < ballastKeys(megabytes); first += batch {
		p := c.Pipeline()
		want := map[redis.Cmder]string{}
		for i := first; i < first+batch; i++ {
			cmd, reply := add(p, fmt.Sprint("ballast:", i), strings.Repeat(fmt.Sprintf("%08d", i), ballastBytes/8))
			want[cmd] = reply
		}
		commands, _ := p.Exec(t.Context()) // the commands have the errors
		for _, cmd := range commands {
			if got, err := cmd.(*redis.Cmd).Text(); err != nil || got != want[cmd] {
				t.Fatalf("%v: got %.40q and error %v", cmd.Args()[:2], got, err)
			}
		}
	}
}

// awaitRounds waits until each load has done some more rounds. It ends the test if one has failed.
func awaitRounds(t *harness.T, loads []*clientLoad) {
	t.Helper()
	for _, l := range loads {
		before, _ := l.progress()
		redistest.Eventually(t, l.name+" to get replies", func() error {
			rounds, err := l.progress()
			if err != nil {
				t.Errorf("%s: %v", l.name, err)
			} else if rounds < before+2 {
				return errors.New("there are too few")
			}
			return nil
		})
	}
	if t.Failed() {
		t.FailNow()
	}
}

// measureLoads calls f, and prints the latencies of the loads during that time.
func measureLoads(t *harness.T, loads []*clientLoad, what string, f func()) {
	t.Helper()
	for _, l := range loads {
		l.takeLatencies()
	}
	began := time.Now()
	f()
	awaitRounds(t, loads)
	text := fmt.Sprintf("%s, %.1f s:", what, time.Since(began).Seconds())
	for _, l := range loads {
		all := l.takeLatencies()
		text += fmt.Sprintf("\n%-40s %6d requests, median %6.1f ms, longest %6.1f ms", l.name, len(all),
			all[len(all)/2].Seconds()*1000, all[len(all)-1].Seconds()*1000)
	}
	t.Log(text)
}

// checkPauses checks that the given number of groups have slots, and prints the pauses of all moves so far. The median is the highest of
// the groups.
func checkPauses(c *harness.SpreadCluster, what string, groups int) {
	t := c.T
	t.Helper()
	for _, g := range c.Groups()[1:] {
		if !g.Slots.IsEmpty() {
			groups--
		}
	}
	var attempts int
	var median, longest time.Duration
	for _, p := range c.Nodes {
		info := p.Must("INFO", "everything").(string)
		number := func(name string) int {
			_, rest, _ := strings.Cut(info, name+":")
			text, _, _ := strings.Cut(rest, "\r\n")
			n, err := strconv.Atoi(text)
			if err != nil {
				t.Fatalf("INFO of %s has no %s", p.Name, name)
			}
			return n
		}
		attempts += number("moves_attempts_succeeded")
		median = max(median, time.Duration(number("moves_median_pause_usec"))*time.Microsecond)
		longest = max(longest, time.Duration(number("moves_longest_pause_usec"))*time.Microsecond)
	}
	t.Logf("%s: %d attempts; median pause %v (limit %v), longest %v", what, attempts, median, longestMedianPause, longest)
	if groups != 0 || median == 0 {
		t.Errorf("the slots have not moved: %v", c.Groups())
	}
	if redistest.TooSlow(median, longestMedianPause) {
		t.Error("the median pause is too long")
	}
}
