package survey

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestRounds: many requests share few rounds. None gets a result that is older than itself, or waits for an earlier round.
func TestRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r rounds
		var calls atomic.Int64
		collect := func() []Line {
			calls.Add(1)
			began := time.Now()
			time.Sleep(roundTimeout)
			return []Line{{Value: began.Format(time.RFC3339Nano)}}
		}
		var requests sync.WaitGroup
		for range 1000 {
			requests.Go(func() {
				asked := time.Now()
				began, err := time.Parse(time.RFC3339Nano, r.join(collect)[0].Value)
				if took := time.Since(asked); err != nil || began.Before(asked) || took > time.Second {
					t.Errorf("a request at %v has got the round of %v after %v: %v", asked, began, took, err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		requests.Wait()
		if calls.Load() != 6 {
			t.Errorf("the requests of a second have caused %d rounds, want 6", calls.Load())
		}
	})
}

func TestRecordEscapes(t *testing.T) {
	got := record{"text": "1,up=1 100%", "a,b=": "x", "empty": ""}.String()
	if want := "a_b_=x,text=1%2Cup%3D1 100%25"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMoveTotal(t *testing.T) {
	var moves moveTotal
	for _, step := range []struct{ pending, total int64 }{{100, 100}, {40, 100}, {50, 110}, {0, 0}, {7, 7}} {
		moves.note(step.pending)
		if moves.total.Load() != step.total {
			t.Errorf("with %d slots left the total is %d, want %d", step.pending, moves.total.Load(), step.total)
		}
	}
}
