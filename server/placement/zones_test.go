package placement

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
)

// setZones puts the nodes into zones, in the order of their IDs. layout has a letter for each node, or a dash for no zone.
func (w *world) setZones(layout string) {
	for i, id := range slices.Sorted(slices.Values(ids(w.nodes))) {
		w.node(id).Zone = strings.Trim(layout[i:i+1], "-")
	}
}

func zonedWorld(t *testing.T, layout string) *world {
	w := newWorld(t, 1, len(layout))
	w.setZones(layout)
	w.balance()
	return w
}

// layoutOf returns the zones of nodes, sorted.
func (w *world) layoutOf(nodes []string) string {
	var zones []string
	for _, id := range nodes {
		zones = append(zones, w.node(id).Zone)
	}
	slices.Sort(zones)
	return strings.Join(zones, "")
}

// votersOf returns the true voters of a group.
func (w *world) votersOf(group int) []string {
	if group == 0 {
		return w.rootVoters()
	}
	return w.voters[group]
}

// survivable returns which of the zones a, b, c and d a group can lose.
func (w *world) survivable(group int) (zones string) {
	voters := w.votersOf(group)
	for _, zone := range "abcd" {
		if 2*strings.Count(w.layoutOf(voters), string(zone)) < len(voters) {
			zones += string(zone)
		}
	}
	return zones
}

func (w *world) checkSurvivesAnyZone() {
	w.t.Helper()
	for _, g := range w.m.Groups {
		if w.survivable(g.Number) != "abcd" {
			w.fail("the voters of group %d are in the zones %s", g.Number, w.layoutOf(w.votersOf(g.Number)))
		}
	}
}

func TestZoneLayouts(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ nodes, voters, members string }{
		{"abc", "abc", "abc"},
		{"aabc", "abc", "abc"},
		{"aaaabc", "abc", "abc"},
		{"aabbc", "aabbc", "abc"},
		{"aaabbbc", "aabbc", "abc"},
		{"aaabbb", "aaabb", "aab"}, // all majorities are in one zone, so the cluster survives the loss of the other
		{"aabbb", "aabbb", "abb"},
		{"abbbbb", "abbbb", "abb"},
		{"aaaaaa", "aaaaa", "aaa"},
	} {
		w := zonedWorld(t, test.nodes)
		w.checkSettled()
		if got := w.layoutOf(w.rootVoters()); got != test.voters {
			w.fail("%s: the voters of group 0 are in %s, want %s", test.nodes, got, test.voters)
		}
		for _, g := range w.m.Groups[1:] {
			if got := w.layoutOf(g.Members); got != test.members {
				w.fail("%s: the members of group %d are in %s, want %s", test.nodes, g.Number, got, test.members)
			}
		}
	}
	for _, layout := range []string{"aabbcc", "aaabbbccc", "abcd", "aabbccdd"} {
		w := zonedWorld(t, layout)
		w.checkEven(len(layout))
		w.checkSurvivesAnyZone()
	}
}

func TestMachinesWithinZone(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 6)
	w.setZones("aaaabb")
	w.node("n02").Host = "n01"
	w.node("n04").Host = "n03"
	w.balance()
	p := newPlanner(w.m, w.nodes)
	for _, g := range w.m.Groups[1:] {
		if w.layoutOf(g.Members) != "aab" || p.sharedHosts(g.Members) > 0 {
			w.fail("group %d has the members %v", g.Number, g.Members)
		}
	}
}

// randomLayout returns a layout in which each of the zones has at least one node.
func (w *world) randomLayout(zones string) string {
	layout := []byte(zones)
	for len(layout) < len(w.nodes) {
		layout = append(layout, zones[w.rand.IntN(len(zones))])
	}
	w.rand.Shuffle(len(layout), func(i, j int) { layout[i], layout[j] = layout[j], layout[i] })
	return string(layout)
}

func zoneSeeds() uint64 {
	if os.Getenv("REDRAFT_NIGHTLY") != "" {
		return 300
	}
	return 12
}

