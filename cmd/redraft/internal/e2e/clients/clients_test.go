package clients

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// redisAsCluster starts one redis-server in place of three nodes. It shows that the tests expect only what Redis does.
func redisAsCluster(t *harness.T) *clientCluster {
	t.Helper()
	harness.RequirePrograms(t, "redis-server")
	ca := authority.New(t)
	c := &clientCluster{ca: ca.File}
	c.config, c.cert, c.key = harness.SecureClient(t, ca)
	p := t.NewNode("redis")
	port := t.FreePort()
	p.Bin = "redis-server"
	p.Args = []string{"--port", p.Port(), "--save", "", "--dir", t.TempDir(), "--tls-port", port,
		"--tls-cert-file", c.cert, "--tls-key-file", c.key, "--tls-ca-cert-file", c.ca}
	p.Start().Ready()
	for range 3 {
		c.nodes, c.secure = append(c.nodes, p), append(c.secure, "127.0.0.1:"+port)
	}
	return c
}

// clientCluster is a cluster as client libraries see it: three nodes, each with one port without TLS and one with it.
type clientCluster struct {
	nodes         []*harness.Node
	secure        []string // the addresses of the nodes for TLS
	ca, cert, key string
	config        *tls.Config
}

func startClientCluster(t *harness.T) *clientCluster {
	t.Helper()
	ca := authority.New(t)
	c := &clientCluster{ca: ca.File}
	c.config, c.cert, c.key = harness.SecureClient(t, ca)
	for i, port := range t.FreePorts(3) {
		name := fmt.Sprintf("node%d", i+1)
		args := append(harness.SecureFlags(ca, ca, name), "--tls-replication", "no", "--tls-port", strconv.Itoa(port))
		args = append(args, harness.PatientFlags...)
		if i > 0 {
			args = append(args, "--join", c.nodes[0].Addr)
		}
		c.nodes = append(c.nodes, t.NewNode(name, args...).Start())
		c.secure = append(c.secure, "127.0.0.1:"+strconv.Itoa(port))
	}
	for _, p := range c.nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, c.nodes[0], 3)
	return c
}

// useCase is a typical use of a client library. on has one client for each node.
type useCase struct {
	name string
	run  func(t *harness.T, ctx context.Context, on []*redis.Client)
}

func useCases() []useCase {
	return []useCase{
		{"pool", poolUseCase},
		{"pipeline", pipelineUseCase},
		{"transaction", transactionUseCase},
		{"stream", streamUseCase},
		{"blocking", blockingUseCase},
		{"scan", scanUseCase},
		{"script", scriptUseCase},
		{"publish", publishUseCase},
	}
}

// TestClientsGo tests typical uses of go-redis, with and without TLS. They distribute their commands among the nodes.
func TestClientsGo(t *testing.T) { harness.Loopback(t, testClientsGo) }

func testClientsGo(t *harness.T) {
	t.Run("redis-server", func(t *harness.T) { redisAsCluster(t).useGo(t) })
	t.Run("redraft", func(t *harness.T) { startClientCluster(t).useGo(t) })
}

func (c *clientCluster) useGo(t *harness.T) {
	for _, secure := range []bool{false, true} {
		var on []*redis.Client
		for i, p := range c.nodes {
			o := &redis.Options{Addr: p.Addr, PoolSize: 10, ContextTimeoutEnabled: true}
			if secure {
				o.Addr, o.TLSConfig = c.secure[i], c.config
			}
			on = append(on, redis.NewClient(o))
		}
		for _, use := range useCases() {
			name := use.name
			if secure {
				name += "-tls"
			}
			t.Run(name, func(t *harness.T) {
				ctx, cancel := context.WithTimeout(context.Background(), redistest.Timeout)
				defer cancel()
				if err := on[0].FlushAll(ctx).Err(); err != nil {
					t.Fatal(err)
				}
				use.run(t, ctx, on)
			})
		}
		for _, client := range on {
			_ = client.Close()
		}
	}
}

func poolUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	harness.RunConcurrently(t, 30, func(i int) error {
		for range 20 {
			if err := on[i%3].Incr(ctx, "count").Err(); err != nil {
				return err
			}
		}
		return nil
	})
	for i, client := range on { // a read on a follower must return this client's own writes
		if err := client.Incr(ctx, "count").Err(); err != nil {
			t.Fatal(err)
		}
		if n, err := client.Get(ctx, "count").Int(); err != nil || n != 601+i {
			t.Errorf("node %d: count is %d, %v", i+1, n, err)
		}
		if s := client.PoolStats(); s.TotalConns > 10 {
			t.Errorf("the pool has %d connections, want at most 10", s.TotalConns)
		}
	}
}

func pipelineUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	for i, client := range on {
		commands, err := client.Pipelined(ctx, func(p redis.Pipeliner) error {
			for k := range 500 {
				p.Set(ctx, fmt.Sprintf("{%d}%d", i, k), k, time.Hour)
			}
			for k := range 500 {
				p.Get(ctx, fmt.Sprintf("{%d}%d", i, k))
			}
			return nil
		})
		if err != nil || len(commands) != 1000 {
			t.Fatalf("the pipeline returned %d replies, %v, want 1000", len(commands), err)
		}
		for k := range 500 {
			if got, err := commands[500+k].(*redis.StringCmd).Int(); err != nil || got != k {
				t.Fatalf("key %d is %d, %v", k, got, err)
			}
		}
		_, err = client.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.HSet(ctx, "hash", map[string]any{"a": 1, "b": 2})
			p.HIncrBy(ctx, "hash", "a", 10)
			p.LPush(ctx, "hash", "wrong")
			return nil
		})
		if !redis.HasErrorPrefix(err, "WRONGTYPE") {
			t.Errorf("a transaction with an invalid command: %v, want WRONGTYPE", err)
		}
		if m, err := client.HGetAll(ctx, "hash").Result(); err != nil || m["a"] != "11" || m["b"] != "2" {
			t.Errorf("the hash is %v, %v", m, err)
		}
	}
}

// transactionUseCase increments a counter with WATCH, GET and SET, on all nodes at the same time. A lost update would make the sum
// too small.
func transactionUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	increment := func(tx *redis.Tx) error {
		n, err := tx.Get(ctx, "sum").Int()
		if err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
		_, err = tx.TxPipelined(ctx, func(p redis.Pipeliner) error {
			p.Set(ctx, "sum", n+1, 0)
			return nil
		})
		return err
	}
	harness.RunConcurrently(t, 6, func(i int) error {
		for range 10 {
			var err error = redis.TxFailedErr
			for errors.Is(err, redis.TxFailedErr) {
				err = on[i%3].Watch(ctx, increment, "sum")
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if _, err := on[1].Incr(ctx, "sum").Result(); err != nil {
		t.Fatal(err)
	}
	if n, err := on[1].Get(ctx, "sum").Int(); err != nil || n != 61 {
		t.Errorf("after 61 increments the counter is %d, %v", n, err)
	}
}

// streamUseCase distributes the entries of a stream among three consumers. Each of them reads from another node.
func streamUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	const events = 60
	if err := on[0].XGroupCreateMkStream(ctx, "events", "workers", "0").Err(); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	seen := map[string]int{}
	harness.RunConcurrently(t, 4, func(i int) error {
		if i == 3 {
			for n := range events {
				if err := on[n%3].XAdd(ctx, &redis.XAddArgs{Stream: "events", Values: []any{"n", n}}).Err(); err != nil {
					return err
				}
			}
			return nil
		}
		for {
			mu.Lock()
			done := len(seen) == events
			mu.Unlock()
			if done {
				return nil
			}
			got, err := on[i].XReadGroup(ctx, &redis.XReadGroupArgs{Group: "workers", Consumer: fmt.Sprint("c", i),
				Streams: []string{"events", ">"}, Count: 5, Block: 100 * time.Millisecond}).Result()
			if errors.Is(err, redis.Nil) {
				continue
			}
			if err != nil {
				return err
			}
			for _, m := range got[0].Messages {
				if err := on[i].XAck(ctx, "events", "workers", m.ID).Err(); err != nil {
					return err
				}
				mu.Lock()
				seen[m.Values["n"].(string)]++
				mu.Unlock()
			}
		}
	})
	for n, times := range seen {
		if times != 1 {
			t.Errorf("event %s was delivered %d times, want once", n, times)
		}
	}
	if p, err := on[0].XPending(ctx, "events", "workers").Result(); err != nil || p.Count != 0 {
		t.Errorf("there are pending entries: %+v, %v", p, err)
	}
}

// blockingUseCase runs a job queue with a second list for jobs in progress. Jobs are added and removed through different nodes.
func blockingUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	const jobs = 30
	harness.RunConcurrently(t, 2, func(i int) error {
		for n := range jobs {
			if i == 0 {
				if err := on[n%3].RPush(ctx, "jobs", n).Err(); err != nil {
					return err
				}
				continue
			}
			job, err := on[(n+1)%3].BLMove(ctx, "jobs", "taken", "left", "right", redistest.Timeout).Result()
			if err != nil || job != fmt.Sprint(n) {
				return fmt.Errorf("job %d is %q, %w", n, job, err)
			}
			if err := on[(n+2)%3].LRem(ctx, "taken", 1, job).Err(); err != nil {
				return err
			}
		}
		return nil
	})
	if got, err := on[2].BLPop(ctx, 100*time.Millisecond, "jobs", "taken").Result(); !errors.Is(err, redis.Nil) {
		t.Errorf("BLPOP on empty lists returned %v, %v", got, err)
	}
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if err := on[0].BLPop(short, 0, "jobs").Err(); err == nil {
		t.Error("BLPOP returned a value after its context had expired")
	}
	// The client no longer waits, but its node may not know that yet.
	if err := on[0].RPush(ctx, "jobs", "last").Err(); err != nil {
		t.Fatal(err)
	}
}

func scanUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	for i := range 200 {
		if err := on[i%3].SAdd(ctx, fmt.Sprint("set:", i%50), i).Err(); err != nil {
			t.Fatal(err)
		}
	}
	for i, client := range on {
		if err := client.Set(ctx, "behind", i, 0).Err(); err != nil {
			t.Fatal(err)
		}
		found := map[string]bool{}
		each := client.Scan(ctx, 0, "set:*", 7).Iterator()
		for key := range each.Vals(ctx) {
			found[key] = true
		}
		if each.Err() != nil || len(found) != 50 {
			t.Errorf("node %d: SCAN returned %d keys, %v, want 50", i+1, len(found), each.Err())
		}
	}
}

