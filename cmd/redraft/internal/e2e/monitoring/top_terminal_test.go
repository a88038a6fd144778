package monitoring

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestOperationsTop runs `redraft top` in a terminal, and kills the leader that it watches. It must continue with another member.
func TestOperationsTop(t *testing.T) { harness.Loopback(t, testOperationsTop) }

func testOperationsTop(t *harness.T) {
	harness.RequireOperations(t)
	nodes := harness.StartWatched(t)
	old := harness.LeaderOtherThanLast(t, nodes)
	nodes[old].Must("ACL", "SETUSER", "alice", "on", ">pw", "~*", "+@all")
	nodes[old].Must("RPUSH", "odd:\x1b[2J", "first", "second")
	command := t.Program() + " top --user alice --port "
	harness.StartTerminal(t, command+nodes[old].Port()).See("WRONGPASS", "--pass", "exit status 1")
	command = "REDISCLI_AUTH=pw " + command
	term := harness.StartTerminal(t, command+nodes[old].Port())
	harness.AwaitLeaderShown(t, nodes, term.Screen, nodes[old].Addr+" ● Healthy", "Operations per second", "Replication lag")
	stays := harness.StartTerminal(t, command+nodes[2].Port())
	stays.See("● Healthy")

	nodes[old].Kill()
	for _, each := range []*harness.Terminal{term, stays} {
		harness.AwaitLeaderShown(t, []*harness.Node{nodes[1-old], nodes[2]}, each.Screen, "1 of 3 nodes down", nodes[old].Addr+" voter down")
	}

	stays.Tmux("send-keys", "n")
	stays.See(nodes[1-old].Addr + " ●")
	term.Tmux("send-keys", "4")
	term.See("redraft-top alice")
	term.Tmux("send-keys", "5", "/", "odd*", "Enter")
	term.See(`odd:\x1b[2J list 2`)
	term.Tmux("send-keys", "Enter")
	term.See("0 first 1 second")
	term.Tmux("send-keys", "q")
	term.See("exit status 0")
}

// TestOperationsTopTLS watches a node that has only TLS, and requires certificates from its clients.
func TestOperationsTopTLS(t *testing.T) { harness.Loopback(t, testOperationsTopTLS) }

func testOperationsTopTLS(t *harness.T) {
	harness.RequireOperations(t)
	ca := authority.New(t)
	config, cert, key := harness.SecureClient(t, ca)
	p := t.NewSecureNode("node", config, harness.SecureFlags(ca, ca, "node")...).Start().Ready()
	harness.StartTerminal(t, fmt.Sprintf("%s top --port %s --tls --cacert %s --cert %s --key %s", t.Program(), p.Port(), ca.File, cert,
		key)).See("● Healthy")
}
