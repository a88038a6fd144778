package rollback

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// testNode is a node with a Detector. Its address is its id.
type testNode struct {
	id       string
	detector *Detector
	state    State
	nodes    map[string]*testNode // the nodes that can be reached, by address
	older    bool                 // it has a version that does not know positions
	lost     string               // the reason with which the Detector has called Lost
}

func (n *testNode) State() State             { return n.state }
func (n *testNode) Members() []string        { return []string{"a", "b", "c"} }
func (n *testNode) Lost(why string, _ int64) { n.lost = why }

func (n *testNode) Exchange(_ context.Context, addr string, positions []byte) ([]byte, error) {
	other := n.nodes[addr]
	switch {
	case other == nil:
		return nil, errors.New("no answer")
	case other.older:
		return nil, ErrOldVersion
	}
	return other.detector.Receive(n.id, positions)
}

// start simulates a start of the node with the given state.
func (n *testNode) start(s State) { n.state, n.detector = s, New(n.id, n) }

func newTestNodes() map[string]*testNode {
	nodes := map[string]*testNode{}
	for _, id := range []string{"a", "b", "c"} {
		nodes[id] = &testNode{id: id, nodes: nodes}
		nodes[id].start(State{Last: 12, Applied: 10, Term: 2, StoresCreated: 1})
	}
	return nodes
}

// exchange makes the node from exchange positions with the node to.
func exchange(from, to *testNode) bool {
	return from.detector.Exchange(context.Background(), to.id, to.id)
}

// TestOldCopy: node a is started again, and exchanges positions with node c. Node c knows the position that a had before only
// from node b. The exchange must fail if a has lost anything.
func TestOldCopy(t *testing.T) {
	for name, c := range map[string]struct {
		state State  // of node a after its start
		lost  string // part of the expected reason; empty if nothing was lost
	}{
		"unchanged":           {State{Last: 12, Applied: 10, Term: 2, StoresCreated: 1}, ""},
		"nothing applied yet": {State{Last: 12, Term: 2, StoresCreated: 1}, ""},
		"fewer entries":       {State{Last: 9, Applied: 9, Term: 2, StoresCreated: 1}, "entry 10 and term 2, and it has entry 9"},
		"an older term":       {State{Last: 12, Applied: 10, Term: 1, StoresCreated: 1}, "and term 1"},
		"older stores":        {State{Last: 12, Applied: 10, Term: 2}, "begun later"},
		"new stores":          {State{StoresCreated: 2}, ""},
	} {
		nodes := newTestNodes()
		a := nodes["a"]
		if !exchange(a, nodes["b"]) || !exchange(nodes["b"], nodes["c"]) || !nodes["c"].detector.Remembers("a", 10) {
			t.Fatal("node c does not know the position of a")
		}
		a.start(c.state)
		if a.detector.Exchanged("c") {
			t.Errorf("%s: an exchange from before the start is still valid", name)
		}
		intact := c.lost == ""
		if exchange(a, nodes["c"]) != intact || a.detector.Exchanged("c") != intact {
			t.Errorf("%s: want a successful exchange: %v", name, intact)
		}
		if (a.lost == "") != intact || !strings.Contains(a.lost, c.lost) {
			t.Errorf("%s: Lost was called with %q, want %q", name, a.lost, c.lost)
		}
	}
}

func TestExchangeWithOthers(t *testing.T) {
	nodes := newTestNodes()
	a := nodes["a"]
	nodes["b"].older = true
	if !exchange(a, nodes["b"]) || !a.detector.Exchanged("b") {
		t.Error("the exchange with a node of an older version must succeed")
	}
	c := nodes["c"]
	delete(nodes, "c")
	if exchange(a, c) || a.detector.Exchanged("c") {
		t.Error("the exchange with a node that does not answer succeeded")
	}
	if _, err := a.detector.Receive("c", []byte("?")); err == nil || a.detector.Exchanged("c") {
		t.Errorf("receiving a malformed message: %v, want an error", err)
	}
}

// TestPositionsNeverDecrease: positions that arrive late or twice must not replace higher ones.
func TestPositionsNeverDecrease(t *testing.T) {
	d := New("b", nil)
	for _, old := range []position{{"a", 10, 2, 1, ""}, {"a", 7, 1, 1, ""}, {"a", 10, 2, 1, ""}, {"a", 12, 1, 1, ""}} {
		d.merge([]position{old})
	}
	if got, want := d.known["a"], (position{"a", 12, 2, 1, ""}); got != want {
		t.Errorf("the known position is %+v, want %+v", got, want)
	}
	d.merge([]position{{"a", 3, 3, 2, ""}}) // the node has new stores
	d.merge([]position{{"a", 12, 2, 1, ""}})
	if got, want := d.known["a"], (position{"a", 3, 3, 2, ""}); got != want {
		t.Errorf("the known position is %+v, want %+v", got, want)
	}
}

// TestSuccessor: a fenced original must keep its data when it hears how far its successor is.
func TestSuccessor(t *testing.T) {
	for addr, wantLoss := range map[string]bool{"old": false, "new": true, "": true} {
		nodes := newTestNodes()
		a := nodes["a"]
		a.start(State{Last: 20, Applied: 20, Term: 2, StoresCreated: 2, Addr: "new"})
		exchange(a, nodes["b"])
		a.start(State{Last: 12, Applied: 10, Term: 2, StoresCreated: 1, Addr: addr})
		exchange(a, nodes["b"])
		if (a.lost != "") != wantLoss {
			t.Errorf("at the address %q, Lost was called with %q", addr, a.lost)
		}
	}
}