// scriptUseCase uses a lock in the usual way: SET NX acquires it, and a script releases it if the caller still owns it.
func scriptUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	release := redis.NewScript(`if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end`)
	var inside, most atomic.Int32
	harness.RunConcurrently(t, 6, func(i int) error {
		client := on[i%3]
		token := fmt.Sprint("token-", i)
		for turn := 0; turn < 5; {
			got, err := client.SetNX(ctx, "lock", token, redistest.Timeout).Result()
			if err != nil {
				return err
			}
			if !got {
				continue
			}
			turn++
			if n := inside.Add(1); n > most.Load() {
				most.Store(n)
			}
			if n, err := release.Run(ctx, client, []string{"lock"}, "somebody else's").Int(); err != nil || n != 0 {
				return fmt.Errorf("releasing another client's lock returned %d, %w", n, err)
			}
			inside.Add(-1)
			if n, err := release.Run(ctx, client, []string{"lock"}, token).Int(); err != nil || n != 1 {
				return fmt.Errorf("releasing the own lock returned %d, %w", n, err)
			}
		}
		return nil
	})
	if most.Load() != 1 {
		t.Errorf("%d clients had the lock at the same time", most.Load())
	}
	sha, err := on[0].ScriptLoad(ctx, "return {KEYS[1], ARGV[1], 3, false}").Result()
	if err != nil {
		t.Fatal(err)
	}
	for i, client := range on {
		got, err := client.EvalSha(ctx, sha, []string{"k"}, "a").Result()
		if fmt.Sprint(got) != "[k a 3 <nil>]" || err != nil {
			t.Errorf("node %d: %v, %v", i+1, got, err)
		}
	}
}

// publishUseCase subscribes on each node, and publishes on all nodes. All subscribers must receive the same messages in the same
// order.
func publishUseCase(t *harness.T, ctx context.Context, on []*redis.Client) {
	const messages = 50
	var all []*redis.PubSub
	for _, client := range on {
		sub := client.Subscribe(ctx, "news")
		defer sub.Close()
		if err := sub.PSubscribe(ctx, "ne?s"); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if _, err := sub.Receive(ctx); err != nil {
				t.Fatal(err)
			}
		}
		all = append(all, sub)
	}
	harness.RunConcurrently(t, 3, func(i int) error {
		for n := range messages {
			if err := on[i].Publish(ctx, "news", fmt.Sprintf("%d of %d", n, i)).Err(); err != nil {
				return err
			}
		}
		return nil
	})
	var first []string
	for i, sub := range all {
		var heard []string
		for range 2 * 3 * messages {
			m, err := sub.ReceiveMessage(ctx)
			if err != nil {
				t.Fatalf("node %d after %d messages: %v", i+1, len(heard), err)
			}
			heard = append(heard, m.Pattern+" "+m.Payload)
		}
		if i == 0 {
			first = heard
		} else if strings.Join(first, "\n") != strings.Join(heard, "\n") {
			t.Errorf("the subscriber on node %d received the messages in another order than that on node 1", i+1)
		}
	}
}

// TestClientsPython runs the same tests with redis-py (testdata/clients.py). make test-clients runs it.
func TestClientsPython(t *testing.T) { harness.Loopback(t, testClientsPython) }

func testClientsPython(t *harness.T) {
	if os.Getenv("REDRAFT_CLIENTS") != "1" {
		t.Skip("skipped without REDRAFT_CLIENTS=1; make test-clients sets it")
	}
	python := harness.PythonWithRedis(t)
	t.Run("redis-server", func(t *harness.T) { redisAsCluster(t).usePython(t, python) })
	t.Run("redraft", func(t *harness.T) { startClientCluster(t).usePython(t, python) })
}

func (c *clientCluster) usePython(t *harness.T, python string) {
	args := []string{"testdata/clients.py", "--ca", c.ca, "--cert", c.cert, "--key", c.key}
	for i, p := range c.nodes {
		_, secure, _ := net.SplitHostPort(c.secure[i])
		args = append(args, p.Port()+":"+secure)
	}
	out, errs, status := t.Execute(nil, python, args...)
	t.Logf("\n%s", out)
	if status != 0 {
		t.Errorf("exit status %d\n%s", status, errs)
	}
}
