package router

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// estimateMargin is added to this node's estimate of the time in the log, which lags by the latency of the network. So the estimate has no
// effect unless a command is held up.
const estimateMargin = 20 * time.Millisecond

// NoteArrival records when this node received a client's call. waited is how long the call has waited for earlier requests, in ms.
func (c *Client) NoteArrival(call *Call, waited uint32) {
	datesSamples := call.datesSamples()
	if (waited == 0 && !datesSamples) || !c.node.Machine.HasLevel(fsm.LevelDefaults) {
		return
	}
	call.arrival.Waited = waited
	if !datesSamples {
		return
	}
	if now, known := c.node.LogTime(); known {
		call.arrival.Estimate = now.Add(estimateMargin).UnixMilli() - int64(waited)
	}
}

// datesSamples reports whether the call may run a command that has the flag command.DatesSamples.
func (c *Call) datesSamples() bool {
	mayDate := func(q *Call) bool {
		return q.is(command.DatesSamples) || (q.is(command.MayReplicate) && q.Spec.Script != 0)
	}
	if c.kind == transactionKind {
		return c.anyCommand(mayDate)
	}
	return mayDate(c)
}

// arrivalOf returns the arrival for the item of a call. A data group reaches the feature level for it later than group 0.
func (t *copyTarget) arrivalOf(call *Call) logitem.Arrival {
	if call.arrival.IsSet() && t.copy.Machine.HasLevel(fsm.LevelDefaults) {
		return call.arrival
	}
	return logitem.Arrival{}
}
