package server

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// memberOf returns a group with the given members, as node n1 has it.
func memberOf(members ...Member) *group {
	s := &Server{membership: membership{nodeID: "n1", incarnation: 7}}
	s.attached.Store(&attachment{&fakeCluster{members: members}})
	return &group{srv: s}
}

// TestMembershipWithoutCluster: before Attach there is no cluster. All methods must return zero values.
func TestMembershipWithoutCluster(t *testing.T) {
	t.Parallel()
	g := &group{srv: new(Server)}
	m := &g.srv.membership
	if m.cluster() != nil || m.leads() || g.disksFull() || g.clockLag() != 0 || m.clusterID() != "" || g.localCopies(1) != 0 || g.replicasWith(1) != 0 {
		t.Error("a method returned another value than zero without a cluster")
	}
}

// TestReplicasWith: a majority of the voters has an acknowledged entry. The leader knows from their reports which other nodes
// have it.
func TestReplicasWith(t *testing.T) {
	t.Parallel()
	voter := func(id string, last uint64) Member { return Member{ID: id, Voter: true, Known: true, Last: last} }
	silent := Member{ID: "silent", Voter: true}
	learner := Member{ID: "learner", Known: true, Last: 9}
	for _, c := range []struct {
		members []Member
		want    int64 // how many replicas have entry 9
	}{
		{[]Member{voter("n1", 10)}, 0},
		{[]Member{voter("n1", 10), voter("n2", 8), silent}, 1},
		{[]Member{voter("n1", 10), voter("n2", 9), voter("n3", 9)}, 2},
		{[]Member{voter("n1", 10), learner}, 1},
		{[]Member{voter("n1", 10), silent, silent, silent, silent}, 2},
	} {
		if got := memberOf(c.members...).replicasWith(9); got != c.want {
			t.Errorf("%+v: %d replicas, want %d", c.members, got, c.want)
		}
	}
}

func TestGoodReplicas(t *testing.T) {
	t.Parallel()
	heard := func(ago time.Duration) Member { return Member{Known: true, Last: 1, Contact: ago} }
	m := memberOf(Member{Leader: true, Known: true}, heard(time.Second), heard(5*time.Second), Member{})
	for seconds, want := range map[int64]int{1: 1, 4: 1, 5: 2} {
		m.replicas.at = time.Time{} // makes goodReplicas count again
		if got := m.goodReplicas(seconds); got != want {
			t.Errorf("goodReplicas(%[2]d) = %[1]d, want %[3]d", got, seconds, want)
		}
	}
}

// TestGoodReplicasCatchUp: a follower counts from when it has caught up, until it loses its data.
func TestGoodReplicasCatchUp(t *testing.T) {
	t.Parallel()
	g := memberOf()
	for _, step := range []struct {
		what                  string
		leader, last, applied uint64 // leader is the leader's applied index in the last seconds
		want                  int
	}{
		{"is empty", 100, 0, 0, 0},
		{"has a part of the log", 100, 60, 50, 0},
		{"has caught up", 100, 100, 90, 1},
		{"is slow", 900, 200, 200, 1},
		{"replays its log after a restart", 900, 200, 10, 1},
		{"was emptied, and has a part of the log", 900, 150, 150, 0},
		{"has what it had before", 900, 300, 300, 0},
		{"has caught up again", 900, 900, 900, 1},
	} {
		for range g.replicas.applied {
			g.replicas.addSecond(step.leader, true)
		}
		g.replicas.addSecond(step.leader+1000, true) // the follower's status is older than these entries
		g.srv.cluster().(*fakeCluster).setMembers(Member{ID: "n2", Known: true, Last: step.last, Applied: step.applied})
		g.replicas.at = time.Time{}
		if got := g.goodReplicas(10); got != step.want {
			t.Errorf("the follower %s: %d good replicas, want %d", step.what, got, step.want)
		}
	}
}

func TestLocalAuthor(t *testing.T) {
	t.Parallel()
	m := memberOf().srv
	own := m.origin(5, 0)
	for _, c := range []struct {
		author *logitem.Origin
		want   uint64
	}{
		{&own, 5},
		{nil, 0},
		{&logitem.Origin{Node: "n2", Incarnation: 7, Session: 5}, 0},
		{&logitem.Origin{Node: "n1", Incarnation: 6, Session: 5}, 0}, // from before the node's last start
	} {
		if got := m.localAuthor(c.author); got != c.want {
			t.Errorf("localAuthor(%+v) = %d, want %d", c.author, got, c.want)
		}
	}
}

// TestBackground: only one of the goroutines with the same flag may run at a time.
func TestBackground(t *testing.T) {
	t.Parallel()
	var b background
	var running atomic.Bool
	proceed := make(chan struct{})
	if !b.startTask(&running, func() { <-proceed }) {
		t.Error("the first goroutine was not started")
	}
	if b.startTask(&running, func() {}) {
		t.Error("a second goroutine was started while the first one was running")
	}
	close(proceed)
	b.done.Wait()
	if !b.startTask(&running, func() {}) {
		t.Error("no goroutine was started after the first one had ended")
	}
	b.done.Wait()
}
