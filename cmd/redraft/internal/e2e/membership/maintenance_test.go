package membership

import (
	"fmt"
	"regexp"
	"runtime"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestRecoverInMaintenance follows the steps for containers after two of three volumes are lost: the survivor is in maintenance mode,
// `redraft recover` takes its flags, and the empty nodes keep running.
func TestRecoverInMaintenance(t *testing.T) { harness.Processes(t, testRecoverInMaintenance) }

func testRecoverInMaintenance(t *harness.T) {
	if runtime.GOOS != "linux" {
		t.Skip("skipped: --flags-of needs Linux")
	}
	nodes := t.IdenticalNodes()
	for i, p := range nodes {
		p.Args = append(p.Args, "--node-id", fmt.Sprint("pod-", i))
		p.Start()
	}
	survivor := nodes[0].Ready()
	survivor.MustEventually("SET", "key", "value")
	survivor.Expect([]string{"key"}, []string{"value"}) // the two others may have acknowledged the write without it
	survivor.Env = []string{"REDRAFT_MAINTENANCE=true"}
	survivor.Stop()
	survivor.Start()
	survivor.AwaitOutput("in maintenance mode", 1)
	survivor.ExpectError("the node is in maintenance mode", "GET", "key")
	command := fmt.Sprint("recover --flags-of ", survivor.Pid())
	t.ExpectRun(1, command, "a majority of the voters is left")

	for _, p := range nodes[1:] {
		p.Emptied()
	}
	for _, p := range nodes[1:] {
		p.Start().AwaitOutput("looking for the other nodes", 1)
	}
	plan := t.ExpectRun(0, command, "Nothing has been changed", "runs with an empty directory")
	t.ExpectRun(0, command+" "+regexp.MustCompile(`--force-new-cluster \S+`).FindString(plan), "This node is cluster")
	survivor.Stop()
	survivor.Env = nil
	survivor.Start()
	for _, p := range nodes {
		p.Ready().Expect([]string{"key"}, []string{"value"})
	}
	t.ExpectRun(1, "recover --flags-of 1", "--flags-of 1: ")
}

// TestBootstrapExpectRestore: nodes that all have --restore create one cluster from the file. Later the flag has no effect, whether a node
// has its data or has lost it.
func TestBootstrapExpectRestore(t *testing.T) { harness.Simulated(t, testBootstrapExpectRestore) }

func testBootstrapExpectRestore(t *harness.T) {
	harness.ChangesAddresses(t)
	file := t.WriteFile("dump.rdb", harness.RDBWith("from the file"))
	nodes := t.IdenticalNodes()
	for _, p := range nodes[1:] {
		p.Args = append(p.Args, "--restore", file)
		p.Start()
	}
	nodes[0].Start().AwaitOutput("give all nodes the same settings", 1)
	nodes[0].Stop()
	nodes[0].Args = append(nodes[0].Args, "--restore", file)
	nodes[0].Start()
	for _, p := range nodes {
		p.Ready().Expect([]string{"k"}, []string{"from the file"})
	}
	nodes[0].MustEventually("SET", "k", "newer")
	nodes[1].Emptied().Start().Ready()
	harness.AwaitVoters(t, nodes[1], 3)
	for _, p := range nodes {
		p.Kill()
	}
	for _, p := range nodes {
		p.Start()
	}
	for _, p := range nodes {
		p.Ready().Expect([]string{"k"}, []string{"newer"})
	}
}
