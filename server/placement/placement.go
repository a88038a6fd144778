// Package placement decides which nodes are members of which groups, and which groups have which slots.
//
// The leader of group 0 calls Plan whenever the cluster map or the nodes change, and carries out the Decision. Plan is a pure function: it
// has no clock and no memory, so a new leader continues where its predecessor stopped. Each call takes the steps that are safe now. If
// nothing else changes, repeated calls eventually lead to a map for which Plan has nothing left to do.
//
// A node is usable unless it is a read-only replica or is draining. A node is gone if it is not a member of group 0. A node that is merely
// down keeps its groups and its slots.
//
// homes.go has the rules for roles and home groups, members.go and exchanges.go for the members of data groups, moves.go and auto.go for
// slots, and voters.go for the voters of group 0. zones.go says which nodes should not be in one group, and leaders.go which member should
// lead. waits.go says what a plan waits for, and requests.go how an operator's request supersedes earlier ones.
package placement

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

const (
	// GroupSize is the number of members of a data group, if there are that many usable nodes. While a member is exchanged, there is one
	// more.
	GroupSize = 3
	// MaxVoters is the largest number of voters that group 0 keeps in a sharded cluster.
	MaxVoters = 5
)

// A Node is a member of group 0, as its leader sees it.
type Node struct {
	ID   string
	Host string // the node's machine; nodes with the same Host are likely to fail together
	Zone string // the node's availability zone, or empty; see zones.go
	Up   bool
	// Preferred is set if the operator wants this node to lead its groups.
	Preferred bool
	// Voter and Leader refer to group 0. The leader is never demoted.
	Voter, Leader bool
	// ReadOnlyReplica is set for a node that never votes. It is not a member of any data group.
	ReadOnlyReplica bool
}

// A Decision is what the leader of group 0 should do.
type Decision struct {
	// Change should be proposed if it has steps. It fails if the map has changed meanwhile.
	Change clustermap.Change
	// Promote lists the nodes that should become voters in group 0 once they have caught up. Demote lists the nodes that should stop being
	// voters.
	Promote, Demote []string
	// Seal lists the groups in which fsm.Seal should be proposed. They are dropped once they report that they are sealed.
	Seal []int
}

// IsEmpty reports whether there is nothing to do.
func (d Decision) IsEmpty() bool {
	return len(d.Change.Steps)+len(d.Promote)+len(d.Demote)+len(d.Seal) == 0
}

// Plan returns the next steps for a map. nodes are all members of group 0, in any order. autoBalance is the parameter cluster-auto-balance.
// Plan changes neither m nor nodes. It decides nothing while an abandoned group waits to be salvaged.
//
// For a few seconds after a move, the caller should pass false for autoBalance, until the groups have reported their new sizes. With
// outdated sizes the rebalance still finishes, but it may move more slots than necessary.
func Plan(m *clustermap.Map, nodes []Node, autoBalance bool) Decision {
	return Options{AutoBalance: autoBalance}.Plan(m, nodes)
}

// Options holds the decisions that the caller of Plan makes, because only the caller has a clock.
type Options struct {
	// AutoBalance allows moves that nobody has asked for. It corresponds to the autoBalance argument of the function Plan.
	AutoBalance bool
	// PauseMoves stops a rebalance, a drain or a gather (which moves all slots back to group 0) from planning moves. These operations retry
	// failed moves, so the caller should set PauseMoves for a while after a failure.
	PauseMoves bool
}

// Plan is like the function Plan, but uses all the options in o.
func (o Options) Plan(m *clustermap.Map, nodes []Node) Decision {
	staysUnsharded := !m.IsSpread() && !o.AutoBalance
	awaitsSalvage := len(m.Unsalvaged()) > 0 && !m.IsRestoring()
	if len(nodes) == 0 || staysUnsharded || awaitsSalvage {
		return Decision{}
	}
	p := newPlanner(m, nodes)
	p.options = o
	var d Decision
	switch {
	case m.IsRestoring(): // the groups need their members before they can take the restored slots
		p.repairMembers()
		p.evenOutMembers()
	case m.Mode == clustermap.Single:
		p.do(clustermap.Step{SetMode: new(clustermap.Spread)}, clustermap.Step{SetBalancing: new(true)})
	case m.Mode == clustermap.Gathering:
		p.cleanUp()
		p.gather()
		p.repairMembers()
		d.Promote = ids(p.possibleVoters())
	case m.Mode == clustermap.Spread:
		p.cleanUp()
		p.adopt()
		p.planMoves()
		p.repairMembers()
		p.evenOutMembers()
		d.Promote, d.Demote = p.planVoters()
	}
	d.Seal = p.seal
	if len(p.steps) > 0 {
		d.Change = clustermap.Change{IfEpoch: new(m.Epoch), Steps: p.steps}
	}
	return d
}

// WantsHome reports whether a node should add a home group for itself. It ignores node.Up.
func WantsHome(m *clustermap.Map, node Node) bool {
	return m.Mode == clustermap.Spread && keepsHome(m, node) && m.HomeGroup(node.ID) == nil && len(m.Groups) < clustermap.MaxGroups
}

