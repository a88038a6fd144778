package harness

import "github.com/redraftdb/redraft/cluster/memnet"

// Stall delays all data that other nodes send to this one, until resume is called. The node keeps sending, and the test's clients are not
// affected. The test must use [AlwaysSimulated].
func (p *Node) Stall() (resume func()) {
	p.T.Helper()
	if p.T.simulation == nil {
		p.T.Fatalf("%s is not simulated", p.Name)
	}
	return p.T.simulation.network.Inject(memnet.Fault{To: p.Addr, Stall: true})
}
