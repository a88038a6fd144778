package server

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file finds out which groups have no leader. The cluster map cannot tell: only leaders report to it, and only while group 0 has a
// majority. So each second a node asks the members of those data groups whose leader it does not know from Raft.

// leaderSearchTimeout limits one round of such requests.
const leaderSearchTimeout = 900 * time.Millisecond

// leaderSearches has the results of the last round.
type leaderSearches struct {
	running atomic.Bool
	last    atomic.Pointer[map[int]leaderSearch] // by group; replaced, never changed
}

// A leaderSearch is the result of a round for one group.
type leaderSearch struct {
	id       string // of the leader; empty if none was found
	term     uint64
	reported uint64    // the group's term in the cluster map at that time
	missing  time.Time // since when no leader was found; zero if one was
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
				requests.Go(func() {
					result := s.searchLeader(ctx, g, now)
					mu.Lock()
					defer mu.Unlock()
					results[g.Number] = result
				})
			}
		}
		requests.Wait()
		s.searches.last.Store(&results)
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
	}
	return result
}

// isLost reports whether a group has had no leader for longer than request-timeout. Until then commands wait for one, and do not fail.
func (s *Server) isLost(g *clustermap.Group) bool {
	missing := s.searches.of(g).missing
	return !missing.IsZero() && time.Since(missing) > s.settings.requestTimeout() && s.cluster().Status(g.Number).LeaderID == ""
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