// TestRepair gives zones to a cluster that was sharded without them. After each step, each group must survive the loss of all zones whose
// loss it survived before, and must have no fewer voters than it needs in the end.
func TestRepair(t *testing.T) {
	t.Parallel()
	for seed := range zoneSeeds() {
		w := newWorld(t, seed, 4+int(seed%6))
		w.balance()
		w.setZones(w.randomLayout("abc"))
		if seed%2 == 0 {
			w.do(clustermap.Step{SetBalancing: new(true)})
		}
		fewestVoters := min(len(w.rootVoters()), VoterLimit(w.nodes))
		had := map[int]string{}
		for busy := true; busy; busy = w.round() {
			for _, g := range w.m.Groups {
				now := w.survivable(g.Number)
				if strings.Trim(had[g.Number], now) != "" {
					w.fail("seed %d: group %d could lose any of the zones %s, and now only %s", seed, g.Number, had[g.Number], now)
				}
				had[g.Number] = now
				if len(w.votersOf(g.Number)) < GroupSize || len(w.rootVoters()) < fewestVoters {
					w.fail("seed %d: too few voters", seed)
				}
			}
		}
		w.checkSettled()
		w.checkSurvivesAnyZone()
	}
}

func TestRepairLeavesLoadsEven(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"aabbcc", "abcabc", "abccba", "aaabbbccc", "abcabcabc", "acbbcaabc"} {
		w := spreadWorld(t, len(layout))
		w.setZones(layout)
		w.balance()
		w.checkEven(len(layout))
	}
}

func TestGrowthInZones(t *testing.T) {
	t.Parallel()
	for _, auto := range []bool{false, true} { // with auto, each new group gets slots before the next node joins
		w := zonedWorld(t, "abc")
		w.auto = auto
		for _, zone := range "abcabc" {
			w.node(w.add("")).Zone = string(zone)
			w.settle()
			w.checkSurvivesAnyZone()
		}
		w.balance()
		w.checkEven(9)
	}
}

// TestLeaderIsExchangedOnRequest: in cluster mode, only an operator may cause a new master.
func TestLeaderIsExchangedOnRequest(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 4)
	g := w.m.HomeGroup("n01")
	leader := without(g.Members, g.Home)[0]
	third := without(g.Members, g.Home)[1]
	w.leaders[g.Number] = leader
	w.settle()
	for i := range w.nodes {
		w.nodes[i].Zone = "c"
	}
	w.node(g.Home).Zone = "a"
	w.node(leader).Zone = "a"
	w.node(third).Zone = "b"
	w.node(leader).Preferred = true
	w.settle()
	if !slices.Contains(w.m.Group(g.Number).Members, leader) {
		w.fail("the leader was exchanged without a request")
	}
	w.balance()
	w.checkSettled()
	w.checkSurvivesAnyZone()
}

func TestMemberFailsDuringExchange(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aabbcc")
	g := w.m.HomeGroup("n01")
	inZone := func(zone string) func(string) bool { return func(id string) bool { return w.node(id).Zone == zone } }
	failed := filter(g.Members, inZone("c"))[0]
	joining := filter(filter(ids(w.nodes), inZone("b")), func(id string) bool { return !g.Hosts(id) })[0]
	w.do(clustermap.Step{SetMembers: &clustermap.SetMembers{Group: g.Number, Home: g.Home, Members: with(g.Members, joining)}})
	w.node(failed).Up = false
	w.settle()
	if got := w.layoutOf(w.m.Group(g.Number).Members); got != "abc" {
		w.fail("the members of group %d are in %s", g.Number, got)
	}
}

