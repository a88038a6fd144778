package cluster

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// pipedKeys is the number of keys that pipe loads.
var pipedKeys = harness.Size(10_000, 100_000)

// TestCluster does what a new user does, under load. It starts three nodes, loads data with Redis' own tools, kills the leader while
// clients write, restarts all nodes, adds a node, and removes one. At the end, all acknowledged writes must be on all nodes, and the
// digests of their data must be equal.
func TestCluster(t *testing.T) { harness.Processes(t, testCluster) }

func testCluster(t *harness.T) {
	harness.SkipIfShort(t)
	harness.RequirePrograms(t, "redis-cli", "redis-benchmark")
	nodes := t.StartCluster(3)
	lead := harness.Leader(t, nodes)
	benchmark(t, nodes[lead])
	pipe(t, nodes[lead])
	for _, p := range nodes {
		verifyPiped(t, p)
	}
	harness.Agree(t, nodes)

	w := harness.StartWriters(nodes, 6)
	writes := harness.Size(500, 2000)
	w.Await(t, writes)
	killed := nodes[lead]
	at := time.Now()
	killed.Kill()
	w.Await(t, w.Count()+writes)
	w.Stop(t)
	t.Logf("after the leader was killed, no write was acknowledged for %v; %d writes were acknowledged, %d have an unknown outcome",
		w.Gap(at), w.Count(), w.Unknown.Load())
	survivors := append(append([]*harness.Node{}, nodes[:lead]...), nodes[lead+1:]...)
	for _, p := range survivors {
		w.Verify(t, p)
	}
	harness.Agree(t, survivors)
	killed.Start().Ready()
	w.Verify(t, killed)
	harness.Agree(t, nodes)

	began := time.Now()
	for _, p := range nodes {
		p.Stop()
	}
	stopped := time.Now()
	for _, p := range nodes {
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	t.Logf("stopping three nodes took %v, starting them %v", stopped.Sub(began), time.Since(stopped))
	for _, p := range nodes {
		w.Verify(t, p)
		verifyPiped(t, p)
	}
	harness.Agree(t, nodes)
	replaceFirst(t, nodes, w)
}

// replaceFirst adds a fourth node with an empty directory, and then removes the first node.
func replaceFirst(t *harness.T, nodes []*harness.Node, w *harness.Writers) {
	began := time.Now()
	fourth := t.NewNode("node4", "--join", nodes[1].Addr+","+nodes[2].Addr).Start().Ready()
	harness.AwaitVoters(t, fourth, 4)
	t.Logf("the fourth node had all data and a vote after %v", time.Since(began))
	id, err := nodes[0].Status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	nodes = append(nodes, fourth)
	redistest.Eventually(t, "the first node to be removed", func() error {
		_, err := nodes[harness.Leader(t, nodes)].Ask("RAFT", "REMOVE", id)
		return err
	})
	rest := nodes[1:]
	harness.AwaitVoters(t, fourth, 3)
	nodes[0].Stop()
	for _, p := range rest {
		w.Verify(t, p)
		verifyPiped(t, p)
	}
	harness.Agree(t, rest)
}

// benchmark runs redis-benchmark against a node. The test fails if it reports an error.
func benchmark(t *harness.T, p *harness.Node) {
	t.Helper()
	out, errs, status := t.Execute(nil, "redis-benchmark", "-p", p.Port(), "-t", "set,get,incr,hset,mset",
		"-n", harness.Size("4000", "20000"), "-P", "16", "-q")
	if status != 0 || strings.Contains(strings.ToLower(out+errs), "error") {
		t.Fatalf("redis-benchmark: status %d\n%s%s", status, out, errs)
	}
	for line := range strings.SplitSeq(out, "\n") {
		if i := strings.LastIndex(line, "\r"); strings.Contains(line, "requests per second") {
			t.Log(line[i+1:])
		}
	}
}

// pipe loads keys with redis-cli --pipe.
func pipe(t *harness.T, p *harness.Node) {
	t.Helper()
	var b bytes.Buffer
	for i := range pipedKeys {
		k := harness.Key(i)
		v := harness.Value(i)
		fmt.Fprintf(&b, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(k), k, len(v), v)
	}
	began := time.Now()
	out, errs, status := t.Execute(b.Bytes(), "redis-cli", "-p", p.Port(), "--pipe")
	if status != 0 || !strings.Contains(out, fmt.Sprintf("errors: 0, replies: %d", pipedKeys)) {
		t.Fatalf("redis-cli --pipe: status %d\n%s%s", status, out, errs)
	}
	t.Logf("redis-cli --pipe loaded %d keys in %v", pipedKeys, time.Since(began))
}

// verifyPiped checks on a node the keys that pipe has loaded.
func verifyPiped(t *harness.T, p *harness.Node) {
	t.Helper()
	const batch = 1000
	for from := 0; from < pipedKeys; from += batch {
		keys, want := make([]string, batch), make([]string, batch)
		for i := range batch {
			keys[i] = harness.Key(from + i)
			want[i] = harness.Value(from + i)
		}
		p.Expect(keys, want)
	}
}

// TestJoinFromOwnCluster: a node that was started without --join has a cluster of its own. If that cluster is empty, the node must join
// when it is started with --join.
func TestJoinFromOwnCluster(t *testing.T) { harness.Simulated(t, testJoinFromOwnCluster) }

func testJoinFromOwnCluster(t *harness.T) {
	first := t.NewNode("first").Start().Ready()
	first.Must("SET", "a", "1")
	p := t.NewNode("second", "--requirepass", "pass").Start()
	redistest.Eventually(t, "the node to be ready", p.Logs("ready for clients"))
	p.Stop()
	p.Args = append(p.Args[:len(p.Args)-2], "--join", first.Addr)
	p.Start().Ready()
	harness.AwaitVoters(t, first, 2)
	if got := p.Must("GET", "a"); got != "1" {
		t.Errorf("a = %v at the node that has joined, want 1", got)
	}
}

// TestInfoOfDeadNodes: INFO replication and ROLE must not count a node that has died, whether the former leader or a follower. RAFT MEMBERS
// must know on every node that the others are alive.
func TestInfoOfDeadNodes(t *testing.T) { harness.Simulated(t, testInfoOfDeadNodes) }

func testInfoOfDeadNodes(t *harness.T) {
	nodes := t.StartCluster(3)
	replicas := func(p *harness.Node, want int) {
		t.Helper()
		redistest.Eventually(t, fmt.Sprintf("%s to list %d replicas", p.Name, want), func() error {
			info := fmt.Sprint(p.Must("INFO", "replication"))
			role := p.Must("ROLE").([]any)
			if !strings.Contains(info, fmt.Sprintf("connected_slaves:%d\r\n", want)) || strings.Count(info, ",state=online,") != want ||
				strings.Contains(info, fmt.Sprintf("slave%d:", want)) || len(role) != 3 || len(role[2].([]any)) != want {
				return fmt.Errorf("ROLE returned %v, and INFO %s", role, info)
			}
			return nil
		})
	}
	first := harness.Leader(t, nodes)
	replicas(nodes[first], 2)
	for _, p := range nodes {
		for _, m := range p.Must("RAFT", "MEMBERS").([]any) {
			if heard, _ := client.Field(m, "heard_ms_ago").(int64); heard < 0 || heard > 5000 {
				t.Errorf("%s has heard a node that lives %d ms ago: %v", p.Name, heard, m)
			}
		}
	}
	nodes[first].Kill()
	rest := append(append([]*harness.Node{}, nodes[:first]...), nodes[first+1:]...)
	second := harness.Leader(t, rest)
	replicas(rest[second], 1)
	nodes[first].Start().Ready()
	replicas(rest[second], 2)
	rest[1-second].Kill()
	replicas(rest[second], 1)
}
