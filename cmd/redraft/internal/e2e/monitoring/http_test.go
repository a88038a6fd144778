package monitoring

import (
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// awaitUnready waits until /readyz gives a reason. The node must be healthy and serve its metrics anyway.
func awaitUnready(p *harness.Node, reason string) {
	p.T.Helper()
	p.AwaitPath("/readyz", http.StatusServiceUnavailable, reason)
	p.AwaitPath("/healthz", http.StatusOK, "ok")
	p.AwaitPath("/metrics", http.StatusOK, "\nredraft_ready 0\n")
}

// TestReadyz: /readyz must say why a node is not ready, while it waits to join, is cut off, and is removed.
func TestReadyz(t *testing.T) { harness.Simulated(t, testReadyz) }

func testReadyz(t *harness.T) {
	lonely := t.MonitoredNode("lonely", "--join", "127.0.0.1:"+t.FreePort()).Start()
	awaitUnready(lonely, "waits to join")
	lonely.Stop()

	nodes := t.MonitoredCluster("--heartbeat-timeout", "1000") // so that a busy machine causes no election during the removal
	for _, p := range nodes {
		p.AwaitPath("/readyz", http.StatusOK, "ready")
	}
	nodes[1].Kill()
	nodes[2].Kill()
	awaitUnready(nodes[0], "knows no leader")
	nodes[1].Start().AwaitPath("/readyz", http.StatusOK, "ready")
	nodes[2].Start().AwaitPath("/readyz", http.StatusOK, "ready")

	at := harness.Leader(t, nodes)
	removed := nodes[(at+1)%3]
	id, err := removed.Status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the removal", func() error {
		_, err := nodes[at].Ask("RAFT", "REMOVE", id)
		return err
	})
	awaitUnready(removed, "was removed")
}

// TestReadyzDuringShutdown: a node that shuts down must say so. A client whose command never finishes keeps it from exiting.
func TestReadyzDuringShutdown(t *testing.T) { harness.Processes(t, testReadyzDuringShutdown) }

func testReadyzDuringShutdown(t *harness.T) {
	t.NeedsRealTime("a script that never waits")
	p := t.MonitoredNode("node", "--lua-max-steps", "1000000000000").Start().Ready()
	runEndlessWrite(p)
	p.Signal(syscall.SIGTERM)
	p.AwaitPath("/readyz", http.StatusServiceUnavailable, "shutting down")
}

// runEndlessWrite starts a script that keeps the machine's lock, and waits until /readyz has noticed that.
func runEndlessWrite(p *harness.Node) {
	p.T.Helper()
	conn, err := p.T.Dial(p.Addr)
	if err != nil {
		p.T.Fatal(err)
	}
	p.T.Cleanup(func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, `EVAL "redis.call('SET', 'k', 'v') while true do end" 0`+"\r\n"); err != nil {
		p.T.Fatal(err)
	}
	p.AwaitPath("/readyz", http.StatusServiceUnavailable, "executes a long command")
}

// TestHTTPConnectionLimit: connections that send nothing must be closed to make room, so that a probe gets in.
func TestHTTPConnectionLimit(t *testing.T) { harness.Simulated(t, testHTTPConnectionLimit) }

func testHTTPConnectionLimit(t *harness.T) {
	p := t.MonitoredNode("node").Start().Ready()
	const httpConnections = 64 // the limit
	var idle []net.Conn
	for range httpConnections + 1 {
		conn, err := p.T.Dial(p.MonitoredAt())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	if status, _, err := p.GetPath("/healthz"); status != http.StatusOK {
		t.Fatalf("/healthz answers %d, %v", status, err)
	}
	for i, open := range map[int]bool{0: false, 1: false, httpConnections: true} {
		_, _ = io.WriteString(idle[i], "GET /healthz HTTP/1.0\r\n\r\n")
		if answer, _ := io.ReadAll(idle[i]); strings.Contains(string(answer), "200 OK") != open {
			t.Errorf("connection %d got %q; it should be open: %v", i, answer, open)
		}
	}
}

// TestPprof: http-pprof must decide who gets profiles, and nobody must get the command line.
func TestPprof(t *testing.T) { harness.Processes(t, testPprof) }

func testPprof(t *harness.T) {
	t.NeedsRealTime("the profiles of package main")
	const path = "/debug/pprof/goroutine?debug=1"
	p := t.MonitoredNode("node").Start().Ready()
	p.AwaitPath(path, http.StatusForbidden, "http-pprof")
	p.Must("CONFIG", "SET", "http-pprof", "local")
	p.AwaitPath(path, http.StatusOK, "goroutine profile")
	p.AwaitPath("/debug/pprof/cmdline", http.StatusNotFound, "")
}
