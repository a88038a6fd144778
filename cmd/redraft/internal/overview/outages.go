package overview

import (
	"cmp"
	"fmt"
	"strings"
)

// This file finds the states in which commands are rejected, except for a migration.

// checkMembership reports whether the asked node is a member of a cluster. If not, it adds a critical problem.
func checkMembership(j *judgement) bool {
	self, root := j.self(), j.root()
	switch {
	case self.is("removed"):
		j.fail("removed", "This node was removed from the cluster", "This node is no longer a member. Ask another node, and stop this one.")
	case root.voters() == 0:
		j.fail("starting", "Starting: loading data or joining the cluster", fmt.Sprintf(
			"This node knows no cluster yet: %s. Wait, or ask another node.", cmp.Or(self["not_ready"], "it is starting")))
	default:
		return true
	}
	return false
}

// checkLeaders adds a problem for each group that clients need but that has no leader, or was abandoned.
func checkLeaders(j *judgement) {
	if j.self().is("moving") && j.root().Leader == "" {
		j.fail("move-unconfirmed", "This node has a new address, which no leader has confirmed", moveAdvice(j))
		return
	}
	for _, g := range j.Groups {
		if !g.isNeeded() || (g.Leader != "" && !g.Abandoned) {
			continue
		}
		subject := "The cluster"
		if j.Mode != Single {
			subject = fmt.Sprintf("Group %d", g.Number)
		}
		headline := leaderlessHeadline(j)
		moved := movedVoter(j, &g)
		switch {
		case g.isRestoring():
			j.fail("restoring", "The keys are being restored from a backup", fmt.Sprintf("The cluster serves no clients until it has all "+
				"its keys, and %d slots are left. If that number stays the same, read the log of the node that created the cluster.", g.SlotCount))
		case g.Abandoned:
			j.fail("abandoned", headline, subject+" was abandoned. RAFT SALVAGE gives its slots to another group; see docs/recovery.md.")
		case g.votersUp() < g.majority():
			j.fail("no-majority", headline, fmt.Sprintf("%s needs %d of its %d voters, and this node reaches %d. Start %s, or check the "+
				"network. If a node runs at a new address, ask it for its status. If they are lost for good, see docs/recovery.md.",
				subject, g.majority(), g.voters(), g.votersUp(), votersDown(j, &g)))
		case moved != "" && g.votersUp() < g.voters():
			j.fail("move-unconfirmed", headline, fmt.Sprintf("%s has no leader, and %s cannot vote until a majority of the other voters has "+
				"confirmed its new address. Start %s. If a voter is lost for good, see docs/moving.md.", subject, moved, votersDown(j, &g)))
		default:
			j.fail("no-leader", headline, subject+" is electing a leader. If that lasts, check the network between the cluster ports.")
		}
	}
}

// moveAdvice says what to do if the node that was asked has a new address and cannot find a leader.
func moveAdvice(j *judgement) string {
	const rule = "A majority of the voters, not counting this node, must confirm its new address. "
	root := j.root()
	down := votersDown(j, &root)
	if down == "" {
		return rule + "If that lasts, check the network between the cluster ports, and see docs/moving.md."
	}
	return rule + "Start " + down + ". If the other nodes have moved too, restart this node with --join and the new address of one of " +
		"them. If a voter is lost for good, see docs/moving.md."
}

// movedVoter returns the name of a voter of g that has a new address which the group's leader has not confirmed. It returns "" if there is
// no such voter.
func movedVoter(j *judgement, g *Group) string {
	for _, m := range g.Members {
		if m.Voter && j.copyAt(m.ID, g.Number).is("moving") {
			return j.Name(m.ID)
		}
	}
	return ""
}

func leaderlessHeadline(j *judgement) string {
	root := j.root()
	lost := count(j.Groups, func(g Group) bool { return g.SlotCount > 0 && (g.Leader == "" || g.Abandoned) })
	all := count(j.Groups, func(g Group) bool { return g.SlotCount > 0 })
	switch {
	case lost == 0:
		return "No leader in group 0: no node is ready, and commands that need that group are refused"
	case lost < all || root.Leader != "":
		return fmt.Sprintf("Some slots are not available: no leader in %d of %d groups", lost, all)
	case root.votersUp() < root.majority():
		return "No leader: writes are refused until a majority of the voters is up"
	}
	return "No leader: writes wait for the election"
}

// votersDown names the voters of a group that do not answer.
func votersDown(j *judgement, g *Group) string {
	var names []string
	for _, m := range g.Members {
		if m.Voter && !m.Up {
			names = append(names, j.Name(m.ID))
		}
	}
	return strings.Join(names, " or ")
}

// A refusal is a reason why a leader rejects writes.
type refusal struct{ kind, cause, advice string }

// refusalOf explains a value of the "refuses" field.
func refusalOf(name string) refusal {
	switch name {
	case "disk":
		return refusal{"disk-full", "the disks are full", "Enlarge the disks, or delete keys."}
	case "memory":
		return refusal{"memory-full", "the memory is nearly full", "Delete keys, or give the nodes more memory. The leader's log names the limit."}
	case "maxmemory":
		return refusal{"maxmemory", "maxmemory is reached", "Raise maxmemory, delete keys, or choose a maxmemory-policy that evicts them."}
	case "replicas":
		return refusal{"too-few-replicas", "too few replicas are up", "Start the nodes that are down, or lower min-replicas-to-write."}
	}
	return refusal{"refused", name, "Read the leader's log."} // a value from a later version
}

// checkRefusals adds a problem for each group whose leader refuses writes, or is too busy to process them.
func checkRefusals(j *judgement) {
	accepts := func(g Group) bool { return j.copyAt(g.Leader, g.Number)["refuses"] == "" }
	headline := "Writes are refused: "
	if count(j.Groups, func(g Group) bool { return g.SlotCount > 0 && accepts(g) }) > 0 {
		headline = "Some writes are refused: "
	}
	for _, g := range j.Groups {
		if !g.isNeeded() || accepts(g) {
			continue
		}
		r := refusalOf(j.copyAt(g.Leader, g.Number)["refuses"])
		subject := "The leader"
		if j.Mode != Single {
			subject = fmt.Sprintf("Group %d", g.Number)
		}
		j.fail(r.kind, headline+r.cause, fmt.Sprintf("%s refuses writes, because %s. %s", subject, r.cause, r.advice))
	}
	if busy := j.nodes.find("busy", "1"); busy != nil {
		j.failBusy(j.Name(busy["id"]))
	}
	if j.Writable && !anyReady(j) {
		j.fail("not-ready", "No node is ready", fmt.Sprintf("There is a leader, but %s. If that lasts, read the leader's log.",
			cmp.Or(j.self()["not_ready"], "no node is ready")))
	}
}

func (j *judgement) failBusy(name string) {
	j.fail("busy", "Commands are refused at "+name+": a script takes long", name+" answers BUSY. Wait, or send SCRIPT KILL to it.")
}

// Busy returns what is known about a cluster when the node at addr answers INFO with BUSY: a single problem, and no nodes or groups.
func Busy(addr string) Cluster {
	j := judgement{Pending: addr + " is busy", Nodes: []Node{}, Groups: []Group{}, Work: []Work{}}
	j.failBusy(addr)
	j.Problems[0].Text += " To see the cluster, ask another node."
	return j.Cluster
}
