package presence

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A Pass takes one proposal through the gate. Its owner calls Wait if MustWait says so, then proposes the items if it may, and always calls
// End.
type Pass struct {
	gate      *Gate
	consumers []fsm.Consumer
	returning []logitem.Process
	opaque    bool // see fsm.ItemScan.Opaque
	rounds    []*round

	// The gate's mutex guards the following fields.
	own    []*peer       // the peers whose consumers the proposal brings
	passed bool          // Wait has allowed the proposal
	void   bool          // one of own has failed to answer before that
	ended  chan struct{} // closed when the pass is no longer pending; nil unless a peer waits for that
}

// ask joins the next round of each peer. The caller holds the gate's mutex.
func (p *Pass) ask(peers []*peer) {
	for _, peer := range peers {
		p.rounds = append(p.rounds, p.gate.nextRound(peer))
	}
}

// MustWait reports whether Wait must be called. p may be nil.
func (p *Pass) MustWait() bool { return p != nil && (len(p.rounds) > 0 || len(p.returning) > 0) }

// Wait waits for the answers of the nodes, and reports whether the items may be proposed. If not, their sender should try again.
func (p *Pass) Wait(ctx context.Context) bool {
	if len(p.returning) > 0 {
		if err := p.addReturning(ctx); err != nil {
			return false
		}
	}
	for _, r := range p.rounds {
		select {
		case <-r.done:
		case <-ctx.Done():
			return false
		}
		if !r.safe {
			return false
		}
	}
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	p.passed = !p.void
	return p.passed
}

// addReturning puts the consumers of the returning processes into the table. It asks all peers, because the return may serve commands that
// were relayed to those processes, or that move an element to any key.
func (p *Pass) addReturning(ctx context.Context) error {
	g := p.gate
	if err := g.group.CatchUp(ctx); err != nil {
		return err
	}
	g.load(p.returning)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, process := range p.returning {
		if g.isOther(process) {
			p.own = with(p.own, g.peer(process))
		}
	}
	p.ask(with(g.servedPeers(), p.own...))
	return nil
}

// End must be called when the proposal has its outcome, or will not be made. isFinal is false if the items may still be applied later. End
// does not block.
func (p *Pass) End(isFinal bool) {
	brings := len(p.consumers) > 0 || len(p.returning) > 0 || p.opaque
	switch {
	case !brings:
	case isFinal && !p.opaque:
		p.leave()
	default:
		p.gate.group.Go(func() { p.endLater(isFinal) })
	}
}

// settlePause is the time between attempts to find out that an uncertain proposal has been applied, or never will be.
const settlePause = 100 * time.Millisecond

// endLater keeps the pass pending until the machine has its consumers, or will never get them.
func (p *Pass) endLater(isFinal bool) {
	g := p.gate
	for !isFinal && !g.group.IsDeposed() && !g.group.Propose() {
		time.Sleep(settlePause)
	}
	if p.opaque {
		g.load(nil)
	}
	p.leave()
}

func (p *Pass) leave() {
	p.gate.mu.Lock()
	defer p.gate.mu.Unlock()
	delete(p.gate.pending, p)
	if p.ended != nil {
		close(p.ended)
	}
}
