package cluster

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestGiveUpCluster: a node was started without Options.Join at first, and has a cluster of its own. It can join another cluster if
// nobody else is in its own, and nothing is in there.
func TestGiveUpCluster(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		prepare func(alone *testCluster)
		damage  string // text in the log that is damaged after the node has stopped
		want    string // in the error; empty: the node joins
	}{
		"nothing":        {prepare: func(*testCluster) {}},
		"deleted":        {prepare: func(alone *testCluster) { alone.leader().put("b=1"); alone.leader().put("b=") }},
		"a key":          {prepare: func(alone *testCluster) { alone.leader().put("b=1") }, want: "holds 1 keys"},
		"another member": {prepare: func(alone *testCluster) { alone.add(nil) }, want: "Do not leave out --join"},
		"a key that cannot be read": {
			prepare: func(alone *testCluster) { alone.leader().put("b=the only value") },
			damage:  "the only value",
			want:    "files are damaged",
		},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				alone := newTestCluster(t, 1, nil)
				n := alone.leader()
				test.prepare(alone)
				if len(alone.nodes) > 1 {
					redistest.Eventually(t, "node.json to have both members", func() bool { return len(n.dir.Identity().Members) == 2 })
				}
				for _, n := range alone.nodes {
					n.kill()
				}
				if test.damage != "" {
					corrupt(t, filepath.Join(n.options.Dir, "group-0", "log"), test.damage)
				}
				c := newTestCluster(t, 1, nil)
				c.put("a=1")
				start := func() (*testNode, error) {
					o := n.options
					machine := newTestMachine()
					o.Machine, o.Join, o.Contents = machine, c.joinAddr, machine.contents
					return openTestNode(t, c.net, o)
				}
				_, err := start()
				if test.want != "" {
					if !errors.Is(err, join.ErrOtherCluster) || !strings.Contains(err.Error(), test.want) {
						t.Errorf("the node returned %v, want a refusal with %q", err, test.want)
					}
					return
				}
				var again *restartNeeded
				if !errors.As(err, &again) || !again.AtOnce() {
					t.Fatalf("the node returned %v, want a restart", err)
				}
				if strings.Contains(err.Error(), "started again") {
					t.Errorf("%q asks for a restart, which is automatic", err)
				}
				joined, err := start()
				if err != nil {
					t.Fatal(err)
				}
				defer joined.kill()
				joined.checkRead(t)
				if joined.ClusterID() != c.leader().ClusterID() || joined.ID() != n.ID() {
					t.Error("the node is in another cluster, or has another id")
				}
			})
		})
	}
}

// contents implements Options.Contents. A key with an empty value does not count.
func (m *testMachine) contents() string {
	n := 0
	for _, value := range m.values() {
		if value != "" {
			n++
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d keys", n)
}
