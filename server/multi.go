package server

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// transactionState is the state of MULTI and WATCH. Watched keys stay watched until EXEC, DISCARD or UNWATCH.
type transactionState struct {
	multi     transaction
	inMulti   bool                        // EXEC is running the queued commands that run on the session
	watchedIn atomic.Pointer[groups.Copy] // watched.group, for other goroutines
	watch     watch.Watcher               // the keys that WATCH watches
	watched   *watchedKeys                // where they are; nil unless WATCH was called after the last unwatch
}

// A transaction holds the commands that a session has queued since MULTI, until EXEC runs them. Only the session uses it. The
// zero value means that there is none.
type transaction struct {
	open   bool
	broken bool // a command was refused, so EXEC discards the transaction
	db     int  // database of the next command, after each SELECT in the queue
	queue  []queued
	size   int // approximate size of all arguments, in bytes
}

// queued is a command in a transaction.
type queued struct {
	*commands.Info
	db   int
	args [][]byte

	verdict acl.Decision // the ACL's, at EXEC
	refused string       // the error reply if the user may no longer run the command
}

// beginMulti begins a transaction.
func (s *session) beginMulti() {
	s.multi = transaction{open: true, db: s.db}
	s.queued.Store(0)
}

// endMulti ends the transaction and returns it. The watched keys stay watched.
func (s *session) endMulti() transaction {
	t := s.multi
	s.multi = transaction{}
	s.queued.Store(-1)
	s.multiBytes.Store(0)
	return t
}

// unwatch stops watching keys.
func (s *session) unwatch() {
	switch {
	case s.watched == nil:
	case s.watched.group == nil:
		s.relayUnwatch()
	default:
		s.watched.group.Machine.Unwatch(&s.watch)
	}
	s.watched = nil
	s.watchedIn.Store(nil)
}

// enqueue adds a command to the transaction, or refuses it if it is too long or this node takes no writes.
func (s *session) enqueue(e *commands.Info, args [][]byte) {
	t := &s.multi
	size := logitem.Size(args)
	text := ""
	switch {
	case t.size+size > s.srv.node.Settings.MaxItem:
		text = errs.ItemLength
	case e.Writes():
		text = s.refusesWrite(e, args)
	}
	if text != "" {
		s.refuse(e, text)
		return
	}
	if !t.broken {
		t.size += size
		t.queue = append(t.queue, queued{Info: e, db: t.db, args: cloneArgs(args)})
		s.queued.Store(int32(len(t.queue)))
		s.multiBytes.Add(argBytes(args) + int64(len(args))*8) // and 8 for each argument
		s.command.Store(e)
		if s.srv.rules[e.Index].hooks.selects != nil {
			if n, ok := s.srv.rules[e.Index].hooks.selects(s, args); ok {
				t.db = n
			}
		}
	}
	if s.answers() {
		s.appendPushes()
		s.out.Status("QUEUED")
	}
}

// refusesWrite is groups.Copy.RefusesWrite, but if there is no leader, it waits for one. If that took too long for one command of a
// transaction, it does not wait again for the next.
func (s *session) refusesWrite(e *commands.Info, args [][]byte) string {
	for t := (retries{}); ; {
		text := s.group.RefusesWrite(e, args)
		if text != errs.NoLeader || s.multi.broken || !s.awaitRetry(&t) {
			return text
		}
	}
}

// cloneArgs copies arguments out of the query buffer, which later commands overwrite.
func cloneArgs(args [][]byte) [][]byte {
	size := 0
	for _, a := range args {
		size += len(a)
	}
	room := make([]byte, 0, size)
	clone := make([][]byte, len(args))
	for i, a := range args {
		at := len(room)
		room = append(room, a...)
		clone[i] = room[at:len(room):len(room)]
	}
	return clone
}

// writes reports whether a command of the transaction goes through the log.
func (t *transaction) writes() bool {
	return slices.ContainsFunc(t.queue, func(q queued) bool { return q.Info.Writes() && q.refused == "" })
}

// executeMulti executes a transaction and writes its reply. First it proposes the commands on data as one item, or if none
// writes, executes them under one lock. Then it runs the others, on the session. The replies are in the order of the queue.
func (s *session) executeMulti(t *transaction) {
	for i := range t.queue {
		s.authorizeQueued(&t.queue[i])
	}
	replies, text := s.routeMulti(t)
	s.unwatch()
	switch {
	case text == errs.OOM || text == errs.DisksFull || text == errs.NoReplicas:
		s.out.Error(errs.ExecRefused(text))
	case text != "":
		s.out.Error(text)
	case len(replies) > 0 && replies[0] != '*' || bytes.HasPrefix(replies, []byte("*-")):
		s.out.WriteRaw(replies) // a null, because a watched key has changed, or an error
	default:
		s.answerMulti(t, replies[output.ReplyHead(replies):])
	}
}

// dataReplies runs a transaction's commands on data. It returns an array of their replies, or a null if a watched key has
// changed, both in RESP. If text is not empty, it is the error that EXEC returns.
func (s *session) dataReplies(t *transaction) (replies []byte, text string) {
	m := s.group.Machine
	if t = s.prepareMulti(t); t.writes() {
		watched, same := m.Vouch(&s.watch)
		if same {
			replies, text = s.proposeMulti(t, watched)
			for _, q := range t.queue {
				if q.Spec.Is(command.WholeDatabase) && q.refused == "" {
					s.logWholeDatabaseWrite(q.Info, text)
				}
			}
			return replies, text
		}
	} else if replies, text, same := s.readMulti(t); same {
		return replies, text
	}
	return s.nullArray(), ""
}

