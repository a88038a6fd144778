package leaders

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file finds out which groups have no leader. The cluster map cannot tell: only leaders report to it, and only while group 0 has a
// majority. So if a node does not know the leader of a data group from Raft, it asks the members of that group every second. A group that
// has had no leader for longer than request-timeout is called lost.

// leaderSearchTimeout limits each of the two steps of a round: asking for the leader, and asking whether the group is lost.
const leaderSearchTimeout = 900 * time.Millisecond

// inheritingRounds is the number of rounds, after a node has caught up, in which it also asks the other nodes whether a group is lost, and
// adopts their answer. The node itself cannot know how long the group was without a leader before the node started.
const inheritingRounds = 3

// leaderSearches holds the results of the last round.
type leaderSearches struct {
	running atomic.Bool
	rounds  atomic.Int64                         // number of rounds since the node caught up
	last    atomic.Pointer[map[int]leaderSearch] // by group; replaced, never changed
}

// A leaderSearch is the result of a round for one group.
type leaderSearch struct {
	id           string // the leader's ID; empty if no leader was found
	term         uint64
	mapTerm      uint64    // the group's term in the cluster map at that time
	missingSince time.Time // when the leader first went missing; zero if a leader was found
	inherited    bool      // the group was lost before this node had caught up, according to another node
}

// of returns the last result for a group, or the zero value if there is none or the map has newer information.
func (l *leaderSearches) of(g *clustermap.Group) leaderSearch {
	if last := l.last.Load(); last != nil && (*last)[g.Number].mapTerm == g.Status.Term {
		return (*last)[g.Number]
	}
	return leaderSearch{}
}

// SearchLeaders begins a round in the background, if the cluster is sharded or in cluster mode. The server calls it every second.
func (v *View) SearchLeaders(now time.Time) {
	m := v.node.ClusterMap()
	if v.node.Cluster() == nil || (!m.IsSpread() && v.node.ClusterMode == nil) {
		return
	}
	v.node.StartTask(&v.searches.running, func() {
		ctx, cancel := context.WithTimeout(v.node.Ctx, leaderSearchTimeout)
		defer cancel()
		var mu sync.Mutex
		var requests sync.WaitGroup
		results := map[int]leaderSearch{}
		for i := range m.Groups {
			if g := &m.Groups[i]; v.node.Cluster().Status(g.Number).LeaderID == "" {
				requests.Go(panics.Guard(v.node.Fatal, func() {
					result := v.searchLeader(ctx, g, now)
					mu.Lock()
					defer mu.Unlock()
					results[g.Number] = result
				}))
			}
		}
		requests.Wait()
		v.searches.last.Store(&results)
		if v.node.Ready.Load() {
			v.searches.rounds.Add(1)
		}
	})
}

// searchLeader asks for the leader of a group whose leader this node does not know from Raft.
func (v *View) searchLeader(ctx context.Context, g *clustermap.Group, now time.Time) leaderSearch {
	result := leaderSearch{mapTerm: g.Status.Term}
	if poller, ok := v.node.Cluster().(core.Poller); ok && g.Number != core.RootGroup {
		result.id, result.term = poller.FindLeader(ctx, g.Number, v.ContactsOf(g))
	}
	if result.id == "" {
		result.missingSince = v.searches.of(g).missingSince
		if result.missingSince.IsZero() {
			result.missingSince = now
		}
		mayInherit := v.searches.rounds.Load() < inheritingRounds
		result.inherited = v.searches.of(g).inherited || (mayInherit && v.isLostElsewhere(g.Number))
	}
	return result
}

// IsLost reports whether a group has had no leader for longer than request-timeout. Until then commands wait for a leader instead of
// failing.
func (v *View) IsLost(g *clustermap.Group) bool {
	last := v.searches.of(g)
	overdue := !last.missingSince.IsZero() && time.Since(last.missingSince) > v.node.Settings.RequestTimeout()
	return (overdue || last.inherited) && v.node.Cluster().Status(g.Number).LeaderID == ""
}

// AskLost is the first byte of a request for HandleAsk that asks whether a group is lost. The number of the group follows, in decimal. The
// answer is not empty if the group is lost.
const AskLost = 'L'

// AnswerLost answers the request AskLost.
func (v *View) AnswerLost(group string) []byte {
	number, err := strconv.Atoi(group)
	g := v.node.ClusterMap().Group(number)
	return YesOrNo(err == nil && g != nil && v.IsLost(g))
}

// isLostElsewhere reports whether another node considers a data group lost.
func (v *View) isLostElsewhere(number int) bool {
	ctx, cancel := context.WithTimeout(v.node.Ctx, leaderSearchTimeout)
	defer cancel()
	return number != core.RootGroup && v.anyConfirms(ctx, strconv.AppendInt([]byte{AskLost}, int64(number), 10))
}

// LostSlots returns the slots of the groups that are lost or abandoned.
func (v *View) LostSlots(m *clustermap.Map) (lost slots.Set) {
	for i := range m.Groups {
		if g := &m.Groups[i]; m.IsAbandoned(g.Number) || v.IsLost(g) {
			lost = lost.Union(g.Slots)
		}
	}
	return lost
}

// reportedLeader returns the ID of the leader of a data group according to the cluster map. If the last round found a leader with a later
// term, it returns that leader instead.
func (v *View) reportedLeader(g *clustermap.Group) string {
	if found := v.searches.of(g); found.term > g.Status.Term {
		return found.id
	}
	return g.Status.Leader
}

// HasNoLeader reports whether a group is known to have no leader now. g may be nil.
func (v *View) HasNoLeader(g *clustermap.Group) bool {
	if g == nil {
		return false
	}
	if own := v.groups.Serving(g.Number); own != nil {
		return !own.KnowsLeader()
	}
	return !v.searches.of(g).missingSince.IsZero()
}
