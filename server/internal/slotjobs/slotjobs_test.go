package slotjobs

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestOutcomes(t *testing.T) {
	all, half, none := slots.Range(0, 9), slots.Range(0, 4), slots.Set{}
	at := func(epoch uint64, owned, incoming slots.Set, failedAt uint64) *clustermap.Map {
		return &clustermap.Map{Epoch: epoch, Groups: []clustermap.Group{{Number: 1, Slots: owned, Incoming: incoming}},
			Failure: clustermap.Failure{Epoch: failedAt, Slots: half, Reason: "no memory"}}
	}
	for name, c := range map[string]struct {
		maps []*clustermap.Map
		want state
	}{
		"a map from before the plan":     {[]*clustermap.Map{at(4, none, none, 0)}, running},
		"half has arrived":               {[]*clustermap.Map{at(6, half, all.Minus(half), 0)}, running},
		"arrived, and moved on":          {[]*clustermap.Map{at(6, all, none, 0), at(7, none, none, 0)}, succeeded},
		"cancelled after an old failure": {[]*clustermap.Map{at(6, half, none, 3)}, cancelled},
		"half was given up":              {[]*clustermap.Map{at(6, none, all.Minus(half), 6), at(7, all.Minus(half), none, 0)}, failed},
		"the group is gone":              {[]*clustermap.Map{{Epoch: 6}}, cancelled},
	} {
		var l List
		l.Add(Job{Slots: all, Group: 1, Epoch: 5})
		for _, m := range c.maps {
			l.Update(m)
		}
		if got := l.Jobs(nil)[0].state; got != c.want {
			t.Errorf("%s: the state is %d, want %d", name, got, c.want)
		}
	}
}

func TestFullListKeepsRunningJobs(t *testing.T) {
	var l List
	first := l.Add(Job{})
	for range 2 * maxJobs {
		l.Add(Job{state: succeeded})
	}
	if jobs := l.Jobs(nil); len(jobs) != maxJobs || jobs[maxJobs-1].ID != first {
		t.Errorf("the list has %d jobs, and %d that run", len(jobs), len(l.Jobs((*Job).Running)))
	}
}
