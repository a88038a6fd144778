package server

import (
	"fmt"
	"testing"
	"time"
)

// recountTime is longer than a leader caches the number of good replicas.
const recountTime = 300 * time.Millisecond

// TestReplicasWith: a majority of the voters has an acknowledged entry. The leader knows from their reports which other nodes
// have it.
func TestReplicasWith(t *testing.T) {
	t.Parallel()
	voter := func(id string, last uint64) Member {
		return Member{ID: id, Voter: true, Known: true, Last: last}
	}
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
		simulate(t, func(t testing.TB) {
			n := start(t)
			for n.applied() < 8 {
				n.cluster.applyItems()
			}
			n.cluster.setMembers(c.members...)
			writer := n.dial()
			writer.expect("set k v", "+OK")
			if got := writer.do("wait 0 0"); got != fmt.Sprint(":", c.want) {
				t.Errorf("%+v: WAIT returns %s, want %d", c.members, got, c.want)
			}
		})
	}
}

func TestGoodReplicas(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		heard := func(ago time.Duration) Member { return Member{Known: true, Last: 1000, Contact: ago} }
		n := start(t)
		c := n.dial()
		n.cluster.setMembers(Member{Leader: true, Known: true}, heard(time.Second), heard(5*time.Second), Member{})
		for seconds, want := range map[int64]int{1: 1, 4: 1, 5: 2} {
			c.expect(fmt.Sprint("config set min-replicas-to-write 1 min-replicas-max-lag ", seconds), "+OK")
			time.Sleep(recountTime)
			if got := c.infoNumber("replication", "min_slaves_good_slaves"); got != want {
				t.Errorf("with a lag of %d s: %d good replicas, want %d", seconds, got, want)
			}
		}
	})
}

// TestGoodReplicasCatchUp: a follower counts from when it has caught up, until it loses its data.
func TestGoodReplicasCatchUp(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("config set min-replicas-to-write 1", "+OK")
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
			n.cluster.changeStatus(func(s *Status) { s.Applied = step.leader })
			time.Sleep(3 * time.Second)
			n.cluster.changeStatus(func(s *Status) { s.Applied += 1000 }) // the follower's status is older than these entries
			time.Sleep(time.Second)
			n.cluster.setMembers(Member{ID: "n2", Known: true, Last: step.last, Applied: step.applied})
			time.Sleep(recountTime)
			if got := c.infoNumber("replication", "min_slaves_good_slaves"); got != step.want {
				t.Errorf("the follower %s: %d good replicas, want %d", step.what, got, step.want)
			}
		}
	})
}
