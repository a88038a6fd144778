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

// runReads starts reads of the given lengths, a millisecond apart. It returns how many have failed, and the longest wait.
func runReads(lengths []time.Duration) (failed int32, longest time.Duration) {
	q := newQueue()
	var reads sync.WaitGroup
	var failures atomic.Int32
	waits := make([]time.Duration, len(lengths))
	for i, length := range lengths {
		time.Sleep(time.Millisecond)
		reads.Go(func() {
			const step = 50 * time.Millisecond
			arrived := time.Now()
			place := q.Wait()
			defer place.Release()
			waits[i] = time.Since(arrived)
			for ran := time.Duration(0); ran < length && place.Held(); ran += step {
				if ran > step {
					place.Yield()
				}
				time.Sleep(step)
			}
			if !place.Held() {
				failures.Add(1)
			}
		})
	}
	reads.Wait()
	return failures.Load(), slices.Max(waits)
}

func TestFiniteReadsAllFinish(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for n, length := range map[int]time.Duration{6: 8 * time.Second, 30: 8 * time.Second, 300: 50 * time.Millisecond} {
			failed, _ := runReads(slices.Repeat([]time.Duration{length}, n))
			if failed > 0 {
				t.Errorf("%d of %d reads of %v have failed", failed, n, length)
			}
		}
	})
}

// TestEndlessReadsDoNotAddUp: short reads between endless ones do not extend the wait again and again.
func TestEndlessReadsDoNotAddUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, longest := runReads(slices.Repeat([]time.Duration{10 * timeout, time.Millisecond}, 30))
		if longest > timeout*12/10 {
			t.Errorf("a read has waited for %v", longest)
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
