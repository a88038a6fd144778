package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// withSentinelPort gives a node that has not started a Sentinel port. It returns a process that stands for this port, for connections.
func withSentinelPort(p *process) *process {
	port := strconv.Itoa(freePorts(p.t, 1)[0])
	p.args = append(p.args, "--sentinel-port", port)
	return &process{t: p.t, name: "the Sentinel port of " + p.name, addr: "127.0.0.1:" + port, tls: p.tls}
}

// awaitMasterAddr waits until a Sentinel port names a node as the master, or none if master is nil.
func awaitMasterAddr(t *testing.T, sentinel, master *process) {
	t.Helper()
	want := "<nil>"
	if master != nil {
		want = "[127.0.0.1 " + master.port() + "]"
	}
	eventually(t, sentinel.name+" to name the master "+want, func() error {
		if got, err := sentinel.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"); err != nil || fmt.Sprint(got) != want {
			return fmt.Errorf("it answers %v, %v", got, err)
		}
		return nil
	})
}

// awaitInstances waits until SENTINEL REPLICAS or SENTINELS lists instances, each given as its port and its flags.
func awaitInstances(t *testing.T, sentinel *process, subcommand string, want ...string) {
	t.Helper()
	slices.Sort(want)
	eventually(t, fmt.Sprintf("%s to list the %s %q", sentinel.name, subcommand, want), func() error {
		answer, err := sentinel.ask("SENTINEL", subcommand, "mymaster")
		list, _ := answer.([]any)
		var got []string
		for _, instance := range list {
			got = append(got, fmt.Sprint(field(instance, "port"), " ", field(instance, "flags")))
		}
		if slices.Sort(got); err != nil || !slices.Equal(got, want) {
			return fmt.Errorf("it lists %q, %v", got, err)
		}
		return nil
	})
}

// TestSentinelPort takes a cluster through SENTINEL FAILOVER at a follower, the end of the leader, and the loss of the majority.
func TestSentinelPort(t *testing.T) {
	var nodes, sentinels []*process
	for i := range 3 {
		p := newNode(t, "node"+strconv.Itoa(i+1), "--heartbeat-timeout", "1000", "--election-timeout", "1000")
		if i > 0 {
			p.args = append(p.args, "--join", nodes[0].addr)
		}
		nodes, sentinels = append(nodes, p), append(sentinels, withSentinelPort(p))
		p.start().ready()
	}
	awaitVoters(t, nodes[0], 3)
	awaitInstances(t, sentinels[1], "SENTINELS", sentinels[0].port()+" sentinel", sentinels[2].port()+" sentinel")
	awaitInstances(t, sentinels[1], "REPLICAS", nodes[1].port()+" slave", nodes[2].port()+" slave")
	awaitMasterAddr(t, sentinels[1], nodes[0])
	subscriber, writer := keepConnection(t, sentinels[0]), keepConnection(t, nodes[0])
	if _, err := subscriber.do("SUBSCRIBE", "+switch-master"); err != nil {
		t.Fatal(err)
	}
	expectSwitch := func(from, to *process) {
		t.Helper()
		want := fmt.Sprintf("[message +switch-master mymaster 127.0.0.1 %s 127.0.0.1 %s]", from.port(), to.port())
		if got, err := subscriber.read(0); err != nil || fmt.Sprint(got) != want {
			t.Fatalf("the subscriber got %v, %v, want %s", got, err, want)
		}
	}

	sentinels[1].must("SENTINEL", "FAILOVER", "mymaster")
	second := nodes[leader(t, nodes)]
	expectSwitch(nodes[0], second)
	if _, err := writer.do("SET", "key", "value"); err != nil {
		t.Errorf("a client that has stayed with the old leader cannot write: %v", err)
	}

	second.kill()
	rest := slices.DeleteFunc(slices.Clone(nodes), func(p *process) bool { return p == second })
	at := leader(t, rest)
	expectSwitch(second, rest[at])
	awaitInstances(t, sentinels[0], "REPLICAS", second.port()+" s_down,slave,disconnected", rest[1-at].port()+" slave")

	rest[1].kill()
	awaitMasterAddr(t, sentinels[0], nil)
	if _, err := sentinels[0].ask("SENTINEL", "CKQUORUM", "mymaster"); err == nil {
		t.Error("CKQUORUM succeeds without a majority")
	}
	nodes[0].stop() // with a subscriber
}

