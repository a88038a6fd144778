package main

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
)

// TestStopSignals: SIGTERM, SIGINT and SHUTDOWN must stop a node with status 0, and its data must survive.
func TestStopSignals(t *testing.T) {
	pidfile := filepath.Join(t.TempDir(), "pid")
	p := newNode(t, "node", "--pidfile", pidfile).start().ready()
	if b, err := os.ReadFile(pidfile); err != nil || strings.TrimSpace(string(b)) != strconv.Itoa(p.cmd.Process.Pid) {
		t.Errorf("the pidfile contains %q, %v, want the process id", b, err)
	}
	ends := []func(){
		p.stop,
		func() { _ = p.cmd.Process.Signal(syscall.SIGINT) },
		func() { _, _ = p.ask("SHUTDOWN") },
		func() { _, _ = p.ask("SHUTDOWN", "SAVE") },
		func() { _, _ = p.ask("SHUTDOWN", "NOSAVE", "NOW") },
	}
	for i, end := range ends {
		p.must("SET", "key"+strconv.Itoa(i), "v")
		end()
		<-p.done
		if p.err != nil {
			t.Errorf("stop %d: the process exited with %v\n%s", i, p.err, p.logText())
		}
		if _, err := os.Stat(pidfile); err == nil {
			t.Errorf("stop %d did not remove the pidfile", i)
		}
		p.start().ready()
	}
	if n := p.must("DBSIZE"); n != int64(len(ends)) {
		t.Errorf("there are %d keys, want %d", n, len(ends))
	}
	if files, _ := filepath.Glob(filepath.Join(p.dir(), "group-0", "snapshots", "*", "state.bin")); len(files) != 1 {
		t.Errorf("after SHUTDOWN SAVE there are %d snapshots, want 1", len(files))
	} else if out, errs, status := execute(t, nil, program, "check", files[0]); status != 0 {
		t.Errorf("redraft check failed for the snapshot: %s%s", out, errs)
	}
}

// TestSecondSignal: a second signal must stop the process at once.
func TestSecondSignal(t *testing.T) {
	nodes := startCluster(t, 2)
	nodes[1].kill() // without a majority, the leader needs some time to stop
	p := nodes[0]
	for _, s := range []os.Signal{syscall.SIGTERM, syscall.SIGINT} {
		if err := p.cmd.Process.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	<-p.done
	// The process may also have stopped before it received the second signal.
	if status := p.cmd.ProcessState.ExitCode(); status != 0 && (status != 1 || !strings.Contains(p.logText(), "a second signal")) {
		t.Errorf("the process exited with status %d\n%s", status, p.logText())
	}
}

// TestUnixSocket connects to a node through a Unix socket.
func TestUnixSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "socket")
	p := newNode(t, "node", "--unixsocket", path, "--unixsocketperm", "700").start().ready()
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
	p.stop()
}

// TestDaemonize: with --daemonize, the command must return, and the node must keep running and write its log.
func TestDaemonize(t *testing.T) {
	dir := t.TempDir()
	p := newNode(t, "node")
	log := filepath.Join(dir, "log")
	p.args = append(p.args, "--daemonize", "--logfile", log, "--pidfile", filepath.Join(dir, "pid"))
	if out, errs, status := execute(t, nil, program, p.args...); status != 0 || out+errs != "" {
		t.Fatalf("status %d\n%s%s", status, out, errs)
	}
	p.done = make(chan struct{}) // the daemon is not a child of the test, so the test cannot wait for its exit
	p.ready()
	b, err := os.ReadFile(filepath.Join(dir, "pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || pid <= 1 {
		t.Fatalf("the pidfile contains %q, %v, want the process id", b, err)
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the daemon to exit", func() error {
		b, err := os.ReadFile(log)
		if err == nil && !strings.Contains(string(b), "msg=ended") {
			err = errAnswer
		}
		return err
	})
}

// TestDaemonLogsCrash: a node in the background has no standard error, so the report of a crash must be in its log file, also
// after a rotation.
func TestDaemonLogsCrash(t *testing.T) {
	t.Parallel()
	log, pidfile := filepath.Join(t.TempDir(), "log"), filepath.Join(t.TempDir(), "pid")
	p := newNode(t, "node", "--daemonize", "--logfile", log, "--pidfile", pidfile)
	_, errs, _ := execute(t, nil, program, p.args...)
	b, _ := os.ReadFile(pidfile)
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		t.Fatalf("the pidfile contains %q; %s", b, errs)
	}
	p.done = make(chan struct{})
	p.ready()
	rotated := os.Rename(log, log+".1")
	_, saved := p.ask("SAVE") // which logs a line
	if err := errors.Join(rotated, saved, syscall.Kill(pid, syscall.SIGABRT)); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the report of the crash", func() error {
		b, _ := os.ReadFile(log)
		return containsEach(string(b), "goroutine 1 ")
	})
}

