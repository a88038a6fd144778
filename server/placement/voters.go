package placement

import "slices"

// possibleVoters returns the nodes that can be promoted in group 0.
func (p *planner) possibleVoters() []Node {
	return filter(p.nodes, func(n Node) bool { return n.Up && !n.Voter && !n.ReadOnlyReplica })
}

// VoterLimit returns the largest number of voters that group 0 keeps in a sharded cluster with the given nodes. That is MaxVoters, unless
// there are three zones of which only one has several nodes. Four or five voters would not survive the loss of that zone, but three do.
// The lower limit applies only if every node that can vote has a zone. VoterLimit uses only the fields Zone and ReadOnlyReplica.
func VoterLimit(nodes []Node) int {
	const zones = 3
	sizes := zoneSizes(nodes)
	if len(sizes) != zones || sizes[""] > 0 {
		return MaxVoters
	}
	large := 0
	for _, size := range sizes {
		if size > 1 {
			large++
		}
	}
	if large == 1 {
		return zones // one voter in each
	}
	return MaxVoters
}

// planVoters promotes or demotes one node of group 0. Replacing a voter with a better one takes two calls. The first demotes it, and the
// second promotes its replacement. With zones or preferred leaders the order is reversed; see betterVoter.
func (p *planner) planVoters() (promote, demote []string) {
	voters := ids(filter(p.nodes, func(n Node) bool { return n.Voter }))
	others := ids(p.possibleVoters())
	withBestCandidate := func(voters []string) []string {
		if id := cheapest(others, func(id string) []int { return p.votersCost(with(voters, id)) }); id != "" {
			return with(voters, id)
		}
		return nil
	}
	limit := VoterLimit(p.nodes)
	if len(voters) < limit {
		if extended := withBestCandidate(voters); extended != nil {
			promote = extended[len(voters):]
		}
		return promote, nil
	}
	demotable := filter(voters, func(id string) bool { return !p.byID[id].Leader && p.majorityUp(without(voters, id)) })
	if (p.usesZones || p.hasPreference) && len(voters) == limit {
		return p.betterVoter(voters, demotable, others), nil
	}
	// A voter that is down keeps its vote if group 0 would otherwise depend on a zone. The node may be back in a moment.
	worst := cheapest(demotable, func(id string) []int {
		rest := without(voters, id)
		dependsOnZone := len(rest) >= limit && len(p.criticalZones(rest)) > 0
		return append([]int{prefer(!dependsOnZone)}, p.votersCost(rest)...)
	})
	if worst == "" {
		return nil, nil
	}
	next := withBestCandidate(without(voters, worst))
	nextIsBetter := next != nil && slices.Compare(p.votersCost(next), p.votersCost(voters)) < 0 && !p.weakens(voters, next)
	if len(voters) > limit || nextIsBetter {
		demote = []string{worst}
	}
	return nil, demote
}

// betterVoter returns the candidate that would best replace a demotable voter, or nil if the voters cannot be improved. The
// candidate is promoted first, because the remaining voters might not survive the loss of a zone that the present voters survive: 3-2-0
// reaches 2-2-1 through 3-2-1, and not through 2-2-0.
func (p *planner) betterVoter(voters, demotable, candidates []string) []string {
	if len(demotable) == 0 {
		return nil
	}
	votersWith := func(candidate string) []string {
		extended := with(voters, candidate)
		worst := cheapest(demotable, func(id string) []int { return p.votersCost(without(extended, id)) })
		return without(extended, worst)
	}
	present := p.votersCost(voters)
	helps := func(id string) bool {
		next := votersWith(id)
		// Neither separate machines nor a preferred leader are worth depending on another zone, even for a moment. Nor is a voter that is
		// down: a node that stalls briefly must not change what the cluster survives.
		isBetterPlaced := count(next, p.usable) > count(voters, p.usable) || p.improvesZones(voters, next)
		worthRisk := isBetterPlaced && count(voters, p.up) == len(voters)
		return slices.Compare(p.votersCost(next), present) < 0 && (worthRisk || !p.weakens(voters, with(voters, id)))
	}
	best := cheapest(filter(candidates, helps), func(id string) []int {
		return append(p.votersCost(votersWith(id)), p.sharedZones(with(voters, id)))
	})
	if best == "" {
		return nil
	}
	return []string{best}
}

// votersCost returns the cost of a set of voters, in order of importance: the number of voters that are down, the pairs that share a zone,
// the voters that are not usable (for example, draining), the rest of the crowding, and whether a preferred leader is missing.
func (p *planner) votersCost(voters []string) []int {
	hasPreferred := slices.ContainsFunc(voters, func(id string) bool { return p.byID[id].Preferred })
	return []int{len(voters) - count(voters, p.up), p.sharedZones(voters), len(voters) - count(voters, p.usable), p.sharedHosts(voters),
		p.outsideMainZone(voters), prefer(hasPreferred)}
}
