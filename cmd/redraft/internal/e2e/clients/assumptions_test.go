package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// The tests in this file send what libraries for other languages send, and check what those libraries rely on.

// TestReplicaRole: StackExchange.Redis and Valkey GLIDE write only to a node that calls itself a master.
func TestReplicaRole(t *testing.T) { harness.Simulated(t, testReplicaRole) }

func testReplicaRole(t *harness.T) {
	nodes := t.StartCluster(2)
	expect := func(p *harness.Node, role, hello string) {
		t.Helper()
		say := p.Talk()
		say("ROLE", "["+role+" ")
		say("INFO replication", "role:"+role)
		say("HELLO 2", "role "+hello)
		say("INFO raft", "raft_state:follower")
	}
	expect(nodes[1], "slave", "replica")
	nodes[1].MustAll("CONFIG SET replica-role master", "SET k v")
	expect(nodes[1], "master", "master")
	nodes[1].Talk()("INFO replication", "forwards_writes:1\r\nconnected_slaves:0")
	nodes[1].MustAll("CONFIG SET replica-writes readonly")
	expect(nodes[1], "slave", "replica")

	port := t.FreePort()
	both := t.NewNode("both", "--join", nodes[0].Addr, "--replica-role", "master", "--cluster-enabled", "yes", "--plain-port", port)
	expect(both.Start().Ready(), "slave", "replica")
	expect(&harness.Node{T: t, Name: "plain-port", Addr: "127.0.0.1:" + port}, "master", "master")
}

// TestWaitForConnectedReplicas: with each lock, Redisson waits for as many replicas as connected_slaves says.
func TestWaitForConnectedReplicas(t *testing.T) {
	harness.AlwaysSimulated(t, testWaitForConnectedReplicas)
}

func testWaitForConnectedReplicas(t *harness.T) {
	c := t.StartUnspread(5)
	lock := func(replicas string) {
		t.Helper()
		p := c.RootLeader()
		p.AwaitInfo("connected_slaves", replicas)
		for i := range 20 {
			key := fmt.Sprint("lock", i)
			p.MustEventually("DEL", key)
			say := p.Talk()
			began := time.Now()
			say("INCR "+key, "1")
			say("WAITAOF 1 "+replicas+" 1000", "[1 ")
			if took := time.Since(began); took > 200*time.Millisecond {
				t.Fatalf("with connected_slaves:%s, %s takes %v", replicas, key, took)
			}
		}
	}
	lock("4")
	harness.NewPipeline(t, c.RootLeader(), "{t}").Send("PSYNC ? -1")
	c.RootLeader().AwaitInfo("connected_redis_replicas", "1")
	lock("4")
	c.Spread()
	lock("2")
	c.NodeWithHomeNotOn(c.RootLeader()).Kill()
	lock("1")
}

// TestSubscriberCountsInClusterMode: Socket.IO's adapter adds up the answers of all nodes. At plain-port one node answers for all.
func TestSubscriberCountsInClusterMode(t *testing.T) {
	harness.Simulated(t, testSubscriberCountsInClusterMode)
}

func testSubscriberCountsInClusterMode(t *harness.T) {
	first := t.StartCluster(1, "--cluster-enabled", "yes")[0]
	port := t.FreePort()
	other := t.NewNode("other", "--join", first.Addr, "--cluster-enabled", "yes", "--plain-port", port).Start().Ready()
	plain := &harness.Node{T: t, Name: "plain-port", Addr: "127.0.0.1:" + port}
	for _, verb := range []string{"subscribe", "ssubscribe", "psubscribe"} {
		first.Talk()(verb+" ch", verb)
	}
	redistest.Eventually(t, "the other node to know all subscribers", func() bool { return plain.Must("PUBSUB", "NUMPAT") == int64(1) })
	for _, c := range []struct{ line, one, none string }{
		{"NUMSUB ch", "[ch 1]", "[ch 0]"}, {"SHARDNUMSUB ch", "[ch 1]", "[ch 0]"}, {"NUMPAT", "1", "0"},
		{"CHANNELS", "[ch]", "[]"}, {"SHARDCHANNELS", "[ch]", "[]"},
	} {
		first.Talk()("PUBSUB "+c.line, c.one)
		plain.Talk()("PUBSUB "+c.line, c.one)
		other.Talk()("PUBSUB "+c.line, c.none)
	}
}

