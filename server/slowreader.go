package server

import (
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
)

// slowReader is the state of a session whose client does not read its replies as fast as they are made.
//
// Many client libraries send a whole pipeline before they read. If the session only waited for such a client, both would wait for ever
// once the buffers of the sockets are full. So a goroutine reads the client's commands into the query buffer meanwhile.
type slowReader struct {
	mu      sync.Mutex
	writing bool          // the session is in writeReplies, and does not use the query buffer
	stop    chan struct{} // ends the goroutine, and waits until it no longer reads; nil if there is none
}

// writeReplies sends the replies, and waits until the socket has accepted all of them.
func (s *session) writeReplies() error {
	s.slow.setWriting(true)
	err := s.outbox.WriteReplies(s.out.Buf, s.beforeWriteWait)
	if stop := s.slow.setWriting(false); stop != nil {
		stop <- struct{}{}
		s.events.Wake() // there may be no event for what the goroutine has read
	}
	return err
}

// setWriting sets writing. If a goroutine reads, it returns the channel with which the caller has to stop it.
func (r *slowReader) setWriting(writing bool) (stop chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	stop, r.stop, r.writing = r.stop, nil, writing
	return stop
}

// isReadingAhead reports whether the session waits for the client to read.
func (r *slowReader) isReadingAhead() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stop != nil
}

// beforeWriteWait is called, on any goroutine, before a write to the client has to wait.
func (s *session) beforeWriteWait() {
	s.slow.mu.Lock()
	defer s.slow.mu.Unlock()
	if s.slow.writing && s.slow.stop == nil {
		s.worker.Load().HandOff()
		stop := make(chan struct{})
		s.slow.stop = stop
		s.srv.node.Go(func() { s.readAheadUntil(stop) })
	}
}

// readAheadUntil reads what the client sends until stop gets a value.
func (s *session) readAheadUntil(stop <-chan struct{}) {
	read := panics.Guard(s.srv.node.Fatal, func() { s.conn.ReadAhead() }) // even after a panic, the session waits to send to stop
	arrivals := s.events.Arrivals()
	for {
		select {
		case <-arrivals:
			read() // a client that has only closed its side of the connection still gets its replies
		case <-stop:
			return
		}
	}
}
