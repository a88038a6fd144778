package join

import (
	"context"
	"strings"
	"time"
	"unicode"
)

const (
	// joinPatience is how long a node may wait for its cluster before it logs a warning. Nodes may be started in any order.
	joinPatience = 30 * time.Second
	// warnEvery is the time between two warnings about the same wait.
	warnEvery = time.Minute
	// maxReasons is how many distinct reasons for failure get a log line of their own during one wait.
	maxReasons = 16
)

// waitLog decides which failures of a repeated request are logged: the first failure with each reason, and one more failure every
// warnEvery.
type waitLog struct {
	reasons     map[string]bool
	nextWarning time.Time
}

// newWaitLog returns a waitLog for a wait that begins now. The first warning is due after warnAfter.
func newWaitLog(now time.Time, warnAfter time.Duration) *waitLog {
	return &waitLog{reasons: map[string]bool{}, nextWarning: now.Add(warnAfter)}
}

// note records a failure. shouldLog reports whether to log it, and shouldWarn whether to log it as a warning.
func (w *waitLog) note(now time.Time, err error) (shouldLog, shouldWarn bool) {
	reason := strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "") // drop the digits, because ports and durations vary
	if !w.reasons[reason] && len(w.reasons) < maxReasons {
		w.reasons[reason], shouldLog = true, true
	}
	shouldWarn = !now.Before(w.nextWarning)
	if shouldWarn {
		w.nextWarning = now.Add(warnEvery)
	}
	return shouldLog || shouldWarn, shouldWarn
}

// logJoinFailure logs that an attempt to join has failed, unless w suppresses the line.
func (c *Client) logJoinFailure(ctx context.Context, w *waitLog, err error) {
	shouldLog, shouldWarn := w.note(time.Now(), err)
	switch {
	case !shouldLog || ctx.Err() != nil:
	case c.Group != 0 && shouldWarn:
		c.Log.Warn("this node could not join a data group yet, trying again: check that a majority of the group's voters runs", "error", err)
	case c.Group != 0:
		c.Log.Debug("this node waits for the data group that it is to join", "reason", err)
	case shouldWarn:
		c.Log.Warn("this node could not join the cluster yet, trying again: check that the node given with --join "+
			"is running, can be reached from here, and knows a leader. If a majority of the voters is lost for good, "+
			"stop this node and see docs/recovery.md", "error", err)
	default:
		c.Log.Info("this node waits for the cluster that it is to join, and keeps trying again", "reason", err)
	}
}

// showWait calls OnWait, if there is one.
func (c *Client) showWait(what string, cause error) {
	if c.OnWait != nil {
		c.OnWait(what, cause)
	}
}
