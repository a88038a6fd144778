package router

import (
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
	*commands.Info // nil for a reply of AddReply, and for an internal item
	Args           [][]byte
	DB             int
	Queue          []Call // the commands of a transaction

	Reply    []byte       // in RESP. A Receiver finds the reply in the client's output instead
	Took     int64        // execution time in ns
	Failure  errs.Failure // set if the reply is an error of the cluster, and not of the command
	Refused  bool         // the group does not serve the slot, and the request must not go elsewhere. There is no reply
	Remember bool         // the keys that the command reads are tracked

	kind   kind
	state  state
	traits traits
	slot   int // by which the call is routed, or unknownSlot. For other negative values it runs in group
	group  int
	size   int    // of its item, about
	batch  *batch // of the present round; nil if the call has to wait for a later one
	item   []byte // if it is not made from Args as they are
	token  *token // nil without RAFT ONCE
	task   Task   // of a taskKind

	gathering *gathering // of a call on all keys, once it has been split
}

// A Task runs a call in this node's copy of its group. It writes one reply to out, or calls out.RefuseSlot. If it sets call.Args before it
// refuses, the call is repeated with these. If the client's node has no copy, a member runs the Task of the command.
type Task func(c *Client, g *groups.Copy, call *Call, out *output.Buffer)

type kind uint8

const (
	readKind        kind = iota // by Machine.Read, or as an item between writes
	writeKind                   // as an item
	scriptKind                  // as a read or as an item; see scripts.go
	transactionKind             // as an item if it writes, and otherwise as a read
	taskKind                    // by its Task
)

type state uint8

const (
	waiting  state = iota // it has not run
	sent                  // it is at its target
	retrying              // it has had no effect, and waits for the next round. Failure is set if that needs a pause
	answered              // it has its result
)

type traits uint8

const (
	writes     traits = 1 << iota // it may change data
	logged                        // it goes through the log
	stays                         // it has been decided to run it as a read
	partial                       // see logitem.Header.Partial
	watches                       // WATCH
	overflowed                    // see Call.Overflowed
	ambiguous                     // its Failure is known only by the text, which its script may have returned after a write
)

// unknownSlot is the slot of a call until a spread cluster needs it.
const unknownSlot = min(command.NoSlot, command.SeveralSlots) - 1

func (c *Call) has(t traits) bool { return c.traits&t != 0 }

// is reports whether the call is a command with a flag.
func (c *Call) is(f command.Flags) bool { return c.Info != nil && c.Spec.Is(f) }

// Writes reports whether the call may change data.
func (c *Call) Writes() bool { return c.has(writes) }

// Waits reports whether the call may take long, for example because it waits for data. No command should be authorized behind it before it
// is answered.
func (c *Call) Waits() bool { return c.kind == taskKind || c.size > core.SmallItem }

// Rejected reports whether the call has not run because the cluster is short of memory, disk space or replicas.
func (c *Call) Rejected() bool { return c.Failure.IsShortage() }

// NewCall returns the call for a command on data that has passed the checks of its connection.
func (c *Client) NewCall(e *commands.Info, db int, args [][]byte, remember bool) Call {
	call := c.plainCall(e, db, args, remember)
	if call.usesDocuments() {
		call.kind = taskKind
		call.traits = call.traits & writes
		call.task = onIndex
	}
	return call
}

// plainCall is NewCall for a call that gets the reply of one machine, even if it is about a search index.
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

// NewRelayedCall is NewCall for a command that another node has relayed. A command on all keys covers only one group. ok is false if
// no node relays such a command.
func (c *Client) NewRelayedCall(e *commands.Info, db int, args [][]byte, remember bool) (call Call, ok bool) {
	switch task := c.router.tasks[e]; {
	case e.Route == commands.OnSession:
		return taskCall(e, db, command.NoSlot, args, task), task != nil
	case readsAllKeys(e.Spec):
		return taskCall(e, db, command.NoSlot, args, readWithOwnership), true
	}
	call = c.plainCall(e, db, args, remember)
	if e.Spec.Is(command.WholeDatabase) || e.IndexHooks != nil && e.IndexHooks.DeletesKeys != nil {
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

// itemCall returns the call for an encoded item. If it stands for the command e, replica-writes applies to it.
func itemCall(e *commands.Info, args [][]byte, item []byte) Call {
	return Call{Info: e, Args: args, kind: writeKind, traits: writes | logged, slot: command.NoSlot, size: len(item), item: item}
}

// answer gives the call the reply of its command. That is never a failure, whatever its text is.
func (c *Call) answer(reply []byte) { c.Reply, c.Failure, c.state = reply, "", answered }

// answerOrFail gives the call a reply that may report a failure. It must not come from a script.
func (c *Call) answerOrFail(reply []byte) {
	c.answer(reply)
	if len(reply) == 0 || reply[0] != '-' {
		return
	}
	if failure := errs.ParseFailure(output.ErrorText(reply)); failure != "" {
		c.fail(failure)
	}
}

// takeReply gives the call what a machine or a Task has written for it. An error counts as a script's own reply, so the caller
// must use fail if the cluster could not run a script.
func (c *Call) takeReply(reply []byte) {
	if c.kind == scriptKind {
		c.answer(reply)
	} else {
		c.answerOrFail(reply)
	}
}

// fail answers the call with an error of the cluster.
func (c *Call) fail(failure errs.Failure) {
	c.Failure, c.state = failure, answered
	text := string(failure)
	if c.kind == transactionKind && c.Rejected() {
		text = errs.ExecRefused(text)
	}
	c.Reply = resp.AppendError(nil, text)
}

// failOverLimit answers a call whose reply was lost because of the output limit.
func (c *Call) failOverLimit() {
	c.traits |= overflowed
	c.fail(errs.Uncertain)
}

// Overflowed reports whether the call has failed because of the client's output limit, and not because of an outage.
func (c *Call) Overflowed() bool { return c.has(overflowed) }

// refuse leaves the call for the next round. failure is the error that it gets if it is refused for request-timeout. If it is empty,
// the next round needs no pause.
func (c *Call) refuse(failure errs.Failure) { c.Failure, c.state = failure, retrying }

// writeTo passes the result of the call on to the buffer of a Task. Reply must not be used afterwards.
func (c *Call) writeTo(out *output.Buffer) {
	if c.Refused {
		out.RefuseSlot()
		return
	}
	out.MoveRaw(c.Reply)
}

// failWrites answers the writes among calls with an error, because they were not applied. The reads run by themselves.
func failWrites(calls []*Call, failure errs.Failure) {
	for _, c := range calls {
		if c.has(writes) {
			c.fail(failure)
		} else {
			c.traits |= stays
			c.refuse("")
		}
	}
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

// takeTimes sets the execution time of the call from the beginning of times, and returns the rest. With queued, the times of the commands
// of a transaction come first.
func (c *Call) takeTimes(times []int64, queued bool) []int64 {
	c.Took = 0
	for i := 0; queued && i < len(c.Queue); i++ {
		times = c.Queue[i].takeTimes(times, false)
		c.Took += c.Queue[i].Took
	}
	if len(times) == 0 {
		return nil
	}
	c.Took += times[0]
	return times[1:]
}

// reset makes a call wait for a place in a round, unless it has its result.
func (c *Call) reset() {
	if c.state != answered {
		c.state = waiting
		c.Failure = ""
		c.batch = nil
	}
}
