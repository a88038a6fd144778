package program

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestStopSignals: SIGTERM, SIGINT and SHUTDOWN must stop a node with status 0, and its data must survive.
func TestStopSignals(t *testing.T) { harness.Processes(t, testStopSignals) }

func testStopSignals(t *harness.T) {
	pidfile := filepath.Join(t.TempDir(), "pid")
	p := t.NewNode("node", "--pidfile", pidfile).Start().Ready()
	if b, err := os.ReadFile(pidfile); err != nil || strings.TrimSpace(string(b)) != strconv.Itoa(p.Pid()) {
		t.Errorf("the pidfile contains %q, %v, want the process id", b, err)
	}
	ends := []func(){
		p.Stop,
		func() { p.Signal(syscall.SIGINT) },
		func() { _, _ = p.Ask("SHUTDOWN") },
		func() { _, _ = p.Ask("SHUTDOWN", "SAVE") },
		func() { _, _ = p.Ask("SHUTDOWN", "NOSAVE", "NOW") },
	}
	for i, end := range ends {
		p.Must("SET", "key"+strconv.Itoa(i), "v")
		end()
		if status := p.Wait(); status != 0 {
			t.Errorf("stop %d: the process exited with %v\n%s", i, status, p.LogText())
		}
		if _, err := os.Stat(pidfile); err == nil {
			t.Errorf("stop %d did not remove the pidfile", i)
		}
		p.Start().Ready()
	}
	if n := p.Must("DBSIZE"); n != int64(len(ends)) {
		t.Errorf("there are %d keys, want %d", n, len(ends))
	}
	if files, _ := filepath.Glob(filepath.Join(p.Dir(), "group-0", "snapshots", "*", "state.bin")); len(files) != 1 {
		t.Errorf("after SHUTDOWN SAVE there are %d snapshots, want 1", len(files))
	} else {
		t.MustRun("check", files[0])
	}
	if info, err := os.Stat(filepath.Join(p.Dir(), "dump.rdb")); err != nil || info.Mode().Perm()&0o007 != 0 {
		t.Errorf("dump.rdb is %v, %v: other users must not read the passwords in it", info, err)
	}
}

// TestIgnoredSignals: a node must survive SIGHUP, and the end of the program that reads its log.
func TestIgnoredSignals(t *testing.T) { harness.Processes(t, testIgnoredSignals) }

func testIgnoredSignals(t *harness.T) {
	t.NeedsRealTime("signals")
	p := t.NewNode("node")
	cmd := t.Command(t.Program(), p.Args...)
	log, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill() }() // in case the test fails
	redistest.Eventually(t, "a write", func() error {
		_, err := p.Ask("SET", "k", "v")
		return err
	})
	// The node logs why it shuts down. Either signal would end it with another status.
	err = errors.Join(log.Close(), cmd.Process.Signal(syscall.SIGHUP))
	p.Must("SET", "k", "w")
	if err := errors.Join(err, cmd.Process.Signal(syscall.SIGTERM), cmd.Wait()); err != nil {
		t.Error(err)
	}
}

// TestUnwritablePidfile: a node must start although it cannot write its pidfile, and say so.
func TestUnwritablePidfile(t *testing.T) { harness.Processes(t, testUnwritablePidfile) }

func testUnwritablePidfile(t *harness.T) {
	t.NeedsRealTime("the pidfile")
	t.NewNode("node", "--pidfile", "/no/such/directory/pid").WantStart(nil, "without a pidfile").Stop()
}

// TestSecondSignal: a second signal must stop the process at once.
func TestSecondSignal(t *testing.T) { harness.Processes(t, testSecondSignal) }

func testSecondSignal(t *harness.T) {
	nodes := t.StartCluster(2)
	nodes[1].Kill() // without a majority, the leader needs some time to stop
	p := nodes[0]
	p.Signal(syscall.SIGSTOP) // so that it cannot exit between the signals
	for _, s := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGCONT} {
		p.Signal(s)
	}
	// The process may also have stopped before it received the second signal.
	if status := p.Wait(); status != 0 && (status != 1 || !strings.Contains(p.LogText(), "a second signal")) {
		t.Errorf("the process exited with status %d\n%s", status, p.LogText())
	}
}

