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
