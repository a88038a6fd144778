package placement

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// planMoves plans the moves of a sharded cluster.
func (p *planner) planMoves() {
	targets, ready := p.targets()
	if p.m.Balancing && (!ready || p.exchangesRemain()) {
		return // claims (Role.Claim) wait too; if they were planned now, the later rebalance would not know about them
	}
	claimed := p.planClaims()
	if !ready || (p.options.PauseMoves && claimed.IsEmpty()) {
		return
	}
	if p.m.Balancing {
		// Balancing stays set until the rebalance is complete, so moves that fail are planned again. It is cleared early if there were
		// claims, because the next call would not know about them, and could move the claimed slots away.
		p.balance(targets, claimed)
		fulfilled := p.m.Moving().IsEmpty() && !slices.ContainsFunc(p.groups(), p.awaitsLeader)
		if !claimed.IsEmpty() || fulfilled {
			p.do(clustermap.Step{SetBalancing: new(false)})
		}
		return
	}
	var homeless slots.Set
	for _, g := range filter(p.groups(), p.emptying) {
		homeless = homeless.Union(p.planned(g))
	}
	homeless = p.failedLast(homeless.Minus(claimed))
	if !homeless.IsEmpty() {
		p.distribute(targets, homeless)
	}
	if p.options.AutoBalance && claimed.IsEmpty() {
		p.autoBalance(targets)
	}
}

// canTake is like CanTake, but also requires enough members, none of them gone and a majority of them up.
func (p *planner) canTake(g *clustermap.Group) bool {
	return CanTake(p.m, g.Number) && len(g.Members) >= p.size && !slices.ContainsFunc(g.Members, p.gone) && p.majorityUp(g.Members)
}

// targets returns the numbers of the groups that should receive slots. ready is false if there are no such groups, or if there will soon be
// more.
func (p *planner) targets() (targets []int, ready bool) {
	for _, g := range filter(p.groups(), p.permanent) {
		if p.canTake(g) {
			targets = append(targets, g.Number)
		} else if p.up(g.Home) && p.majorityUp(g.Status.Voters) {
			return nil, false
		}
	}
	return targets, len(targets) > 0 && !p.homesPending()
}

// planClaims plans a move for each node's claim (Role.Claim), if the node's home group can take slots. It returns all slots that were
// claimed.
func (p *planner) planClaims() (claimed slots.Set) {
	for _, role := range p.m.Roles {
		claimed = claimed.Union(role.Claim)
		if g := p.m.HomeGroup(role.Node); !role.Claim.IsEmpty() && g != nil && p.canTake(g) {
			p.move(role.Claim, g.Number)
			role.Claim = slots.Set{}
			p.do(clustermap.Step{SetRole: &role})
		}
	}
	return claimed
}

// gather plans to move all slots to group 0. When no data group is left, the cluster is no longer sharded.
func (p *planner) gather() {
	if len(p.m.Groups) == 1 {
		p.do(clustermap.Step{SetMode: new(clustermap.Single)})
		return
	}
	if leaving := p.m.Moving().Minus(p.m.Groups[0].Incoming); !leaving.IsEmpty() {
		p.do(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: leaving}})
	}
	if !p.options.PauseMoves {
		p.move(p.failedLast(slots.All().Minus(p.planned(&p.m.Groups[0]))), 0)
	}
}

// failedLast returns the subset of s that should be planned now. An operator is waiting for these moves, so they are tried again after a
// failure. But the slots that have failed come after all others, which they would otherwise hold up.
func (p *planner) failedLast(s slots.Set) slots.Set {
	if others := s.Minus(p.m.Failure.Slots); !others.IsEmpty() || !p.m.Moving().IsEmpty() {
		return others
	}
	return s
}

// planned returns the slots that a group will have when all planned moves are done.
func (p *planner) planned(g *clustermap.Group) slots.Set {
	return g.Slots.Minus(p.m.Moving()).Union(g.Incoming)
}

func (p *planner) move(s slots.Set, to int) {
	if !s.IsEmpty() {
		p.do(clustermap.Step{PlanMove: &clustermap.PlanMove{Slots: s, To: to}})
	}
}

// balance distributes all slots evenly over the targets, except the slots in fixed, and those of permanent groups that cannot take slots at
// the moment.
func (p *planner) balance(targets []int, fixed slots.Set) {
	for _, g := range filter(p.groups(), p.permanent) {
		if !slices.Contains(targets, g.Number) {
			fixed = fixed.Union(p.planned(g))
		}
	}
	p.distribute(targets, slots.All().Minus(fixed))
}

// A share is a group's portion of the movable slots in distribute.
type share struct {
	group int
	held  slots.Set // the movable slots that the group has once the moves already planned are done
	has   int       // held.Len()
	fixed int       // the number of its other slots
	quota int       // how many movable slots it should have
}

// distribute assigns slots to the targets, so that their slot counts are as even as possible. It moves as few slots as possible.
func (p *planner) distribute(targets []int, movable slots.Set) {
	shares := make([]*share, len(targets))
	for i, number := range targets {
		all := p.planned(p.m.Group(number))
		held := all.Intersect(movable)
		shares[i] = &share{group: number, held: held, has: held.Len(), fixed: all.Len() - held.Len()}
	}
	// Each slot goes to the group with the fewest slots. In a tie, a group that holds more movable slots than its quota so far wins, which
	// saves a move.
	for range movable.Len() {
		smallest := slices.MinFunc(shares, func(a, b *share) int {
			return cmp.Or(cmp.Compare(a.fixed+a.quota, b.fixed+b.quota), cmp.Compare(prefer(a.quota < a.has), prefer(b.quota < b.has)))
		})
		smallest.quota++
	}
	free := movable
	for _, s := range shares {
		free = free.Minus(s.held).Union(spare(s.held, s.has-s.quota))
	}
	for _, s := range shares {
		// Prefer slots that are planned to leave this group but are still in it, because they need not move.
		taken := lowest(free.Intersect(p.m.Group(s.group).Slots), s.quota-s.has)
		taken = taken.Union(lowest(free.Minus(taken), s.quota-s.has-taken.Len()))
		free = free.Minus(taken)
		p.move(taken, s.group)
	}
}

// spare returns the n slots of a set that a group gives away. Short ranges go first, so that few ranges remain.
func spare(s slots.Set, n int) (given slots.Set) {
	var ranges [][2]int
	for from, to := range s.Ranges() {
		ranges = append(ranges, [2]int{from, to})
	}
	slices.SortStableFunc(ranges, func(a, b [2]int) int { return cmp.Compare(a[1]-a[0], b[1]-b[0]) })
	for _, r := range ranges {
		for slot := r[1]; slot >= r[0] && n > 0; slot, n = slot-1, n-1 {
			given.Add(slot)
		}
	}
	return given
}

// lowest returns the n lowest slots of a set.
func lowest(s slots.Set, n int) (low slots.Set) {
	for slot, ok := s.Next(0); ok && n > 0; slot, ok = s.Next(slot + 1) {
		low.Add(slot)
		n--
	}
	return low
}
