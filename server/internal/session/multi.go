package session

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A transaction holds the commands that a session has queued since MULTI, until EXEC runs them. Only the session uses it. The zero value
// means that no transaction is open.
type transaction struct {
	open   bool
	broken bool // a command was refused, so EXEC discards the transaction
	db     int  // database of the next command, after each SELECT in the queue
	queue  []queued
	size   int    // approximate size of all arguments, in bytes
	room   []byte // an empty slice whose capacity is used for the next arguments

	taken, granted int // bytes that the queue takes, and that the node has granted; see takeQueueMemory

	reportsUse bool // a command in the queue has commands.Info.ReportsUse

	reserved []plannedSubscription // what EXEC reserves, in this order; see reservation
	protocol int                   // the version of RESP in which the commands on data reply; see planProtocol
}

// longQueue is the queue length above which the session hands off (turnLock.handOff) before it works on the whole queue, so as not to hold
// up other connections.
const longQueue = 10_000

// queued is a command in a transaction.
type queued struct {
	*commands.Info
	db   int
	args [][]byte

	verdict acl.Decision // the ACL decision at EXEC
	refused string       // the error reply if the user may no longer run the command

	willFail bool    // see foreseeChange
	observed Handler // replaces the command's handler, if not nil; see Hooks.Observes

	asksUse bool // the reply is corrected by what the other nodes have said; see keyUses
}

// beginMulti begins a transaction.
func (s *session) beginMulti() {
	s.multi = transaction{open: true, db: s.db}
	s.status.queued.Store(0)
}

// endMulti ends the transaction and returns it. The watched keys stay watched.
func (s *session) endMulti() transaction {
	t := s.multi
	s.multi = transaction{}
	s.status.queued.Store(-1)
	s.status.multiBytes.Store(0)
	return t
}

// enqueue adds a command to the transaction, or refuses it if the transaction would become too long, or if it is a write and this node does
// not accept writes.
func (s *session) enqueue(e *commands.Info, args [][]byte) {
	t := &s.multi
	size := logitem.Size(args)
	problem := s.queueSizeError(t.size + size)
	switch {
	case problem != "":
	case e.Writes() && t.broken: // do not wait for a leader: an earlier command may already have waited in vain
		problem = s.client.WriteRefusal(s.host.groups.Root, e, args)
	case e.Writes():
		problem = s.client.RefusesWrite(e, args)
	}
	if problem == "" && !t.broken {
		problem = s.takeQueueMemory(size, len(args))
	}
	if problem != "" {
		s.flushPending()
		s.refuse(e, problem)
		return
	}
	if !t.broken {
		if size > core.SmallItem || (len(t.queue) == cap(t.queue) && len(t.queue) > longQueue) {
			s.turnLock.handOff() // copying takes a long time
		}
		t.size += size
		t.reportsUse = t.reportsUse || e.ReportsUse
		t.queue = append(t.queue, queued{Info: e, db: t.db, args: t.cloneArgs(args)})
		s.status.queued.Store(int32(len(t.queue)))
		s.status.multiBytes.Add(argBytes(args) + int64(len(args))*8) // plus 8 bytes per argument
		s.status.command.Store(e)
		if s.host.rules[e.Index].hooks.selects != nil {
			if n, ok := s.host.rules[e.Index].hooks.selects(s, args); ok {
				t.db = n
			}
		}
	}
	if s.replyMode.answers() {
		s.addReply(output.Queued())
	}
}

// takeQueueMemory asks for the memory of one more command in the queue, whose arguments have size bytes. It returns an error text if the
// node lacks it.
func (s *session) takeQueueMemory(size, args int) (problem string) {
	const perCommand, perArg, step = 256, 24, 64 << 10 // bytes; perCommand includes the copy that growing the queue makes
	t := &s.multi
	needed := size + perCommand + perArg*args
	t.taken += needed
	if t.taken <= max(t.granted, output.Prepaid) {
		return ""
	}
	take := s.node.Memory.Take
	if t.taken <= step {
		take = s.node.Memory.TakeShort
	}
	spare := min(t.taken, step)
	if !take(int64(needed + spare)) {
		return errs.RequestWithoutMemory
	}
	t.granted = t.taken + spare
	return ""
}

// queueSizeError returns an error text if a transaction of size bytes is too long, or "" otherwise. As in Redis, the queue counts as part
// of the query buffer.
func (s *session) queueSizeError(size int) string {
	if size <= s.node.Settings.MaxItem {
		return ""
	}
	const parameter = "client-query-buffer-limit"
	if limit := s.node.Config.Int(parameter); int64(size) > limit {
		return errs.TooLong(parameter, int64(size), limit)
	}
	return s.node.SizeError(nil, size)
}

