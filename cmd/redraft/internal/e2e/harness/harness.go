// Package harness runs whole nodes for the black-box tests in the packages beside it.
//
// A test names its runner, and gets a [T], from which it takes nodes, ports and connections:
//
//	func TestFailover(t *testing.T) { harness.Processes(t, testFailover) }
//
//	func testFailover(t *harness.T) {
//		nodes := t.StartCluster(3)
//		nodes[harness.Leader(t, nodes)].Kill()
//		…
//	}
package harness

import (
	"os"
	"slices"
	"testing"
)

// T is a test, with the network and the environment of its nodes.
type T struct {
	*testing.T
	env []string // for the nodes and programs that the test starts, in addition to the variables of this process
}

// Processes runs a test whose nodes are processes, in parallel with other tests.
func Processes(t *testing.T, test func(*T)) {
	t.Parallel()
	test(newT(t))
}

func newT(t *testing.T) *T {
	own := &T{T: t}
	if _, set := os.LookupEnv("REDRAFT_FIRST_WAIT"); !set {
		own.Setenv("REDRAFT_FIRST_WAIT", "0s") // see AsInProduction
	}
	return own
}

// Run runs a subtest with the same runner.
func (t *T) Run(name string, test func(*T)) bool {
	return t.T.Run(name, func(sub *testing.T) { test(&T{T: sub, env: t.env}) })
}

// Setenv sets a variable for the nodes and programs that the test starts from now on. Other tests do not see it.
func (t *T) Setenv(name, value string) { t.env = append(slices.Clip(t.env), name+"="+value) }
