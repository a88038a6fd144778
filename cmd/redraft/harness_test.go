package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

const repository = "../.."

// program is the path of the binary that the tests run. TestMain builds it.
var program string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "redraft-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	_ = os.Chmod(dir, 0o755) // a test runs the program as another user
	program = filepath.Join(dir, "redraft")
	if _, set := os.LookupEnv(firstWaitVariable); !set {
		_ = os.Setenv(firstWaitVariable, "0s") // see asInProduction
	}
	build := exec.Command("go", "build", "-o", program, "-ldflags", "-X main.version=test")
	if raceDetector {
		build.Args = append(build.Args, "-race")
	} else {
		build.Env = append(os.Environ(), "CGO_ENABLED=0") // as make build does
	}
	build.Args = append(build.Args, ".")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	status := 1
	if err := build.Run(); err == nil {
		status = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, "building redraft:", err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(status)
}

// testTimeout is the timeout of eventually, and of connections.
const testTimeout = 30 * time.Second

// nightly reports whether tests are to run their long forms.
func nightly() bool { return os.Getenv("REDRAFT_NIGHTLY") == "1" }

// requirePrograms skips the test if a program is missing. In CI, the test fails instead.
func requirePrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err == nil {
			continue
		}
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatalf("%s is missing, and CI must not skip this test", name)
		}
		t.Skipf("skipped: %s is missing (Debian: redis-server, redis-tools, openssl, iproute2, nftables)", name)
	}
}

// eventually calls f until it returns nil. The test fails after testTimeout; what completes the message "timed out waiting for
// …".
func eventually(t *testing.T, what string, f func() error) {
	t.Helper()
	deadline := time.Now().Add(testTimeout)
	for {
		err := f()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s: %v", what, err)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// freePorts returns TCP ports that belong to the test, as do the ports 10000 above them.
func freePorts(t *testing.T, n int) []int {
	t.Helper()
	ports := make([]int, n)
	for i := range ports {
		ports[i] = redistest.FreePorts(t, 1)
	}
	return ports
}

// process is a server that a test runs. Only the goroutine of the test may use it.
type process struct {
	t    *testing.T
	name string
	bin  string
	args []string
	env  []string    // environment variables in addition to those of the test
	in   string      // the working directory; empty for that of the test
	addr string      // the address for clients
	tls  *tls.Config // the TLS configuration of the test's clients; nil without TLS
	log  string      // the file to which the process writes its output
	on   *machine    // where it runs; nil for the machine of the test

	cmd  *exec.Cmd
	from int64         // the offset in the file at which the output of the current run begins
	done chan struct{} // is closed when the process has exited
	err  error         // the exit error; valid when done is closed
}

// newNode returns a redraft node with its own directory and free ports. The node is not started.
func newNode(t *testing.T, name string, args ...string) *process {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	ports := freePorts(t, 2)
	base := []string{"--port", strconv.Itoa(ports[0]), "--raft-port", strconv.Itoa(ports[1]), "--dir", dir}
	return &process{t: t, name: name, bin: program, args: append(base, args...),
		addr: "127.0.0.1:" + strconv.Itoa(ports[0]), log: dir + ".log"}
}

func (p *process) port() string { return p.addr[strings.LastIndex(p.addr, ":")+1:] }

// dir returns the data directory.
func (p *process) dir() string { return strings.TrimSuffix(p.log, ".log") }

// start starts the process, and does not wait until it is ready. The process is killed at the end of the test.
func (p *process) start() *process {
	p.t.Helper()
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	p.from, _ = log.Seek(0, io.SeekEnd)
	p.cmd = exec.Command(p.bin, p.args...)
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.Dir = log, log, p.in
	p.cmd.Env = append(os.Environ(), p.env...)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := p.on.start(p.cmd); err != nil {
		p.t.Fatal(err)
	}
	if p.done == nil {
		p.t.Cleanup(p.review) // this runs after the process has been killed
	}
	cmd, done := p.cmd, make(chan struct{})
	p.done = done
	go func() {
		p.err = cmd.Wait()
		close(done)
	}()
	p.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-done
	})
	return p
}

// review fails the test if the output shows a panic or a data race. If the test has failed, it prints the end of the output.
func (p *process) review() {
	b, _ := os.ReadFile(p.log)
	for _, bad := range []string{"DATA RACE", "panic:", "fatal error:"} {
		if i := bytes.Index(b, []byte(bad)); i >= 0 {
			p.t.Errorf("%s: %s", p.name, b[i:min(len(b), i+4000)])
		}
	}
	if p.t.Failed() {
		p.t.Logf("the end of the output of %s:\n%s", p.name, b[max(0, len(b)-3000):])
	}
}

