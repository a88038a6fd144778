package router

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/push"
)

// An alarm tells a blocking command with keys in several groups that a key in one of them has changed. It is relayed like the command, so
// that the member checks the user's permissions, but alarmTask runs in the command's place.

// setAlarm turns a call into an alarm. arg is a varint with the index since which changes count. It returns false if that is invalid.
func (c *Call) setAlarm(arg []byte) (ok bool) {
	r := wire.NewReader(arg)
	c.task = alarmTask(r.Uvarint())
	c.kind = taskKind
	c.traits = 0
	c.alarm = arg
	return r.Done()
}

func alarmCall(e *commands.Info, args [][]byte, group int, since uint64) Call {
	call := Call{Info: e, Args: args, slot: command.NoSlot, group: group}
	call.setAlarm(binary.AppendUvarint(nil, since))
	return call
}

// alarmLimit is how long an alarm waits. The next one may then be set at another member, in case this one is cut off from its group.
const alarmLimit = 3 * time.Second

// alarmTask returns the Task that waits for fsm.Machine.SetAlarm. It answers with an index that is not earlier than the change, or with 0 if
// nothing has changed.
func alarmTask(since uint64) Task {
	return func(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
		done := make(chan struct{})
		t := &fsm.Tail{Call: fsm.Call{Spec: call.Spec, Args: call.Args}, Wake: func() { close(done) }}
		rang := !g.Machine.SetAlarm(t, since)
		if !rang {
			if g.IsGone() { // the copy was dropped after the command started
				g.Machine.RefuseTails()
			}
			c.Wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, alarmLimit, done, nil)
			rang = g.Machine.Unfollow(t)
		}
		index, _ := g.Machine.Applied()
		switch {
		case t.Call.Refused:
			out.RefuseSlot()
		case rang:
			out.Int(int64(index))
		default:
			out.Int(0)
		}
	}
}

// awaitAlarm runs the result of alarmCall until ctx ends, and returns its answer. ok is false if it has failed.
func (r *Router) awaitAlarm(ctx context.Context, rights Rights, alarm Call) (changedAt uint64, ok bool) {
	conn := &alarmConn{ctx: ctx}
	c := r.NewClient(0, "", conn, output.New(2, nil), push.NewOutbox(nil))
	defer c.Close()
	conn.client = c
	c.Rights = rights
	defer context.AfterFunc(ctx, conn.endWait)()
	result := c.do(rules{whole: true, noRetry: true}, alarm)
	ok = len(result.Reply) > 0 && result.Reply[0] == ':'
	return uint64(output.IntegerIn(result.Reply)), ok
}

// An alarmConn is the Conn of a Client that has no connection, and waits only until a context ends.
type alarmConn struct {
	ctx    context.Context
	client *Client
	ended  atomic.Bool // endWait has ended a wait
}

// endWait ends the client's wait as a timeout would. Unlike a broken connection, that leaves the stream to a member reusable.
//
// It does so only once. A relayed alarm tells the member, and then waits again for the answer. Ending that wait too would make it spin.
func (e *alarmConn) endWait() {
	if b := e.client.Blocked.Load(); b != nil && e.ended.CompareAndSwap(false, true) {
		b.Finish(groups.EndTimeout)
	}
}

// SetWaiting implements Conn.
func (e *alarmConn) SetWaiting(waits bool) {
	if waits && e.ctx.Err() != nil {
		e.endWait()
	}
}

func (*alarmConn) HandOff()                                      {}
func (*alarmConn) Wake()                                         {}
func (*alarmConn) Flush()                                        {}
func (*alarmConn) HangUp()                                       {}
func (*alarmConn) Closed() bool                                  { return false }
func (*alarmConn) Arrivals() <-chan struct{}                     { return nil }
func (*alarmConn) HasLeft() bool                                 { return false }
func (*alarmConn) HasGivenUp(bool) bool                          { return false }
func (*alarmConn) Denied(*commands.Info, [][]byte, acl.Decision) {}
func (*alarmConn) Redirection(*commands.Info, [][]byte) string   { return "" }
