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
	// maxReasons is how many different reasons of one wait get a line of their own.
	maxReasons = 16
)

// waitLog decides which failures of a repeated request are logged: the first one with each reason, and one after each warnEvery.
type waitLog struct {
	reasons     map[string]bool
	nextWarning time.Time
}

// newWaitLog returns a waitLog for a wait that begins now. The first warning is due after patience.
func newWaitLog(now time.Time, patience time.Duration) *waitLog {
	return &waitLog{reasons: map[string]bool{}, nextWarning: now.Add(patience)}
}

// note records a failure. due says that it has to be logged, and warning says that it is time for a warning.
func (w *waitLog) note(now time.Time, err error) (due, warning bool) {
	reason := strings.Join(strings.FieldsFunc(err.Error(), unicode.IsDigit), "") // ports and durations change
	if !w.reasons[reason] && len(w.reasons) < maxReasons {
		w.reasons[reason], due = true, true
	}
	warning = !now.Before(w.nextWarning)
	if warning {
		w.nextWarning = now.Add(warnEvery)
	}
	return due || warning, warning
}

// logJoinFailure logs that an attempt to join has failed, if that is due.
func (c *Client) logJoinFailure(ctx context.Context, w *waitLog, err error) {
	due, warning := w.note(time.Now(), err)
	switch {
	case !due || ctx.Err() != nil:
	case c.Group != 0 && warning:
		c.Log.Warn("this node could not join a data group yet, trying again: check that a majority of the group's voters runs", "error", err)
	case c.Group != 0:
		c.Log.Debug("this node waits for the data group that it is to join", "reason", err)
	case warning:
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
