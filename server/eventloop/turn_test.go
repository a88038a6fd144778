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
	w := &Worker{loop: l}
	next := func() *Conn {
		l.mu.Lock()
		defer l.mu.Unlock()
		w.deactivate()
		return w.next()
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
