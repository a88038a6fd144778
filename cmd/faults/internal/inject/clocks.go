package inject

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file implements the runs in which a minority of the wall clocks is wrong. No key may expire early in such a run.

// drawOffset returns the offset of a wrong clock: one to nine hours, usually ahead.
func drawOffset(rnd *rand.Rand) time.Duration {
	offset := time.Duration(1+rnd.IntN(9)) * time.Hour
	if rnd.IntN(3) == 0 {
		return -offset
	}
	return offset
}

// WrongClocks is the minority of a cluster whose clocks may be wrong. The cluster's membership must not change.
type WrongClocks struct {
	// BeganBehind says that the clock of the node that created the cluster was behind.
	BeganBehind bool

	nodes []*testbed.Node
}

// SetWrongClocks gives wrong clocks to as many nodes as possible while keeping them a minority. It is called before the nodes start. The
// node that creates the cluster may be among them.
func SetWrongClocks(c *testbed.Cluster, rnd *rand.Rand) (w *WrongClocks, err error) {
	w = new(WrongClocks)
	for _, at := range rnd.Perm(len(c.Nodes))[:(len(c.Nodes)-1)/2] {
		offset := drawOffset(rnd)
		c.Journal.Note("the clock of %s is off by %v", c.Nodes[at].ID, offset)
		w.nodes = append(w.nodes, c.Nodes[at])
		w.BeganBehind = w.BeganBehind || (at == 0 && offset < 0)
		err = errors.Join(err, c.Nodes[at].SetClock(offset))
	}
	return w, err
}

// clockTurnPause is the minimum time between correcting one clock and making another one wrong. A node reads the clocks one after the
// other, so without the pause it could see both clocks as wrong, and thus a majority of wrong clocks.
const clockTurnPause = 2 * time.Second

// Disturb is a Fault. It changes a wrong clock, or corrects it and makes another one wrong. Then it transfers the leadership to the node
// with that wrong clock, or causes elections.
func (w *WrongClocks) Disturb(i *Injector) {
	at := i.Rand.IntN(len(w.nodes))
	n := w.nodes[at]
	if i.Chance(35) {
		i.Note("the clock of %s is corrected", n.ID)
		i.Fail(n.SetClock(0))
		time.Sleep(clockTurnPause)
		if other := i.Others(n)[0]; !slices.Contains(w.nodes, other) {
			n, w.nodes[at] = other, other
		}
	}
	offset := drawOffset(i.Rand)
	i.Note("the clock of %s is off by %v", n.ID, offset)
	i.Fail(n.SetClock(offset))
	i.Wait(i.Between(0, time.Second))
	if leader := i.Leader(); leader != nil && i.Chance(60) {
		_, err := leader.Ask(changeTimeout, "RAFT", "TRANSFER", n.ID)
		i.Note("the leadership goes from %s to %s: %v", leader.ID, n.ID, err)
		i.Wait(i.Between(time.Second, 3*time.Second))
		return
	}
	OneOf(KillSome, KillSome, KillAll, Isolate)(i)
}
