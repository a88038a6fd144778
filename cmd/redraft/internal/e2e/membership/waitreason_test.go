package membership

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestWaitReason: a node that cannot join must tell its clients the current reason, and no reason once it has joined.
func TestWaitReason(t *testing.T) { harness.Simulated(t, testWaitReason) }

func testWaitReason(t *harness.T) {
	const loading = "LOADING Redis is loading the dataset in memory"
	first := t.NewNode("first")
	second := t.MonitoredNode("second", "--join", first.Addr, "--cluster-secret", "sesame").Start()
	second.AwaitPath("/readyz", http.StatusServiceUnavailable, "another node cannot be reached")

	first.Start().Ready()
	const reason = "the node cannot join its cluster: another node has a different cluster secret; its log has the details"
	second.AwaitInfo("raft_wait_reason", reason)
	for command, want := range map[string]string{
		"PING":       loading,
		"GET k":      loading + " (" + reason + ")",
		"AUTH guess": loading + " (" + reason + ")",
		"RAFT READY": "CLUSTERDOWN this node has not joined a cluster yet; the command was not applied (" + reason + ")",
	} {
		if _, err := second.Ask(strings.Fields(command)...); fmt.Sprint(err) != want {
			t.Errorf("%s: %v, want %s", command, err, want)
		}
	}

	first.Stop()
	first.Args = append(first.Args, "--cluster-secret", "sesame")
	first.Start()
	second.Ready().AwaitInfo("raft_wait_reason", "")

	// It looks for the others at its own raft-port, so the missing node needs another host.
	founder := t.MonitoredNode("founder", "--join", "127.0.0.2:"+first.Port(), "--bootstrap-expect", "3").Start()
	founder.AwaitPath("/readyz", http.StatusServiceUnavailable, "the 3 empty nodes of bootstrap-expect: another node cannot be reached")
}
