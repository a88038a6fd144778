package session

import "runtime"

// A Probe gives the tests of package server access to session state that no command shows. Any goroutine may use it.
type Probe struct{ s *session }

// Probes returns a Probe for each session, the oldest first.
func (h *Host) Probes() (probes []Probe) {
	for _, s := range h.sessions.list() {
		probes = append(probes, Probe{s})
	}
	return probes
}

// Busy reports whether the session is not blocked, and has something to execute or to send.
func (p Probe) Busy() bool {
	f := p.s.figures()
	if p.s.client.Blocked.Load() != nil {
		return false
	}
	return p.s.turnLock.busy() || f.queued > 0 || f.waiting > 0
}

// HasBegunRequest reports whether the session has begun a request to the cluster.
func (p Probe) HasBegunRequest() bool {
	until, _ := p.s.client.Deadline.Deadline()
	return !until.IsZero()
}

// ReplyPeak returns the rbp field of CLIENT LIST, even after the session has ended.
func (p Probe) ReplyPeak() int64 { return p.s.status.replyPeak.Load() }

// OnFree calls f after the garbage collector has freed the session.
func (p Probe) OnFree(f func()) { runtime.AddCleanup(p.s, func(f func()) { f() }, f) }
