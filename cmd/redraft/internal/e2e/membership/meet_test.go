package membership

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// meetLine returns the command that makes a node meet p.
func meetLine(p *harness.Node) string {
	return "CLUSTER MEET 127.0.0.1 " + p.Port() + " " + p.Args[slices.Index(p.Args, "--raft-port")+1]
}

// TestMeet sends MEET to an empty node, and to a member. The clients of the empty nodes stay connected.
func TestMeet(t *testing.T) { harness.Simulated(t, testMeet) }

func testMeet(t *harness.T) {
	const neitherEmpty = "both nodes have data or other members, and two clusters cannot be merged"
	nodes := t.StartAlone(3)
	first, second, third := nodes[0].Talk(), nodes[1].Talk(), nodes[2].Talk()
	first("CLUSTER NODES", "connected 0-16383\n")
	first("INFO", "cluster_enabled:1")
	first("CLUSTER NODES", "connected\n")
	first("CLUSTER DELSLOTS 1", "already unassigned")
	first("CLUSTER ADDSLOTSRANGE 1 5", "OK")
	first("CLUSTER DELSLOTS 1", "OK")
	first("CLUSTER NODES", "connected 2-5\n")
	first("CLUSTER BUMPEPOCH", "STILL")
	first("CLUSTER RESET", "OK")
	first("CLUSTER NODES", "connected\n")
	first("SET a 1", "OK")
	first("CLUSTER NODES", "connected 0-16383\n")
	first("CLUSTER ADDSLOTS 1", "already busy")
	third("SET b 2", "OK")
	first(meetLine(nodes[2]), neitherEmpty)
	first(meetLine(nodes[0]), "OK")
	first("CLUSTER MEET 127.0.0.1 "+nodes[1].Port()+" 1", "connection refused")
	third("GET b", "2")
	third("DEL b", "1")

	const library = "#!lua name=l\nredis.register_function('f', function() return 7 end)"
	nodes[1].Must("FUNCTION", "LOAD", library)
	second(meetLine(nodes[0]), neitherEmpty)
	nodes[0].Must("FUNCTION", "LOAD", library)
	inTransaction := nodes[1].Talk()
	inTransaction("MULTI", "OK")
	second("CLIENT SETNAME tool", "OK")
	second(meetLine(nodes[0]), "OK")
	second("CLIENT GETNAME", "tool")
	second("GET a", "MOVED 15495 "+nodes[0].Addr)
	second("FCALL f 0", "7")
	inTransaction("EXEC", "<nil> ") // disconnected
	first("CLUSTER INFO", "cluster_known_nodes:2")

	second(meetLine(nodes[2]), "OK")
	third("CLUSTER INFO", "cluster_known_nodes:3")
	third("DBSIZE", "1")
	third(meetLine(nodes[0]), "OK")
	nodes[2].Stop()
	nodes[2].Start().Ready().Talk()("CLUSTER INFO", "cluster_known_nodes:3")
}

// TestMeetSecure meets over TLS and with passwords. A node that could not stay in the other cluster keeps its own.
func TestMeetSecure(t *testing.T) { harness.Simulated(t, testMeetSecure) }

func testMeetSecure(t *harness.T) {
	ca := authority.New(t)
	config, _, _ := harness.SecureClient(t, ca)
	start := func(name string, args ...string) *harness.Node {
		return t.NewSecureNode(name, config, slices.Concat(harness.SecureFlags(ca, ca, name),
			harness.AvoidElections("--cluster-enabled", "yes"), args)...).Start()
	}
	member := start("member", "--requirepass", "right")
	same, none := start("same", "--requirepass", "right"), start("none", "--masterauth", "right")
	other := start("other", "--requirepass", "wrong", "--masterauth", "right")
	meet := meetLine(member.Ready())

	say := other.Ready().Talk()
	say("AUTH wrong", "OK")
	say(meet, "different values of requirepass")
	say("CLUSTER INFO", "cluster_known_nodes:1")

	say = same.Ready().Talk()
	stranger := same.Talk()
	stranger("DBSIZE", "NOAUTH")
	say("AUTH right", "OK")
	say(meet, "OK")
	say("CLUSTER INFO", "cluster_known_nodes:2")
	stranger("DBSIZE", "NOAUTH")

	say = none.Ready().Talk()
	say(meet, "OK")
	say("DBSIZE", "NOAUTH")
}

func TestMeetWithOtherSecret(t *testing.T) { harness.Simulated(t, testMeetWithOtherSecret) }

func testMeetWithOtherSecret(t *harness.T) {
	a := t.StartAlone(1, "--cluster-secret", "the first secret of the test")[0]
	b := t.StartAlone(1, "--cluster-secret", "the other secret of the test")[0]
	say := a.Talk()
	say(meetLine(b), "secret")
	say("SET a 1", "OK")
}
