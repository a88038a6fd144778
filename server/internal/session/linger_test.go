package session

import (
	"testing"
	"testing/synctest"
	"time"
)

type resumes chan struct{}

func (r resumes) Resume() { r <- struct{}{} }

func TestLinger(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const took = 800 * time.Microsecond
		var l linger
		resumed := make(resumes)
		answer := func(commands, arrived int) { l.answered(commands, arrived, time.Now().Add(-took)) }
		answer(100, 0)
		if l.waits(10, resumed) {
			t.Error("a client that waits for the replies to each pipeline is delayed")
		}
		answer(3, 3)
		if l.waits(3, resumed) {
			t.Error("a connection with few commands is delayed")
		}
		answer(30, 34)
		if !l.waits(34, resumed) || !l.waits(63, resumed) || l.waits(64, resumed) {
			t.Error("a shared connection must wait for just the commands that were outstanding")
		}
		began := time.Now()
		for range 1000 { // the commands no longer come back
			answer(30, 34)
			if l.waits(34, resumed) {
				<-resumed
				if l.waits(34, resumed) {
					t.Fatal("the wait goes on after its time")
				}
			}
		}
		if lost := time.Since(began); lost == 0 || lost > 10*took/2 {
			t.Errorf("1000 batches have waited in vain for %v", lost)
		}
	})
}
