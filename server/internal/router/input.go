package router

import "time"

// An InputWatcher notes when a client's next commands arrive, while a goroutine waits for the client's earlier writes.
type InputWatcher interface {
	// Watch is called before such a wait. The router does not use the Conn until it has called Unwatch, except for HandOff.
	Watch()
	// Unwatch is called after the wait.
	Unwatch()
}

// SlowCommit is how long a client's writes must be in flight before it is worth a goroutine to watch its input.
const SlowCommit = 5 * time.Millisecond

// noInput is the InputWatcher for a wait during which the input does not matter.
type noInput struct{}

func (noInput) Watch()   {}
func (noInput) Unwatch() {}

// inputWatcher returns the watcher for a wait, which does nothing unless wanted is set.
func (c *Client) inputWatcher(wanted bool) InputWatcher {
	if !wanted || c.Input == nil {
		return noInput{}
	}
	return c.Input
}

// mayWaitLong reports whether the round may have to wait for a proposal. A forwarded proposal is also ready when it must be sent again.
func (r *Request) mayWaitLong() bool {
	for _, b := range r.batches {
		switch t := &b.local; {
		case t.sent == nil:
		case !t.proposal.IsReady():
			return true
		case t.proposal.WasForwarded() && time.Since(r.client.Deadline.Began()) > SlowCommit:
			return true
		}
	}
	return false
}
