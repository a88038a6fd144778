package sentinel

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/server/topology"
)

// leaderState says what a node knows about the leader. The package comment describes the states.
type leaderState int

const (
	leaderUnknown  leaderState = iota // the node is starting or was removed, or has seen no leader; state.master is not set
	leaderKnown                       // state.master is the leader
	leaderElecting                    // state.master was the leader until a moment ago
	leaderLost                        // state.master was the leader, and no new one was elected in time
)

// state is a View in Sentinel's terms.
type state struct {
	View
	group  topology.Group
	leader leaderState
	master topology.Node
	// electionLeft is how much longer the node waits for a new leader to be elected. It is 0 if the node has a leader, or has given up.
	electionLeft time.Duration
}

// state returns the current state.
func (s *Server) state() *state {
	st := &state{View: s.node.View()}
	if len(st.Map.Groups) == 0 {
		return st
	}
	st.group = st.Map.Groups[0]
	if st.group.Electing && st.Silence >= 0 {
		st.electionLeft = max(0, s.options.ElectionTime-st.Silence)
	}
	var known bool
	st.master, known = st.group.Node(st.group.Leader)
	switch {
	case !known:
		st.leader = leaderUnknown
	case !st.group.Electing:
		st.leader = leaderKnown
	case st.electionLeft > 0:
		st.leader = leaderElecting
	default:
		st.leader = leaderLost
	}
	return st
}

// stateAfterElection returns the state, but first waits for an election that is under way. The leader field of the result is never
// leaderElecting.
func (s *Server) stateAfterElection() *state {
	st := s.state()
	if st.electionLeft == 0 {
		return st
	}
	timeout := time.NewTimer(st.electionLeft)
	defer timeout.Stop()
	for waiting := true; waiting && st.electionLeft > 0; st = s.state() {
		select {
		case <-st.Changed:
		case <-timeout.C:
			waiting = false
		case <-s.ctx.Done():
			waiting = false
		}
	}
	if st.leader == leaderElecting {
		st.leader = leaderLost
	}
	return st
}

// nodes returns the members for which keep is true.
func (st *state) nodes(keep func(topology.Node) bool) []topology.Node {
	return slices.DeleteFunc(slices.Clone(st.group.Nodes), func(n topology.Node) bool { return !keep(n) })
}

// replicas returns the members other than the master.
func (st *state) replicas() []topology.Node {
	return st.nodes(func(n topology.Node) bool { return n.ID != st.master.ID })
}

// sentinels returns the other members that have a Sentinel port.
func (st *state) sentinels() []topology.Node {
	return st.nodes(func(n topology.Node) bool { return n.ID != st.Map.Self && n.SentinelPort != 0 })
}

// usableVoters returns the voters that are not down.
func (st *state) usableVoters() []topology.Node {
	return st.nodes(func(n topology.Node) bool { return n.Voter && !n.Down })
}

// quorum returns the size of a majority of the voters.
func (st *state) quorum() int {
	return len(st.nodes(func(n topology.Node) bool { return n.Voter }))/2 + 1
}

// replicaDown reports whether clients should avoid a replica. Once the leader is lost they should avoid all replicas, since no replica can
// answer a consistent read without a leader.
func (st *state) replicaDown(n topology.Node) bool { return n.Down || st.leader == leaderLost }