// TestDownVoterKeepsItsZone: a node may be down only for a moment, and group 0 must not come to depend on another zone because of that.
func TestDownVoterKeepsItsZone(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"aaabc", "aaabbbc"} {
		w := zonedWorld(t, layout)
		w.node(fmt.Sprintf("n%02d", len(layout))).Up = false
		w.settle()
		w.checkSurvivesAnyZone()
		w.node(w.add("")).Zone = "a"
		w.settle()
		if w.survivable(0) != "abcd" { // the new node's group has to do without zone c for now
			w.fail("after a join, the voters of group 0 are in the zones %s", w.layoutOf(w.rootVoters()))
		}
	}
	w := zonedWorld(t, "aabbcc")
	down := filter(w.nodes, func(n Node) bool { return n.Voter && !n.Leader })[0].ID
	w.node(down).Up = false
	w.settle()
	if w.node(down).Voter {
		w.fail("%s has kept its vote, although another node can take it safely", down)
	}
	w.checkSurvivesAnyZone()
}

// TestDownVoterIsReplacedSafely: the voter may be back, and another zone may fail, between any two steps.
func TestDownVoterIsReplacedSafely(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"aabc", "aabbcc", "aaabbbc", "aaabbcc"} {
		w := zonedWorld(t, layout)
		for _, id := range ids(filter(w.nodes, func(n Node) bool { return !n.Leader })) {
			for _, up := range []bool{false, true} {
				w.node(id).Up = up
				for w.round() {
					w.checkSurvivesAnyZone()
				}
			}
		}
	}
}

func TestReplacementAdoptsInItsZone(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aabbcc")
	g := w.m.HomeGroup("n06")
	w.node(w.add("")).Zone = "a"
	w.node(w.add("")).Zone = "c"
	w.remove("n06")
	w.settle()
	if home := w.m.Group(g.Number).Home; home != "n08" {
		w.fail("%s has adopted group %d", home, g.Number)
	}
	w.checkSurvivesAnyZone()
}

func TestPreferredNodeGetsVote(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aabbcc")
	standby := filter(w.nodes, func(n Node) bool { return !n.Voter })[0].ID
	w.node(standby).Preferred = true
	w.settle()
	if !w.node(standby).Voter {
		w.fail("%s has no vote", standby)
	}
	w.checkSurvivesAnyZone()
}

func TestPreferenceDoesNotExposeZone(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aabc")
	w.node("n02").Preferred = true
	if w.round() {
		w.fail("four voters would not survive the loss of zone a")
	}
}

func TestRebalanceAwaitsPreferredLeader(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "abc")
	w.node("n02").Preferred = true
	for _, g := range w.m.Groups[1:] {
		w.leaders[g.Number] = g.Home
	}
	w.settle()
	w.balance()
	waits := Waits(w.m, w.nodes, func(id string) string { return id })
	if !w.m.Balancing || len(waits) != 2 || !strings.Contains(waits[0].Text, "n02 to take the leadership") {
		w.fail("the rebalance waits for %v", waits)
	}
	for number := range w.leaders {
		w.leaders[number] = "n02"
	}
	w.settle()
	w.checkSettled()
}

// reportVoters brings the voters in the map up to date. TestRandomEvents covers events that overtake a report.
func (w *world) reportVoters() {
	for _, g := range w.m.Groups[1:] {
		status := g.Status
		status.Term = 1
		status.Voters = w.voters[g.Number]
		if w.works(g.Number) && !slices.Equal(status.Voters, g.Status.Voters) {
			w.do(clustermap.Step{Report: &clustermap.Report{Group: g.Number, Status: status}})
		}
	}
}

func TestRandomEventsInZones(t *testing.T) {
	t.Parallel()
	for seed := range zoneSeeds() {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			w := newWorld(t, seed, 4+int(seed%4))
			w.zones = "abcd"[:2+seed%3]
			w.setZones(w.randomLayout(w.zones))
			w.setMode(clustermap.Spread)
			for range 30 {
				w.reportVoters()
				w.event()
				for range w.rand.IntN(8) {
					w.round()
				}
			}
			w.settle()
			for i := range w.nodes {
				w.nodes[i].Up = true
			}
			w.settle()
			w.checkSettled()
			usableZones := slices.Compact([]byte(w.layoutOf(filter(ids(w.nodes), w.usable))))
			hasReplicas := slices.ContainsFunc(w.m.Roles, func(r clustermap.Role) bool { return r.ReplicaOf != 0 })
			if w.m.IsSpread() && len(usableZones) >= 3 && !hasReplicas {
				w.checkSurvivesAnyZone()
			}
		})
	}
}

