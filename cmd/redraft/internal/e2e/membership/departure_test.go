package membership

import (
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

const waitsToStop = "keeps running until it is safe to stop"

func startWaiting(t *harness.T, n int) []*harness.Node {
	return t.StartCluster(n, "--shutdown-safe-timeout", "600")
}

func countExited(nodes ...*harness.Node) int {
	return len(slices.DeleteFunc(slices.Clone(nodes), func(p *harness.Node) bool { return !p.Exited() }))
}

// expectExit checks that all the nodes exit cleanly within a limit.
func expectExit(t *harness.T, limit time.Duration, nodes ...*harness.Node) {
	t.Helper()
	time.Sleep(limit)
	for _, p := range nodes {
		if !p.Exited() {
			t.Fatalf("%s is still running after %v", p.Name, limit)
		}
		if status := p.Wait(); status != 0 {
			t.Errorf("%s has exited with status %d", p.Name, status)
		}
	}
}

// TestStopWaitsForMajority: while one node is down, another one keeps serving after SIGTERM. It exits when the first is back.
func TestStopWaitsForMajority(t *testing.T) { harness.AlwaysSimulated(t, testStopWaitsForMajority) }

func testStopWaitsForMajority(t *harness.T) {
	nodes := startWaiting(t, 3)
	nodes[2].Kill()
	nodes[1].Signal(syscall.SIGTERM)
	time.Sleep(time.Minute)
	nodes[1].Must("SET", "key", "value")
	nodes[1].AwaitOutput(waitsToStop, 1)
	nodes[2].Start().Ready()
	expectExit(t, 5*time.Second, nodes[1])
	nodes[2].MustEventually("SET", "key", "other")
}

// TestStopsTakeTurns: of two nodes that get SIGTERM at the same instant, the second exits only when the first is back.
func TestStopsTakeTurns(t *testing.T) { harness.AlwaysSimulated(t, testStopsTakeTurns) }

func testStopsTakeTurns(t *harness.T) {
	nodes := startWaiting(t, 3)
	first, second := nodes[1], nodes[2]
	for range 5 {
		first.AwaitSafeToStop()
		first.Signal(syscall.SIGTERM)
		second.Signal(syscall.SIGTERM)
		time.Sleep(15 * time.Second)
		if n := countExited(first, second); n != 1 {
			t.Fatalf("%d nodes have exited", n)
		}
		if second.Exited() {
			first, second = second, first
		}
		first.Start().Ready()
		expectExit(t, 5*time.Second, second)
		second.Start().Ready()
	}
}

// TestStopDoesNotWaitInVain tests each way in which the wait ends although the node is not safe to stop.
func TestStopDoesNotWaitInVain(t *testing.T) {
	for name, test := range map[string]func(*harness.T){
		"all nodes stop": func(t *harness.T) {
			nodes := startWaiting(t, 3)
			for _, p := range nodes {
				p.Signal(syscall.SIGTERM)
			}
			expectExit(t, 30*time.Second, nodes...)
		},
		"the majority is lost anyway": func(t *harness.T) {
			nodes := startWaiting(t, 5)
			for _, p := range nodes[2:] {
				p.Kill()
			}
			nodes[1].Signal(syscall.SIGTERM)
			expectExit(t, 30*time.Second, nodes[1])
			nodes[1].AwaitOutput("not part of a working majority", 1)
		},
		"the only node": func(t *harness.T) {
			p := startWaiting(t, 1)[0]
			p.Signal(syscall.SIGTERM)
			expectExit(t, time.Second, p)
		},
		"no cluster yet": func(t *harness.T) {
			p := t.IdenticalNodes()[0]
			p.Args = append(p.Args, "--shutdown-safe-timeout", "600")
			p.Start().Signal(syscall.SIGTERM)
			expectExit(t, time.Second, p)
		},
		"the time is up": func(t *harness.T) {
			nodes := startWaiting(t, 2)
			nodes[1].Must("CONFIG", "SET", "shutdown-safe-timeout", "20")
			nodes[1].Signal(syscall.SIGTERM)
			time.Sleep(19 * time.Second)
			nodes[1].ExpectRunning()
			expectExit(t, 15*time.Second, nodes[1])
			nodes[1].AwaitOutput("shutdown-safe-timeout has passed", 1)
		},
		"SHUTDOWN": func(t *harness.T) {
			nodes := startWaiting(t, 2)
			nodes[1].Signal(syscall.SIGTERM)
			nodes[1].AwaitOutput(waitsToStop, 1)
			t.MustRun("cli", "-p", nodes[1].Port(), "SHUTDOWN")
			expectExit(t, 15*time.Second, nodes[1])
		},
	} {
		t.Run(name, func(t *testing.T) { harness.AlwaysSimulated(t, test) })
	}
}
