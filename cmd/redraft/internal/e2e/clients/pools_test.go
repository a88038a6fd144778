package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// pool is a client library that uses all nodes at the same time, with a pool of connections to each. It writes through one node, and reads
// what it has written through the next one.
type pool interface {
	// replies returns the number of replies so far.
	replies() int
	// stop ends the pool. It returns all errors, and the replies that took longer than slowReply.
	stop() []poolEvent
}

const slowReply = 20 * time.Millisecond

// refusalKept is how long go-redis may keep returning a connection error: after many such errors, it tries to connect only once a second.
// The rest of the time allows for a busy machine.
const refusalKept = 3 * time.Second

// poolEvent is a command that has failed, or that took long.
type poolEvent struct {
	node     int
	from, to time.Time
	err      string // empty if there was a reply
}

// period is a phase of the test, or a time in which a node was down or starting.
type period struct {
	name     string
	node     int
	from, to time.Time
}

func (p period) overlaps(e poolEvent) bool { return !e.to.Before(p.from) && !e.from.After(p.to) }

// likeRedis reports whether an error is one that clients also get when a single redis-server is down: a connection that is refused
// or closed.
func (e poolEvent) likeRedis() bool {
	return slices.ContainsFunc([]string{
		"EOF", "connection refused", "connection reset", "broken pipe", // go-redis
		"Connection refused", "Connection reset", "Broken pipe", "Connection closed by server", // redis-py
	}, func(text string) bool { return strings.Contains(e.err, text) })
}

// TestClientsPools uses pools of go-redis and redis-py at all nodes, while the leadership is handed over, nodes are restarted in turn,
// and the leader is killed. There must be no errors, except for those of nodes that are down. make test-clients runs it.
func TestClientsPools(t *testing.T) { harness.Processes(t, testClientsPools) }

func testClientsPools(t *harness.T) {
	if os.Getenv("REDRAFT_CLIENTS") != "1" {
		t.Skip("skipped without REDRAFT_CLIENTS=1; make test-clients sets it")
	}
	python := harness.PythonWithRedis(t)
	handovers, restarts := 5, 1
	// A node answers LOADING if its start takes more than three seconds. The long form writes a long log, so it needs an idle machine.
	if redistest.TimeIsLimited() {
		handovers, restarts = 20, 10
	}
	nodes := t.StartCluster(3)
	pools := map[string]pool{"go-redis": startGoPool(nodes), "redis-py": startPythonPool(t, python, nodes)}
	awaitReplies := func(n int) {
		for name, p := range pools {
			before := p.replies()
			redistest.Eventually(t, name+" to get replies", func() error {
				if p.replies() < before+n {
					return errors.New("there are too few")
				}
				return nil
			})
		}
	}
	var parts, outages []period
	down := func(i int, end func()) {
		from := time.Now()
		end()
		awaitReplies(100)
		nodes[i].Start().Ready()
		outages = append(outages, period{node: i, from: from, to: time.Now()})
	}
	run := func(name string, times int, f func()) {
		from := time.Now()
		for range times {
			awaitReplies(100)
			f()
		}
		awaitReplies(100)
		parts = append(parts, period{name: fmt.Sprint(times, " ", name), from: from, to: time.Now()})
	}
	run("handovers", handovers, func() { nodes[harness.Leader(t, nodes)].Must("RAFT", "TRANSFER") })
	run("rolling restarts", restarts, func() {
		for i, p := range nodes {
			down(i, p.Stop)
		}
	})
	run("kills of the leader", restarts, func() {
		lead := harness.Leader(t, nodes)
		down(lead, nodes[lead].Kill)
	})
	for name, p := range pools {
		judge(t, name, p, parts, outages)
	}
}

// judge stops a pool. The test fails if there was an error that has nothing to do with an outage of the node. It prints the longest waits.
func judge(t *harness.T, name string, p pool, parts, outages []period) {
	t.Helper()
	excused := 0
	unexcused := 0
	longest := make([]struct{ up, starting time.Duration }, len(parts))
	for _, e := range p.stop() {
		down := slices.ContainsFunc(outages, func(o period) bool {
			if strings.HasSuffix(e.err, "connection refused") {
				o.to = o.to.Add(refusalKept)
			}
			return o.node == e.node && o.overlaps(e)
		})
		at := slices.IndexFunc(parts, func(p period) bool { return p.overlaps(e) })
		took := e.to.Sub(e.from)
		switch {
		case e.err != "" && down && e.likeRedis():
			excused++
		case e.err != "":
			unexcused++
			if unexcused <= 5 {
				t.Errorf("%s at node%d, from %v to %v: %s", name, e.node+1, e.from, e.to, e.err)
			}
		case at >= 0 && down:
			longest[at].starting = max(longest[at].starting, took)
		case at >= 0:
			longest[at].up = max(longest[at].up, took)
		}
	}
	t.Logf("%s: %d replies, %d errors because a node was down, %d others", name, p.replies(), excused, unexcused)
	for i, part := range parts {
		t.Logf("%s, %s: the longest wait was %v, and %v at a node that ended or started", name, part.name, longest[i].up, longest[i].starting)
	}
}