// ready waits until the process serves clients.
func (p *process) ready() *process {
	p.t.Helper()
	eventually(p.t, p.name+" to be ready", func() error {
		select {
		case <-p.done:
			p.t.Fatalf("%s has exited: %v\n%s", p.name, p.err, p.logText())
		default:
		}
		c, err := p.connect()
		if err != nil {
			return err
		}
		defer c.close()
		info, err := c.do("INFO", "raft")
		if err != nil && strings.HasPrefix(err.Error(), "NOAUTH") && strings.Contains(p.logText(), "ready for clients") {
			return nil
		}
		if err == nil && strings.Contains(fmt.Sprint(info), "raft_joined:0") {
			err = errors.New("the node has not caught up")
		}
		return err
	})
	return p
}

// logText returns the output of the current run.
func (p *process) logText() string {
	b, _ := os.ReadFile(p.log)
	return string(b[min(int64(len(b)), p.from):])
}

// kill kills the process with SIGKILL, and waits until it has exited.
func (p *process) kill() {
	p.t.Helper()
	if err := p.cmd.Process.Kill(); err != nil {
		p.t.Fatal(err)
	}
	<-p.done
}

// stop stops the process with SIGTERM. The test fails if the process does not exit with status 0.
func (p *process) stop() {
	p.t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(testTimeout):
		p.t.Fatalf("%s does not exit", p.name)
	}
	if p.err != nil {
		p.t.Fatalf("%s: %v\n%s", p.name, p.err, p.logText())
	}
}

// startCluster starts n nodes that form a cluster, and waits until all of them are voters.
func startCluster(t *testing.T, n int, args ...string) []*process {
	t.Helper()
	nodes := []*process{newNode(t, "node1", args...).start()}
	for i := 2; i <= n; i++ {
		more := append([]string{"--join", nodes[0].addr}, args...)
		nodes = append(nodes, newNode(t, "node"+strconv.Itoa(i), more...).start())
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], n)
	return nodes
}

// awaitVoters waits until a node reports n voters.
func awaitVoters(t *testing.T, p *process, n int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d voters", n), func() error {
		members, err := p.ask("RAFT", "MEMBERS")
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range members.([]any) {
			if field(m, "voter") == int64(1) {
				voters++
			}
		}
		if voters != n {
			return fmt.Errorf("there are %d voters", voters)
		}
		return nil
	})
}

// connect opens a connection to a server.
func connect(addr string) (*client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	return dialClient(ctx, addr, nil)
}

// connect opens a connection to the process.
func (p *process) connect() (*client, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if p.on != nil {
		return p.on.dial(ctx, p.addr)
	}
	return dialClient(ctx, p.addr, p.tls)
}

// ask sends a command to a process over a new connection.
func (p *process) ask(words ...string) (any, error) {
	c, err := p.connect()
	if err != nil {
		return nil, err
	}
	defer c.close()
	return c.do(words...)
}

// must is like ask, but fails the test if there is an error.
func (p *process) must(words ...string) any {
	p.t.Helper()
	answer, err := p.ask(words...)
	if err != nil {
		p.t.Fatalf("%s: %q: %v", p.name, words, err)
	}
	return answer
}

// status returns a field of RAFT STATUS.
func (p *process) status(name string) (string, error) {
	answer, err := p.ask("RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	s, ok := field(answer, name).(string)
	if !ok {
		return "", fmt.Errorf("RAFT STATUS has no %s", name)
	}
	return s, nil
}

// leader waits until the nodes agree on a leader that answers clients. It returns the leader's index in nodes.
func leader(t *testing.T, nodes []*process) int {
	t.Helper()
	at := -1
	eventually(t, "a leader", func() error {
		addr := ""
		for _, p := range nodes {
			a, err := p.status("leader_addr")
			if err != nil {
				return err
			}
			if a == "" || addr != "" && a != addr {
				return fmt.Errorf("the nodes report the leaders %q and %q", addr, a)
			}
			addr = a
		}
		for i, p := range nodes {
			if p.addr == addr {
				at = i
				_, err := p.ask("GET", "any")
				return err
			}
		}
		return errors.New("the leader is another node: " + addr)
	})
	return at
}

// agree checks that all nodes have the same data. It makes all of them calculate a digest at the same entry.
func agree(t *testing.T, nodes []*process) {
	t.Helper()
	lead := leader(t, nodes)
	answer, ok := nodes[lead].must("RAFT", "DIGEST").([]any)
	if !ok || len(answer) != 2 {
		t.Fatalf("RAFT DIGEST returned %v", answer)
	}
	index, digest := fmt.Sprint(answer[0]), answer[1]
	for _, p := range nodes {
		eventually(t, p.name+" to calculate the digest at entry "+index, func() error {
			at, err := p.status("digest_index")
			if err == nil && at != index {
				err = errors.New("the last digest is of entry " + at)
			}
			return err
		})
		if got, err := p.status("digest"); err != nil || got != digest {
			t.Errorf("%s has digest %s at entry %s, and %s has %s", p.name, got, index, nodes[lead].name, digest)
		}
	}
}

// execute runs a program and returns its output and its exit status.
func execute(t *testing.T, stdin []byte, name string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(stdin), &out, &errs
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatalf("%s: %v", name, err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}
