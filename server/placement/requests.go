package placement

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// forgotten is the reason of a placeholder failure that has no slots and stands for "no failure". No step can remove a failure from the
// map, so Request clears a failure by overwriting it with the placeholder.
const forgotten = "none since the last request"

// Request returns the steps of an operator's request, followed by the steps that end whatever the request supersedes:
//
//   - A request that makes slots move clears the last failure. So any failure in the map happened after the request.
//   - A move that is planned or cancelled by hand ends a running rebalance, which would otherwise undo it. The moves that are already
//     planned continue.
func Request(m *clustermap.Map, steps ...clustermap.Step) []clustermap.Step {
	var moves, byHand bool
	for _, s := range steps {
		byHand = byHand || s.PlanMove != nil || s.CancelMove != nil
		balances := s.SetBalancing != nil && *s.SetBalancing
		drains := s.SetRole != nil && s.SetRole.Draining
		gathers := s.SetMode != nil && *s.SetMode == clustermap.Gathering
		moves = moves || s.PlanMove != nil || balances || drains || gathers
	}
	failed := !m.Failure.Slots.IsEmpty()
	begun := failed || !m.Moving().IsEmpty() || slices.ContainsFunc(m.Groups, func(g clustermap.Group) bool { return ledByOther(&g) })
	steps = slices.Clip(steps)
	if byHand && m.Balancing && begun {
		steps = append(steps, clustermap.Step{SetBalancing: new(false)})
	}
	if moves && failed {
		steps = append(steps, clustermap.Step{CancelMove: &clustermap.CancelMove{Reason: forgotten}})
	}
	return steps
}

// LastFailure returns the last move that failed since an operator's last request, or the zero Failure.
func LastFailure(m *clustermap.Map) clustermap.Failure {
	if m.Failure.Slots.IsEmpty() {
		return clustermap.Failure{}
	}
	return m.Failure
}
