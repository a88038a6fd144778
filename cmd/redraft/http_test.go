package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// monitoredNode is newNode with an HTTP port.
func monitoredNode(t *testing.T, name string, args ...string) *process {
	t.Helper()
	return newNode(t, name, append([]string{"--http-port", strconv.Itoa(freePorts(t, 1)[0])}, args...)...)
}

// monitoredCluster starts three voters with HTTP ports, and returns the leader first.
func monitoredCluster(t *testing.T, args ...string) []*process {
	t.Helper()
	nodes := []*process{monitoredNode(t, "node1", args...).start()}
	for _, name := range []string{"node2", "node3"} {
		nodes = append(nodes, monitoredNode(t, name, append([]string{"--join", nodes[0].addr}, args...)...).start())
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitVoters(t, nodes[0], 3)
	at := leader(t, nodes)
	nodes[0], nodes[at] = nodes[at], nodes[0]
	return nodes
}

// monitoredAt returns the address of the HTTP port.
func (p *process) monitoredAt() string {
	return "127.0.0.1:" + p.args[slices.Index(p.args, "--http-port")+1]
}

// getPath requests a path from the HTTP port, over a new connection.
func (p *process) getPath(path string) (status int, body string, err error) {
	client := http.Client{Timeout: testTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Get("http://" + p.monitoredAt() + path)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	return response.StatusCode, string(b), err
}

// awaitPath waits until a path has a status, and a body that contains text.
func (p *process) awaitPath(path string, want int, text string) {
	p.t.Helper()
	eventually(p.t, fmt.Sprintf("%s of %s to answer %d %q", path, p.name, want, text), func() error {
		status, body, err := p.getPath(path)
		if err == nil && (status != want || !strings.Contains(body, text)) {
			err = fmt.Errorf("the answer is %d %.200q", status, body)
		}
		return err
	})
}

// awaitUnready waits until /readyz gives a reason. The node must be healthy and serve its metrics all the same.
func (p *process) awaitUnready(reason string) {
	p.t.Helper()
	p.awaitPath("/readyz", http.StatusServiceUnavailable, reason)
	p.awaitPath("/healthz", http.StatusOK, "ok")
	p.awaitPath("/metrics", http.StatusOK, "\nredraft_ready 0\n")
}

// TestReadyz: /readyz must say why a node is not ready, while it waits to join, is cut off, and is removed.
func TestReadyz(t *testing.T) {
	t.Parallel()
	lonely := monitoredNode(t, "lonely", "--join", "127.0.0.1:"+strconv.Itoa(freePorts(t, 1)[0])).start()
	lonely.awaitUnready("waits to join")
	lonely.stop()

	nodes := monitoredCluster(t, "--heartbeat-timeout", "1000") // so that a busy machine causes no election during the removal
	for _, p := range nodes {
		p.awaitPath("/readyz", http.StatusOK, "ready")
	}
	nodes[1].kill()
	nodes[2].kill()
	nodes[0].awaitUnready("knows no leader")
	nodes[1].start().awaitPath("/readyz", http.StatusOK, "ready")
	nodes[2].start().awaitPath("/readyz", http.StatusOK, "ready")

	at := leader(t, nodes)
	removed := nodes[(at+1)%3]
	id, err := removed.status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the removal", func() error {
		_, err := nodes[at].ask("RAFT", "REMOVE", id)
		return err
	})
	removed.awaitUnready("was removed")
}

// TestReadyzDuringShutdown: a node that shuts down must say so. A client whose command does not end keeps it from exiting.
func TestReadyzDuringShutdown(t *testing.T) {
	t.Parallel()
	p := monitoredNode(t, "node", "--lua-max-steps", "1000000000000").start().ready()
	runEndlessWrite(p)
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.awaitPath("/readyz", http.StatusServiceUnavailable, "shutting down")
}

// runEndlessWrite starts a script that keeps the machine's lock, and waits until /readyz has noticed that.
func runEndlessWrite(p *process) {
	p.t.Helper()
	conn, err := net.Dial("tcp", p.addr)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = conn.Close() })
	if _, err := io.WriteString(conn, `EVAL "redis.call('SET', 'k', 'v') while true do end" 0`+"\r\n"); err != nil {
		p.t.Fatal(err)
	}
	p.awaitPath("/readyz", http.StatusServiceUnavailable, "executes a long command")
}

// TestHTTPConnectionLimit: connections that send nothing must be closed to make room, so that a probe gets in.
func TestHTTPConnectionLimit(t *testing.T) {
	p := monitoredNode(t, "node").start().ready()
	var idle []net.Conn
	for range httpConnections + 1 {
		conn, err := net.Dial("tcp", p.monitoredAt())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		idle = append(idle, conn)
	}
	if status, _, err := p.getPath("/healthz"); status != http.StatusOK {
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
func TestPprof(t *testing.T) {
	const path = "/debug/pprof/goroutine?debug=1"
	p := monitoredNode(t, "node").start().ready()
	p.awaitPath(path, http.StatusForbidden, "http-pprof")
	p.must("CONFIG", "SET", "http-pprof", "local")
	p.awaitPath(path, http.StatusOK, "goroutine profile")
	p.awaitPath("/debug/pprof/cmdline", http.StatusNotFound, "")

	for value, want := range map[string]int{"no": http.StatusForbidden, "local": http.StatusForbidden, "yes": http.StatusOK} {
		c, answer := config.New(), httptest.NewRecorder()
		if err := c.Set("http-pprof", value); err != nil {
			t.Fatal(err)
		}
		pprofHandler(c)(answer, httptest.NewRequest(http.MethodGet, path, nil)) // from 192.0.2.1
		if answer.Code != want {
			t.Errorf("with http-pprof %s, another machine gets %d, want %d", value, answer.Code, want)
		}
	}
}

// TestDevHTTP: `redraft dev` must give its nodes HTTP ports and print their URLs. A node whose port is taken must run without one.
func TestDevHTTP(t *testing.T) {
	t.Parallel()
	first := consecutivePorts(t, 3)
	taken, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(first+1))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dev, nodes := newDev(t, "--http-port", strconv.Itoa(first))
	dev.start()
	for i, p := range nodes {
		p.done, p.args = dev.done, []string{"--http-port", strconv.Itoa(first + i)}
		p.ready()
	}
	nodes[0].awaitPath("/readyz", http.StatusOK, "ready")
	nodes[2].awaitPath("/readyz", http.StatusOK, "ready")
	dev.stop()
	for _, line := range []string{"node3 serves http://" + nodes[2].monitoredAt() + "/", "node2 runs without an HTTP port"} {
		if !strings.Contains(dev.logText(), line) {
			t.Errorf("the output of dev lacks %q:\n%s", line, dev.logText())
		}
	}
}