// TestSecretFromPipe: --cluster-secret-file <(command) can be read only once.
func TestSecretFromPipe(t *testing.T) { harness.Simulated(t, testSecretFromPipe) }

func testSecretFromPipe(t *harness.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	go func() { _ = os.WriteFile(path, []byte("secret\n"), 0) }() // it waits for a reader
	first := t.NewNode("first", "--cluster-secret-file", path).Start().Ready()
	t.NewNode("second", "--cluster-secret", "secret", "--join", first.Addr).Start().Ready()
}

// TestUnixSocket connects to a node through a Unix socket.
func TestUnixSocket(t *testing.T) { harness.Loopback(t, testUnixSocket) }

func testUnixSocket(t *harness.T) {
	t.NeedsRealTime("a Unix socket")
	path := filepath.Join(t.TempDir(), "socket")
	p := t.NewNode("node", "--unixsocket", path, "--unixsocketperm", "700").Start().Ready()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte("ECHO hello\r\n")); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len("$5\r\nhello\r\n"))
	if _, err := io.ReadFull(conn, got); err != nil || string(got) != "$5\r\nhello\r\n" {
		t.Errorf("ECHO over the Unix socket returned %q, %v", got, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the socket's file is %v, %v, want mode 0700", info, err)
	}
	p.Stop()
}

// TestDaemonize: with --daemonize, the command must return, and the node must keep running and write its log.
func TestDaemonize(t *testing.T) { harness.Processes(t, testDaemonize) }

func testDaemonize(t *harness.T) {
	t.NeedsRealTime("a daemon")
	dir := t.TempDir()
	p := t.NewNode("node")
	log := filepath.Join(dir, "log")
	p.Args = append(p.Args, "--daemonize", "--logfile", log, "--pidfile", filepath.Join(dir, "pid"))
	out, errs, status := t.Redraft(p.Args...)
	if status != 0 || out+errs != "" {
		t.Fatalf("status %d\n%s%s", status, out, errs)
	}
	p.Ready()
	b, err := os.ReadFile(filepath.Join(dir, "pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || pid <= 1 {
		t.Fatalf("the pidfile contains %q, %v, want the process id", b, err)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the daemon to exit", func() error {
		b, err := os.ReadFile(log)
		if err == nil && !strings.Contains(string(b), "msg=ended") {
			err = errors.New("it has not happened yet")
		}
		return err
	})
}

// TestDaemonLogsCrash: a node in the background has no standard error, so the report of a crash must be in its log file, even after a
// rotation.
func TestDaemonLogsCrash(t *testing.T) { harness.Processes(t, testDaemonLogsCrash) }

func testDaemonLogsCrash(t *harness.T) {
	t.NeedsRealTime("a daemon")
	log, pidfile := filepath.Join(t.TempDir(), "log"), filepath.Join(t.TempDir(), "pid")
	p := t.NewNode("node", "--daemonize", "--logfile", log, "--pidfile", pidfile)
	_, errs, _ := t.Redraft(p.Args...)
	b, _ := os.ReadFile(pidfile)
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		t.Fatalf("the pidfile contains %q; %s", b, errs)
	}
	p.Ready()
	rotated := os.Rename(log, log+".1")
	_, saved := p.Ask("SAVE") // which logs a line
	if err := errors.Join(rotated, saved, syscall.Kill(pid, syscall.SIGABRT)); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the report of the crash", func() error {
		b, _ := os.ReadFile(log)
		return harness.ContainsEach(string(b), "goroutine 1 ")
	})
}

// TestMaxClients: a node must reject clients above maxclients.
func TestMaxClients(t *testing.T) { harness.Simulated(t, testMaxClients) }

func testMaxClients(t *harness.T) {
	p := t.NewNode("node", "--maxclients", "3").Start().Ready()
	for range 3 {
		redistest.Eventually(t, "a client to be accepted", func() error {
			c, err := p.Connect()
			if err != nil {
				return err
			}
			t.Cleanup(func() { _ = c.Close() })
			_, err = c.Do("PING")
			return err
		})
	}
	if _, err := p.Ask("PING"); err == nil || !strings.Contains(err.Error(), "max number of clients") {
		t.Errorf("the fourth client got %v, want an error about maxclients", err)
	}
}

