package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A judgement derives a Cluster from facts. The functions whose names begin with "check" add to the Cluster's Problems and Work.
type judgement struct {
	*facts
	Cluster
}

// judge returns the state of the cluster. Problems are listed in the order of the checks, and the first critical problem provides the
// headline.
func (f *facts) judge() Cluster {
	j := &judgement{f, Cluster{ID: f.cluster["id"], Mode: cmp.Or(Mode(f.cluster["mode"]), Single), Epoch: f.cluster.number("epoch"),
		FeatureLevel: f.self().number("raft_feature_level"), Severity: OK, Writable: true,
		PreferredLeaders: strings.Fields(f.cluster["preferred_leaders"]),
		Groups:           []Group{}, Work: []Work{}, Problems: []Problem{}}}
	for _, r := range f.groups {
		j.Groups = append(j.Groups, newGroup(f, r))
	}
	for _, r := range f.nodes {
		j.Nodes = append(j.Nodes, newNode(j, r))
	}
	slices.SortStableFunc(j.Nodes, func(a, b Node) int { return compareAddrs(a.Name(), b.Name()) })
	isMember := checkMembership(j)
	if isMember {
		j.MayFail = mayFail(j.Groups)
		j.Zones = zonesOf(&j.Cluster)
		j.Bucket = bucketOf(f)
		j.Unshardable = unshardableOf(j)
		checkLeaders(j)
		checkMigration(j)
		checkRefusals(j)
		checkNodes(j)
		checkTransactions(j)
		checkVoters(j)
		checkClocks(j)
		checkPlacement(j)
		checkZones(j)
		checkMachines(j)
		checkPreference(j)
		checkBucket(j)
	}
	checkNodeWork(j)
	j.conclude()
	return j.Cluster
}

// fail adds a critical problem. The first one gives the cluster its headline.
func (j *judgement) fail(kind, headline, text string) {
	j.Problems = append(j.Problems, Problem{Severity: Critical, Kind: kind, Text: text})
	j.Severity = Critical
	j.Writable = false
	j.Headline = cmp.Or(j.Headline, headline)
}

// warn adds a warning. nodeID identifies the node that it concerns, and is empty for a warning about the cluster.
func (j *judgement) warn(kind, nodeID, text string) {
	j.Problems = append(j.Problems, Problem{Severity: Warning, Kind: kind, Node: nodeID, Text: text})
	if j.Severity == OK {
		j.Severity = Warning
	}
}

// root returns group 0, or the zero Group if the asked node knows no cluster.
func (j *judgement) root() Group {
	if len(j.Groups) == 0 {
		return Group{}
	}
	return j.Groups[0]
}

// conclude sorts the problems, and sets the fields that summarize the checks.
func (j *judgement) conclude() {
	rank := map[Severity]int{Critical: 0, Warning: 1}
	slices.SortStableFunc(j.Problems, func(a, b Problem) int { return rank[a.Severity] - rank[b.Severity] })
	j.Pending = pending(j)
	j.Settled = j.Pending == ""
	j.Headline = cmp.Or(j.Headline, availableHeadline(&j.Cluster))
}

// pending returns the first reason why the cluster is not settled, or "".
func pending(j *judgement) string {
	for _, n := range j.Nodes {
		switch {
		case !n.Up:
			return n.Name() + " is down"
		case !n.Ready:
			return n.Name() + " is not ready"
		case hasOldAddress(j, &n):
			return n.Name() + " has a new address"
		case lacksVote(j, &n):
			return n.Name() + " has no vote"
		}
	}
	for _, w := range j.Work {
		if w.Kind == Moves || w.Kind == Drain || w.Kind == Placement {
			return w.Text
		}
	}
	for _, g := range j.Groups {
		if g.Leader == "" {
			return fmt.Sprintf("Group %d has no leader", g.Number)
		}
		for _, m := range g.Members {
			if !m.CaughtUp {
				return j.Name(m.ID) + " has not caught up"
			}
		}
	}
	return ""
}

// availableHeadline returns the headline of a cluster without a critical problem.
func availableHeadline(c *Cluster) string {
	down := count(c.Nodes, func(n Node) bool { return !n.Up })
	switch {
	case down > 0:
		return fmt.Sprintf("Available, with %d of %d nodes down", down, len(c.Nodes))
	case len(c.Problems) > 0:
		return "Available, with " + plural(len(c.Problems), "warning")
	case slices.ContainsFunc(c.Work, func(w Work) bool { return w.Kind == Moves }):
		return "Available, while slots move"
	case !c.Settled:
		return "Available, while groups change"
	}
	return "Healthy"
}

// count returns the number of elements that match.
func count[T any](list []T, match func(T) bool) (n int) {
	for _, element := range list {
		if match(element) {
			n++
		}
	}
	return n
}

// plural returns a number with its noun, such as "1 slot" or "2 slots".
func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}
