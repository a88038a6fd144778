package turns

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	timeout = 10 * time.Second
	endless = 10 * timeout // the length of a read that counts as endless
)

func newQueue() *Queue {
	q := New(new(sync.Mutex))
	q.After = func(fraction float64) <-chan time.Time { return time.After(time.Duration(fraction * float64(timeout))) }
	return q
}

// outcome counts the reads that have failed.
type outcome struct {
	timedOut  int32
	displaced int32 // endless reads that were stopped
	stopped   int32 // other reads that were stopped
}

// runReads starts reads of the given lengths, a millisecond apart. It also returns the longest wait.
func runReads(lengths []time.Duration) (_ outcome, longest time.Duration) {
	q := newQueue()
	var reads sync.WaitGroup
	var timedOut, displaced, stopped atomic.Int32
	waits := make([]time.Duration, len(lengths))
	for i, length := range lengths {
		time.Sleep(time.Millisecond)
		reads.Go(func() {
			const step = 50 * time.Millisecond
			arrived := time.Now()
			place := q.Wait()
			defer place.Release()
			waits[i] = time.Since(arrived)
			if !place.Held() {
				timedOut.Add(1)
				return
			}
			for ran := time.Duration(0); ran < length && place.Held(); ran += step {
				if ran > step {
					place.Yield()
				}
				time.Sleep(step)
			}
			switch {
			case place.Held():
			case length == endless:
				displaced.Add(1)
			default:
				stopped.Add(1)
			}
		})
	}
	reads.Wait()
	return outcome{timedOut.Load(), displaced.Load(), stopped.Load()}, slices.Max(waits)
}

// TestBurstOfFiniteReads: a read finishes if its turn comes within the timeout. The others give up in time, and stop nobody.
func TestBurstOfFiniteReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			reads    int
			length   time.Duration
			timedOut int32
		}{
			{6, 8 * time.Second, 0},
			{30, 8 * time.Second, 20},
			{200, 50 * time.Millisecond, 0},
			{300, 50 * time.Millisecond, 94},
		} {
			got, longest := runReads(slices.Repeat([]time.Duration{test.length}, test.reads))
			if got != (outcome{timedOut: test.timedOut}) || longest > timeout {
				t.Errorf("%d reads of %v: got %+v, and a wait of %v", test.reads, test.length, got, longest)
			}
		}
	})
}

// TestEndlessReadsDoNotAddUp: short reads between endless ones do not extend the wait again and again.
func TestEndlessReadsDoNotAddUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, longest := runReads(slices.Repeat([]time.Duration{endless, time.Millisecond}, 30))
		if longest > timeout {
			t.Errorf("a read has waited for %v", longest)
		}
	})
}

// TestShortReadPassesEndlessOnes: it gets its turn although further endless reads wait ahead of it.
func TestShortReadPassesEndlessOnes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ahead = 3
		got, _ := runReads(append(slices.Repeat([]time.Duration{endless}, MaxSlow+1+ahead), time.Millisecond))
		if got != (outcome{displaced: ahead + 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

// TestEndlessReadsLoseTheirPlaces: a slow read finishes, although further endless reads follow it.
func TestEndlessReadsLoseTheirPlaces(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		got, _ := runReads(append(slices.Repeat([]time.Duration{endless}, MaxSlow+1), timeout/2, endless, endless))
		if got != (outcome{displaced: 3}) {
			t.Errorf("got %+v", got)
		}
	})
}

// TestUrgentReadNeedsNoYield: a slow read loses its place in time even if it calls Yield rarely.
func TestUrgentReadNeedsNoYield(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		var running [MaxSlow + 1]Place
		for i := range running {
			running[i] = q.Wait()
			running[i].Yield()
		}
		urgent := q.Wait()
		displaced := running[0].Yield()
		running[0].Release()
		if withTurn, slow := q.Running(); !urgent.Held() || !displaced || withTurn != 1 || slow != MaxSlow {
			t.Errorf("held is %t, displaced is %t, %d reads have the turn, and %d are slow", urgent.Held(), displaced, withTurn, slow)
		}
	})
}
