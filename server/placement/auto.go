package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Automatic balancing knows the size of each group, but not the size of each slot. Any slot that it moves may hold nearly all of a group's
// data. If balancing then moved slots back, that slot could travel back and forth forever. Two rules prevent this, whatever sizes the
// groups report:
//
//  1. A move made because of size makes the slot counts less even: the sum of their squares grows. So no such move undoes another.
//  2. Such a move leaves each slot count within wideTolerance of the mean, and only a count outside that range causes the slots to be
//     evened out again.
//
// The price is that a group that was given extra slots keeps them when its data grows later, until a node is added or an operator asks for
// a rebalance.
const (
	// Slots are evened out if a group's slot count differs from the mean by more than a tolerance, in percent. The narrow tolerance is for
	// clusters that hold less than half of minByteGap, and so are far too small for a move because of size.
	narrowTolerance = 10
	wideTolerance   = 50

	// Slots move because of size if one group has at least minByteRatio percent of the bytes of another, and at least minByteGap bytes
	// more.
	minByteRatio = 150
	minByteGap   = 128 << 20
	// minByteMove is the smallest number of slots that is worth such a move.
	minByteMove = 8

	// retryEpochs is the number of map changes after which slots whose move failed are planned again. The map of an idle cluster does not
	// change, so such a cluster does not keep repeating a move that fails.
	retryEpochs = 50
)

// autoBalance plans moves that nobody has asked for, if all groups are healthy and nothing else is going on.
func (p *planner) autoBalance(targets []int) {
	groups := p.groups()
	if len(p.steps) > 0 || !p.m.Moving().IsEmpty() || count(groups, p.healthy) < len(groups) {
		return
	}
	before := p.m
	groups = filter(groups, p.permanent)
	if slotsUneven(groups) {
		p.balance(targets, slots.Set{})
	} else {
		p.balanceBytes(groups)
	}
	// Discard the whole plan, not only the slots whose move has failed. The map records only the last failure, so otherwise two slots that
	// cannot move would be retried in turn forever.
	f := &before.Failure
	failedRecently := before.Epoch < f.Epoch+retryEpochs
	if failedRecently && !p.m.Moving().Intersect(f.Slots).IsEmpty() {
		p.m = before
		p.steps = nil
	}
}

// slotBounds returns the lowest and the highest number of slots that one of n groups may have.
func slotBounds(n, tolerance int) (low, high int) {
	mean := slots.Count / n
	return mean - mean*tolerance/100, mean + 1 + mean*tolerance/100
}

// slotsUneven reports whether some slots are in none of the groups, or one of the groups has too few or too many slots.
func slotsUneven(groups []*clustermap.Group) bool {
	var bytes int64
	total, tolerance := 0, wideTolerance
	for _, g := range groups {
		bytes += g.Status.Bytes
		total += g.Slots.Len()
	}
	if bytes < minByteGap/2 {
		tolerance = narrowTolerance
	}
	low, high := slotBounds(len(groups), tolerance)
	return total < slots.Count || slices.ContainsFunc(groups, func(g *clustermap.Group) bool {
		return g.Slots.Len() < low || g.Slots.Len() > high
	})
}

// balanceBytes plans one move between the two groups whose bytes differ most, among those that the rules allow.
func (p *planner) balanceBytes(groups []*clustermap.Group) {
	low, high := slotBounds(len(groups), wideTolerance)
	var source, target *clustermap.Group
	amount, widest := 0, int64(minByteGap-1)
	for _, from := range groups {
		for _, to := range groups {
			gap := from.Status.Bytes - to.Status.Bytes
			if gap <= widest || from.Status.Bytes*100 < to.Status.Bytes*minByteRatio {
				continue
			}
			// Moving half of the gap would make the two groups equal. Move only a third, because the reported sizes may be out of date.
			fromSlots := from.Slots.Len()
			toSlots := to.Slots.Len()
			n := min(int(int64(fromSlots)*gap/3/from.Status.Bytes), fromSlots-low, high-toSlots)
			if n >= minByteMove && n > fromSlots-toSlots { // the second condition is rule 1 above
				source = from
				target = to
				amount = n
				widest = gap
			}
		}
	}
	if source != nil {
		p.move(spare(source.Slots, amount), target.Number)
	}
}
