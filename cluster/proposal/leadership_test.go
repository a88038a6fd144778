package proposal

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestInitialTimestamp(t *testing.T) {
	for _, c := range []struct {
		machine, wall int64
		voters        []int64
		want          int64
	}{
		{100, 200, nil, 200},
		{300, 200, nil, 300},
		{0, 9000, []int64{9000, 100, 110}, 110}, // this node's clock is ahead
		{0, 100, []int64{100, 9000, 9100}, 100}, // this node's clock is behind
		{0, 100, []int64{100, 90}, 90},
		{500, 100, []int64{100, 90}, 500},
	} {
		if got := InitialTimestamp(c.machine, c.wall, c.voters); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestClockSlew(t *testing.T) {
	const epoch = 1_700_000_000_000
	for _, c := range []struct {
		name  string
		ahead time.Duration // of the wall clock, compared with the base
		want  int64         // ms that have passed after 1000 steps of 10 ms
	}{
		{"equal", 0, 10_000},
		{"far ahead", time.Hour, 11_000},
		{"far behind", -time.Hour, 9_000},
		{"a little ahead", 500 * time.Millisecond, 10_500},
		{"a little behind", -500 * time.Millisecond, 9_500},
	} {
		s := newClock(epoch)
		var last int64
		for i := range 1000 {
			elapsed := time.Duration(i+1) * 10 * time.Millisecond
			timestamp := s.next(elapsed, epoch*time.Millisecond+elapsed+c.ahead)
			if timestamp < last {
				t.Fatalf("%s: timestamp %d follows %d", c.name, timestamp, last)
			}
			last = timestamp
		}
		if got := last - epoch; got != c.want {
			t.Errorf("%s: the timestamps advanced by %d ms, want %d", c.name, got, c.want)
		}
	}
}

func TestClockNeverGoesBack(t *testing.T) {
	s := newClock(1000)
	a := s.next(time.Second, 0)
	if b := s.next(time.Second/2, 0); b < a {
		t.Errorf("timestamp %d follows %d", b, a)
	}
}

// stallingClocks shows the true time, but the goroutine that asks is descheduled before the clock is read.
type stallingClocks struct{ stall time.Duration }

func (c stallingClocks) SkipTo() time.Duration { return 0 }

func (c stallingClocks) Nearest(time.Duration) time.Duration {
	time.Sleep(c.stall)
	return time.Duration(time.Now().UnixNano())
}

// A goroutine that stalls while it reads the clocks must not mistake the stall for a lag of the log. Otherwise the log would get ahead, and
// keys would expire early.
func TestStallIsNoLag(t *testing.T) {
	for _, lag := range []time.Duration{0, 20 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			l := BeginLeadership(stallingClocks{stall: 50 * time.Millisecond})
			l.StartClock(time.Now().Add(-lag).UnixMilli())
			for _, c := range []struct {
				name string
				read func() int64
			}{{"nextTimestamp", l.nextTimestamp}, {"Now", l.Now}} {
				time.Sleep(time.Second) // long enough to slew by more than the lag and the stall together
				want := time.Now().UnixMilli()
				if got := c.read(); got != want {
					t.Errorf("after a lag of %v, %s is %d ms ahead", lag, c.name, got-want)
				}
			}
			if got := l.Offset(); got != 0 {
				t.Errorf("after a lag of %v, the offset is %v", lag, got)
			}
		})
	}
}

func TestTick(t *testing.T) {
	l := NewLeadership(time.Now)
	l.StartClock(time.Now().UnixMilli() + 1000) // a base ahead of the wall clock must not matter
	if tick, _ := l.tickDue(0); tick {
		t.Error("a tick although nothing is due")
	}
	now := l.nextTimestamp()
	if tick, sleep := l.tickDue(now + 5000); tick || sleep <= 0 || sleep > 5*time.Second {
		t.Errorf("tickDue for a time 5 s ahead: %v, %v, want no tick and a sleep of up to 5 s", tick, sleep)
	}
	if tick, _ := l.tickDue(now - 1); !tick {
		t.Error("no tick although something is due")
	}
	if tick, sleep := l.tickDue(now - 1); tick || sleep <= 0 {
		t.Error("a second tick at once for the same time")
	}
	if tick, _ := l.tickDue(now); !tick {
		t.Error("no tick for the next time that is due")
	}
}

func TestTransferWatch(t *testing.T) {
	var w transferWatch
	start := time.Now()
	for i, c := range []struct {
		after time.Duration
		want  bool
	}{{0, false}, {400, false}, {800, false}, {2800, false}, {3200, false}, {3600, false}} {
		if got := w.refused(start.Add(c.after*time.Millisecond), time.Second); got != c.want {
			t.Errorf("refusal %d: refused returned %v, want %v", i, got, c.want)
		}
	}
	for ms := time.Duration(3700); ; ms += 100 {
		if w.refused(start.Add(ms*time.Millisecond), time.Second) {
			if ms != 5900 {
				t.Errorf("the transfer was considered stuck after %d ms, want 5900 ms", ms)
			}
			break
		}
	}
}

func TestClockCatchesUpWithTheMachine(t *testing.T) {
	l := NewLeadership(time.Now)
	l.StartClock(time.Now().UnixMilli())
	ahead := l.nextTimestamp() + time.Hour.Milliseconds()
	l.catchUp(ahead)
	l.catchUp(1)
	if now, next := l.Now(), l.nextTimestamp(); now < ahead || next < ahead || next > ahead+time.Minute.Milliseconds() {
		t.Errorf("the clock shows %d and then %d, want about %d", now, next, ahead)
	}
}

// TestIdleClockDoesNotJump: the wall clocks are set after ten hours without an entry. The timestamps must lean from then on only.
func TestIdleClockDoesNotJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set time.Duration
		g := &laggingGroup{leadership: NewLeadership(func() time.Time { return time.Now().Add(set) })}
		g.leadership.StartClock(time.Now().UnixMilli())
		g.leadership.nextTimestamp()
		g.leadership.firstSent.Store(true)
		time.Sleep(10 * time.Hour)
		New(g, g, Options{NodeID: "n1", ElectionTimeout: time.Second}).next()
		set = time.Hour
		time.Sleep(10 * time.Second)
		if got := time.Until(time.UnixMilli(g.leadership.nextTimestamp())); got != time.Second {
			t.Errorf("the timestamp is %v ahead, want 1s", got)
		}
	})
}
