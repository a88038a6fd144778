package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// withFirstData returns options with which a new cluster begins with the item first=data. load is called before that is applied.
func withFirstData(o Options, load func() error) Options {
	m := newTestMachine()
	o.Machine = m
	o.NodeItem = func(id, addr string) []byte { return []byte("node " + id + "=" + addr) }
	o.InitialItems = func() [][]byte { return [][]byte{[]byte("initial=applied")} }
	o.ChooseFirstData = func(Start) (*FirstData, error) {
		return &FirstData{Origin{Name: "file", Digest: "1"}, func(context.Context) error {
			if err := load(); err != nil {
				return err
			}
			m.ApplyAt(1, 1, 1, nil, 0, [][]byte{[]byte("first=data")}, make([]any, 1))
			return nil
		}}, nil
	}
	return o
}

func loads() error { return nil }

// valueOf returns the value of a key in a node's machine.
func valueOf(n *testNode, key string) string {
	n.machine.mu.Lock()
	defer n.machine.mu.Unlock()
	return n.machine.state.Values[key]
}

// TestFirstData: the first data reach a node that joins, and survive a restart, at which they are not loaded again.
func TestFirstData(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 0, nil)
		first := c.add(func(o *Options) { *o = withFirstData(*o, loads) })
		if got := valueOf(first, "node "+first.ID()); got != first.options.ClientAddr {
			t.Errorf("the machine has the address %q for the first node", got)
		}
		second := c.add(nil)
		if err := second.WaitApplied(testContext(t), 0, c.put("later=write")); err != nil {
			t.Fatal(err)
		}
		first.kill()
		var start Start
		c.restart(first, func(o *Options) {
			o.ChooseFirstData = func(s Start) (*FirstData, error) {
				start = s
				return &FirstData{Load: func(context.Context) error { return errors.New("loaded beside existing data") }}, nil
			}
		})
		if !start.Member || start.Joins || start.Origin == nil || *start.Origin != (Origin{Name: "file", Digest: "1"}) {
			t.Errorf("the second start is described as %+v", start)
		}
		for _, n := range c.nodes {
			redistest.Eventually(t, "the write", func() bool { return valueOf(n, "later") == "write" })
			if valueOf(n, "first") != "data" || valueOf(n, "initial") != "" {
				t.Errorf("first=%q and initial=%q, want only the first data", valueOf(n, "first"), valueOf(n, "initial"))
			}
		}
	})
}

// crashedAt returns the options of a node whose first start, with first data, has ended at a step.
func crashedAt(t *simtest.T, step string) Options {
	t.Helper()
	o, crash := testOptions(t), errors.New("crash")
	crashing := withFirstData(o, loads)
	crashing.onRecoveryStep = func(name string) error {
		if name == step {
			return crash
		}
		return nil
	}
	if _, err := openTestNode(t, nil, crashing); !errors.Is(err, crash) {
		t.Fatalf("the start has ended with %v, want the crash", err)
	}
	return o
}

// TestFirstDataCrashes: after a crash at any step, the node starts with all first data, or not at all.
func TestFirstDataCrashes(t *testing.T) {
	t.Parallel()
	for _, step := range []string{"recorded", "loaded", "made", "replaced", "done"} {
		t.Run(step, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				o := crashedAt(t, step)
				if step != "done" {
					bad := errors.New("bad file")
					if _, err := openTestNode(t, nil, withFirstData(o, func() error { return bad })); !errors.Is(err, bad) {
						t.Fatalf("a start with a bad file: %v", err)
					}
					if _, err := openTestNode(t, nil, o); !errors.Is(err, errLoadUnfinished) {
						t.Fatalf("a start without the data: %v, want a refusal", err)
					}
					o = withFirstData(o, loads)
				}
				n, err := openTestNode(t, nil, o)
				if err != nil {
					t.Fatal(err)
				}
				defer n.kill()
				if valueOf(n, "first") != "data" || len(n.dir.Kept()) > 0 {
					t.Errorf("first=%q, and the files %q are kept", valueOf(n, "first"), n.dir.Kept())
				}
			})
		})
	}
}

// TestFirstDataThenJoin: a node that has not finished its own cluster may join another one, and brings no data along.
func TestFirstDataThenJoin(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		dir := crashedAt(t, "replaced").Dir
		n := c.add(func(o *Options) { o.Dir = dir })
		if err := n.WaitApplied(testContext(t), 0, c.put("a=b")); err != nil {
			t.Fatal(err)
		}
		if id := n.dir.Identity(); valueOf(n, "first") != "" || id.Loading != nil || id.Origin != nil {
			t.Errorf("first=%q, node.json is %+v", valueOf(n, "first"), id)
		}
	})
}

// TestFirstDataChangesNothing: bad data leave no trace, and stores without a node.json are never replaced.
func TestFirstDataChangesNothing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		o, bad := testOptions(t), errors.New("bad file")
		if _, err := openTestNode(t, nil, withFirstData(o, func() error { return bad })); !errors.Is(err, bad) {
			t.Fatal(err)
		}
		if left, _ := filepath.Glob(filepath.Join(o.Dir, "*")); !slices.Equal(left, []string{filepath.Join(o.Dir, "LOCK")}) {
			t.Errorf("the directory has %q", left)
		}
		if err := os.Mkdir(filepath.Join(o.Dir, "group-0"), 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := openTestNode(t, nil, withFirstData(o, loads)); !errors.Is(err, errIdentityMissing) {
			t.Errorf("a start beside stores: %v", err)
		}
	})
}