// TestMaxclientsFitsOpenFiles: a low limit on open files must reduce maxclients, and this many clients must be able to connect.
// The node must still be able to open its data files, however many unauthenticated connections its cluster port gets.
func TestMaxclientsFitsOpenFiles(t *testing.T) { harness.Processes(t, testMaxclientsFitsOpenFiles) }

func testMaxclientsFitsOpenFiles(t *harness.T) {
	p := t.NewNode("node")
	p.Args = append([]string{"-c", `ulimit -n 160 && exec "$0" "$@"`, t.Program()}, p.Args...)
	p.Bin = "/bin/sh"
	p.Start().Ready()
	if got := fmt.Sprint(p.Must("CONFIG", "GET", "maxclients")); got != "[maxclients 44]" {
		t.Errorf("CONFIG GET returned %s, want maxclients 44", got)
	}
	if !strings.Contains(p.LogText(), "maxclients was lowered") {
		t.Errorf("the log does not mention that maxclients was lowered:\n%s", p.LogText())
	}
	_, err := p.Ask("CONFIG", "SET", "maxclients", "45")
	if want := "not able to handle the specified number of clients, try with 44"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("CONFIG SET: %v, want %s", err, want)
	}
	var last error
	var clients []*client.Conn
	for last == nil && len(clients) <= 44 {
		c, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, last = c.Do("PING")
		if last == nil {
			clients = append(clients, c)
		}
	}
	// A connection that was closed a moment ago may still be counted.
	if in := len(clients); in > 44 || in < 42 || last == nil || last.Error() != "ERR max number of clients reached" {
		t.Fatalf("%d clients were accepted, and the next one got %v", in, last)
	}
	clusterPort := p.Args[slices.Index(p.Args, "--raft-port")+1]
	strangers := make([]net.Conn, 200)
	for i := range strangers {
		strangers[i], err = net.Dial("tcp", net.JoinHostPort("127.0.0.1", clusterPort))
		if err != nil {
			t.Fatal(err)
		}
		defer strangers[i].Close()
	}
	// The node closes it when it needs room for newer connections.
	_ = strangers[100].SetReadDeadline(time.Now().Add(3 * time.Second))
	if _, err := strangers[100].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("reading from an old unauthenticated connection: %v, want io.EOF", err)
	}
	for _, words := range [][]string{{"SET", "key", "value"}, {"RAFT", "SNAPSHOT"}} {
		if _, err := clients[0].Do(words...); err != nil {
			t.Errorf("%s: %v", words, err)
		}
	}
	if strings.Contains(p.LogText(), "too many open files") {
		t.Errorf("the node had too few open files:\n%s", p.LogText())
	}
}

// TestDaemonizeShowsErrors: with daemonize, the command must print the error with which the node exits, and fail.
func TestDaemonizeShowsErrors(t *testing.T) { harness.Processes(t, testDaemonizeShowsErrors) }

func testDaemonizeShowsErrors(t *harness.T) {
	t.NeedsRealTime("a daemon")
	p := t.NewNode("running").Start().Ready()
	harness.Refused(t, nodeArgs(t, "--daemonize", "--port", p.Port()), "in use", "--port")
	harness.Refused(t, nodeArgs(t, "--daemonize", "--dir", p.Dir()), "another process", "--dir")
	harness.Refused(t, nodeArgs(t, "--daemonize", "--logfile", "/no/such/directory/log"), "--logfile")
}

// TestDaemonizeWhileWaiting: the command must return while the node waits for its master, and say so.
func TestDaemonizeWhileWaiting(t *testing.T) { harness.Processes(t, testDaemonizeWhileWaiting) }

func testDaemonizeWhileWaiting(t *harness.T) {
	t.NeedsRealTime("a daemon")
	pidfile := filepath.Join(t.TempDir(), "pid")
	p := t.NewNode("node", "--daemonize", "--pidfile", pidfile, "--join", "127.0.0.1:1")
	_, errs, status := t.Redraft(p.Args...)
	b, _ := os.ReadFile(pidfile)
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || syscall.Kill(pid, syscall.SIGKILL) != nil {
		t.Errorf("the node does not run; its pidfile has %q", b)
	}
	if status != 0 || !strings.Contains(errs, "waiting to reach its cluster: 127.0.0.1:1") {
		t.Errorf("status %d, %s", status, errs)
	}
}
