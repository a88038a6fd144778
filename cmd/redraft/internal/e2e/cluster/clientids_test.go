package cluster

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestClientIDsDiffer: behind a load balancer, a command with a client's ID may reach another node, or one that has restarted. It must
// not find a stranger there: invalidations would go to the wrong client, or CLIENT KILL would close the wrong connection.
func TestClientIDsDiffer(t *testing.T) { harness.Simulated(t, testClientIDsDiffer) }

func testClientIDsDiffer(t *harness.T) {
	nodes := t.StartCluster(3)
	id := harness.NewPipeline(t, nodes[0], "{tag}").ID()
	nodes[0].Stop()
	nodes[0].Start().Ready()

	for _, p := range nodes {
		for range 50 { // enough to reach the ID, if each node counted from 1
			stranger := harness.NewPipeline(t, p, "{tag}")
			stranger.Run("PING", "PONG")
		}
		p.ExpectError("ERR The client ID you want redirect to does not exist", "CLIENT", "TRACKING", "ON", "REDIRECT", id)
		if killed := fmt.Sprint(p.Must("CLIENT", "KILL", "ID", id)); killed != "0" {
			t.Errorf("%s has closed %s connections with the ID %s", p.Name, killed, id)
		}
	}
}
