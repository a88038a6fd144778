package controller

import (
	"context"
	"log/slog"
	"time"
)

// A signal wakes one goroutine. Signals that it has not received yet are merged into one.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// The pauses between two rounds.
const (
	shortestPause = 8 * time.Millisecond
	longestPause  = time.Second
)

// A pace sets the pauses between the rounds of one goroutine. Some changes, such as a member becoming a voter, do not wake the
// goroutine. But most of them come soon after an event that does. So the pause is short after an event, and doubles with each round.
type pace struct{ pause time.Duration }

// slowest reports whether the last event was a long time ago.
func (p *pace) slowest() bool { return p.pause == longestPause }

// wait returns after an event on one of the channels, or when ctx ends. If timed is true, it also returns when the pause is over.
func (p *pace) wait(ctx context.Context, wake, elected <-chan struct{}, timed bool) {
	var pauseOver <-chan time.Time
	if timed {
		p.pause = min(max(2*p.pause, shortestPause), longestPause)
		now := time.Now()
		pauseOver = time.After(now.Truncate(p.pause).Add(p.pause).Sub(now)) // aligned, so that the process's periodic tasks wake together
	}
	select {
	case <-wake:
		p.pause = 0
	case <-elected:
		p.pause = 0
	case <-pauseOver:
	case <-ctx.Done():
	}
}

// warnAfter is how long a step must fail before the operator is warned.
const warnAfter = 15 * time.Second

// A problem is the state of a step that is repeated until it succeeds.
type problem struct {
	since  time.Time // time of the first of the consecutive failures; zero after a success
	warned bool
}

// note records the result of the step. It logs message as a warning once the step has failed for warnAfter.
func (p *problem) note(log *slog.Logger, message string, err error) {
	switch {
	case err == nil:
		*p = problem{}
	case p.since.IsZero():
		p.since = time.Now()
		log.Debug(message, "error", err)
	case !p.warned && time.Since(p.since) >= warnAfter:
		p.warned = true
		log.Warn(message+"; this node keeps trying", "error", err)
	}
}