// goPool uses go-redis. The library does not retry commands, which would hide errors.
type goPool struct {
	clients []*redis.Client
	running sync.WaitGroup

	mu     sync.Mutex
	ended  bool
	count  int
	events []poolEvent
}

func startGoPool(nodes []*harness.Node) *goPool {
	redis.SetLogger(&logging.VoidLogger{}) // it would log every refused connection
	p := &goPool{}
	for _, n := range nodes {
		p.clients = append(p.clients, redis.NewClient(&redis.Options{Addr: n.Addr, MaxRetries: -1}))
	}
	for i := range 12 {
		p.running.Go(func() { p.work(fmt.Sprint("go:", i)) })
	}
	return p
}

func (p *goPool) work(name string) {
	ctx := context.Background()
	key := name
	for n := 0; p.goesOn(); n++ {
		time.Sleep(5 * time.Millisecond)
		value := fmt.Sprint(n)
		if p.ask(n%3, func(c *redis.Client) error { return c.Set(ctx, key, value, 0).Err() }) {
			p.ask((n+1)%3, func(c *redis.Client) error {
				got, err := c.Get(ctx, key).Result()
				if err == nil && got != value {
					err = fmt.Errorf("the reply is %s instead of %s", got, value)
				}
				return err
			})
		} else { // the SET may still be executed
			key = name + ":" + value
		}
	}
}

func (p *goPool) goesOn() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.ended
}

// ask executes a command at a node, and reports whether it has succeeded.
func (p *goPool) ask(node int, command func(c *redis.Client) error) bool {
	e := poolEvent{node: node, from: time.Now()}
	err := command(p.clients[node])
	e.to = time.Now()
	if err != nil {
		e.err = err.Error()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil {
		p.count++
	}
	if err != nil || e.to.Sub(e.from) > slowReply {
		p.events = append(p.events, e)
	}
	return err == nil
}

func (p *goPool) replies() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.count
}

func (p *goPool) stop() []poolEvent {
	p.mu.Lock()
	p.ended = true
	p.mu.Unlock()
	p.running.Wait()
	for _, c := range p.clients {
		_ = c.Close()
	}
	return p.events
}

// pythonPool is testdata/pools.py, which uses redis-py.
type pythonPool struct {
	t      *harness.T
	input  io.WriteCloser
	lines  *bufio.Scanner
	count  int
	events []poolEvent
}

func startPythonPool(t *harness.T, python string, nodes []*harness.Node) *pythonPool {
	t.Helper()
	cmd := exec.Command(python, "testdata/pools.py")
	for _, n := range nodes {
		cmd.Args = append(cmd.Args, n.Port())
	}
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return &pythonPool{t: t, input: input, lines: bufio.NewScanner(output)}
}

// read reads the output until the next count of replies, or until the end.
func (p *pythonPool) read() {
	at := func(seconds string) time.Time {
		f, err := strconv.ParseFloat(seconds, 64)
		if err != nil {
			p.t.Fatal(err)
		}
		return time.UnixMicro(int64(f * 1e6))
	}
	for p.lines.Scan() {
		words := strings.SplitN(p.lines.Text(), " ", 5)
		switch {
		case words[0] == "replies" && len(words) == 2:
			p.count, _ = strconv.Atoi(words[1])
			return
		case words[0] == "event" && len(words) == 5:
			node, _ := strconv.Atoi(words[1])
			p.events = append(p.events, poolEvent{node, at(words[2]), at(words[3]), words[4]})
		default:
			p.t.Fatalf("pools.py printed %q", p.lines.Text())
		}
	}
}

func (p *pythonPool) replies() int {
	if _, err := io.WriteString(p.input, "\n"); err == nil { // otherwise it has been stopped
		p.read()
	}
	return p.count
}

func (p *pythonPool) stop() []poolEvent {
	_ = p.input.Close()
	p.read()
	return p.events
}
