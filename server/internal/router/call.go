package router

import (
	"cmp"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// A Call is a command in a Request, with its result.
type Call struct {
	*commands.Info // nil for a reply added by AddReply, and for an internal item
	Args           [][]byte
	DB             int
	Queue          []Call // the commands of a transaction

	Reply    []byte       // in RESP. A Receiver finds the reply in the client's output instead
	Took     int64        // execution time in ns
	Failure  errs.Failure // set if the reply is a cluster error rather than the command's own error
	Refused  bool         // the group does not serve the slot, and the request must not go elsewhere. There is no reply
	Remember bool         // the keys that the command reads are tracked

	kind    kind
	state   state
	traits  traits
	signals signals // see Client.ownSignals
	slot    int     // decides the call's group; may be unknownSlot. With any other negative value, the group field is used as it is
	group   int
	size    int    // approximate size of the call's item
	batch   *batch // the call's batch in the current round; nil if the call has to wait for a later round
	item    []byte // set if the item is not simply built from Args
	token   *token // nil without RAFT ONCE
	task    Task   // set for taskKind
	part    *part  // set for one group's share of a transaction that spans groups
	alarm   []byte // see setAlarm

	arrival   logitem.Arrival // see NoteArrival
	ticket    logitem.Ticket  // of the latest attempt to relay the call, if it has one; see tickets.go
	gathering *gathering      // set once a call on all keys has been split
	lookups   scriptLookups   // see scriptlookups.go
	deadline  time.Time       // when the timeout of a blocking command ends; see timeout.go
}

// A Task runs a call in this node's copy of the call's group. It writes one reply to out, or calls out.RefuseSlot. If it changes call.Args
// before it refuses, the call is retried with the new arguments. If the client's node has no copy of the group, a member of the group runs
// the command's Task.
type Task func(c *Client, g *groups.Copy, call *Call, out *output.Buffer)

type kind uint8

const (
	readKind        kind = iota // runs through Machine.Read, or as an item between writes
	writeKind                   // runs as an item
	scriptKind                  // runs as a read or as an item; see scripts.go
	transactionKind             // runs as an item if it writes, and otherwise as a read
	taskKind                    // runs through its Task
)

type state uint8

const (
	waiting  state = iota // the call has not run
	sent                  // the call has been sent to its target
	lost                  // its member has failed, and another one must tell what has become of it
	retrying              // the call had no effect, and waits for the next round. Failure is set if that round needs a pause first
	answered              // the call has its result
)

type traits uint16

const (
	writes     traits = 1 << iota // it may change data
	logged                        // it goes through the log
	stays                         // it runs as a read, and is not proposed
	partial                       // see logitem.Header.Partial
	watches                       // WATCH
	overflowed                    // see Call.Overflowed
	ambiguous                     // its Failure was inferred from the error text, which a script may have returned after a write
	queues                        // it takes its turn among the transactions that span groups; see part.go
	crosses                       // its keys are in several groups; see across.go
	getsEvents                    // see SetMark
)

// unknownSlot is the slot of a call until it is computed, which only a sharded cluster requires.
const unknownSlot = min(command.NoSlot, command.SeveralSlots) - 1

func (c *Call) has(t traits) bool { return c.traits&t != 0 }

// is reports whether the call is a command that has the flag f.
func (c *Call) is(f command.Flags) bool { return c.Info != nil && c.Spec.Is(f) }

// Writes reports whether the call may change data.
func (c *Call) Writes() bool { return c.has(writes) }

// Waits reports whether the call may take a long time, for example because it waits for data. No later command should be authorized until
// the call has been answered.
func (c *Call) Waits() bool { return c.kind == taskKind || c.size > core.SmallItem }

// isBlocking reports whether the call may wait for data.
func (c *Call) isBlocking() bool { return c.kind == taskKind && c.is(command.Blocking) }

// Rejected reports whether the call has not run because the cluster is short of memory, disk space or replicas.
func (c *Call) Rejected() bool { return c.Failure.IsShortage() }

// NewCall returns the call for a data command that has passed its connection's checks. remember is set if the keys that the command reads
// are tracked.
func (c *Client) NewCall(e *commands.Info, db int, args [][]byte, remember bool) Call {
	call := c.plainCall(e, db, c.argsForIndex(e.IndexHooks, args), remember)
	if call.usesDocuments() {
		call.kind = taskKind
		call.traits = call.traits & writes
		call.task = onIndex
	}
	return call
}

// plainCall is like NewCall, but has no special case for search indexes: the call gets the reply of a single machine.
func (c *Client) plainCall(e *commands.Info, db int, args [][]byte, remember bool) Call {
	call := Call{Info: e, Args: args, DB: db, Remember: remember, slot: unknownSlot, size: logitem.Size(args)}
	switch e.RouteOf(c.node.Machine, args) {
	case commands.AsWrite:
		call.kind, call.traits = writeKind, writes|logged
	case commands.AsScript:
		call.kind = scriptKind
		if e.Writes() {
			call.traits = writes
		}
	case commands.AsBlockingWrite:
		call.kind = taskKind
		call.traits = writes
		call.task = blockingWrite
	case commands.AsBlockingRead:
		if WantsToWait(args) {
			call.kind, call.task = taskKind, blockingRead
		}
	}
	return call
}

// NewRelayedCall is like NewCall, but for a command that another node has relayed. queued is set inside a transaction. Outside one, a
// command on all keys is one group's share of a client's command. ok is false for a command that nodes never relay.
func (c *Client) NewRelayedCall(e *commands.Info, db int, args [][]byte, remember, queued bool) (call Call, ok bool) {
	switch task := c.router.tasks[e]; {
	case e.Route == commands.OnSession:
		return taskCall(e, db, command.NoSlot, args, task), task != nil
	case readsAllKeys(e.Spec):
		return taskCall(e, db, command.NoSlot, args, readWithOwnership), true
	}
	call = c.plainCall(e, db, args, remember)
	deletesDocuments := e.IndexHooks != nil && e.IndexHooks.DeletesKeys != nil
	if !queued && (e.Spec.Is(command.WholeDatabase) || deletesDocuments) {
		call.traits |= partial
	}
	return call, true
}

func taskCall(e *commands.Info, db, slot int, args [][]byte, task Task) Call {
	call := Call{Info: e, Args: args, DB: db, kind: taskKind, slot: slot, task: task}
	if e.Writes() {
		call.traits = writes
	}
	return call
}

// itemCall returns the call for an encoded item. If e is not nil, the item stands for that command, and replica-writes applies.
func itemCall(e *commands.Info, args [][]byte, item []byte) Call {
	return Call{Info: e, Args: args, kind: writeKind, traits: writes | logged, slot: command.NoSlot, size: len(item), item: item}
}

// answer sets the command's own reply. Such a reply never counts as a failure, whatever its text.
func (c *Call) answer(reply []byte) { c.Reply, c.Failure, c.state = reply, "", answered }

// answerOrFail sets a reply that may report a cluster failure. The reply must not come from a script.
func (c *Call) answerOrFail(reply []byte) {
	c.answer(reply)
	if len(reply) == 0 || reply[0] != '-' {
		return
	}
	if failure := errs.ParseFailure(output.ErrorText(reply)); failure != "" {
		c.fail(failure)
	}
}

// takeReply sets the reply that a machine or a Task wrote for the call. For a script, an error counts as the script's own reply, so the
// caller must use fail if the cluster could not run the script.
func (c *Call) takeReply(reply []byte) {
	if c.kind == scriptKind {
		c.answer(reply)
	} else {
		c.answerOrFail(reply)
	}
}

// fail answers the call with a cluster error.
func (c *Call) fail(failure errs.Failure) {
	c.Failure, c.state = failure, answered
	problem := string(failure)
	if c.kind == transactionKind && c.part == nil && c.Rejected() {
		problem = errs.ExecRefused(problem)
	}
	c.Reply = resp.AppendError(nil, problem)
}

// failOverLimit answers a call whose reply was lost because of the output limit.
func (c *Call) failOverLimit() {
	c.traits |= overflowed
	c.fail(errs.Uncertain)
}

// Overflowed reports whether the call has failed because of the client's output limit, and not because of an outage.
func (c *Call) Overflowed() bool { return c.has(overflowed) }

// refuse leaves the call for the next round. failure is the error that the call gets if it is still being refused after request-timeout. If
// failure is empty, the next round starts without a pause.
func (c *Call) refuse(failure errs.Failure) { c.Failure, c.state = failure, retrying }

// endAsRefused ends a call that has had no effect, and will not be retried in this request.
func (c *Call) endAsRefused() {
	c.state = answered
	c.Refused = true
	c.Failure = cmp.Or(c.Failure, errs.SlotMoving)
}

// writeTo passes the result of the call on to the buffer of a Task. Reply must not be used afterwards.
func (c *Call) writeTo(out *output.Buffer) {
	if c.Refused {
		out.RefuseSlot()
		return
	}
	out.MoveRaw(c.Reply)
}

// failWrites answers the writes among calls with failure. They must not have been applied. The reads are retried on their own.
func failWrites(calls []*Call, failure errs.Failure) {
	for _, c := range calls {
		if c.has(writes) {
			c.fail(failure)
		} else {
			c.refuseRead(failure)
		}
	}
}

// refuseRead leaves a read for the next round, after the proposal that it was part of has failed.
func (c *Call) refuseRead(failure errs.Failure) {
	if !c.has(queues) {
		failure = "" // it need not wait for anything
	}
	c.traits = c.traits&^queues | stays
	c.refuse(failure)
}

func failAll(calls []*Call, failure errs.Failure) {
	for _, c := range calls {
		c.fail(failure)
	}
}

func refuseAll(calls []*Call, failure errs.Failure) {
	for _, c := range calls {
		c.refuse(failure)
	}
}

// takeTimes takes the call's execution time from the front of times, and returns the rest. If queued is set, the times of a transaction's
// commands come first.
func (c *Call) takeTimes(times []int64, queued bool) []int64 {
	c.Took = 0
	for i := 0; queued && i < len(c.Queue); i++ {
		times = c.Queue[i].takeTimes(times, true)
		c.Took += c.Queue[i].Took
	}
	if len(times) == 0 {
		return nil
	}
	c.Took += times[0]
	return times[1:]
}

// reset puts a call back into the waiting state for a later round, unless it already has its result. A part that was refused ends
// instead. The other groups may have aborted its transaction by now, so it would run without them.
func (c *Call) reset() {
	switch {
	case c.state == answered:
	case c.state == retrying && c.isLoggedPart():
		c.endAsRefused()
	default:
		c.state = waiting
		c.Failure = ""
		c.batch = nil
	}
}
