//go:build linux

package program

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSupervised: under systemd a node must stay in the foreground despite daemonize, and report its start while it waits for its master.
func TestSupervised(t *testing.T) { harness.Processes(t, testSupervised) }

func testSupervised(t *harness.T) {
	path := "@redraft-test-" + strings.ToLower(rand.Text())
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	master := t.NewNode("master")
	p := t.NewNode("node", "--supervised", "auto", "--daemonize", "--join", master.Addr)
	p.Env = []string{"NOTIFY_SOCKET=" + path}
	p.Start()
	await := func(prefix string) {
		t.Helper()
		_ = systemd.SetDeadline(time.Now().Add(redistest.Timeout))
		for b := make([]byte, 4096); ; {
			n, err := systemd.(io.Reader).Read(b)
			if err != nil {
				t.Fatalf("waiting for %s: %v", prefix, err)
			}
			if strings.HasPrefix(string(b[:n]), prefix) {
				return
			}
		}
	}
	await("READY=1")
	await("STATUS=waiting to reach its cluster: " + master.Addr)
	master.Start()
	await("STATUS=ready for clients")
	info := fmt.Sprint(p.Must("INFO", "server"))
	if !strings.Contains(info, "process_supervised:systemd") || !strings.Contains(info, fmt.Sprintf("process_id:%d\r", p.Pid())) {
		t.Errorf("INFO server, of process %d:\n%s", p.Pid(), info)
	}
	p.Stop()
}

// TestTimerSlack: with two CPUs, all threads of a node must have the timer slack. With four, none may have it.
func TestTimerSlack(t *testing.T) { harness.Processes(t, testTimerSlack) }

func testTimerSlack(t *harness.T) {
	if harness.RaceDetector {
		t.Skip("skipped with the race detector, which needs cgo")
	}
	for processors, want := range map[string]bool{"2": true, "4": false} {
		p := t.NewNode("node")
		p.Env = []string{"GOMAXPROCS=" + processors}
		threads, err := os.ReadDir("/proc/" + strconv.Itoa(p.Start().Ready().Pid()) + "/task")
		if err != nil {
			t.Fatal(err)
		}
		for _, thread := range threads {
			b, err := os.ReadFile("/proc/" + thread.Name() + "/timerslack_ns")
			if os.IsPermission(err) {
				t.Skip("skipped without the capability CAP_SYS_NICE, which is needed to read the timer slack of another process")
			}
			if has := string(b) == fmt.Sprintln((500 * time.Microsecond).Nanoseconds()); err != nil || has != want {
				t.Errorf("with %s processors, a thread has a timer slack of %q ns (error %v)", processors, b, err)
			}
		}
	}
}

// expectHidden checks that a process has a hidden argument, and does not show the word SECRET.
func expectHidden(t *harness.T, pid string) {
	t.Helper()
	line, err := os.ReadFile("/proc/" + pid + "/cmdline")
	if err != nil || strings.Contains(string(line), "SECRET") || !strings.Contains(string(line), "(hidden)") {
		t.Errorf("the command line is %q (error %v)", line, err)
	}
}

// awaitPid waits until a node accepts the password SECRET, and returns its process ID.
func awaitPid(t *harness.T, p *harness.Node) string {
	t.Helper()
	t.MustRun("ping", "-p", p.Port(), "--ready", "--wait", "1m")
	_, rest, _ := strings.Cut(t.MustRun("cli", "-p", p.Port(), "-a", "SECRET", "INFO", "server"), "process_id:")
	pid, _, _ := strings.Cut(rest, "\r")
	return pid
}

// TestSecretsLeaveProcessList: the secrets must be in force, and no process may show them, however it was started.
func TestSecretsLeaveProcessList(t *testing.T) { harness.Processes(t, testSecretsLeaveProcessList) }

func testSecretsLeaveProcessList(t *harness.T) {
	secrets := []string{"--requirepass=SECRET", "--cluster-secret", "A SECRET", "--masterauth", "SECRET"}
	dev, nodes := newDev(t, append([]string{"--nodes", "1", "--"}, secrets...)...)
	dev.Start()
	first := nodes[0]
	expectHidden(t, awaitPid(t, first))
	expectHidden(t, strconv.Itoa(dev.Pid()))

	p := t.NewNode("node", secrets...).Start()
	expectHidden(t, awaitPid(t, p))
	t.MustRun("cli", "-p", p.Port(), "-a", "SECRET", "REPLICAOF", "127.0.0.1", first.Port())
	redistest.Eventually(t, "the node to join after an exec", p.Logs("has joined"))
	expectHidden(t, awaitPid(t, p))
	t.ExpectRun(1, fmt.Sprint("recover --flags-of ", p.Pid()), "is used by another process") // and not that a secret is missing

	daemon := t.NewNode("daemon", append(secrets, "--daemonize", "--logfile", os.DevNull)...)
	t.MustRun(daemon.Args...)
	defer t.Redraft("cli", "-p", daemon.Port(), "-a", "SECRET", "SHUTDOWN", "NOSAVE", "NOW")
	expectHidden(t, awaitPid(t, daemon))

	waiting := t.StartSubcommand("status", "-u", "redis://:SECRET@"+t.NewNode("absent").Addr, "--wait", "1m")
	waiting.AwaitOutput("waiting", 1)
	expectHidden(t, strconv.Itoa(waiting.Pid()))
}
