package interop

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// This file has what the tests of `redraft migrate` share.

// startOld starts a redis-server with one key.
func startOld(t *harness.T, args ...string) *harness.Node {
	t.Helper()
	harness.RequirePrograms(t, "redis-server")
	old := t.StartRedis(args...)
	old.Must("SET", "greeting", "hello")
	return old
}

// startTarget starts a cluster of one node.
func startTarget(t *harness.T, args ...string) *harness.Node {
	t.Helper()
	return t.NewNode("node", harness.AvoidElections(args...)...).Start().Ready()
}

// migrateLine returns a command line for T.ExpectRun.
func migrateLine(old, node *harness.Node, flags string) string {
	return "migrate --from " + old.URL() + " -p " + node.Port() + " " + flags
}

// configOf returns a parameter of a server.
func configOf(p *harness.Node, name string) any {
	return client.Field(p.Must("CONFIG", "GET", name), name)
}

// expectTakenOver checks that the cluster accepts writes, and that they reach the old server.
func expectTakenOver(t *harness.T, old, node *harness.Node) {
	t.Helper()
	old.ExpectError("READONLY", "SET", "after", "the cut-over")
	node.MustEventually("SET", "after", "the cut-over")
	redistest.Eventually(t, "the write to reach the old server", func() bool {
		got, _ := old.Ask("GET", "after")
		return got == "the cut-over"
	})
	node.Expect([]string{"greeting"}, []string{"hello"})
}

// An operator runs redraft, and answers its questions.
type operator struct {
	t      *harness.T
	cmd    *exec.Cmd
	input  io.Writer
	output string // the path of a file
	seen   int    // the bytes of the output that await has passed
}

func startOperator(t *harness.T, line string) *operator {
	t.Helper()
	o := &operator{t: t, cmd: t.Command(t.Program(), strings.Fields(line)...), output: filepath.Join(t.TempDir(), "output")}
	file, err := os.Create(o.output)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	o.cmd.Stdout, o.cmd.Stderr = file, file
	o.input, err = o.cmd.StdinPipe()
	if err == nil {
		err = o.cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.kill)
	return o
}

// await waits until the output continues with text.
func (o *operator) await(text string) {
	o.t.Helper()
	redistest.Eventually(o.t, "redraft to print "+text, func() error {
		all, _ := os.ReadFile(o.output)
		i := bytes.Index(all[o.seen:], []byte(text))
		if i < 0 {
			return fmt.Errorf("it has printed:\n%s", all)
		}
		o.seen += i + len(text)
		return nil
	})
}

// answer waits for a question, and types a line.
func (o *operator) answer(question, line string) {
	o.t.Helper()
	o.await(question + " [y/N] ")
	o.say(line)
}

func (o *operator) say(line string) {
	o.t.Helper()
	if _, err := io.WriteString(o.input, line+"\n"); err != nil {
		o.t.Fatal(err)
	}
}

// expectExit waits for the last words of the program, and checks its exit status.
func (o *operator) expectExit(status int, text string) {
	o.t.Helper()
	o.await(text)
	_ = o.cmd.Wait()
	if got := o.cmd.ProcessState.ExitCode(); got != status {
		o.t.Fatalf("redraft has exited with status %d, want %d", got, status)
	}
}

func (o *operator) signal(s os.Signal) {
	o.t.Helper()
	if err := o.cmd.Process.Signal(s); err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) kill() {
	_ = o.cmd.Process.Kill() // it may have exited
	_ = o.cmd.Wait()
}

// A mishap is what a faultyProxy does with a request.
type mishap int32

const (
	noMishap  mishap = iota
	hangUp           // close the connection instead of passing the request on
	swallow          // keep the connection open, and pass nothing on
	loseReply        // pass the request on, and close the connection when the reply arrives
	refuse           // answer as a managed service does
	hold             // pass the request on when the proxy gets another mishap
)

// A faultyProxy passes connections on to a server, except for the requests that contain a trigger.
type faultyProxy struct {
	trigger string
	mishap  atomic.Int32
	hits    atomic.Int32 // how many requests have met the mishap
}

func startFaultyProxy(t *harness.T, l net.Listener, to, trigger string, m mishap) *faultyProxy {
	p := &faultyProxy{trigger: trigger}
	p.mishap.Store(int32(m))
	t.Cleanup(func() {
		p.mishap.Store(int32(noMishap))
		_ = l.Close()
	})
	go func() {
		for {
			from, err := l.Accept()
			if err != nil {
				return
			}
			go p.serve(from, to)
		}
	}()
	return p
}

// awaitHits waits until n requests have met the mishap.
func (p *faultyProxy) awaitHits(t *harness.T, n int32) {
	t.Helper()
	redistest.Eventually(t, "a request with "+p.trigger, func() bool { return p.hits.Load() >= n })
}

