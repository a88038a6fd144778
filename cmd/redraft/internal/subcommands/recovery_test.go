package subcommands

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster"
)

// TestRecoverWithOlderVersion: if a node of an older version is left, recover must refuse to continue, and say what to do.
func TestRecoverWithOlderVersion(t *testing.T) {
	t.Parallel()
	err := refuseRecovery(&cluster.Survey{Members: []cluster.Survivor{{Last: 7}, {Intact: true, Undecided: true}}})
	if err == nil || !strings.Contains(err.Error(), "restart it with this version") {
		t.Errorf("refuseRecovery returned %v, want the advice to upgrade the other node", err)
	}
}
