package main

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// awaitSafeToStop waits with `redraft ping` until a node can be stopped.
func (p *process) awaitSafeToStop(flags ...string) {
	p.t.Helper()
	expectRun(p.t, 0, "ping --safe-to-stop --wait "+(testTimeout/2).String()+" --port "+p.port()+" "+strings.Join(flags, " "), "SAFE TO STOP")
}

// TestSafeToStop: the command, the probe and the metric say no from the moment at which another node is killed, until it is back.
func TestSafeToStop(t *testing.T) {
	t.Parallel()
	nodes := monitoredCluster(t, avoidElections()...)
	first, second, third := nodes[0], nodes[1], nodes[2]
	for _, p := range nodes {
		p.awaitSafeToStop()
	}
	second.awaitPath("/safe-to-stop", http.StatusOK, "safe to stop")
	second.awaitPath("/metrics", http.StatusOK, "\nredraft_safe_to_stop 1\n")

	third.kill()
	expectRun(t, 1, "ping --safe-to-stop --port "+first.port(), "not safe to stop: the cluster needs 2 of its 3 voters", third.addr+" does not answer")
	second.awaitPath("/safe-to-stop", http.StatusServiceUnavailable, third.addr+" does not answer")
	second.awaitPath("/metrics", http.StatusOK, "\nredraft_safe_to_stop 0\n")
	second.awaitPath("/readyz", http.StatusOK, "ready")

	third.start()
	first.awaitSafeToStop()
}

// TestSafeToStopWithFewVoters: a cluster of one or two voters needs each of them, but no node without a vote.
func TestSafeToStopWithFewVoters(t *testing.T) {
	t.Parallel()
	first := newNode(t, "node1", avoidElections()...).start().ready()
	second := newNode(t, "node2", avoidElections("--join", first.addr)...).start().ready()
	awaitVoters(t, first, 2)
	expectRun(t, 1, "ping --safe-to-stop --port "+first.port(), "only two voters")
	first.must("RAFT", "DEMOTE", second.addr)
	second.awaitSafeToStop()
	expectRun(t, 1, "ping --safe-to-stop --wait 1s --port "+first.port(), "the cluster has no other voter")
	expectRun(t, 1, "ping --safe-to-stop --wait -1s", "must not be negative")
}

// TestReplaceOneAfterTheOther replaces two nodes of a spread cluster, and waits only for the signal in between.
func TestReplaceOneAfterTheOther(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 300
	c := startSpread(t, 3)
	c.fill(keys)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	third.kill()
	eventually(t, "the removal", func() error {
		_, err := c.rootLeader().ask("RAFT", "REMOVE", third.addr)
		return err
	})
	c.add()
	second.awaitSafeToStop()
	second.kill()
	eventually(t, "all groups to answer", func() error {
		_, err := first.ask("DBSIZE")
		return err
	})
	c.verify(first, keys)
}

// TestSafeToStopInUpgrade: the signal works at nodes of version 0.1, and at a new node among them.
func TestSafeToStopInUpgrade(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	old := buildOld(t, lastOfLevel[fsm.LevelGroups])
	c := &spreadCluster{t: t}
	for _, name := range []string{"node1", "node2", "node3"} {
		p := newNode(t, name, avoidElections()...)
		if p.bin = old; len(c.nodes) > 0 {
			p.args = append(p.args, "--join", c.nodes[0].addr)
		}
		c.nodes = append(c.nodes, p.start().ready())
	}
	awaitVoters(t, c.nodes[0], 3)
	c.spread()
	first, upgraded := c.nodes[0], c.nodes[2]
	upgraded.awaitSafeToStop()
	upgraded.stop()
	expectRun(t, 1, "ping --safe-to-stop --port "+first.port(), "not safe to stop")
	upgraded.bin = program
	upgraded.start()
	upgraded.awaitSafeToStop()
	first.awaitSafeToStop()
	c.nodes[1].kill()
	expectRun(t, 1, "ping --safe-to-stop --port "+upgraded.port(), "not safe to stop")
}

// TestPagesAskBeforeStops: the commands of the pages stop a node only after it has said that this is safe.
func TestPagesAskBeforeStops(t *testing.T) {
	// In these sections there is no majority to keep: all nodes stop, the node is alone, or the majority is lost.
	exempt := []string{"Restore", "Survive a lost majority", "4. Restart"}
	stop := regexp.MustCompile(`(?m)^.*(systemctl (stop|restart|kill)|docker-compose rm --stop|kubectl delete|SHUTDOWN).*$`)
	check := func(page, script string) {
		if line := stop.FindString(script); line != "" && !regexp.MustCompile(`ping .*--safe-to-stop.* && `).MatchString(line) {
			t.Errorf("%s does not wait for --safe-to-stop: %s", page, line)
		}
	}
	for _, page := range []string{handbook, "docs/tutorial.md"} {
		for _, s := range pageSteps(t, page, "") {
			if !slices.Contains(exempt, s.heading) {
				check(page, s.script)
			}
		}
	}
	for _, page := range []string{"docs/sharding.md", "docs/containers.md"} {
		blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(readRepository(t, page), -1)
		for _, block := range blocks {
			check(page, block)
		}
		if !slices.ContainsFunc(blocks, func(block string) bool { return strings.Contains(block, "--safe-to-stop") }) {
			t.Errorf("%s has no command with --safe-to-stop", page)
		}
	}
}
