package controller

import (
	"testing"
	"time"
)

// timeToPass checks once per second from now on, and returns how long the probation has taken.
func timeToPass(p *probation, term uint64, now *time.Time) time.Duration {
	began := *now
	for !p.keptUp(term, *now) {
		*now = now.Add(time.Second)
	}
	return now.Sub(began)
}

func TestProbationGrowsAndIsForgiven(t *testing.T) {
	t.Parallel()
	var p probation
	now := time.Now()
	for _, seconds := range []time.Duration{10, 20, 40, 80, 160, 300, 300} {
		if got := timeToPass(&p, 1, &now); got != seconds*time.Second {
			t.Fatalf("the probation took %v, want %v", got, seconds*time.Second)
		}
		p.claimed(now)
	}
	now = now.Add(2 * longestProbation)
	if got := timeToPass(&p, 1, &now); got != shortestProbation {
		t.Errorf("after a quiet time the probation took %v", got)
	}
}

func TestProbationStartsOver(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		term   uint64
		gap    time.Duration
		failed bool
	}{{"an election", 2, time.Second, false}, {"a stall", 1, 5 * time.Second, false}, {"a failed check", 1, time.Second, true}} {
		var p probation
		now := time.Now()
		for range 9 {
			now = now.Add(time.Second)
			p.keptUp(1, now)
		}
		if test.failed {
			p.interrupt()
		}
		now = now.Add(test.gap)
		if got := timeToPass(&p, test.term, &now); got != shortestProbation {
			t.Errorf("after %s the probation took %v", test.name, got)
		}
	}
}
