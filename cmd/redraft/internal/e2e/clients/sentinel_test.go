package clients

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
	"github.com/redraftdb/redraft/server/resp/client"
)

// withSentinelPort gives a node that has not started a Sentinel port. It returns a process that stands for this port, for connections.
func withSentinelPort(p *harness.Node) *harness.Node {
	port := p.T.FreePort()
	p.Args = append(p.Args, "--sentinel-port", port)
	return &harness.Node{T: p.T, Name: "the Sentinel port of " + p.Name, Addr: "127.0.0.1:" + port, TLS: p.TLS}
}

// awaitMasterAddr waits until a Sentinel port names a node as the master, or no node if master is nil.
func awaitMasterAddr(t *harness.T, sentinel, master *harness.Node) {
	t.Helper()
	want := "<nil>"
	if master != nil {
		want = "[127.0.0.1 " + master.Port() + "]"
	}
	redistest.Eventually(t, sentinel.Name+" to name the master "+want, func() error {
		if got, err := sentinel.Ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"); err != nil || fmt.Sprint(got) != want {
			return fmt.Errorf("it answers %v, %v", got, err)
		}
		return nil
	})
}

// awaitInstances waits until SENTINEL REPLICAS or SENTINELS lists instances, each given as its port and its flags.
func awaitInstances(t *harness.T, sentinel *harness.Node, subcommand string, want ...string) {
	t.Helper()
	slices.Sort(want)
	redistest.Eventually(t, fmt.Sprintf("%s to list the %s %q", sentinel.Name, subcommand, want), func() error {
		answer, err := sentinel.Ask("SENTINEL", subcommand, "mymaster")
		list, _ := answer.([]any)
		var got []string
		for _, instance := range list {
			got = append(got, fmt.Sprint(client.Field(instance, "port"), " ", client.Field(instance, "flags")))
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("it lists %q, %v", got, err)
		}
		return nil
	})
}

// TestSentinelPort takes a cluster through SENTINEL FAILOVER at a follower, the loss of the leader, and the loss of the majority.
func TestSentinelPort(t *testing.T) { harness.Simulated(t, testSentinelPort) }

func testSentinelPort(t *harness.T) {
	var nodes, sentinels []*harness.Node
	for i := range 3 {
		p := t.NewNode("node"+strconv.Itoa(i+1), "--heartbeat-timeout", "1000", "--election-timeout", "1000")
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		nodes, sentinels = append(nodes, p), append(sentinels, withSentinelPort(p))
		p.Start().Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	awaitInstances(t, sentinels[1], "SENTINELS", sentinels[0].Port()+" sentinel", sentinels[2].Port()+" sentinel")
	awaitInstances(t, sentinels[1], "REPLICAS", nodes[1].Port()+" slave", nodes[2].Port()+" slave")
	awaitMasterAddr(t, sentinels[1], nodes[0])
	subscriber, writer := keepConnection(t, sentinels[0]), keepConnection(t, nodes[0])
	if _, err := subscriber.Do("SUBSCRIBE", "+switch-master"); err != nil {
		t.Fatal(err)
	}
	expectSwitch := func(from, to *harness.Node) {
		t.Helper()
		want := fmt.Sprintf("[message +switch-master mymaster 127.0.0.1 %s 127.0.0.1 %s]", from.Port(), to.Port())
		if got, err := subscriber.Receive(); err != nil || fmt.Sprint(got) != want {
			t.Fatalf("the subscriber got %v, %v, want %s", got, err, want)
		}
	}

	sentinels[1].Must("SENTINEL", "FAILOVER", "mymaster")
	second := nodes[harness.Leader(t, nodes)]
	expectSwitch(nodes[0], second)
	if _, err := writer.Do("SET", "key", "value"); err != nil {
		t.Errorf("a client that has stayed with the old leader cannot write: %v", err)
	}

	second.Kill()
	rest := slices.DeleteFunc(slices.Clone(nodes), func(p *harness.Node) bool { return p == second })
	at := harness.Leader(t, rest)
	expectSwitch(second, rest[at])
	awaitInstances(t, sentinels[0], "REPLICAS", second.Port()+" s_down,slave,disconnected", rest[1-at].Port()+" slave")

	rest[1].Kill()
	awaitMasterAddr(t, sentinels[0], nil)
	if _, err := sentinels[0].Ask("SENTINEL", "CKQUORUM", "mymaster"); err == nil {
		t.Error("CKQUORUM succeeds without a majority")
	}
	nodes[0].Stop() // with a subscriber
}

// keepConnection returns a connection that stays open until the test ends.
func keepConnection(t *harness.T, p *harness.Node) *client.Conn {
	t.Helper()
	c, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(4 * redistest.Timeout))
	return c
}