func (p *faultyProxy) serve(from net.Conn, addr string) {
	defer func() { _ = from.Close() }()
	to, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer func() { _ = to.Close() }()
	var losing atomic.Bool
	go func() {
		defer func() { _ = from.Close() }()
		eachRead(to, func(data []byte) bool {
			if losing.Load() {
				return len(bytes.TrimSpace(data)) == 0 // a node sends newlines before its reply to PSYNC
			}
			_, err := from.Write(data)
			return err == nil
		})
	}()
	eachRead(from, func(data []byte) bool {
		m := mishap(p.mishap.Load())
		if m == noMishap || !bytes.Contains(data, []byte(p.trigger)) {
			_, err := to.Write(data)
			return err == nil
		}
		p.hits.Add(1)
		switch m {
		case hold:
			for mishap(p.mishap.Load()) == hold {
				time.Sleep(time.Millisecond)
			}
			_, _ = to.Write(data)
		case loseReply:
			losing.Store(true)
			_, _ = to.Write(data)
		case refuse:
			_, _ = io.WriteString(from, "-ERR this command is not available\r\n")
		}
		return m != hangUp
	})
}

// eachRead calls use with what arrives on a connection, until it returns false.
func eachRead(c net.Conn, use func([]byte) bool) {
	buf := make([]byte, 64<<10)
	for {
		n, err := c.Read(buf)
		if err != nil || !use(buf[:n]) {
			return
		}
	}
}

// An application writes to the old server until that is read-only, and then to the cluster.
type application struct {
	t       *harness.T
	rounds  atomic.Int64 // how many rounds were acknowledged
	moved   atomic.Bool
	end     atomic.Bool
	running sync.WaitGroup
}

// startApplication starts an application that logs in with the old server's password. With fieldTTLs, some of its hash fields expire.
func startApplication(t *harness.T, old, node *harness.Node, fieldTTLs bool) *application {
	a := &application{t: t}
	cluster := *node
	cluster.Auth = old.Auth
	t.Cleanup(a.stop)
	a.running.Go(func() {
		err := a.write(old, fieldTTLs)
		if err != nil && strings.Contains(err.Error(), "READONLY") {
			a.moved.Store(true)
			err = a.write(&cluster, fieldTTLs)
		}
		if err != nil {
			t.Errorf("the application has failed: %v", err)
		}
	})
	return a
}

// write runs one script per round, so a round is applied completely or not at all.
func (a *application) write(p *harness.Node, fieldTTLs bool) error {
	script := `local n = redis.call('INCR', 'rounds')
redis.call('SET', 'round:' .. n, n)
redis.call('SET', 'brief:' .. n, n, 'PX', 20)
redis.call('RPUSH', 'log', n)
redis.call('XADD', 'events', 'MAXLEN', 50, '*', 'n', n)
redis.call('ZINCRBY', 'scores', 1, n % 7)
redis.call(n % 2 == 0 and 'SADD' or 'SREM', 'flipping', 'member')
`
	if fieldTTLs {
		script += `redis.call('HSET', 'sessions', 'brief' .. n, n, 'long' .. n % 50, n)
redis.call('HPEXPIRE', 'sessions', 20, 'FIELDS', 1, 'brief' .. n)
redis.call('HPEXPIRE', 'sessions', 3600000, 'FIELDS', 1, 'long' .. n % 50)
`
	}
	c, err := p.Connect()
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	for !a.end.Load() {
		n, err := c.Do("EVAL", script+"return n", "0")
		if err != nil {
			return err
		}
		if want := a.rounds.Add(1); n != want {
			return fmt.Errorf("%s has counted round %v, want %d", p.Name, n, want)
		}
		time.Sleep(harness.Size(5*time.Millisecond, 100*time.Microsecond))
	}
	return nil
}

func (a *application) stop() {
	a.end.Store(true)
	a.running.Wait()
}

// awaitRounds waits until n more rounds are acknowledged.
func (a *application) awaitRounds(n int64) {
	a.t.Helper()
	want := a.rounds.Load() + n
	redistest.Eventually(a.t, "the application to write", func() bool { return a.rounds.Load() >= want })
}

// verify stops the application once it has moved to the cluster, and checks that a node has every acknowledged round.
func (a *application) verify(node *harness.Node) {
	a.t.Helper()
	redistest.Eventually(a.t, "the application to move", a.moved.Load)
	a.awaitRounds(20)
	a.stop()
	var keys, values []string
	for n := range a.rounds.Load() {
		keys = append(keys, fmt.Sprint("round:", n+1))
		values = append(values, fmt.Sprint(n+1))
	}
	node.Expect(keys, values)
	if log := fmt.Sprint(node.Must("LRANGE", "log", "0", "-1")); log != fmt.Sprint(values) {
		a.t.Errorf("the list lacks some of the %d rounds: %.200s", len(values), log)
	}
	a.t.Logf("%d rounds were acknowledged, and none is lost", len(values))
}

// stateOf describes everything about a server that a migration could change.
func stateOf(p *harness.Node) string {
	var parameters []string
	all, _ := p.Ask("CONFIG", "GET", "*") // may be renamed
	list, _ := all.([]any)
	for pair := range slices.Chunk(list, 2) {
		parameters = append(parameters, fmt.Sprint(pair))
	}
	slices.Sort(parameters)
	state := fmt.Sprintln(parameters, p.Must("ACL", "LIST"), p.Must("DBSIZE"))
	for _, name := range []string{"role", "migration_stage", "sync_full"} {
		value, _ := p.InfoField(name) // Redis has no migration_stage
		state += " " + value
	}
	return state
}