// TestDeadLeaderIsNoReplica: redis-py chooses any node of its first CLUSTER SLOTS after a failover for commands without keys, and keeps it.
func TestDeadLeaderIsNoReplica(t *testing.T) { harness.AlwaysSimulated(t, testDeadLeaderIsNoReplica) }

func testDeadLeaderIsNoReplica(t *harness.T) {
	nodes := t.StartCluster(3, "--cluster-enabled", "yes")
	at := harness.Leader(t, nodes)
	dead := nodes[at]
	others := slices.Delete(slices.Clone(nodes), at, at+1)
	dead.Kill()
	leader := others[harness.Leader(t, others)]
	for _, p := range others {
		var slots string
		redistest.Eventually(t, "the new master in CLUSTER SLOTS", func() bool {
			slots = fmt.Sprint(p.Must("CLUSTER", "SLOTS"))
			return strings.Contains(slots, "16383 [127.0.0.1 "+leader.Port())
		})
		if strings.Contains(slots, "127.0.0.1 "+dead.Port()) {
			t.Errorf("%s lists the dead leader: %s", p.Name, slots)
		}
	}
}

func TestSentinelUsers(t *testing.T) { harness.Simulated(t, testSentinelUsers) }

func testSentinelUsers(t *harness.T) {
	p := t.NewNode("node", "--sentinel-password", "own")
	sentinel := withSentinelPort(p)
	p.Start().Ready().MustAll("ACL SETUSER finder on >pw &+slave +@all -raft -info", "ACL SETUSER open on nopass +@all")
	say := sentinel.Talk()
	for _, wrong := range []string{"finder own", "nobody pw", "open any", "default pw"} {
		say("AUTH "+wrong, "WRONGPASS")
	}
	say("PING", "NOAUTH")
	say("HELLO 2 AUTH finder pw", "version 7.0.15")
	say("ACL WHOAMI", "finder")
	say("SENTINEL GET-PRIMARY-ADDR-BY-NAME mymaster", p.Port())
	say("SENTINEL FAILOVER mymaster", "NOPERM")
	say("PSUBSCRIBE *", "NOPERM")
	say("INFO", "NOPERM")
	p.Talk()("ACL LOG 1", "object info username finder")
	p.MustAll("ACL SETUSER finder +@all", "CONFIG SET redis-version 8.6")
	say("INFO server", "redis_version:8.6.3")
	say("SENTINEL FAILOVER mymaster", "NOGOODSLAVE")
	p.MustAll("ACL SETUSER narrow on >pw +sentinel|masters", "ACL SETUSER wide on >pw +sentinel -sentinel|myid")
	for _, user := range []string{"narrow", "wide"} {
		say("AUTH "+user+" pw", "OK")
		say("SENTINEL MASTERS", "mymaster")
		say("SENTINEL MYID", "NOPERM")
	}
	say("RESET", "RESET")
	say("PING", "NOAUTH")

	subscriber := harness.NewPipeline(t, sentinel, "{t}")
	idle := harness.NewPipeline(t, sentinel, "{t}")
	subscriber.Run("AUTH finder pw", "OK", "SUBSCRIBE +slave", "[subscribe +slave 1]")
	idle.Run("AUTH finder pw", "OK")
	p.MustAll("ACL SETUSER finder resetchannels")
	t.NewNode("second", "--join", p.Addr).Start().Ready()
	subscriber.Expect("closed")
	idle.Run("PING", "PONG")
	p.MustAll("ACL DELUSER finder")
	idle.Run("PING", "closed")
}