// TestSentinelPortOfRemovedNode also checks that a member without a Sentinel port is not listed as a Sentinel.
func TestSentinelPortOfRemovedNode(t *testing.T) { harness.Simulated(t, testSentinelPortOfRemovedNode) }

func testSentinelPortOfRemovedNode(t *harness.T) {
	first := t.NewNode("node1", harness.PatientFlags...).Start().Ready()
	second := t.NewNode("node2", append([]string{"--join", first.Addr}, harness.PatientFlags...)...)
	sentinel := withSentinelPort(second)
	second.Start().Ready()
	harness.AwaitVoters(t, first, 2)
	awaitMasterAddr(t, sentinel, first)
	awaitInstances(t, sentinel, "SENTINELS")
	first.Must("RAFT", "REMOVE", sentinel.Must("SENTINEL", "MYID").(string))
	awaitMasterAddr(t, sentinel, nil)
}

func TestSentinelPortWithTLS(t *testing.T) { harness.Simulated(t, testSentinelPortWithTLS) }

func testSentinelPortWithTLS(t *harness.T) {
	ca := authority.New(t)
	config, _, _ := harness.SecureClient(t, ca)
	p := t.NewSecureNode("node", config, harness.SecureFlags(ca, ca, "node")...)
	sentinel := withSentinelPort(p)
	p.Start().Ready()
	awaitMasterAddr(t, sentinel, p)
	sentinel.TLS = nil
	if answer, err := sentinel.Ask("PING"); err == nil {
		t.Errorf("a client without TLS got %v", answer)
	}
}

// watchWithRedisSentinel starts a Redis Sentinel for a master, and waits until it has heard from a number of replicas.
func watchWithRedisSentinel(t *harness.T, master *harness.Node, replicas int) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sentinel.conf")
	text := "sentinel monitor mymaster 127.0.0.1 " + master.Port() + " 1\nsentinel down-after-milliseconds mymaster 2000\n" +
		"sentinel failover-timeout mymaster 3000\nsentinel parallel-syncs mymaster 9\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := t.NewRedis()
	p.Args = []string{file, "--sentinel", "--port", p.Port(), "--bind", "127.0.0.1", "--dir", p.Dir()}
	p.Start()
	redistest.Eventually(t, "Redis Sentinel to find the replicas", func() error {
		answer, err := p.Ask("SENTINEL", "REPLICAS", "mymaster")
		if strings.Count(fmt.Sprint(answer), "master-link-status ok") != replicas {
			return fmt.Errorf("it answers %v, %v", answer, err)
		}
		return nil
	})
}

// TestOperationsRedisSentinel: a Redis Sentinel that watches the nodes must not harm them when the leader stops. It either tries to promote
// a node, or promotes a Redis replica and tells the nodes to follow the replica. An empty cluster would then start a migration, and refuse
// writes.
func TestOperationsRedisSentinel(t *testing.T) { harness.Loopback(t, testOperationsRedisSentinel) }

func testOperationsRedisSentinel(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "redis-server")
	for name, priority := range map[string]string{"promotes a node": "0", "promotes a Redis replica": "1"} {
		t.Run(name, func(t *harness.T) {
			t.Parallel()
			nodes := t.StartCluster(3, harness.PatientFlags...)
			t.StartRedis("--replicaof", "127.0.0.1", nodes[0].Port(), "--replica-priority", priority).AwaitInfo("master_link_status", "up")
			watchWithRedisSentinel(t, nodes[0], 3)
			clients := []*client.Conn{keepConnection(t, nodes[1]), keepConnection(t, nodes[2])}
			nodes[0].Kill()
			redistest.Eventually(t, "Redis Sentinel to send its transaction", func() (err error) {
				for _, p := range nodes[1:] {
					_, err = p.InfoField("cmdstat_exec")
					if err == nil {
						break
					}
				}
				return err
			})
			for _, c := range clients {
				if _, err := c.Do("INCR", "counter"); err != nil {
					t.Errorf("a client cannot write any more: %v", err)
				}
			}
			nodes[0].Start().Ready()
			harness.Agree(t, nodes)
		})
	}
}