// CanTake reports whether slots may move into the group with the given number. Group 0 can always take slots. A data group can if it is
// neither new, sealed nor abandoned, all its members are voters, and it has enough members. Enough means GroupSize or, in a smaller
// cluster, one member for each usable node that has a home group or has Role.ReplicaOf set.
func CanTake(m *clustermap.Map, group int) bool {
	g := m.Group(group)
	if g == nil || group == 0 {
		return g != nil
	}
	if g.Founder != 0 || g.Status.Sealed || m.IsAbandoned(group) ||
		slices.ContainsFunc(g.Members, func(id string) bool { return !isVoter(g, id) }) {
		return false
	}
	return len(g.Members) >= GroupSize || len(g.Members) >= usableInMap(m)
}

// usableInMap returns the number of usable nodes that have a home group or are replicas of a group.
func usableInMap(m *clustermap.Map) (n int) {
	for i := range m.Groups {
		if home := m.Groups[i].Home; home != "" && !m.Role(home).Draining {
			n++
		}
	}
	for i := range m.Roles {
		if r := &m.Roles[i]; r.ReplicaOf != 0 && !r.Draining && m.HomeGroup(r.Node) == nil {
			n++
		}
	}
	return n
}

// keepsHome reports whether a node is meant to have a home group.
func keepsHome(m *clustermap.Map, node Node) bool {
	role := m.Role(node.ID)
	return !node.ReadOnlyReplica && !role.Draining && role.ReplicaOf == 0
}

// isVoter reports whether a node was a voter of a data group at its last report.
func isVoter(g *clustermap.Group, id string) bool { return slices.Contains(g.Status.Voters, id) }

// A planner collects the steps of one call of Plan.
type planner struct {
	m     *clustermap.Map // the map after the steps so far
	steps []clustermap.Step
	seal  []int           // see Decision.Seal
	nodes []Node          // ordered by ID
	byID  map[string]Node // a node that is gone has the zero value, so it is not up
	size  int             // the number of members that a data group should have
	// usesZones is set if every usable node has a zone, and hasPreference if any node is preferred.
	usesZones, hasPreference bool
	// mainZone is the zone that should have the majority of each group, if there are only two zones. Otherwise it is empty.
	mainZone string

	options Options
}

func newPlanner(m *clustermap.Map, nodes []Node) *planner {
	p := &planner{m: m, nodes: slices.Clone(nodes), byID: make(map[string]Node, len(nodes))}
	slices.SortFunc(p.nodes, func(a, b Node) int { return strings.Compare(a.ID, b.ID) })
	for _, n := range nodes {
		p.byID[n.ID] = n
	}
	usable := filter(nodes, func(n Node) bool { return p.usable(n.ID) })
	p.size = min(GroupSize, len(usable))
	p.usesZones = len(usable) > 0 && !slices.ContainsFunc(usable, func(n Node) bool { return n.Zone == "" })
	p.hasPreference = slices.ContainsFunc(nodes, func(n Node) bool { return n.Preferred })
	p.mainZone = p.chooseMainZone(usable)
	return p
}

// do adds steps, unless the map rejects them, so that one invalid step cannot make the whole change fail.
func (p *planner) do(steps ...clustermap.Step) {
	if next, err := p.m.Apply(clustermap.Do(steps...)); err == nil {
		p.m = next
		p.steps = append(p.steps, steps...)
	}
}

// groups returns the data groups after the steps so far. Later steps do not change the returned groups.
func (p *planner) groups() []*clustermap.Group {
	groups := make([]*clustermap.Group, len(p.m.Groups)-1)
	for i := range groups {
		groups[i] = &p.m.Groups[i+1]
	}
	return groups
}

func (p *planner) up(id string) bool   { return p.byID[id].Up }
func (p *planner) gone(id string) bool { return p.byID[id].ID == "" }

func (p *planner) usable(id string) bool {
	return !p.gone(id) && !p.byID[id].ReadOnlyReplica && !p.m.Role(id).Draining
}

// majorityUp reports whether more than half of the given voters are up.
func (p *planner) majorityUp(voters []string) bool { return 2*count(voters, p.up) > len(voters) }

func ids(nodes []Node) (list []string) {
	for _, n := range nodes {
		list = append(list, n.ID)
	}
	return list
}

func with(list []string, id string) []string { return append(slices.Clone(list), id) }

func without(list []string, id string) []string {
	return filter(list, func(other string) bool { return other != id })
}

func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !keep(v) })
}

func count[T any](list []T, match func(T) bool) (n int) {
	for _, v := range list {
		if match(v) {
			n++
		}
	}
	return n
}

// cheapest returns the first node with the lowest cost, or "" if there is none. Costs are compared element by element.
func cheapest(nodes []string, cost func(id string) []int) (best string) {
	var lowest []int
	for _, id := range nodes {
		if c := cost(id); best == "" || slices.Compare(c, lowest) < 0 {
			best, lowest = id, c
		}
	}
	return best
}

// prefer turns a condition into an element of a cost: 0 if it holds, and 1 otherwise.
func prefer(condition bool) int {
	if condition {
		return 0
	}
	return 1
}
