package overview

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/slots"
)

// behindEntries is the lowest lag at which a member counts as behind. Under load, a healthy follower lags by a few entries.
const behindEntries = 1000

// newGroup builds a Group from its record.
func newGroup(f *facts, r record) Group {
	g := Group{Number: int(r.number("group")), Home: r["home"], Slots: r["slots"], SlotCount: countSlots(r["slots"]),
		Incoming: r["incoming"], IncomingCount: countSlots(r["incoming"]), Keys: Unknown, Bytes: r.number("bytes"),
		Abandoned: r.is("abandoned")}
	g.Members = membersOf(f, g.Number)
	g.Leader = leaderOf(f, &g, r["leader"])
	for _, c := range f.copies.of(g.Number) {
		if c.is("current") && (g.Keys == Unknown || c["node"] == g.Leader) {
			g.Keys, g.Bytes = c.numberOr("keys", g.Keys), c.numberOr("bytes", g.Bytes)
		}
	}
	if g.Leader != "" {
		caughtUpVoters := count(g.Members, func(m Member) bool { return m.Voter && m.CaughtUp })
		g.MayFail = max(0, caughtUpVoters-g.majority())
	}
	waiting := g.Number != 0 && len(f.waits.of(g.Number)) > 0
	g.Settled = g.IncomingCount == 0 && !g.changesMembers() && !waiting
	g.Health, g.Severity = groupHealth(f, &g)
	return g
}

func countSlots(text string) int {
	set, _ := slots.Parse(text) // malformed text counts as no slots
	return set.Len()
}

func (g *Group) voters() int { return count(g.Members, func(m Member) bool { return m.Voter }) }

func (g *Group) votersUp() int {
	return count(g.Members, func(m Member) bool { return m.Voter && m.Up })
}

func (g *Group) majority() int { return g.voters()/2 + 1 }

// isNeeded reports whether clients depend on the group.
func (g *Group) isNeeded() bool { return g.Number == 0 || g.SlotCount > 0 }

// changesMembers reports whether g is a data group that a node is joining or leaving.
func (g *Group) changesMembers() bool {
	return g.Number != 0 && slices.ContainsFunc(g.Members, func(m Member) bool { return m.Leaving || !m.Voter })
}

// membersOf returns the members of a group, in the order of their addresses.
func membersOf(f *facts, group int) []Member {
	list := f.members.of(group)
	idField := "node"
	if group == 0 {
		list = f.nodes
		idField = "id"
	}
	members := []Member{}
	copies := f.copies.of(group)
	followers := f.followers.of(group)
	for _, r := range list {
		id := r[idField]
		node := f.node(id)
		follower := followers.find("node", id)
		m := Member{ID: id, Voter: r.is("voter"), Leaving: r.is("leaving"), Up: node.is("up")}
		measuredLag := follower.numberOr("lag", r.numberOr("lag", Unknown))
		m.Lag = lagOf(id, copies, measuredLag)
		current := copies.find("node", id).is("current")
		if !node.is("detailed") { // without a report, infer it: a data group's member becomes a voter once it has caught up
			current = node.is("ready") && (group == 0 || m.Voter)
		}
		m.CaughtUp = m.Up && current && m.Lag < behindEntries && !follower.is("silent")
		members = append(members, m)
	}
	slices.SortStableFunc(members, func(a, b Member) int { return compareAddrs(f.node(a.ID)["addr"], f.node(b.ID)["addr"]) })
	return members
}

// lagOf returns the lag of a member. measuredLag is the lag that another member measured up to a second ago, or Unknown. copies holds what
// each member reported about its own copy of the group. These reports are newer, but were taken at slightly different moments, so under
// load a small difference between them means nothing.
func lagOf(id string, copies records, measuredLag int64) int64 {
	ownCopy := copies.find("node", id)
	if ownCopy == nil {
		return measuredLag
	}
	var lag int64
	for _, other := range copies {
		lag = max(lag, other.number("applied")-ownCopy.number("applied"))
	}
	if measuredLag != Unknown && lag < behindEntries {
		return min(lag, measuredLag)
	}
	return lag
}