// TestZonesAreSetNodeByNode: the nodes that have no zone yet must not attract the groups, and group 0 must keep its voters.
func TestZonesAreSetNodeByNode(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"aaabbc", "aabbcc", "abcabc"} {
		w := spreadWorld(t, 6)
		for known := 1; known < len(layout); known++ {
			partial := layout[:known] + strings.Repeat("-", len(layout)-known)
			w.setZones(partial)
			if w.round() {
				w.fail("%s: the planner changes the cluster", partial)
			}
		}
		w.setZones(layout)
		w.settle()
		w.checkSurvivesAnyZone()
	}
}

func TestSpreadWithSomeZones(t *testing.T) {
	t.Parallel()
	for _, layout := range []string{"aaa---", "aaa--", "aab-"} {
		w := zonedWorld(t, layout)
		w.checkEven(len(layout))
		if got := len(w.rootVoters()); got != min(len(layout), MaxVoters) {
			w.fail("%s: group 0 has %d voters", layout, got)
		}
	}
}

// TestNodeWithoutZoneUndoesNoRepair: the exchanges that even out the loads must not put two members into one zone.
func TestNodeWithoutZoneUndoesNoRepair(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aaaabc")
	placed := len(w.m.Groups)
	w.auto = true
	w.add("")
	w.settle()
	for _, g := range w.m.Groups[1:placed] {
		if w.survivable(g.Number) != "abcd" {
			w.fail("the members of group %d are in %s", g.Number, w.layoutOf(g.Members))
		}
	}
}

func TestDrainingNodeNeedsNoZone(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 7)
	w.setZones("aabbcc-")
	w.setRole(clustermap.Role{Node: "n07", Draining: true})
	w.settle()
	w.checkSurvivesAnyZone()
}

// TestExchangeForLoadKeepsLeader: once a member from a third zone has joined, the surplus member is the leader, which shares the home node's
// zone, and not the busy member that the exchange was meant to relieve.
func TestExchangeForLoadKeepsLeader(t *testing.T) {
	t.Parallel()
	for seed := range zoneSeeds() {
		w := newWorld(t, seed, 6)
		w.balance()
		for _, g := range w.m.Groups[1:] {
			w.leaders[g.Number] = without(g.Members, g.Home)[0]
		}
		w.settle()
		w.setZones(w.randomLayout("abc"))
		w.settle()
		for _, g := range w.m.Groups[1:] {
			if !slices.Contains(g.Members, w.leaders[g.Number]) {
				w.fail("seed %d: the leader of group %d was exchanged without a request", seed, g.Number)
			}
		}
	}
}

// TestMachinesDoNotExposeZone: separating two members that share a machine is not worth depending on a zone, even for a moment.
func TestMachinesDoNotExposeZone(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aaabbbc")
	voters := filter(w.rootVoters(), func(id string) bool { return w.node(id).Zone == "a" })
	w.node(voters[0]).Host = w.node(voters[1]).Host
	if w.round() {
		w.fail("group 0 gets a third voter in zone a")
	}

	w = zonedWorld(t, "aabbcc")
	members := w.m.Groups[1].Members
	w.node(members[0]).Host = w.node(members[1]).Host
	for busy := true; busy; busy = w.round() {
		w.checkSurvivesAnyZone()
	}
}

func TestMainZoneWhileThirdZoneDrains(t *testing.T) {
	t.Parallel()
	w := zonedWorld(t, "aabbc")
	w.setRole(clustermap.Role{Node: "n05", Draining: true})
	w.settle()
	want := w.layoutOf(w.m.Groups[1].Members)
	for _, g := range w.m.Groups[1:] {
		if got := w.layoutOf(g.Members); got != want {
			w.fail("the members of group %d are in %s, and those of the first group in %s", g.Number, got, want)
		}
	}
}
