package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// startAlone starts nodes in cluster mode, each with a cluster of its own.
func startAlone(t *testing.T, n int, args ...string) (nodes []*process) {
	t.Helper()
	for i := range n {
		flags := append(avoidElections("--cluster-enabled", "yes"), args...)
		nodes = append(nodes, newNode(t, fmt.Sprint("node", i+1), flags...).start())
	}
	for _, p := range nodes {
		p.ready()
	}
	return nodes
}

// meetLine returns the command that makes a node meet p.
func (p *process) meetLine() string {
	return "CLUSTER MEET 127.0.0.1 " + p.port() + " " + p.args[slices.Index(p.args, "--raft-port")+1]
}

// talk opens a connection. The function sends a line on it, and fails the test unless the reply or the error contains a text.
func (p *process) talk() func(line, want string) {
	p.t.Helper()
	c, err := p.connect()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(c.close)
	return func(line, want string) {
		p.t.Helper()
		_ = c.conn.SetDeadline(time.Now().Add(testTimeout))
		if got := fmt.Sprint(c.do(strings.Fields(line)...)); !strings.Contains(got, want) {
			p.t.Fatalf("%s: %s: got %s, want %s", p.name, line, got, want)
		}
	}
}

// TestMeet sends MEET to an empty node, and to a member. The clients of the empty nodes stay connected.
func TestMeet(t *testing.T) {
	t.Parallel()
	nodes := startAlone(t, 3)
	first, second, third := nodes[0].talk(), nodes[1].talk(), nodes[2].talk()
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
	first(nodes[2].meetLine(), errNeitherEmpty.Error())
	first(nodes[0].meetLine(), "OK")
	first("CLUSTER MEET 127.0.0.1 "+nodes[1].port()+" 1", "connection refused")
	third("GET b", "2")
	third("DEL b", "1")

	const library = "#!lua name=l\nredis.register_function('f', function() return 7 end)"
	nodes[1].must("FUNCTION", "LOAD", library)
	second(nodes[0].meetLine(), errNeitherEmpty.Error())
	nodes[0].must("FUNCTION", "LOAD", library)
	inTransaction := nodes[1].talk()
	inTransaction("MULTI", "OK")
	second("CLIENT SETNAME tool", "OK")
	second(nodes[0].meetLine(), "OK")
	second("CLIENT GETNAME", "tool")
	second("GET a", "MOVED 15495 "+nodes[0].addr)
	second("FCALL f 0", "7")
	inTransaction("EXEC", "<nil> ") // disconnected
	first("CLUSTER INFO", "cluster_known_nodes:2")

	second(nodes[2].meetLine(), "OK")
	third("CLUSTER INFO", "cluster_known_nodes:3")
	third("DBSIZE", "1")
	third(nodes[0].meetLine(), "OK")
	nodes[2].stop()
	nodes[2].start().ready().talk()("CLUSTER INFO", "cluster_known_nodes:3")
}

// TestMeetSecure meets over TLS and with passwords. A node that could not stay in the other cluster keeps its own.
func TestMeetSecure(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	config, _, _ := secureClient(t, ca)
	start := func(name string, args ...string) *process {
		return newSecureNode(t, name, config, slices.Concat(secureFlags(ca, ca, name), avoidElections("--cluster-enabled", "yes"), args)...).start()
	}
	member := start("member", "--requirepass", "right")
	same, none := start("same", "--requirepass", "right"), start("none", "--masterauth", "right")
	other := start("other", "--requirepass", "wrong", "--masterauth", "right")
	meet := member.ready().meetLine()

	say := other.ready().talk()
	say("AUTH wrong", "OK")
	say(meet, "different values of requirepass")
	say("CLUSTER INFO", "cluster_known_nodes:1")

	say, stranger := same.ready().talk(), same.talk()
	stranger("DBSIZE", "NOAUTH")
	say("AUTH right", "OK")
	say(meet, "OK")
	say("CLUSTER INFO", "cluster_known_nodes:2")
	stranger("DBSIZE", "NOAUTH")

	say = none.ready().talk()
	say(meet, "OK")
	say("DBSIZE", "NOAUTH")
}

func TestMeetWithOtherSecret(t *testing.T) {
	t.Parallel()
	a := startAlone(t, 1, "--cluster-secret", "the first secret of the test")[0]
	b := startAlone(t, 1, "--cluster-secret", "the other secret of the test")[0]
	say := a.talk()
	say(b.meetLine(), "secret")
	say("SET a 1", "OK")
}
