package session

import (
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/router"
)

// An inputWatcher notes arrivals while the session's goroutine waits for the cluster. A suspended session does that in its turns instead.
// If the wait lasts longer than router.SlowCommit, a second goroutine reads the connection. It implements router.InputWatcher.
type inputWatcher struct {
	session *session
	timer   *time.Timer   // starts the goroutine; nil until the first wait
	stop    chan struct{} // a send stops the goroutine, and blocks until it has stopped reading
}

// Watch implements router.InputWatcher.
func (w *inputWatcher) Watch() {
	w.session.arrivals.startWaiting()
	if w.timer != nil {
		w.timer.Reset(router.SlowCommit)
		return
	}
	w.stop = make(chan struct{})
	w.timer = time.AfterFunc(router.SlowCommit, w.read)
}

// Unwatch implements router.InputWatcher.
func (w *inputWatcher) Unwatch() {
	stopped := w.timer.Stop()
	if !stopped {
		w.stop <- struct{}{}
		w.session.events.Wake() // the event loop may get no event for input that the goroutine has already read
	}
	w.session.arrivals.stopWaiting()
}

// read reads the client's input until it is stopped.
func (w *inputWatcher) read() {
	s := w.session
	readBacklog := panics.Guard(s.node.Fatal, func() { // even after a panic, the loop below must receive from stop, or the session hangs
		s.conn.RESP.ReadBacklog()
		s.noteArrival()
	})
	for events := s.events.Arrivals(); ; {
		select {
		case <-events:
			readBacklog()
		case <-w.stop:
			return
		}
	}
}

// noteArrival records that the input in the query buffer has arrived. It returns how long the oldest command there has waited.
func (s *session) noteArrival() time.Duration {
	_, end := s.conn.RESP.Offsets()
	return s.arrivals.note(end)
}
