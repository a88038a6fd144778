package presence

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/seeded"
)

// A peer is another process that has consumers. The gate asks it one question at a time, on behalf of all proposals that have arrived
// before the question is sent. The gate's mutex guards the fields.
type peer struct {
	process logitem.Process
	listed  bool   // it was needed since the current table began
	asking  bool   // askRounds is running
	next    *round // the round whose question has not been sent yet; nil if no proposal waits for one
	// dismissed is set if it has failed to answer, and none of its consumers can be served. Writes then don't wait for it.
	dismissed bool
	loads     uint64 // how often Gate.load has found one of its consumers
}

// A round is one question to a peer.
type round struct {
	done chan struct{}
	safe bool // the peer has answered, or is dismissed; may be read when done is closed
}

func (r *round) end(safe bool) {
	r.safe = safe
	close(r.done)
}

// peer returns the peer for a process, and keeps Refresh from forgetting it. The caller holds the mutex.
func (g *Gate) peer(process logitem.Process) *peer {
	p := g.peers[process]
	if p == nil {
		p = &peer{process: process}
		g.peers[process] = p
		g.hasPeers.Store(true)
	}
	p.listed = true
	return p
}

// nextRound returns a round whose question will be sent after the call. The caller holds the mutex.
func (g *Gate) nextRound(p *peer) *round {
	if p.next == nil {
		p.next = &round{done: make(chan struct{})}
	}
	if !p.asking {
		p.asking = true
		g.group.Go(func() { g.askRounds(p) })
	}
	return p.next
}

// askRounds asks a peer until no proposal waits for it.
func (g *Gate) askRounds(p *peer) {
	for {
		r, wasDismissed := g.takeRound(p)
		if r == nil {
			return
		}
		abandoned, answered := g.group.Ask(p.process)
		if answered && wasDismissed {
			// Writes have passed without waiting for this answer, so it may be older than they are.
			g.readmit(p)
			abandoned, answered = g.group.Ask(p.process)
		}
		if answered || seeded.Bug == seeded.AssumePresent {
			r.end(g.endAbandoned(abandoned))
		} else {
			g.fail(p, r)
		}
	}
}

// takeRound closes the next round to further proposals. If there is none, askRounds must return.
func (g *Gate) takeRound(p *peer) (r *round, isDismissed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r = p.next
	p.next = nil
	p.asking = r != nil
	return r, p.dismissed
}

func (g *Gate) readmit(p *peer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p.dismissed = false
}

// endAbandoned ends the blocked commands whose clients have left, and reports whether that has succeeded. Their node is trying to do the same,
// but a write must not overtake that.
func (g *Gate) endAbandoned(origins []logitem.Origin) bool {
	var items [][]byte
	for _, o := range origins {
		items = append(items, fsm.Unblock(o, fsm.UnblockTimeout))
	}
	return len(items) == 0 || g.group.Propose(items...)
}

// fail dismisses a peer that has not answered the question of a round. It ends the next round too, whose proposals would otherwise wait just
// as long again.
func (g *Gate) fail(p *peer, r *round) {
	g.mu.Lock()
	proposed := g.voidPasses(p)
	g.mu.Unlock()
	for _, ended := range proposed {
		<-ended
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	for !p.dismissed {
		loads := p.loads
		g.mu.Unlock()
		succeeded := g.dismiss(p.process)
		g.mu.Lock()
		if !succeeded {
			break
		}
		p.dismissed = p.loads == loads // otherwise the machine may have got consumers of an earlier term meanwhile
	}
	g.voidPasses(p) // those that have arrived meanwhile
	r.end(p.dismissed)
	if p.next != nil {
		p.next.end(p.dismissed)
		p.next = nil
	}
}

// voidPasses keeps the waiting passes from bringing consumers of a peer. It returns a channel for each pass that is too far along for that,
// which is closed when the machine has its consumers. The caller holds the mutex.
func (g *Gate) voidPasses(p *peer) (proposed []<-chan struct{}) {
	for pass := range g.pending {
		switch {
		case !slices.Contains(pass.own, p):
		case !pass.passed:
			pass.void = true
		default:
			if pass.ended == nil {
				pass.ended = make(chan struct{})
			}
			proposed = append(proposed, pass.ended)
		}
	}
	return proposed
}

// dismiss keeps the machine from serving the consumers of a process, and reports whether that has succeeded.
func (g *Gate) dismiss(process logitem.Process) bool {
	items := g.machine.Dismissals(process)
	if len(items) > 0 {
		g.group.Dismissing(process.Node)
	}
	for ; len(items) > 0; items = g.machine.Dismissals(process) {
		applied := g.group.Propose(items...)
		if !applied {
			return false
		}
	}
	return true
}
