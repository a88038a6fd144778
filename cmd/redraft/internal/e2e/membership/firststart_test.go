package membership

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
)

// TestFollowerWaitsForMaster: two nodes have run alone. The follower is restarted first. It must take no write until it has joined, and
// must outlast a master that is down, and one that has no secret yet. Both get their password only now.
func TestFollowerWaitsForMaster(t *testing.T) { harness.Simulated(t, testFollowerWaitsForMaster) }

func testFollowerWaitsForMaster(t *harness.T) {
	master, follower := t.NewNode("master").Start(), t.NewNode("follower").Start()
	master.Ready().Must("SET", "k", "before")
	master.Stop()
	follower.Ready().Stop()
	secure := []string{"--cluster-secret", "secret", "--requirepass", "PASSWORD", "--masterauth", "PASSWORD"}
	follower.Args = append(append(follower.Args, secure...), "--replicaof", "127.0.0.1", master.Port())
	redistest.Eventually(t, "the follower to wait", follower.Start().Logs("waits for the node in replicaof"))
	if answer, err := follower.Authorized("SET", "k", "lost"); err == nil || !strings.HasPrefix(err.Error(), "LOADING") {
		t.Fatalf("a write to the waiting follower: %v, %v, want LOADING", answer, err)
	}
	master.Start()
	redistest.Eventually(t, "the follower to ask for the secret", follower.Logs("--cluster-secret SECRET"))
	redistest.Eventually(t, "the reason for a client without the password", func() error {
		if _, err := follower.Ask("RAFT", "READY"); !strings.Contains(fmt.Sprint(err), "a different cluster secret") {
			return fmt.Errorf("RAFT READY: %v", err)
		}
		return nil
	})
	master.Stop()
	master.Args = append(master.Args, secure...)
	master.Start()
	for _, p := range []*harness.Node{master, follower} {
		redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
		if got, err := p.Authorized("GET", "k"); got != "before" {
			t.Errorf("%s: k is %v, %v", p.Name, got, err)
		}
		if _, err := p.Ask("GET", "k"); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
			t.Errorf("%s: GET without the password: error %v", p.Name, err)
		}
	}
}

// TestWaitForMasterIsLoggedOnce: a proxy in front of a master that is down resets each connection. The errors differ only in their ports,
// and must not get a line each.
func TestWaitForMasterIsLoggedOnce(t *testing.T) { harness.Loopback(t, testWaitForMasterIsLoggedOnce) }

func testWaitForMasterIsLoggedOnce(t *harness.T) {
	t.NeedsRealTime("the errors of the kernel after a reset")
	proxy, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	p := t.NewNode("node").Start()
	p.Ready().Stop()
	p.Args = append(p.Args, "--join", proxy.Addr().String())
	p.Start()
	const line = "waits for the node in replicaof"
	_ = proxy.SetDeadline(time.Now().Add(redistest.Timeout))
	for resets := 0; resets < 5; {
		conn, err := proxy.AcceptTCP()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Read(make([]byte, 1))
		_ = conn.SetLinger(0)
		_ = conn.Close()
		if strings.Contains(p.LogText(), line) {
			resets++
		}
	}
	if got := strings.Count(p.LogText(), line); got > 2 { // on a busy machine, one attempt may time out
		t.Errorf("the wait has %d lines:\n%s", got, p.LogText())
	}
}

// withUsualClusterPort gives a node a client port from which its cluster port can be derived.
func withUsualClusterPort(t *harness.T, p *harness.Node) *harness.Node {
	t.Helper()
	p.Addr = fmt.Sprint("127.0.0.1:", t.FreePorts(1)[0])
	p.Args = []string{"--dir", p.Dir(), "--port", p.Port()}
	return p
}

// TestOnlyMemberGoesOn: the only member of a cluster must not wait for itself, for a node that waits for it, or if it has data.
func TestOnlyMemberGoesOn(t *testing.T) { harness.Simulated(t, testOnlyMemberGoesOn) }

func testOnlyMemberGoesOn(t *harness.T) {
	p := withUsualClusterPort(t, t.NewNode("first")).Start().Ready()
	base := p.Args
	restart := func(join string) *harness.Node {
		p.Stop()
		p.Args = append(base[:len(base):len(base)], "--join", join)
		return p.Start()
	}
	restart(p.Addr).Ready().Must("SET", "k", "v")
	second := t.NewNode("second", "--join", p.Addr)
	redistest.Eventually(t, "a warning", restart(second.Addr).Ready().Logs("holds keys (1), so it goes on alone"))
	p.Must("DEL", "k")
	redistest.Eventually(t, "the node to wait", restart(second.Addr).Logs("waits for the node"))
	second.Start().Ready()
	harness.AwaitVoters(t, p.Ready(), 2)
}

