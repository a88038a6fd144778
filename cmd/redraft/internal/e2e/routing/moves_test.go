package routing

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestMoves: no kind of request gets an error when its slot moves, or when the copy of its group is dropped.
func TestMoves(t *testing.T) { harness.AlwaysSimulated(t, testMoves) }

func testMoves(t *harness.T) {
	harness.SkipIfShort(t)
	c := startCluster(t, 4)
	t.Run("spread", func(t *harness.T) { during(c.Spread, c.place(t, leader), c.place(t, follower)) })
	c.runAs([]role{home, localCopy, relay}, check{"slot moves", slotMoves}, check{"stale map", staleMap})
	t.Run("drain", func(t *harness.T) {
		p := c.place(t, home)
		outside := p // a node that relays to the drained one
		for _, n := range c.Nodes {
			if c.NodeWithHomeNotOn(n) == p.node {
				outside.role, outside.node = relay, n
			}
		}
		during(func() { c.Drain(p.node) }, p, c.place(t, localCopy), outside)
		c.Admin("RAFT", "UNDRAIN", p.node.Addr)
		c.Spread()
	})
	t.Run("gather", func(t *harness.T) {
		during(c.Gather, c.place(t, home), c.place(t, localCopy), c.place(t, relay))
	})
}

// afterMove returns the only trace that a move may leave.
func afterMove() allowed { return allowed{watched: "ok <nil>"} }

// during changes the cluster while clients at the places send one request after the other. More clients connect, watch and block before
// the change, and continue after it.
func during(change func(), places ...place) {
	var rounds []round
	for _, p := range places {
		rounds = append(rounds, p.newRound())
	}
	underLoad(change, harness.Size(1, len(kinds())), places...)
	for _, r := range rounds {
		r.send()
		r.verify(afterMove())
	}
}

// underLoad calls change while each place has a number of clients. Each client begins with another kind of request.
func underLoad(change func(), clients int, places ...place) {
	var running sync.WaitGroup
	var stop atomic.Bool
	defer running.Wait()
	defer stop.Store(true)
	for _, p := range places {
		for first := range clients {
			c := harness.NewPipeline(p.t, p.node, p.tag+p.newName())
			running.Go(func() {
				if err := sendUntil(&stop, c, first); err != nil {
					p.t.Errorf("%s: %v", p.role, err)
				}
			})
		}
	}
	change()
}

func sendUntil(stop *atomic.Bool, c harness.Pipeline, first int) error {
	all := kinds()
	prefix := c.Tag
	for i := first; !stop.Load(); i++ {
		c.Tag = prefix + strconv.Itoa(i)
		r := request{kind: all[i%len(all)], conn: c}
		if r.waits() {
			continue
		}
		if err := c.Check(r.before...); err != nil {
			return err
		}
		r.send()
		r.receive()
		if err := r.verify(c, afterMove()); err != nil {
			return err
		}
	}
	return nil
}

func slotMoves(p place) {
	underLoad(func() { redistest.Eventually(p.t, "the slot to move", p.moveSlot()) }, len(kinds()), p)
}

// moveSlot begins to move the place's slot to a group that another node leads. moved reports whether group 0 has recorded the move.
func (p place) moveSlot() (moved func() bool) {
	slot := harness.KeySlot(p.tag)
	to := p.Find("another home", func(g harness.Group) bool { return g.Number > 0 && !g.Slots.Has(slot) && g.Home != p.node.Addr })
	p.root.Must("RAFT", "MOVE", strconv.Itoa(slot), "TO", to.Home)
	return func() bool {
		groups, _ := p.root.Groups()
		for _, g := range groups {
			if g.Slots.Has(slot) {
				return g.Number == to.Number
			}
		}
		return false
	}
}

// staleMap sends the requests to a node that does not know yet that their slot has moved.
func staleMap(p place) {
	r := p.newRound()
	resume := p.lag()
	redistest.Eventually(p.t, "the slot to move", p.moveSlot())
	r.send()
	letArrive()
	resume()
	r.verify(afterMove())
}
