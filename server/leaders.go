package server

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file finds out which groups have no leader. The cluster map cannot tell: only leaders report to it, and only while group 0 has a
// majority. So each second a node asks the members of those data groups whose leader it does not know from Raft.

// leaderSearchTimeout limits one round of such requests.
const leaderSearchTimeout = 900 * time.Millisecond

// inheritingRounds is the number of rounds in which a node that has just caught up asks the others whether a group is lost. The node
// itself cannot know how long the group was without a leader before the node started.
const inheritingRounds = 3

// leaderSearches has the results of the last round.
type leaderSearches struct {
	running atomic.Bool
	rounds  atomic.Int64                         // since the node has caught up
	last    atomic.Pointer[map[int]leaderSearch] // by group; replaced, never changed
}

// A leaderSearch is the result of a round for one group.
type leaderSearch struct {
	id        string // of the leader; empty if none was found
	term      uint64
	reported  uint64    // the group's term in the cluster map at that time
	missing   time.Time // since when no leader was found; zero if one was
	inherited bool      // the group was lost before this node had caught up, according to another node
}

// of returns the last result for a group, or the zero value if there is none or the map has had news since.
func (l *leaderSearches) of(g *clustermap.Group) leaderSearch {
	if last := l.last.Load(); last != nil && (*last)[g.Number].reported == g.Status.Term {
		return (*last)[g.Number]
	}
	return leaderSearch{}
}

// searchLeaders begins a round in the background, if the cluster is spread or in cluster mode. tick calls it every second.
func (s *Server) searchLeaders(now time.Time) {
	m := s.clusterMap()
	if s.cluster() == nil || !m.IsSpread() && s.clusterMode == nil {
		return
	}
	s.startTask(&s.searches.running, func() {
		ctx, cancel := context.WithTimeout(s.ctx, leaderSearchTimeout)
		defer cancel()
		var mu sync.Mutex
		var requests sync.WaitGroup
		results := map[int]leaderSearch{}
		for i := range m.Groups {
			if g := &m.Groups[i]; s.cluster().Status(g.Number).LeaderID == "" {
				requests.Go(panics.Guard(s.options.Fatal, func() {
					result := s.searchLeader(ctx, g, now)
					mu.Lock()
					defer mu.Unlock()
					results[g.Number] = result
				}))
			}
		}
		requests.Wait()
		s.searches.last.Store(&results)
		if s.ready.Load() {
			s.searches.rounds.Add(1)
		}
	})
}

// searchLeader asks for the leader of a group whose leader this node does not know from Raft.
func (s *Server) searchLeader(ctx context.Context, g *clustermap.Group, now time.Time) leaderSearch {
	result := leaderSearch{reported: g.Status.Term}
	if poller, ok := s.cluster().(Poller); ok && g.Number != rootGroup {
		result.id, result.term = poller.FindLeader(ctx, g.Number, s.contactsOf(g))
	}
	if result.id == "" {
		if result.missing = s.searches.of(g).missing; result.missing.IsZero() {
			result.missing = now
		}
		result.inherited = s.searches.of(g).inherited || s.searches.rounds.Load() < inheritingRounds && s.isLostElsewhere(g.Number)
	}
	return result
}

// isLost reports whether a group has had no leader for longer than request-timeout. Until then commands wait for one, and do not fail.
func (s *Server) isLost(g *clustermap.Group) bool {
	last := s.searches.of(g)
	overdue := !last.missing.IsZero() && time.Since(last.missing) > s.settings.requestTimeout()
	return (overdue || last.inherited) && s.cluster().Status(g.Number).LeaderID == ""
}

// askLost is the first byte of a request for HandleAsk. The number of a group follows, in decimal. The answer is not empty if that group
// is lost.
const askLost = 'L'

func (s *Server) answerLost(group string) []byte {
	number, err := strconv.Atoi(group)
	g := s.clusterMap().Group(number)
	return yesOrNo(err == nil && g != nil && s.isLost(g))
}

// isLostElsewhere reports whether another node counts a data group as lost.
func (s *Server) isLostElsewhere(number int) bool {
	ctx, cancel := context.WithTimeout(s.ctx, leaderSearchTimeout)
	defer cancel()
	return number != rootGroup && s.anyConfirms(ctx, strconv.AppendInt([]byte{askLost}, int64(number), 10))
}

// lostSlots returns the slots of the groups that are lost or abandoned.
func (s *Server) lostSlots(m *clustermap.Map) (lost slots.Set) {
	for i := range m.Groups {
		if g := &m.Groups[i]; m.IsAbandoned(g.Number) || s.isLost(g) {
			lost = lost.Union(g.Slots)
		}
	}
	return lost
}

// reportedLeader returns the ID of the leader of a data group according to the map, or to the last round if that has found a later one.
func (s *Server) reportedLeader(g *clustermap.Group) string {
	if found := s.searches.of(g); found.term > g.Status.Term {
		return found.id
	}
	return g.Status.Leader
}