// TestChainOfFollowers: the last node follows the middle one, which waits for its master. They must not form a cluster of their own.
func TestChainOfFollowers(t *testing.T) { harness.Simulated(t, testChainOfFollowers) }

func testChainOfFollowers(t *harness.T) {
	master, middle := t.NewNode("master").Start(), t.NewNode("middle").Start()
	master.Ready().Must("SET", "k", "v")
	master.Stop()
	middle.Ready().Stop()
	middle = withUsualClusterPort(t, middle)
	middle.Args = append(middle.Args, "--join", master.Addr)
	redistest.Eventually(t, "the middle node to wait", middle.Start().Logs("waits for the node in replicaof"))
	last := t.NewNode("last", "--join", middle.Addr).Start()
	redistest.Eventually(t, "the last node to be refused", last.Logs("waits for its own master"))
	master.Start()
	for _, p := range []*harness.Node{middle, last} {
		redistest.Eventually(t, p.Name+" to be ready", p.Logs("ready for clients"))
		p.Expect([]string{"k"}, []string{"v"})
	}
}

// TestWrongPasswordGetsNoVote: a node that exits because of its password must not be a voter by then. The cluster would have no majority.
func TestWrongPasswordGetsNoVote(t *testing.T) { harness.Simulated(t, testWrongPasswordGetsNoVote) }

func testWrongPasswordGetsNoVote(t *harness.T) {
	first := withUsualClusterPort(t, t.NewNode("first")).Start().Ready()
	first.Must("SET", "k", "v")
	second := withUsualClusterPort(t, t.NewNode("second"))
	second.RefusedWith([]string{"--join", first.Addr, "--bootstrap-expect", "2", "--requirepass", "PASSWORD"}, "has no such password")
	if _, voters, err := first.MemberIDs(); voters != 1 {
		t.Fatalf("there are %d voters (%v)", voters, err)
	}
	first.Must("SET", "k", "w")
}

// TestFirstPassword: a node that joins gives its password to an empty cluster, but must not lock out the clients of a cluster with data.
func TestFirstPassword(t *testing.T) { harness.Simulated(t, testFirstPassword) }

func testFirstPassword(t *harness.T) {
	first := t.NewNode("first").Start().Ready()
	t.NewNode("second", "--join", first.Addr).Start().Ready()
	harness.AwaitVoters(t, first, 2)
	first.Must("SET", "k", "v")
	third := t.NewNode("third", "--join", first.Addr, "--requirepass", "PASSWORD")
	third.RefusedWith(nil, "has no such password", "CONFIG SET requirepass")
	first.Must("DEL", "k")
	redistest.Eventually(t, "the third node to be ready", third.Start().Logs("ready for clients"))
	redistest.Eventually(t, "the first node to demand the password", func() error {
		if _, err := first.Ask("PING"); err == nil {
			return errors.New("PING needs none")
		}
		_, err := first.Authorized("PING")
		return err
	})
}

// TestJoinMistakes: a node that waits because of a common mistake must name that mistake, and no other.
func TestJoinMistakes(t *testing.T) { harness.Simulated(t, testJoinMistakes) }

func testJoinMistakes(t *harness.T) {
	withPassword := func(name string, flags ...string) *harness.Node {
		p := withUsualClusterPort(t, t.NewNode(name))
		p.Args = slices.Concat(p.Args, flags, []string{"--requirepass", "PASSWORD"})
		return p.Start()
	}
	waiting, member := withPassword("waiting", "--join", "127.0.0.1:1"), withPassword("member")
	redistest.Eventually(t, "the member to be ready", member.Logs("ready for clients"))
	redistest.Eventually(t, "the other node to wait", waiting.Logs("this node waits"))
	port, _ := strconv.Atoi(member.Port())
	for want, p := range map[string]*harness.Node{
		"start the first one without replicaof": withPassword("all-join", "--join", waiting.Addr),
		"with the secret of that node":          withPassword("secret", "--join", member.Addr, "--cluster-secret", "another"),
		"has the port for clients":              withPassword("port", "--join", "127.0.0.1:"+strconv.Itoa(port+config.ClusterPortOffset)),
	} {
		redistest.Eventually(t, "the advice", p.Logs(want))
		if said := p.LogText(); strings.Contains(said, "its cluster port was not found") || strings.Contains(said, "NOAUTH") {
			t.Errorf("%s blames the cluster port or the password:\n%s", p.Name, said)
		}
	}
	withOther := t.NewNode("password", "--join", member.Addr, "--requirepass", "OTHER")
	withOther.RefusedWith(nil, "the node that has created it", "start it again")
}
