package cluster

import (
	"sync"

	"github.com/redraftdb/redraft/cluster/memnet"
)

// testNet injects faults into the network of a test. The host of a node is named after its cluster address.
type testNet struct {
	memory *memnet.Network // nil with TCP, which has no faults

	mu     sync.Mutex
	faults map[faultName][]func() // the functions that end the faults

	joinWhileRunning bool // Options.Join may be called after the start; see onlyAtStart
}

// faultName identifies faults that end together.
type faultName struct{ kind, addr string }

// hold says which traffic of a node is held back.
type hold int

const (
	holdNothing hold = iota
	holdAnswers      // what the node receives on the connections that it has opened
	holdAll
)

func newTestNet(network Network) *testNet {
	memory, _ := network.(*memnet.Network)
	return &testNet{memory: memory, faults: map[faultName][]func(){}}
}

// replace begins faults, and then ends the earlier ones with the same name.
func (n *testNet) replace(name faultName, faults ...memnet.Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var ends []func()
	for _, f := range faults {
		ends = append(ends, n.memory.Inject(f))
	}
	for _, end := range n.faults[name] {
		end()
	}
	n.faults[name] = ends
}

// bothWays returns a fault for what the node at addr sends, and the same for what it receives.
func bothWays(addr string, f memnet.Fault) []memnet.Fault {
	from, to := f, f
	from.From, to.To = addr, addr
	return []memnet.Fault{from, to}
}

// damage flips one bit in each write that contains text. damage("") stops that.
func (n *testNet) damage(text string) {
	n.replace(faultName{kind: "damage"}, memnet.Fault{Damage: text})
}

// holdBack sets which traffic of the node at addr is held back from now on.
func (n *testNet) holdBack(addr string, what hold) {
	var faults []memnet.Fault
	switch what {
	case holdAnswers:
		faults = []memnet.Fault{{To: addr, OnlyReplies: true, Stall: true}}
	case holdAll:
		faults = bothWays(addr, memnet.Fault{Stall: true})
	}
	n.replace(faultName{"hold", addr}, faults...)
}

// slowDown limits the connections of the node at addr to a rate. 0 removes the limit.
func (n *testNet) slowDown(addr string, bytesPerSecond int) {
	n.replace(faultName{"slow", addr}, bothWays(addr, memnet.Fault{BytesPerSecond: bytesPerSecond})...)
}

// cut closes all connections of the node at addr, and prevents new ones.
func (n *testNet) cut(addr string) {
	n.replace(faultName{"cut", addr}, memnet.Fault{To: addr, Refuse: true})
	n.memory.Reset(addr)
}

// heal allows connections of the node at addr again.
func (n *testNet) heal(addr string) { n.replace(faultName{"cut", addr}) }

// separate prevents new connections between two nodes, until reunite is called.
func (n *testNet) separate(a, b string) (reunite func()) {
	return n.memory.Inject(memnet.Fault{From: a, To: b, Refuse: true})
}
