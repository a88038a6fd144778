package router

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// This file makes all attempts at a blocking command share its timeout. Client libraries hang up on a command that is late, and an element
// that it pops at that moment is lost.

// startTimeout must be called before each attempt at a blocking command. It reports whether an earlier attempt has set the deadline.
func (c *Call) startTimeout() (isRunning bool) {
	if !c.deadline.IsZero() {
		return true
	}
	if timeout := c.timeout(); timeout > 0 {
		c.deadline = time.Now().Add(timeout)
	}
	return false
}

// timeLeft returns how much longer a blocking command may wait. That is negative if it is overdue.
func (c *Call) timeLeft() time.Duration {
	if c.deadline.IsZero() {
		return math.MaxInt64
	}
	return time.Until(c.deadline)
}

// attemptArgs returns the arguments for an attempt in which a member or the log keeps the time. A blocking command that is retried gets
// the rest of its timeout. It gets 1 ms if it is overdue, because it may not have looked at its keys yet.
func (c *Call) attemptArgs() [][]byte {
	if !c.isBlocking() || !c.startTimeout() {
		return c.Args
	}
	ms := int64(max(0, c.timeLeft())/time.Millisecond) + 1
	args := slices.Clone(c.Args)
	if readsStreams(c) {
		args[c.timeoutIndex()] = strconv.AppendInt(nil, ms, 10)
	} else {
		args[c.timeoutIndex()] = strconv.AppendFloat(nil, float64(ms)/1000, 'f', 3, 64)
	}
	return args
}

// timeoutIndex returns the index of the argument with a blocking command's timeout. It returns 0 for XREAD or XREADGROUP without BLOCK.
func (c *Call) timeoutIndex() int {
	switch {
	case readsStreams(c):
		return streamOption(c.Args, "BLOCK")
	case c.Spec.Keys[0].Find.Kind == command.FindKeyNum:
		return 1
	}
	return len(c.Args) - 1
}

// timeout returns the timeout of a blocking command. It is 0 if the command waits forever or not at all, or if the argument is invalid.
func (c *Call) timeout() time.Duration {
	var ms float64
	if arg := c.Args[c.timeoutIndex()]; readsStreams(c) {
		n, _ := number.ParseInt(arg)
		ms = float64(n)
	} else if seconds, ok := number.ParseFloat(arg); ok {
		ms = math.Ceil(seconds * 1000)
	}
	if ms <= 0 || ms >= float64(math.MaxInt64/time.Millisecond) {
		return 0
	}
	return time.Duration(ms) * time.Millisecond
}

func readsStreams(call *Call) bool { return call.Spec.Spread.Join == command.JoinStreams }

// streamOption returns the index of the value of an option of XREAD or XREADGROUP, or 0.
func streamOption(args [][]byte, name string) (index int) {
	for i := 1; i+1 < len(args) && !command.IsWord(args[i], "STREAMS"); i++ {
		switch {
		case command.IsWord(args[i], name):
			index = i + 1
		case command.IsWord(args[i], "GROUP"):
			i += 2 // the group and the consumer may have any name
		}
	}
	return index
}
