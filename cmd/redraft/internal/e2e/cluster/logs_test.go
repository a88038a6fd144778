package cluster

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestHealthyLog: the first start of three nodes, and their orderly shutdown, log no warnings or errors, even if the followers start before
// the first node.
func TestHealthyLog(t *testing.T) { harness.Simulated(t, testHealthyLog) }

func testHealthyLog(t *harness.T) {
	args := []string{"--maxclients", "100", "--heartbeat-timeout", "2000"} // for a machine that is busy, and allows few open files
	first := t.NewNode("node1", args...)
	nodes := []*harness.Node{first}
	for _, name := range []string{"node2", "node3"} {
		p := t.NewNode(name, append([]string{"--join", first.Addr}, args...)...).Start()
		redistest.Eventually(t, name+" to wait", p.Logs("waits for the cluster"))
		nodes = append(nodes, p)
	}
	first.Start().Ready()
	harness.AwaitVoters(t, first, 3)
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
	}
	for _, p := range nodes {
		if text := p.LogText(); strings.Count(text, "\n") != strings.Count(text, " level=notice ") || strings.Contains(text, `msg="raft`) {
			t.Errorf("the log of %s has other lines than our own notices:\n%s", p.Name, text)
		}
	}
	for _, p := range slices.Backward(nodes[1:]) {
		p.Stop()
		if text := p.LogText(); strings.Count(text, "\n") != strings.Count(text, " level=notice ") {
			t.Errorf("%s has not shut down quietly:\n%s", p.Name, text)
		}
	}
}

// TestLogTellsHistory: each node has one line for each election, membership change, snapshot and recovery, and INFO events has the same.
// The lines name nodes by their addresses.
func TestLogTellsHistory(t *testing.T) { harness.Simulated(t, testLogTellsHistory) }

func testLogTellsHistory(t *harness.T) {
	args := []string{"--repl-backlog-size", "16kb", "--heartbeat-timeout", "1000"}
	nodes := t.StartCluster(3, args...)
	old, lead, lost := nodes[0], nodes[1], nodes[2]
	redistest.Eventually(t, "the transfer", func() error {
		_, err := old.Ask("RAFT", "TRANSFER", lead.Addr)
		if harness.Leader(t, nodes) == 1 {
			return nil
		}
		return fmt.Errorf("another node leads: %v", err)
	})
	term, _ := lead.Status("term")
	harness.ExpectOneLogLine(t, nodes, lead.Addr+`( \(this node\))? is the leader in term `+term+`\b.* event=election`)

	added := t.NewNode("node4", append([]string{"--join", lead.Addr}, args...)...).Start().Ready()
	harness.AwaitVoters(t, lead, 4)
	for _, change := range [][2]string{{"", "has joined the cluster"}, {"", "has been given a vote"}, {"DEMOTE", "has no vote any more"}} {
		if change[0] != "" {
			lead.Must("RAFT", change[0], added.Addr)
		}
		harness.ExpectOneLogLine(t, append(nodes[:3:3], added), added.Addr+`( \(this node\))? `+change[1]+`" event=membership`)
	}
	lead.Must("RAFT", "REMOVE", added.Addr)
	harness.ExpectOneLogLine(t, nodes, added.Addr+` was removed from the cluster" event=membership members=3 voters=3`)
	harness.ExpectOneLogLine(t, []*harness.Node{added}, `this node was removed from the cluster: .* event=membership`)
	checkHistory(t, lost)

	lost.Kill()
	harness.ExpectOneLogLine(t, []*harness.Node{lead}, `level=warning msg="`+lost.Addr+` does not answer`)
	for i := range 20 {
		lead.Must("SET", "key", strings.Repeat(strconv.Itoa(i), 8<<10))
	}
	for _, p := range nodes[:2] {
		p.Must("RAFT", "SNAPSHOT")
	}
	harness.ExpectOneLogLine(t, nodes[:2], `this node has taken a snapshot .* event=snapshot`)
	if err := os.RemoveAll(filepath.Join(lost.Dir(), "group-0/log")); err != nil {
		t.Fatal(err)
	}
	lost.Start().Ready()
	harness.ExpectOneLogLine(t, []*harness.Node{lost}, `this node has lost data that .* event=recovery`, `takes part again.* event=recovery`,
		`has installed the leader's snapshot .* event=snapshot`)
	harness.ExpectOneLogLine(t, []*harness.Node{lead}, lost.Addr+` has lost data .* event=recovery`,
		`has sent a snapshot to `+lost.Addr+` .* event=snapshot`,
		lost.Addr+` answers again`, lost.Addr+` does not answer`)
	if strings.Contains(lost.LogText(), "event=membership") {
		t.Errorf("a node that starts again logs old changes of the membership:\n%s", lost.LogText())
	}
	for _, p := range nodes {
		checkHistory(t, p)
	}
}

// checkHistory checks that INFO events has the events of a node's log, and that only the line about being ready has IDs.
func checkHistory(t *harness.T, p *harness.Node) {
	t.Helper()
	inLog := regexp.MustCompile(`msg="(.*?)" event=(\w+)`)
	inInfo := regexp.MustCompile(`event\d+:time=\d{13},kind=(\w+),text=(.*)\r\n`)
	redistest.Eventually(t, "INFO events to agree with the log of "+p.Name, func() error {
		var logged, shown []string
		for _, m := range inLog.FindAllStringSubmatch(p.LogText(), -1) {
			logged = append(logged, m[2]+": "+m[1])
		}
		for _, m := range inInfo.FindAllStringSubmatch(p.Must("INFO", "events").(string), -1) {
			text, err := url.PathUnescape(m[2])
			if err != nil {
				return err
			}
			shown = append(shown, m[1]+": "+text)
		}
		slices.Sort(logged) // two goroutines may log at the same time
		slices.Sort(shown)
		if len(logged) == 0 || !slices.Equal(logged, shown) {
			return fmt.Errorf("the log has %q, and INFO has %q", logged, shown)
		}
		return nil
	})
	id := regexp.MustCompile(`[0-9a-f]{40}`)
	for line := range strings.Lines(p.LogText()) {
		if id.MatchString(line) && !strings.Contains(line, "ready for clients") {
			t.Errorf("%s has logged an ID: %s", p.Name, line)
		}
	}
}

// TestJoinRedisServer: a node that is told to join a Redis server says what is wrong, and exits without any earlier warnings.
func TestJoinRedisServer(t *testing.T) { harness.Loopback(t, testJoinRedisServer) }

func testJoinRedisServer(t *harness.T) {
	harness.RequirePrograms(t, "redis-server")
	redis := t.NewNode("redis")
	redis.Bin = "redis-server"
	redis.Args = []string{"--port", redis.Port(), "--bind", "127.0.0.1", "--save", ""}
	redis.Start().Ready()
	out, errs, status := t.Redraft(t.NewNode("node", "--maxclients", "100", "--join", redis.Addr).Args...)
	if status == 0 || !strings.Contains(errs, "this is not a redraft node") || strings.Contains(out, "level=warning") {
		t.Errorf("the node has exited with %d, and has written %s%s", status, out, errs)
	}
}
