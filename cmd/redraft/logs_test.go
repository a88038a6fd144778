package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestHealthyLog: the first start of three nodes, and their orderly shutdown, have no warning and no error. That is so even if the
// followers start before the first node.
func TestHealthyLog(t *testing.T) {
	args := []string{"--maxclients", "100", "--heartbeat-timeout", "2000"} // for a machine that is busy, and allows few open files
	first := newNode(t, "node1", args...)
	nodes := []*process{first}
	for _, name := range []string{"node2", "node3"} {
		p := newNode(t, name, append([]string{"--join", first.addr}, args...)...).start()
		eventually(t, name+" to wait", p.logs("waits for the cluster"))
		nodes = append(nodes, p)
	}
	first.start().ready()
	awaitVoters(t, first, 3)
	for _, p := range nodes {
		eventually(t, p.name+" to be ready", p.logs("ready for clients"))
	}
	for _, p := range nodes {
		if text := p.logText(); strings.Count(text, "\n") != strings.Count(text, " level=notice ") || strings.Contains(text, `msg="raft`) {
			t.Errorf("the log of %s has other lines than our own notices:\n%s", p.name, text)
		}
	}
	for _, p := range slices.Backward(nodes[1:]) {
		p.stop()
		if text := p.logText(); strings.Count(text, "\n") != strings.Count(text, " level=notice ") {
			t.Errorf("%s has not shut down quietly:\n%s", p.name, text)
		}
	}
}

// TestLogTellsHistory: each node has one line for each election, change of the membership, snapshot and recovery, and INFO events has the
// same. The lines name nodes by their addresses.
func TestLogTellsHistory(t *testing.T) {
	args := []string{"--repl-backlog-size", "16kb", "--heartbeat-timeout", "1000"}
	nodes := startCluster(t, 3, args...)
	old, lead, lost := nodes[0], nodes[1], nodes[2]
	eventually(t, "the transfer", func() error {
		_, err := old.ask("RAFT", "TRANSFER", lead.addr)
		if leader(t, nodes) == 1 {
			return nil
		}
		return fmt.Errorf("another node leads: %v", err)
	})
	term, _ := lead.status("term")
	logOnce(t, nodes, lead.addr+`( \(this node\))? is the leader in term `+term+`\b.* event=election`)

	added := newNode(t, "node4", append([]string{"--join", lead.addr}, args...)...).start().ready()
	awaitVoters(t, lead, 4)
	for _, change := range [][2]string{{"", "has joined the cluster"}, {"", "has been given a vote"}, {"DEMOTE", "has no vote any more"}} {
		if change[0] != "" {
			lead.must("RAFT", change[0], added.addr)
		}
		logOnce(t, append(nodes[:3:3], added), added.addr+`( \(this node\))? `+change[1]+`" event=membership`)
	}
	lead.must("RAFT", "REMOVE", added.addr)
	logOnce(t, nodes, added.addr+` was removed from the cluster" event=membership members=3 voters=3`)
	logOnce(t, []*process{added}, `this node was removed from the cluster: .* event=membership`)
	checkHistory(t, lost)

	lost.kill()
	logOnce(t, []*process{lead}, `level=warning msg="`+lost.addr+` does not answer`)
	for i := range 20 {
		lead.must("SET", "key", strings.Repeat(strconv.Itoa(i), 8<<10))
	}
	for _, p := range nodes[:2] {
		p.must("RAFT", "SNAPSHOT")
	}
	logOnce(t, nodes[:2], `this node has taken a snapshot .* event=snapshot`)
	if err := os.RemoveAll(filepath.Join(lost.dir(), "group-0/log")); err != nil {
		t.Fatal(err)
	}
	lost.start().ready()
	logOnce(t, []*process{lost}, `this node has lost data that .* event=recovery`, `takes part again.* event=recovery`,
		`has installed the leader's snapshot .* event=snapshot`)
	logOnce(t, []*process{lead}, lost.addr+` has lost data .* event=recovery`, `has sent a snapshot to `+lost.addr+` .* event=snapshot`,
		lost.addr+` answers again`, lost.addr+` does not answer`)
	if strings.Contains(lost.logText(), "event=membership") {
		t.Errorf("a node that starts again logs old changes of the membership:\n%s", lost.logText())
	}
	for _, p := range nodes {
		checkHistory(t, p)
	}
}

// logOnce waits until the log of each node has a line for each pattern, and checks that there is only one.
func logOnce(t *testing.T, nodes []*process, patterns ...string) {
	t.Helper()
	for _, p := range nodes {
		for _, pattern := range patterns {
			line := regexp.MustCompile(pattern)
			eventually(t, p.name+" to log "+pattern, func() error {
				if n := len(line.FindAllString(p.logText(), -1)); n != 1 {
					return fmt.Errorf("there are %d such lines", n)
				}
				return nil
			})
		}
	}
}

// checkHistory checks that INFO events has the events of a node's log, and that only the line about being ready has IDs.
func checkHistory(t *testing.T, p *process) {
	t.Helper()
	inLog := regexp.MustCompile(`msg="(.*?)" event=(\w+)`)
	inInfo := regexp.MustCompile(`event\d+:time=\d{13},kind=(\w+),text=(.*)\r\n`)
	eventually(t, "INFO events to agree with the log of "+p.name, func() error {
		var logged, shown []string
		for _, m := range inLog.FindAllStringSubmatch(p.logText(), -1) {
			logged = append(logged, m[2]+": "+m[1])
		}
		for _, m := range inInfo.FindAllStringSubmatch(p.must("INFO", "events").(string), -1) {
			shown = append(shown, m[1]+": "+m[2])
		}
		slices.Sort(logged) // two goroutines may log at the same time
		if slices.Sort(shown); len(logged) == 0 || !slices.Equal(logged, shown) {
			return fmt.Errorf("the log has %q, and INFO has %q", logged, shown)
		}
		return nil
	})
	id := regexp.MustCompile(`[0-9a-f]{40}`)
	for line := range strings.Lines(p.logText()) {
		if id.MatchString(line) && !strings.Contains(line, "ready for clients") {
			t.Errorf("%s has logged an ID: %s", p.name, line)
		}
	}
}

// TestJoinRedisServer: a node that is told to join a Redis server says what is wrong, and ends without warnings before that.
func TestJoinRedisServer(t *testing.T) {
	requirePrograms(t, "redis-server")
	redis := newNode(t, "redis")
	redis.bin, redis.args = "redis-server", []string{"--port", redis.port(), "--bind", "127.0.0.1", "--save", ""}
	redis.start().ready()
	out, errs, status := execute(t, nil, program, newNode(t, "node", "--maxclients", "100", "--join", redis.addr).args...)
	if status == 0 || !strings.Contains(errs, "this is not a redraft node") || strings.Contains(out, "level=warning") {
		t.Errorf("the node has exited with %d, and has written %s%s", status, out, errs)
	}
}