// TestMaxClients: a node must reject clients above maxclients.
func TestMaxClients(t *testing.T) {
	p := newNode(t, "node", "--maxclients", "3").start().ready()
	for range 3 {
		eventually(t, "a client to be accepted", func() error {
			c, err := connect(p.addr)
			if err != nil {
				return err
			}
			t.Cleanup(c.close)
			_, err = c.do("PING")
			return err
		})
	}
	if _, err := p.ask("PING"); err == nil || !strings.Contains(err.Error(), "max number of clients") {
		t.Errorf("the fourth client got %v, want an error about maxclients", err)
	}
}

// TestTimerSlack: with two processors, all threads of a node must have the timer slack. With four, none may have it.
func TestTimerSlack(t *testing.T) {
	if raceDetector {
		t.Skip("skipped with the race detector, which needs cgo")
	}
	for processors, want := range map[string]bool{"2": true, "4": false} {
		p := newNode(t, "node")
		p.env = []string{"GOMAXPROCS=" + processors}
		threads, err := os.ReadDir("/proc/" + strconv.Itoa(p.start().ready().cmd.Process.Pid) + "/task")
		if err != nil {
			t.Fatal(err)
		}
		for _, thread := range threads {
			b, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
			if os.IsPermission(err) {
				t.Skip("skipped without the capability CAP_SYS_NICE, which is needed to read the timer slack of another process")
			}
			if has := string(b) == fmt.Sprintln(timerSlack.Nanoseconds()); err != nil || has != want {
				t.Errorf("with %s processors, a thread has a timer slack of %q ns (error %v)", processors, b, err)
			}
		}
	}
}

// TestMaxclientsFitsOpenFiles: a low limit on open files must reduce maxclients, and this many clients must be able to connect.
// The node must still be able to open its data files, however many unauthenticated connections its cluster port gets.
func TestMaxclientsFitsOpenFiles(t *testing.T) {
	p := newNode(t, "node")
	p.args = append([]string{"-c", `ulimit -n 160 && exec "$0" "$@"`, p.bin}, p.args...)
	p.bin = "/bin/sh"
	p.start().ready()
	if got := fmt.Sprint(p.must("CONFIG", "GET", "maxclients")); got != "[maxclients 44]" {
		t.Errorf("CONFIG GET returned %s, want maxclients 44", got)
	}
	if !strings.Contains(p.logText(), "maxclients was lowered") {
		t.Errorf("the log does not mention that maxclients was lowered:\n%s", p.logText())
	}
	_, err := p.ask("CONFIG", "SET", "maxclients", "45")
	if want := "not able to handle the specified number of clients, try with 44"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("CONFIG SET: %v, want %s", err, want)
	}
	var last error
	var clients []*client
	for last == nil && len(clients) <= 44 {
		c, err := p.connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		if _, last = c.do("PING"); last == nil {
			clients = append(clients, c)
		}
	}
	// A connection that was closed a moment ago may still be counted.
	if in := len(clients); in > 44 || in < 42 || last == nil || last.Error() != "ERR max number of clients reached" {
		t.Fatalf("%d clients were accepted, and the next one got %v", in, last)
	}
	clusterPort := p.args[slices.Index(p.args, "--raft-port")+1]
	strangers := make([]net.Conn, 200)
	for i := range strangers {
		if strangers[i], err = net.Dial("tcp", net.JoinHostPort("127.0.0.1", clusterPort)); err != nil {
			t.Fatal(err)
		}
		defer strangers[i].Close()
	}
	// The node closes it when it needs the place for newer connections.
	_ = strangers[100].SetReadDeadline(time.Now().Add(3 * time.Second))
	if _, err := strangers[100].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("reading from an old unauthenticated connection: %v, want io.EOF", err)
	}
	for _, words := range [][]string{{"SET", "key", "value"}, {"RAFT", "SNAPSHOT"}} {
		if _, err := clients[0].do(words...); err != nil {
			t.Errorf("%s: %v", words, err)
		}
	}
	if strings.Contains(p.logText(), "too many open files") {
		t.Errorf("the node had too few open files:\n%s", p.logText())
	}
}
