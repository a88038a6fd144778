package turns

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const timeout = 10 * time.Second

func newQueue() *Queue {
	q := New(new(sync.Mutex))
	q.After = func(fraction float64) <-chan time.Time { return time.After(time.Duration(fraction * float64(timeout))) }
	return q
}

// outcome counts the reads that have failed.
type outcome struct{ timedOut, stopped int32 }

// runReads starts reads of the given lengths, a millisecond apart. It also returns the longest wait.
func runReads(lengths []time.Duration) (_ outcome, longest time.Duration) {
	q := newQueue()
	var reads sync.WaitGroup
	var timedOut, stopped atomic.Int32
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
			if !place.Held() {
				stopped.Add(1)
			}
		})
	}
	reads.Wait()
	return outcome{timedOut.Load(), stopped.Load()}, slices.Max(waits)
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
		_, longest := runReads(slices.Repeat([]time.Duration{10 * timeout, time.Millisecond}, 30))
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
		got, _ := runReads(append(slices.Repeat([]time.Duration{10 * timeout}, MostSlow+1+ahead), time.Millisecond))
		if got != (outcome{stopped: ahead + 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

// TestUrgentReadNeedsNoYield: a slow read loses the turn in time even if it calls Yield rarely.
func TestUrgentReadNeedsNoYield(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		var newest Place
		for range MostSlow + 1 {
			newest = q.Wait()
			newest.Yield()
		}
		urgent := q.Wait()
		displaced := newest.Yield()
		newest.Release()
		if withTurn, _ := q.Running(); !urgent.Held() || !displaced || withTurn != 1 {
			t.Errorf("held is %t, displaced is %t, and %d reads have the turn", urgent.Held(), displaced, withTurn)
		}
	})
}