// leaderOf returns the ID of a group's leader, or an empty string. knownLeader is the leader according to the asked node.
func leaderOf(f *facts, g *Group, knownLeader string) string {
	copies := f.copies.of(g.Number)
	if g.votersUp() < g.majority() { // ignore any claim to lead: the leader may not have noticed yet that it lost its majority
		return ""
	}
	var claim record
	for _, c := range copies.where("role", "leader") {
		if c.number("term") >= claim.number("term") {
			claim = c
		}
	}
	if claim != nil {
		return claim["node"]
	}
	// The leader may have sent no report, because it runs an older version, or because only the asked node cannot reach it.
	runsOlderVersion := func(id string) bool { return f.node(id).is("up") && !f.node(id).is("detailed") }
	for _, c := range copies {
		confirmed := g.Number == 0 && f.node(c["node"]).is("ready")
		if c["leader"] != "" && (confirmed || runsOlderVersion(c["leader"])) {
			return c["leader"]
		}
	}
	if runsOlderVersion(knownLeader) {
		return knownLeader
	}
	return ""
}

// isRestoring reports whether the group only stands for the keys that are still being restored; see clustermap.Restoring.
func (g *Group) isRestoring() bool { return g.Abandoned && len(g.Members) == 0 }

func groupHealth(f *facts, g *Group) (string, Severity) {
	outage := Warning
	if g.isNeeded() {
		outage = Critical
	}
	down := count(g.Members, func(m Member) bool { return !m.Up })
	switch {
	case g.isRestoring():
		return "being restored", outage
	case g.Abandoned:
		return "abandoned", outage
	case g.voters() == 0 && !g.isNeeded():
		return "new", OK
	case g.Leader == "":
		return "no leader", outage
	case f.copyAt(g.Leader, g.Number)["refuses"] != "":
		return "refuses writes", outage
	case down > 0:
		return fmt.Sprintf("%d of %d down", down, len(g.Members)), Warning
	case g.changesMembers():
		return "members change", Warning
	case slices.ContainsFunc(g.Members, func(m Member) bool { return !m.CaughtUp }):
		return "catching up", Warning
	}
	return "up", OK
}

// mayFail returns how many more nodes can fail before a needed group loses its majority. groups must not be empty.
func mayFail(groups []Group) int {
	lowest := groups[0].MayFail
	for _, g := range groups {
		if g.isNeeded() {
			lowest = min(lowest, g.MayFail)
		}
	}
	return lowest
}

// checkVoters warns of groups with two voters: they look redundant, but survive no failure. A single voter is assumed to be intentional.
func checkVoters(j *judgement) {
	hasSpare := slices.ContainsFunc(j.Nodes, func(n Node) bool { return lacksVote(j, &n) || isDemoted(j, &n) })
	var numbers []string
	for _, g := range j.Groups {
		explained := g.Number == 0 && hasSpare // checkPresence has warned of the non-voter, with better advice
		if g.isNeeded() && g.voters() == 2 && !explained {
			numbers = append(numbers, strconv.Itoa(g.Number))
		}
	}
	const advice = " Each group gets a third voter by itself, if the cluster has three nodes that are neither drained nor replicas."
	list := strings.Join(numbers, ", ")
	switch {
	case len(numbers) == 0:
	case j.Mode == Single:
		j.warn("two-voters", "", "The cluster has only two voters, so it stops if either one fails or restarts. Add a third voter with --join.")
	case len(numbers) == 1:
		j.warn("two-voters", "", "Group "+list+" has only two voters, so it stops if either one fails or restarts."+advice)
	default:
		j.warn("two-voters", "", "Groups "+list+" have only two voters each, so they stop if either one fails or restarts."+advice)
	}
}
