package eventloop

import (
	"fmt"
	"slices"
	"testing"
)

// TestDefer: all connections of a round have their turns before the first deferred one continues, and the order stays. The test takes the
// place of the only worker.
func TestDefer(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	l := NewPortable()
	defer l.Close()
	l.poller, l.waking = p, 1
	a, b := l.Add(nil), l.Add(nil)
	a.Rearm(true)
	b.Rearm(true)
	l.beginRound()
	l.watching = true // so that watch does not take the share away
	w := &Worker{loop: l}
	next := func() *Conn {
		c := w.nextTurn()
		if c == nil {
			l.mu.Lock()
			w.deactivate()
			w.takeShare()
			l.mu.Unlock()
			c = w.nextTurn()
		}
		c.worker = w
		return c
	}
	if first, second := next().Defer(), next().Defer(); first != l.PollsSockets() || second != first {
		t.Fatalf("Defer returned %v and %v", first, second)
	} else if !first {
		return
	}
	a.Wake() // it must not get lost
	if !slices.Equal([]*Conn{next(), next()}, []*Conn{a, b}) {
		t.Error("the deferred turns have changed places")
	}
	a.Rearm(false)
	if next() != a || a.Defer() {
		t.Error("want another turn, which is not deferred because it is alone")
	}
}

// TestHandOffReturnsTheShare: the connections that a worker has taken, but not served yet, go to the next worker. They keep their order, and
// the deferred turns stay behind them. The test takes the place of both workers.
func TestHandOffReturnsTheShare(t *testing.T) {
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	l := NewPortable()
	defer l.Close()
	l.poller, l.waking, l.processors = p, 1, 1
	if !l.PollsSockets() {
		return // a share is then a single connection
	}
	var conns []*Conn
	for range 4 {
		c := l.Add(nil)
		c.Rearm(true)
		conns = append(conns, c)
	}
	l.beginRound()
	withShare := func() *Worker {
		w := &Worker{loop: l}
		l.mu.Lock()
		defer l.mu.Unlock()
		w.takeShare()
		return w
	}
	l.watching = true // so that watch does not take the share away
	first := withShare()
	if !first.postpone(first.nextTurn()) || first.nextTurn() != conns[1] {
		t.Fatal("the worker has not got all connections")
	}
	first.HandOff()
	if first.nextTurn() != nil {
		t.Error("the worker has kept a connection")
	}
	second := withShare()
	got := []*Conn{second.nextTurn(), second.nextTurn(), second.nextTurn(), second.nextTurn()}
	if want := []*Conn{conns[2], conns[3], conns[0], nil}; !slices.Equal(got, want) {
		t.Errorf("the next worker serves %v, want %v", got, want)
	}
}

// TestStalledWorkersLoseTheirShares: if the operating system stops workers, another worker serves the connections in their shares, even
// while it has work of its own. Until then, they keep their shares. The test takes the place of two stopped workers.
func TestStalledWorkersLoseTheirShares(t *testing.T) {
	const share = minReadyForParallel
	p, err := newPoller()
	if err != nil {
		t.Fatal(err)
	}
	q := &testLoop{Loop: NewPortable(), t: t}
	defer q.Close()
	q.poller, q.waking, q.processors = p, 1, 3
	if !q.PollsSockets() {
		return // a share is then a single connection
	}
	for range 2 * share {
		q.Add(func(*Worker) { q.note("served") }).Rearm(true)
	}
	for range share {
		var busy *Conn
		busy = q.Add(func(*Worker) { busy.Rearm(true) })
		busy.Rearm(true)
	}
	q.Loop.mu.Lock()
	q.watching = true // so that watch does not take the shares away
	q.beginRound()
	first, second := &Worker{loop: q.Loop}, &Worker{loop: q.Loop}
	first.takeShare()
	second.takeShare()
	second.postpone(second.nextTurn())
	q.reclaimLateShares()
	if first.ready.length != share {
		t.Error("a worker has lost its share before it was late")
	}
	q.waking = 0
	q.wakeWorkerIfNeeded()
	q.Loop.mu.Unlock()
	q.expect(slices.Repeat([]string{"served"}, 2*share)...)
}

// TestSuspend: a suspended connection gets a turn for each event and each Resume, but none just because its client has left.
func TestSuspend(t *testing.T) {
	q := newTestLoop(t)
	var c *Conn
	c = q.Add(func(w *Worker) {
		c.Suspend()
		q.note(fmt.Sprint("input ", w.HasInput()))
	})
	c.Suspend()
	c.arrived(true)
	q.expect("input true")
	c.Resume()
	q.expect("input true", "input false")
}
