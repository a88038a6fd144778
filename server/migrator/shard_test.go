package migrator

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// nodes returns an answer to CLUSTER NODES. Each line has an ID, flags, the master's ID, and slots.
func nodes(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		w := strings.Fields(line)
		fmt.Fprintln(&b, w[0], "127.0.0.1:1@2", w[1], w[2], "0 0 1 connected", strings.Join(w[3:], " "))
	}
	return bulk(b.String())
}

func hello(mode string) string {
	return "*6\r\n" + bulk("modules") + "*1\r\n*2\r\n" + bulk("ver") + ":1\r\n" + bulk("mode") + bulk(mode) + bulk("id") + ":5\r\n"
}

// answers are what a source says to INFO cluster, HELLO and CLUSTER NODES. A command without an answer is not permitted.
type answers struct{ info, hello, nodes string }

// acceptWith answers the handshake of the next connection. It returns nil if the replica hangs up before PSYNC.
func (r *rig) acceptWith(a answers) *fakeSource {
	s := r.acceptOnly()
	for {
		args, err := s.commands.next()
		if err != nil {
			return nil
		}
		answer := map[string]string{"INFO": a.info, "HELLO": a.hello, "CLUSTER": a.nodes, "REPLCONF": "+OK\r\n"}[string(args[0])]
		switch {
		case string(args[0]) == "PSYNC":
			return s
		case answer == "":
			answer = "-NOPERM this user has no permissions\r\n"
		}
		s.say(answer)
	}
}

const inCluster = "$30\r\n# Cluster\r\ncluster_enabled:1\r\n\r\n"

func TestSourceInCluster(t *testing.T) {
	t.Parallel()
	half := nodes("a myself,master - 0-8191", "b master - 8192-16383")
	many := nodes(append(slices.Repeat([]string{"c slave a"}, 2000), "a myself,master - 0-16383")...)
	for name, c := range map[string]struct {
		answers
		stop string // empty if the migration continues
	}{
		"one of two shards":        {answers{info: inCluster, nodes: half}, "8192 of the 16384 slots"},
		"its replica":              {answers{info: inCluster, nodes: nodes("a master - 0-99 200", "c myself,slave a", "b master - 100-199")}, "101 of"},
		"a master without slots":   {answers{info: inCluster, nodes: nodes("a master - 0-16383", "b myself,master -")}, " 0 of"},
		"a slot is leaving":        {answers{info: inCluster, nodes: nodes("a myself,master - 0-16383 [7->-b]", "b master -")}, "16383 of"},
		"the only shard":           {answers{info: inCluster, nodes: nodes("b master -", "a myself,master - 0-5 6 7-16383")}, ""},
		"the only shard's replica": {answers{info: inCluster, nodes: nodes("c myself,slave a", "a master - 0-16383")}, ""},
		"many nodes":               {answers{info: inCluster, nodes: many}, ""},
		"nonsense":                 {answers{info: inCluster, nodes: bulk("a\nb c myself - 0 0 0 x 9-1 x-y 0-99999999\n")}, " 0 of"},
		"CLUSTER is refused":       {answers{info: inCluster}, "+cluster|nodes"},
		"INFO is refused":          {answers{nodes: half}, "8192 of"},
		"both are refused":         {answers{hello: hello("cluster")}, "+cluster|nodes"},
		"both, without a cluster":  {answers{hello: hello("standalone")}, ""},
		"everything is refused":    {answers{}, ""},
		"no cluster":               {answers{info: bulk("# Cluster\r\ncluster_enabled:0\r\n")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Settings{})
			s := r.acceptWith(c.answers)
			if (s == nil) != (c.stop != "") {
				t.Fatalf("PSYNC was sent: %v; the source is %+v", s != nil, r.machine.Source())
			}
			if s == nil {
				r.expectStop(c.stop)
				r.expectStop("redraft import")
				r.configure(Settings{OneShard: true})
				r.follow()
				s = r.acceptWith(c.answers)
			}
			s.say(fullResync(firstID, rdbOf(2, 1)))
			s.awaitAck(100)
			r.expect(0, "DBSIZE", ":2")
		})
	}
}

// TestSourceLosesSlots: each connection checks the source, including a new leader's connection. The data is kept.
func TestSourceLosesSlots(t *testing.T) {
	t.Parallel()
	r := newRig(t, Settings{})
	s := r.acceptWith(answers{info: inCluster, nodes: nodes("a myself,master - 0-16383")})
	s.say(fullResync(firstID, rdbOf(2, 1)))
	s.awaitAck(100)
	r.deposed.Store(true)
	s.expectClosed()
	r.deposed.Store(false)
	r.migrator.Check()
	const busy = "-BUSY Redis is busy running a script\r\n" // this says nothing about the source, so the replica asks again
	for _, a := range []answers{{busy, busy, busy}, {info: inCluster, nodes: busy}, {info: inCluster, nodes: nodes("a myself,master - 1-16383")}} {
		if r.acceptWith(a) != nil {
			t.Fatalf("PSYNC was sent after %q", a)
		}
	}
	r.expectStop("16383 of the 16384 slots")
	r.expect(0, "DBSIZE", ":2")
}