// nullArray returns the reply to an EXEC whose watched keys have changed.
func (s *session) nullArray() []byte {
	null := output.New(s.out.Protocol(), nil)
	null.NullArray()
	return null.Buf
}

// proposeMulti proposes a transaction's commands on data as one item.
func (s *session) proposeMulti(t *transaction, watched []byte) (replies []byte, text string) {
	marks, reads := s.remembered(t, s.srv.rules), false
	var items [][]byte
	var first *queued
	for i := range t.queue {
		q := &t.queue[i]
		if q.Route == commands.OnSession || q.refused != "" {
			continue
		}
		if first == nil && q.Writes() {
			first = q
		}
		read := marks[i] && q.MayRead()
		reads = reads || read
		item := logitem.Header{DB: q.db, Tracked: read, Partial: s.scriptSeesShard(q.Info)}.
			Append(make([]byte, 0, logitem.Size(q.args)), q.args)
		if q.Route == commands.AsScript {
			item = fsm.ForScript(s.user, item)
		}
		items = append(items, item)
	}
	item := fsm.Transaction(s.author(reads), watched, items)
	if len(item) > s.srv.node.Settings.MaxItem {
		return nil, errs.ItemLength
	}
	if text := s.refusesWrite(first.Info, first.args); text != "" {
		return nil, text
	}
	return s.proposeItem(item)
}

// readMulti executes a transaction's commands on data, none of which writes, at the session's consistency level. If same is
// false, a watched key has changed, and nothing was executed.
func (s *session) readMulti(t *transaction) (replies []byte, text string, same bool) {
	out := s.newOutput(nil)
	var calls []fsm.Call
	marks := s.remembered(t, s.srv.rules)
	for i, q := range t.queue {
		if q.Reads() && q.refused == "" {
			calls = append(calls, s.read(q.Info, q.db, q.args, out, s.afterRead(marks[i])))
		}
	}
	elapsed := int64(0)
	if len(calls) > 0 || s.watched != nil && s.srv.node.Cluster() != nil {
		if text := s.untimed(func() string { return s.awaitLevelAndACL(false) }); text != "" {
			return nil, text, true
		}
		elapsed = s.group.ClockLag()
	}
	out.Array(len(calls))
	script := s.srv.node.Scripts.Begin(false, false, nil)
	defer s.srv.node.Scripts.End(script)
	for i := range calls {
		calls[i].Interrupted = s.srv.node.Interrupted(script)
	}
	started := time.Now()
	s.pushesInserted = false
	same = s.group.Machine.Consistent(&s.watch, elapsed, rand.Uint64(), calls)
	if len(calls) > 0 && calls[0].Refused {
		return []byte(output.SlotRefusal), "", true
	}
	s.execTimes = s.execTimes[:0].AppendReads(calls, time.Since(started))
	for _, c := range calls {
		if c.Spec.Script == command.BySource {
			s.replicateScript(c)
		}
	}
	replies, text = s.completeReplies(out)
	return replies, text, same
}

// answerMulti writes the reply to EXEC. replies are the concatenated replies of the commands on data, and execTimes has
// their execution times. The commands that run on the session are executed now.
func (s *session) answerMulti(t *transaction, replies []byte) {
	s.out.Array(len(t.queue))
	inMulti, took := s.inMulti, slices.Clone(s.execTimes)
	s.inMulti = true
	for i := range t.queue {
		q := &t.queue[i]
		mark := len(s.out.Buf)
		if q.Route == commands.OnSession {
			s.authorizeQueued(q) // an earlier command may have changed the user
		}
		switch {
		case q.refused != "":
			s.refuseQueued(q)
		case q.Route == commands.OnSession:
			s.runQueued(q)
		default:
			n := resp.ReplyLen(replies)
			s.out.WriteRaw(replies[:n])
			replies = replies[n:]
			took = took.Padded(max(1, len(took)))
			s.monitored(q.Info, q.db, q.args)
			s.countCall(q.Info, q.args, took[0])
			took = took[1:]
		}
		if s.out.Overflowed {
			s.out.Buf = s.out.Buf[:mark] // it will not be sent
		}
		if b := s.out.Buf[mark:]; len(b) > 0 && b[0] == '-' && !s.pinned {
			q.Stats.Failed.Add(1)
			s.srv.node.Stats.Errors.Add(string(b[1 : resp.ReplyLen(b)-2]))
		}
	}
	s.inMulti = inMulti
	s.out.Errors = 0
	s.invalidateUntracked(t)
}

// runQueued executes a queued command that runs on the session.
func (s *session) runQueued(q *queued) {
	s.command.Store(q.Info)
	started, before := time.Now(), s.waited
	s.srv.rules[q.Index].run(s, q.args, s.out)
	s.monitored(q.Info, s.db, q.args)
	s.countCall(q.Info, q.args, int64(time.Since(started)-(s.waited-before)))
}

// refuseQueued writes the error for a command that the user may no longer run.
func (s *session) refuseQueued(q *queued) {
	if q.verdict.Reason != acl.Allowed {
		s.deniedCommand(q.Info, q.args, q.verdict, "multi")
	}
	s.out.Error(q.refused)
}