// cloneArgs copies arguments out of the query buffer, which later commands overwrite. The commands of a long transaction share blocks of
// memory, which makes the transaction a tenth smaller.
func (t *transaction) cloneArgs(args [][]byte) [][]byte {
	size := 0
	for _, a := range args {
		size += len(a)
	}
	if size > cap(t.room) {
		// A block holds a whole number of commands of this size. To limit the unused space, it is at most a sixteenth of the transaction so
		// far, unless a single command needs more.
		t.room = bigcopy.Reserve(size * max(1, min(t.size/16, core.SmallItem)/size))
	}
	clone := make([][]byte, len(args))
	for i, a := range args {
		b := bigcopy.Append(t.room, a)
		clone[i] = slices.Clip(b)
		t.room = b[len(b):]
	}
	return clone
}

// authorizeAll authorizes the commands of a transaction.
func (s *session) authorizeAll(t *transaction) {
	if len(t.queue) > longQueue {
		s.turnLock.handOff()
	}
	for i := range t.queue {
		s.authorizeQueued(&t.queue[i])
	}
}

// dataCall returns one call that contains the data commands of an authorized transaction. e and args describe EXEC.
func (s *session) dataCall(t *transaction, e *commands.Info, args [][]byte) router.Call {
	calls := make([]router.Call, 0, len(t.queue))
	marks := s.caching.remembered(t)
	for i := range t.queue {
		if q := &t.queue[i]; q.onData() {
			calls = append(calls, router.Call{Info: q.Info, Args: q.args, DB: q.db, Remember: marks != nil && marks[i]})
		}
	}
	return router.NewTransaction(e, args, calls)
}

// executeMulti executes a transaction and writes its reply. The data commands run first, together, and then the other commands run on the
// session (see multi_order.go). The replies are in the order of the queue.
func (s *session) executeMulti(t *transaction, args [][]byte) {
	s.authorizeAll(t)
	if problem := s.keepOrder(t); problem != "" {
		s.client.Unwatch()
		s.out.Error(errs.ExecRefused(problem))
		return
	}
	data := s.dataCall(t, s.status.command.Load(), args)
	if s.abortPartial(t) {
		return
	}
	t.token().attachTo(s, &data)
	s.client.CountObstacles(&data)
	s.askUsesOf(t)
	reserved := s.reserve(t, &data)
	defer reserved.end()
	call := s.executeIn(t.protocol, data)
	reserved.release(output.IsArray(call.Reply))
	if output.IsArray(call.Reply) || call.Failure != "" {
		s.recorder.logWholeDatabaseWrites(call)
	}
	switch {
	case output.IsArray(call.Reply):
		s.answerMulti(t, call.Queue, call.Reply[output.ReplyHead(call.Reply):])
	case output.IsNull(call.Reply): // a watched key has changed
		s.out.NullArray()
	default:
		s.out.WriteReply(call.Reply)
	}
}

// executeIn runs the data commands of a transaction, with replies in the given version of RESP.
func (s *session) executeIn(protocol int, data router.Call) *router.Call {
	defer s.out.SetProtocol(s.out.Protocol())
	s.out.SetProtocol(protocol)
	return s.client.Execute(data)
}

// answerMulti writes the reply to EXEC. calls are the commands on data, which have already run, and replies holds their concatenated
// replies. answerMulti executes the commands that run on the session. It may free the memory of replies, so the caller must not use that
// slice afterwards.
func (s *session) answerMulti(t *transaction, calls []router.Call, replies []byte) {
	s.out.Array(len(t.queue))
	s.batch.inExec = true
	unfreed := replies
	for i := range t.queue {
		q, mark := &t.queue[i], len(s.out.Buf)
		if q.Route == commands.OnSession {
			s.authorizeQueued(q) // an earlier command may have changed the user
		}
		switch {
		case q.refused != "":
			s.refuseQueued(q)
		case q.observed != nil:
			s.runTimed(q.Info, q.args, q.observed.run)
		case q.Route == commands.OnSession:
			s.runTimed(q.Info, q.args, s.host.rules[q.Index].run)
		default:
			n := resp.ReplyLen(replies)
			reply := replies[:n]
			if q.asksUse {
				reply = s.correctUse(q.db, q.args, reply)
			}
			s.out.MoveRaw(reply) // this copies, because out already holds the array header
			s.recorder.monitored(q.Info, q.db, q.args)
			s.recorder.countCall(q.Info, q.args, calls[0].Took)
			s.recorder.countTraffic(q.Info, q.args, calls[0].Took, n)
			calls, replies = calls[1:], replies[n:]
			unfreed = bigbuf.FreeBefore(unfreed, replies)
		}
		if s.out.Overflowed {
			s.out.Buf = s.out.Buf[:mark] // drop the reply, which would not be sent anyway
		}
		s.recorder.countError(q.Info, s.out.Buf[mark:], "")
	}
	s.batch.inExec = false
	s.caching.invalidateUntracked(t)
}

// refuseQueued writes the error for a command that the user may no longer run.
func (s *session) refuseQueued(q *queued) {
	if q.verdict.Reason != acl.Allowed {
		s.deniedCommand(q.Info, q.args, q.verdict, "multi")
	}
	s.out.Error(q.refused)
}
