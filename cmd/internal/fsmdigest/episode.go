package main

import (
	"fmt"
	"os"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// An episode is the life of one cluster, in which each group has a single node. Its phases are:
//
//  1. The cluster may start at a lower feature level, and be upgraded.
//  2. It runs as one group.
//  3. It follows a source server, if the level allows that, and then runs on its own again.
//  4. It is sharded over three groups, between which slots move, if the level allows that.
//
// A few episodes reach their final feature level only in phase 4, so that the groups get that level at different times.
type episode struct {
	*world
	level   uint64
	nodes   []*node // by the number of their group
	retries retries
}

func newEpisode(w *world, level uint64) *episode {
	return &episode{world: w, level: level, nodes: []*node{newNode(w, 0)}}
}

func (e *episode) run() {
	defer e.locatePanic()
	root := e.nodes[0]
	level := e.level
	if level > fsm.LevelGroups && e.oneIn(20) {
		level -= 1 + e.Uint64N(level-fsm.LevelGroups)
	}
	if e.oneIn(3) {
		configure(root, e.Uint64N(level+1))
		e.runUntil(3)
	}
	configure(root, level)
	e.runUntil(40)

	if e.level >= fsm.LevelMigration {
		m := &migration{node: root}
		m.begin()
		e.runUntil(46, activity{8000, m.advance}, activity{30, root.load}, activity{30, root.restore})
		m.end()
	}
	e.runUntil(55)

	if e.level >= fsm.LevelGroups {
		e.shard()
		m := &mover{world: e.world, nodes: e.nodes}
		sharded := []activity{{1500, m.advance}, {100, e.share}, {30, e.searchAllGroups}}
		e.runUntil(65, sharded...)
		root.propose(fsm.SetLevel(e.level))
		e.runUntil(100, sharded...)
		m.salvage()
	}
	e.runUntil(100)

	for _, n := range e.nodes {
		n.snapshot()
		n.inspect()
	}
}

// locatePanic adds the position in the run to the output of a panic. It must be deferred.
func (e *episode) locatePanic() {
	reason := recover()
	if reason != nil {
		fmt.Fprintf(os.Stderr, "fsmdigest: panic at level %d, entry %d\n", e.level, e.recorder.entry)
		_ = e.recorder.out.Flush() // the panic matters more than an error here
		panic(reason)
	}
}

// activities returns what can happen in every phase.
func (e *episode) activities() []activity {
	onOwner := func(do func(*node)) func() { return func() { do(e.owner()) } }
	onRoot := func(do func(*node)) func() { return func() { do(e.nodes[0]) } }
	return []activity{
		{6000, onOwner((*node).write)},
		{300, onOwner((*node).writePipeline)},
		{500, onOwner(e.retries.writeOnce)},
		{200, func() { e.retries.retry(e.world, e.owner) }},
		{500, onOwner((*node).upload)},
		{2, onOwner((*node).overfillUploads)},
		{2, onOwner((*node).writeManyKeys)},
		{4, onOwner((*node).useLargeValue)},

		{1200, onOwner((*node).read)},
		{100, onOwner((*node).keepPayload)},
		{1, onOwner((*node).readMuch)},
		{300, onOwner((*node).watch)},
		{300, onOwner((*node).block)},
		{100, onOwner((*node).tail)},
		{80, onOwner((*node).changePresence)},

		{150, onRoot(changeParameter)},
		{50, onRoot(changeUsers)},
		{50, onRoot(changeScripts)},
		{60, onRoot(changeIndexes)},
		{20, onRoot(changeNodeTable)},
		{60, onRoot(serveReplicas)},

		{150, onOwner(buildIndexes)},
		{60, onOwner(evict)},
		{10, onOwner(flush)},
		{100, onOwner(maintain)},

		{14, onOwner((*node).holdSnapshot)},
		{9, onOwner((*node).restore)},
		{2, onOwner((*node).load)},
		{6, onOwner((*node).copyFeedPage)},
		{60, onOwner((*node).inspect)},
		{20, onOwner((*node).inspectKeys)},
	}
}

// runUntil runs random activities until the given percentage of the episode's entries has been applied. It chooses from e.activities and
// phaseActivities.
func (e *episode) runUntil(percent int, phaseActivities ...activity) {
	activities := append(e.activities(), phaseActivities...)
	entries := e.recorder.entries
	end := entries.first + (entries.last-entries.first)*percent/100
	for e.recorder.entry < end {
		e.passTime()
		e.tag = e.randomTag()
		e.doOneOf(activities)
	}
}

// owner returns the node that owns the keys with the current tag. Now and then it returns a random node, as an outdated cluster map would.
func (e *episode) owner() *node {
	for _, n := range e.nodes {
		if n.machine.Ownership().Serves(slotOf(e.tag), false) && !e.oneIn(30) {
			return n
		}
	}
	return pick(e.dice, e.nodes)
}

// shard adds two data groups, which have no slots yet.
func (e *episode) shard() {
	root := e.nodes[0]
	root.propose(changeMap(clustermap.Step{SetMode: new(clustermap.Spread)}))
	for group := 1; group <= 2; group++ {
		root.propose(changeMap(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: fmt.Sprint("n", group), Founder: 1}}))
		n := newNode(e.world, group)
		n.propose(fsm.Arrive(fsm.Attempt{To: group, Number: 1, Slots: slotsOf(e.tag)})) // too early: the group lacks the shared state
		n.copySharedState(root)
		e.nodes = append(e.nodes, n)
	}
	root.propose(fsm.FollowSource(sourceAddr)) // refused in a sharded cluster
}

// share brings the shared state of a random data group up to date.
func (e *episode) share() { pick(e.dice, e.nodes[1:]).copySharedState(e.nodes[0]) }

// searchAllGroups runs a query in all groups, and merges their replies.
func (e *episode) searchAllGroups() {
	root := e.nodes[0]
	if !root.machine.HasLevel(fsm.LevelModules) {
		return
	}
	query := e.expand(e.oneOf("FT.SEARCH <index> * SCORER DISMAX", "FT.AGGREGATE <index> * LOAD *", "FT.INFO <index>")) // one round each
	var parts [][]byte
	for _, n := range e.nodes {
		part, ok := n.readString(fsm.Call{Spec: query.spec, Args: query.args, Partial: true, User: "default"})
		if !ok {
			return
		}
		parts = append(parts, part)
	}
	out := root.newSink()
	root.machine.Merge(query.spec, query.args, parts, out)
	root.record(topicReplies, "merged", out.String())
}
