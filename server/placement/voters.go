package placement

import "slices"

// possibleVoters returns the nodes that can be promoted in group 0.
func (p *planner) possibleVoters() []Node {
	return filter(p.nodes, func(n Node) bool { return n.Up && !n.Voter && !n.ReadOnlyReplica })
}

// planVoters promotes or demotes one node of group 0. Replacing a voter with a better one takes two calls: the first demotes it, and the
// second promotes its replacement.
func (p *planner) planVoters() (promote, demote []string) {
	voters := ids(filter(p.nodes, func(n Node) bool { return n.Voter }))
	others := ids(p.possibleVoters())
	withBestCandidate := func(voters []string) []string {
		if id := cheapest(others, func(id string) []int { return p.votersCost(with(voters, id)) }); id != "" {
			return with(voters, id)
		}
		return nil
	}
	if len(voters) < MaxVoters {
		if extended := withBestCandidate(voters); extended != nil {
			promote = extended[len(voters):]
		}
		return promote, nil
	}
	demotable := filter(voters, func(id string) bool { return !p.byID[id].Leader && p.majorityUp(without(voters, id)) })
	worst := cheapest(demotable, func(id string) []int { return p.votersCost(without(voters, id)) })
	if worst == "" {
		return nil, nil
	}
	next := withBestCandidate(without(voters, worst))
	nextIsBetter := next != nil && slices.Compare(p.votersCost(next), p.votersCost(voters)) < 0
	if len(voters) > MaxVoters || nextIsBetter {
		demote = []string{worst}
	}
	return nil, demote
}

// votersCost returns the cost of a set of voters, in order of importance: the number of voters that are down, the number that are not
// usable (for example, draining), and the number of pairs that share a host.
func (p *planner) votersCost(voters []string) []int {
	return []int{len(voters) - count(voters, p.up), len(voters) - count(voters, p.usable), p.sharedHosts(voters)}
}