// keepConnection returns a connection that stays open until the test ends.
func keepConnection(t *testing.T, p *process) *client {
	t.Helper()
	c, err := p.connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.close)
	_ = c.conn.SetDeadline(time.Now().Add(4 * testTimeout))
	return c
}

// TestSentinelPortOfRemovedNode also checks that a member without a Sentinel port is not listed as a Sentinel.
func TestSentinelPortOfRemovedNode(t *testing.T) {
	t.Parallel()
	first := newNode(t, "node1", patientFlags...).start().ready()
	second := newNode(t, "node2", append([]string{"--join", first.addr}, patientFlags...)...)
	sentinel := withSentinelPort(second)
	second.start().ready()
	awaitVoters(t, first, 2)
	awaitMasterAddr(t, sentinel, first)
	awaitInstances(t, sentinel, "SENTINELS")
	first.must("RAFT", "REMOVE", sentinel.must("SENTINEL", "MYID").(string))
	awaitMasterAddr(t, sentinel, nil)
}

func TestSentinelPortWithTLS(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	config, _, _ := secureClient(t, ca)
	p := newSecureNode(t, "node", config, secureFlags(ca, ca, "node")...)
	sentinel := withSentinelPort(p)
	p.start().ready()
	awaitMasterAddr(t, sentinel, p)
	sentinel.tls = nil
	if answer, err := sentinel.ask("PING"); err == nil {
		t.Errorf("a client without TLS got %v", answer)
	}
}

// watchWithRedisSentinel starts a Redis Sentinel for a master, and waits until it has heard from a number of replicas.
func watchWithRedisSentinel(t *testing.T, master *process, replicas int) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sentinel.conf")
	text := "sentinel monitor mymaster 127.0.0.1 " + master.port() + " 1\nsentinel down-after-milliseconds mymaster 2000\n" +
		"sentinel failover-timeout mymaster 3000\nsentinel parallel-syncs mymaster 9\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p := newRedis(t)
	p.args = []string{file, "--sentinel", "--port", p.port(), "--bind", "127.0.0.1", "--dir", p.dir()}
	p.start()
	eventually(t, "Redis Sentinel to find the replicas", func() error {
		answer, err := p.ask("SENTINEL", "REPLICAS", "mymaster")
		if strings.Count(fmt.Sprint(answer), "master-link-status ok") != replicas {
			return fmt.Errorf("it answers %v, %v", answer, err)
		}
		return nil
	})
}

// TestOperationsRedisSentinel: a Redis Sentinel that watches the nodes must not harm them when the leader ends. It either tries to promote
// a node, or promotes a Redis replica and tells the nodes to follow that. An empty cluster would begin a migration then, and refuse writes.
func TestOperationsRedisSentinel(t *testing.T) {
	operationsOnly(t)
	requirePrograms(t, "redis-server")
	for name, priority := range map[string]string{"promotes a node": "0", "promotes a Redis replica": "1"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startCluster(t, 3, patientFlags...)
			startRedis(t, "--replicaof", "127.0.0.1", nodes[0].port(), "--replica-priority", priority).awaitInfo("master_link_status", "up")
			watchWithRedisSentinel(t, nodes[0], 3)
			clients := []*client{keepConnection(t, nodes[1]), keepConnection(t, nodes[2])}
			nodes[0].kill()
			eventually(t, "Redis Sentinel to send its transaction", func() (err error) {
				for _, p := range nodes[1:] {
					if _, err = p.infoField("cmdstat_exec"); err == nil {
						break
					}
				}
				return err
			})
			for _, c := range clients {
				if _, err := c.do("INCR", "counter"); err != nil {
					t.Errorf("a client cannot write any more: %v", err)
				}
			}
			nodes[0].start().ready()
			agree(t, nodes)
		})
	}
}
