package proposal

import (
	"testing"
	"time"
)

func TestDelayWaitsForWriters(t *testing.T) {
	var d batchDelay
	now := time.Now()
	if d.remaining(1, now) != 0 {
		t.Error("the first entry is delayed")
	}
	d.sent(1)
	d.entryDone(2, 4, 2*time.Millisecond, now)
	if left := d.remaining(4, now.Add(100*time.Microsecond)); left != 400*time.Microsecond || !d.waiting {
		t.Errorf("the delay is %v shortly after the last entry, want 400µs", left)
	}
	if d.enough(5) || !d.enough(6) || d.remaining(6, now) != 0 {
		t.Error("the delay must end when 6 items have arrived")
	}
	if d.remaining(2, now.Add(time.Second)) != 0 {
		t.Error("an entry is delayed long after the last one")
	}
	d.entryDone(4, 6, 800*time.Microsecond, now)
	if left := d.remaining(1, now); left != 800*time.Microsecond {
		t.Errorf("the delay is %v when many proposals are expected, want the entry's time of 800µs", left)
	}
	d.entryDone(30, 0, time.Minute, now)
	if left := d.remaining(1, now); left != maxDelay {
		t.Errorf("the delay is %v after an entry that took a minute, want maxDelay", left)
	}
}

func TestNoDelayForOneWriter(t *testing.T) {
	var d batchDelay
	now := time.Now()
	for range 10 {
		d.entryDone(1, 0, time.Millisecond, now)
		if d.remaining(1, now) != 0 {
			t.Fatal("a single writer is delayed")
		}
		d.sent(1)
	}
}

// TestDelayGivesUp: if the clients do not write again soon after an answer, delays are useless. They must become rare, but be
// tried again from time to time.
func TestDelayGivesUp(t *testing.T) {
	var d batchDelay
	now := time.Now()
	delayed := 0
	for range 1000 {
		d.entryDone(50, 0, time.Millisecond, now)
		if d.remaining(3, now) > 0 {
			delayed++
		}
		d.sent(3)
	}
	if delayed == 0 || delayed > 30 {
		t.Errorf("%d of 1000 entries were delayed, want 1 to 30", delayed)
	}
	for d.skip > 0 {
		d.sent(3)
	}
	d.entryDone(50, 0, time.Millisecond, now)
	if d.remaining(3, now) == 0 {
		t.Error("no delay was tried again")
	}
	d.sent(50)
	d.entryDone(50, 0, time.Millisecond, now)
	if d.remaining(3, now) == 0 || d.nextSkip != 0 {
		t.Error("the next entry is not delayed although all writers have written in time")
	}
}
