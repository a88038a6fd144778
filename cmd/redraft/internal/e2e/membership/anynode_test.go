package membership

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

// expectMembers checks how many members and voters a node sees at this moment.
func expectMembers(p *harness.Node, members, voters int) {
	p.T.Helper()
	if ids, got, err := p.MemberIDs(); len(ids) != members || got != voters {
		p.T.Fatalf("%s sees %d members and %d voters (error %v), want %d and %d", p.Name, len(ids), got, err, members, voters)
	}
}

func expectLeader(at, leader *harness.Node) {
	at.T.Helper()
	if addr, err := at.Status("leader_addr"); addr != leader.Addr {
		at.T.Fatalf("%s names the leader %q (error %v), want %s", at.Name, addr, err, leader.Addr)
	}
}

// TestRaftAtAFollower: the subcommands of RAFT work at a follower, even if it forwards no writes. It sees each change by the time it
// answers.
func TestRaftAtAFollower(t *testing.T) { harness.Simulated(t, testRaftAtAFollower) }

func testRaftAtAFollower(t *harness.T) {
	nodes := t.StartCluster(4, harness.AvoidElections("--replica-writes", "readonly")...)
	at := nodes[3]
	at.MustAll("RAFT STATUS", "RAFT READY", "RAFT SAFETOSTOP", "RAFT SNAPSHOT", "RAFT DIGEST", "RAFT GROUPS", "RAFT MOVES", "RAFT GATHER",
		"RAFT BACKUP BEGIN")
	at.Must("RAFT", "ADD", "absent", "127.0.0.1:"+t.FreePort())
	expectMembers(at, 5, 4)
	at.Must("RAFT", "REMOVE", "absent")
	expectMembers(at, 4, 4)
	at.Must("RAFT", "DEMOTE", at.Addr)
	expectMembers(at, 4, 3)
	at.ExpectError("only be transferred to a voter", "RAFT", "TRANSFER", at.Addr)
	at.Must("RAFT", "PROMOTE", at.Addr)
	expectMembers(at, 4, 4)
	at.Must("RAFT", "TRANSFER", nodes[1].Addr)
	expectLeader(at, nodes[1])
	at.ExpectError(nodes[1].Addr+" is the leader already", "RAFT", "TRANSFER", nodes[1].Addr)
	at.ExpectError("no node of the cluster has this address", "RAFT", "REMOVE", "127.0.0.1:1")

	at.Must("RAFT", "REMOVE", at.Addr)
	expectRemoved(at, "RAFT", "READY")
	expectRemoved(at, "RAFT", "TRANSFER")
	nodes[2].Must("RAFT", "REMOVE", nodes[1].Addr) // the leader
	expectMembers(nodes[2], 2, 2)
}

// expectRemoved checks the reply of a removed node. Such a node disconnects its clients after a second, so the command may need a second
// connection.
func expectRemoved(p *harness.Node, words ...string) {
	p.T.Helper()
	answer, err := p.Ask(words...)
	if _, isReply := errors.AsType[client.Error](err); err != nil && !isReply {
		answer, err = p.Ask(words...)
	}
	if err == nil || !strings.Contains(err.Error(), "was removed") {
		p.T.Errorf("%q: got %v and error %v", words, answer, err)
	}
}

// TestRemoveDuringElection: a follower waits for the next leader.
func TestRemoveDuringElection(t *testing.T) { harness.AlwaysSimulated(t, testRemoveDuringElection) }

func testRemoveDuringElection(t *harness.T) {
	nodes := t.StartCluster(3)
	i := harness.Leader(t, nodes)
	dead := nodes[i]
	nodes = slices.Delete(nodes, i, i+1)
	dead.Kill()
	time.Sleep(10 * time.Millisecond) // a request on a connection that is just breaking has an unknown outcome
	nodes[0].Must("RAFT", "REMOVE", dead.Addr)
	expectMembers(nodes[0], 2, 2)
	nodes[1].Kill()
	time.Sleep(5 * time.Second)
	nodes[0].ExpectError("no leader", "RAFT", "REMOVE", nodes[1].Addr)
}
