package harness

import (
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
)

// Stall delays all data that other nodes send to this one, until resume is called. The node keeps sending, and the test's clients are not
// affected. The test must use [AlwaysSimulated].
func (p *Node) Stall() (resume func()) {
	p.T.Helper()
	return p.inject(memnet.Fault{To: p.Addr, Stall: true})
}

// Delay is like Stall, but delays the data by a fixed time.
func (p *Node) Delay(by time.Duration) (undo func()) {
	p.T.Helper()
	return p.inject(memnet.Fault{To: p.Addr, Delay: by})
}

func (p *Node) inject(f memnet.Fault) (undo func()) {
	p.T.Helper()
	if p.T.simulation == nil {
		p.T.Fatalf("%s is not simulated", p.Name)
	}
	return p.T.simulation.network.Inject(f)
}
