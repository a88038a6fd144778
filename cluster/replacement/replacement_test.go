package replacement

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestRules(t *testing.T) {
	p := Policy{Voters: 3, Timeout: 30}
	voter, candidate := Member{Voter: true}, Member{Candidate: true}
	slow, gone := Member{ID: "slow", Voter: true, Silence: 29}, Member{ID: "gone", Voter: true, Silence: 30}
	for _, test := range []struct {
		name    string
		members []Member
		promote bool
		remove  string
	}{
		{"scaling up", []Member{voter, voter, voter, candidate}, true, ""},
		{"scaling up while a voter restarts", []Member{voter, voter, slow, candidate}, false, ""},
		{"the candidate has the address of a voter", []Member{voter, voter, {Voter: true, Displaced: true, Silence: 1}, candidate}, false, ""},
		{"replacing", []Member{voter, voter, gone, candidate}, false, "gone"},
		{"after the removal", []Member{voter, voter, candidate}, true, ""},
		{"no replacement", []Member{voter, voter, gone}, false, ""},
		{"the replacement has not caught up", []Member{voter, voter, gone, {}}, false, ""},
		{"the replacement is silent", []Member{voter, voter, gone, {Candidate: true, Silence: 1}}, false, ""},
		{"scaling down", []Member{voter, voter, voter, gone, {ID: "first", Voter: true, Silence: 31}}, false, "first"},
		{"a replica is down", []Member{voter, voter, voter, {ID: "replica", Silence: 99}}, true, ""},
		{"a standby is gone", []Member{voter, voter, {ID: "standby", Standby: true, Silence: 30}}, true, ""},
		{"a standby is replaced", []Member{voter, voter, {ID: "standby", Standby: true, Silence: 30}, {Standby: true}}, true, "standby"},
		{"a standby restarts", []Member{voter, voter, voter, {ID: "standby", Standby: true, Silence: 29}}, true, ""},
		{"a standby replaces a voter", []Member{voter, voter, gone, {Standby: true}}, false, "gone"},
		{"its address was taken", []Member{voter, voter, voter, {ID: "replica", Displaced: true, Silence: 99}}, true, "replica"},
	} {
		removed, _ := p.Remove(test.members)
		if promote := p.MayPromote(test.members); promote != test.promote || removed.ID != test.remove {
			t.Errorf("%s: promote %v and remove %q, want %v and %q", test.name, promote, removed.ID, test.promote, test.remove)
		}
	}
}

// simulation is a cluster in which a step is one unit of time.
type simulation struct {
	policy  Policy
	members []Member
	backAt  map[string]int // when a node that is down answers again
	now     int
	added   int
}

const never = 1 << 30

func (s *simulation) add() {
	s.added++
	s.members = append(s.members, Member{ID: fmt.Sprint(s.added), Candidate: true})
}

func (s *simulation) voters() (all, dead int) {
	for _, m := range s.members {
		if m.Voter {
			all++
		}
		if m.Voter && s.backAt[m.ID] == never {
			dead++
		}
	}
	return all, dead
}

// step is what the leader does in one unit of time.
func (s *simulation) step() error {
	s.now++
	for i := range s.members {
		if m := &s.members[i]; s.backAt[m.ID] > s.now {
			m.Silence++
		} else {
			m.Silence = 0
		}
	}
	if gone, ok := s.policy.Remove(s.members); ok {
		if s.backAt[gone.ID] != never {
			return fmt.Errorf("node %s was removed while it restarted", gone.ID)
		}
		s.members = slices.DeleteFunc(s.members, func(m Member) bool { return m.ID == gone.ID })
	}
	for i, m := range s.members {
		if m.Candidate && m.Silence == 0 && s.policy.MayPromote(s.members) {
			if all, dead := s.voters(); dead > 0 && all >= s.policy.Voters {
				return fmt.Errorf("node %s got its vote beside %d voters, of which %d are dead", m.ID, all, dead)
			}
			s.members[i].Voter, s.members[i].Candidate = true, false
		}
	}
	return nil
}

// disturb restarts, replaces, adds or stops a node.
func (s *simulation) disturb(r *rand.Rand) {
	alive := slices.DeleteFunc(slices.Clone(s.members), func(m Member) bool { return s.backAt[m.ID] == never })
	m := alive[r.IntN(len(alive))]
	switch r.IntN(20) {
	case 0:
		if m.Silence == 0 {
			s.backAt[m.ID] = s.now + r.IntN(int(s.policy.Timeout))
		}
	case 1:
		s.backAt[m.ID] = never
		s.add()
	case 2:
		s.add()
	case 3:
		if len(alive) > s.policy.Voters {
			s.backAt[m.ID] = never
		}
	}
}

// TestSimulation: no node that restarts is removed, dead voters never add up, and in the end exactly the running nodes are voters.
func TestSimulation(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := &simulation{policy: Policy{Voters: 3 + r.IntN(3), Timeout: time.Duration(2 + r.IntN(10))}, backAt: map[string]int{}}
		for range s.policy.Voters {
			s.add()
		}
		for i := range 300 {
			if err := s.step(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			if i < 200 {
				s.disturb(r)
			}
		}
		for _, m := range s.members {
			if m.Voter == (s.backAt[m.ID] == never) {
				t.Fatalf("seed %d: in the end there is the member %+v", seed, m)
			}
		}
	}
}
