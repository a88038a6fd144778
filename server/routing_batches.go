package server

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/stats"
)

// This file executes batches in a spread cluster. A batch is cut into a run for each group. The runs go out at once, and the replies are
// put back in the order of the batch.

// A routedCommand is a read or a write in the session's database, on its way to a group.
type routedCommand struct {
	*commandInfo
	args  [][]byte
	slot  int // by which it is routed. If it is negative, the command runs in group
	group int

	item  []byte // of a write; runEach encodes it if it is nil
	reply []byte // nil until the command is answered
	took  int64  // execution time in ns

	applied bool // the reply to a write is that of an entry, and this node has a copy of the group
	relayed bool // a member has run the command, and has measured took
}

// A run is the commands of a batch that belong to one group, in their order.
type run struct {
	number   int
	local    *group // nil if this node has no copy of the group
	commands []*routedCommand

	relayed *relayed       // if not local
	answer  forward.Answer // for writes, if local
	out     *output        // the same
}

// cutIntoRuns returns the runs of the commands that have no reply yet.
func (s *session) cutIntoRuns(m *clustermap.Map, commands []routedCommand) (runs []*run) {
	for i := range commands {
		c := &commands[i]
		if c.reply != nil {
			continue
		}
		if c.slot >= 0 {
			c.group = s.srv.groupOf(m, c.slot)
		}
		at := slices.IndexFunc(runs, func(r *run) bool { return r.number == c.group })
		if at < 0 {
			at, runs = len(runs), append(runs, &run{number: c.group, local: s.srv.hosted(c.group)})
		}
		runs[at].commands = append(runs[at].commands, c)
	}
	return runs
}

// runEach executes commands, all of which are reads or all writes, and sets their replies. A command with a slot follows that when it
// moves. A command for a group by number gets slotRefusal if that refuses it or no longer exists.
func (s *session) runEach(commands []routedCommand) {
	for r := (rerouting{}); ; {
		m := r.route(s.srv)
		failure := s.tryRuns(s.cutIntoRuns(m, commands))
		waiting := false
		for i := range commands {
			c := &commands[i]
			if c.slot >= 0 && isRefusal(c.reply) {
				c.reply = nil
			} else if c.reply == nil && m.Group(c.group) == nil {
				c.reply = []byte(slotRefusal)
			}
			waiting = waiting || c.reply == nil
		}
		if !waiting {
			return
		}
		if !s.awaitSlot(&r) {
			for _, run := range s.cutIntoRuns(m, commands) {
				run.fail(cmp.Or(failure, errSlotMoving))
			}
			return
		}
	}
}

// tryRuns sends each run to its group once. The commands of a run that no leader has taken get no reply; failure is the error for them if
// that does not change.
func (s *session) tryRuns(runs []*run) (failure string) {
	if text := s.recheckACL(); text != "" {
		for _, r := range runs {
			r.fail(text)
		}
		return ""
	}
	enterRuns(runs)
	defer exitRuns(runs)
	var writes []*run
	for _, r := range runs {
		switch {
		case r.local == nil:
			r.relayed = s.relay(r.number, r.commands)
		case r.commands[0].writes():
			s.prepareRun(r)
			writes = append(writes, r)
		}
	}
	s.submitRuns(writes)
	for _, r := range runs {
		switch {
		case r.local == nil:
			for _, c := range r.commands {
				c.reply = r.relayed.next()
			}
			r.relayed.close()
		case r.commands[0].writes():
			failure = cmp.Or(s.takeAnswer(r), failure)
		default:
			s.in(r.local, func() { s.readAll(r) })
		}
	}
	return failure
}

// fail answers the commands of a run with an error.
func (r *run) fail(text string) {
	reply := resp.AppendError(nil, text)
	for _, c := range r.commands {
		c.reply = reply
	}
}

// submitRuns proposes runs of writes at the same time, and sets their answers.
func (s *session) submitRuns(runs []*run) {
	if len(runs) == 0 {
		return
	}
	defer s.srv.latencies.Since(stats.EventCommit, s.srv.latencies.Start())
	ctx := s.beginRequest()
	defer s.deadline.End()
	var others sync.WaitGroup
	defer others.Wait()
	for i, r := range runs {
		items := make([][]byte, len(r.commands))
		for j, c := range r.commands {
			if c.item == nil {
				c.item = s.appendItem(nil, c.commandInfo, s.remembers(), s.db, c.args)
			}
			items[j] = c.item
		}
		f := s.frame(r.local, items)
		r.out = s.newOutput(nil)
		if i == len(runs)-1 {
			r.answer = r.local.submit(ctx, f, r.out)
		} else {
			others.Go(func() { r.answer = r.local.submit(ctx, f, r.out) })
		}
	}
}

// takeAnswer gives the commands of a run the replies from its answer. If the run may be repeated, it returns the error instead.
func (s *session) takeAnswer(r *run) (failure string) {
	switch a := r.answer; {
	case a.Outcome == forward.Applied:
		s.noteForwarded(r.local, a.Index)
		times := durations(a.Times).padded(len(r.commands))
		for i, c := range r.commands {
			n := resp.ReplyLen(a.Replies)
			c.reply, c.took, c.applied, a.Replies = a.Replies[:n:n], times[i], true, a.Replies[n:]
		}
	case repeatable(a.Outcome):
		return outcomeText(a.Outcome)
	case a.Outcome == forward.StaleACL:
		if text := s.reauthorizeAfter(a.Index); text != "" {
			r.fail(text)
		}
	default:
		s.out.overflowed = s.out.overflowed || r.out.overflowed
		r.fail(outcomeText(a.Outcome))
	}
	return ""
}

// readAll executes a run of reads in the group of the session, and sets the replies.
func (s *session) readAll(r *run) {
	if text := cmp.Or(s.awaitReadLevel(), s.recheckACL()); text != "" {
		r.fail(text)
		return
	}
	var remember func(*fsm.Call)
	if s.remembers() {
		remember = s.rememberRead
	}
	out, calls := s.newOutput(nil), make([]fsm.Call, len(r.commands))
	for i, c := range r.commands {
		calls[i] = s.read(c.commandInfo, s.db, c.args, out, remember)
	}
	for done := 0; done < len(calls); done++ {
		if done += s.group.machine.Read(s.group.clockLag(), rand.Uint64(), calls[done:]); done < len(calls) {
			out.RefuseSlot()
		}
	}
	replies, text := s.completeReplies(out)
	if text != "" {
		r.fail(text)
		return
	}
	for _, c := range r.commands {
		n := resp.ReplyLen(replies)
		c.reply, replies = replies[:n:n], replies[n:]
	}
}

// repeatRefused repeats the writes of a batch that group 0 has refused. The replies to the batch begin at mark.
func (s *session) repeatRefused(r *writeBatch, mark int) {
	if !bytes.Contains(s.out.Buf[mark:], []byte(slotRefusal)) {
		return
	}
	if s.out.overflowed { // the replies no longer tell which writes were refused, and with CLIENT REPLY OFF the client would go on
		s.closing = true
		return
	}
	if s.leavesRefusal() {
		return
	}
	replies := slices.Clone(s.out.Buf[mark:])
	s.out.truncate(mark)
	s.out.errors = 0
	s.proposeByMap(r, replies)
}

// proposeByMap proposes a write batch to the groups of its commands, and writes the replies. earlier are the replies of an attempt in
// group 0, or nil.
func (s *session) proposeByMap(r *writeBatch, earlier []byte) {
	r.cut(nil)
	commands, done := make([]routedCommand, len(r.entries)), 0
	for i, e := range r.entries {
		c := &commands[i]
		*c = routedCommand{commandInfo: e, args: r.args[i], slot: s.slotOf(e, s.db, r.args[i]), item: r.items[i]}
		if n := resp.ReplyLen(earlier); n > 0 {
			if !isRefusal(earlier) {
				c.reply = earlier[:n]
			}
			earlier = earlier[n:]
		}
		if alone := s.writeHandler(c); alone != nil && c.reply == nil {
			s.runWrites(commands[done:i])
			c.reply, done = s.capture(func() { alone(s, c.args, s.out) }), i+1
		}
	}
	s.runWrites(commands[done:])
	s.closing = s.closing || s.out.overflowed // as in repeatRefused
	r.buf, r.items = nil, nil                 // an entry whose outcome is unknown may still use them
	s.execTimes = s.execTimes[:0]
	for i := range commands {
		s.writeReply(commands[i].reply)
		s.execTimes = append(s.execTimes, commands[i].took)
	}
}

// writeHandler returns the handler for a write that runEach cannot execute, or nil.
func (s *session) writeHandler(c *routedCommand) handler {
	if h := s.spreadHandler(c.commandInfo, c.slot); h != nil {
		return h
	}
	if c.spec.Is(command.AllGroups) {
		return sharedWrite(c.commandInfo)
	}
	if logitem.Size(c.args) > s.srv.settings.maxItem && s.srv.takesParts(c.commandInfo) {
		return largeWrite(c.commandInfo)
	}
	return nil
}

// capture calls f with an empty output, and returns the replies that f has written. f must not send them.
func (s *session) capture(f func()) []byte {
	out, mark := s.out, s.mark
	s.out, s.mark = s.newOutput(nil), 0
	f()
	captured := s.out
	s.out, s.mark = out, mark
	out.overflowed = out.overflowed || captured.overflowed
	return captured.Buf
}

// writeReply writes the reply of a routed command.
func (s *session) writeReply(reply []byte) {
	if isRefusal(reply) {
		s.out.Error(errSlotMoving)
		return
	}
	s.out.WriteRaw(reply)
	s.out.errors += resp.CountErrors(reply)
}

// readByMap executes the reads of a batch from an index on, each in its group. Unlike runEach, it writes each reply as soon as it is its
// turn, so that large replies are sent before the next ones are made.
func (s *session) readByMap(r *readBatch, from int) {
	for t := (rerouting{}); from < len(r.calls); {
		before := from
		if from = s.tryReads(t.route(s.srv), r, from); from > before {
			t.retries = retries{}
		} else if !s.awaitSlot(&t) {
			from = s.readRun(r, from, len(r.calls), errSlotMoving)
		}
	}
}

// tryReads executes reads of a batch from an index on. It returns the index of the first one that it has not answered. It stops at a read
// that is refused, and after one that has a handler.
func (s *session) tryReads(m *clustermap.Map, r *readBatch, from int) int {
	var commands []routedCommand
	for i := from; i < len(r.calls); i++ {
		c := routedCommand{commandInfo: r.entries[i], args: r.calls[i].Args}
		c.slot = s.slotOf(c.commandInfo, s.db, c.args)
		if h := s.spreadHandler(c.commandInfo, c.slot); h != nil && i == from {
			s.answerRead(&c, func() []byte { return s.capture(func() { h(s, c.args, s.out) }) })
			return from + 1
		} else if h != nil {
			break
		}
		commands = append(commands, c)
	}
	runs := s.cutIntoRuns(m, commands)
	enterRuns(runs)
	defer exitRuns(runs)
	for _, run := range runs {
		if run.local == nil {
			run.relayed = s.relay(run.number, run.commands)
			defer run.relayed.close()
		}
	}
	return from + s.readInOrder(r, from, commands, runs)
}

// readInOrder answers commands, which are the reads of a batch from an index on, until one is refused. It returns how many it has answered.
func (s *session) readInOrder(r *readBatch, from int, commands []routedCommand, runs []*run) (done int) {
	levels := make(map[int]string, len(runs)) // by group: the result of awaitLevel
	for done < len(commands) {
		number, end := commands[done].group, done+1
		run := runs[slices.IndexFunc(runs, func(r *run) bool { return r.number == number })]
		if run.local == nil {
			if !s.answerRead(&commands[done], run.relayed.next) {
				break
			}
			done++
			continue
		}
		for end < len(commands) && commands[end].group == number {
			end++
		}
		s.in(run.local, func() {
			if _, awaited := levels[number]; !awaited {
				levels[number] = s.awaitReadLevel()
			}
			done = s.readRun(r, from+done, from+end, levels[number]) - from
		})
		if done < end {
			break
		}
	}
	return done
}

// answerRead writes the reply that get returns for a read, and counts the command. It returns false if the reply is a refusal.
func (s *session) answerRead(c *routedCommand, get func() []byte) bool {
	s.appendPushes()
	started := time.Now()
	reply := get()
	if isRefusal(reply) {
		return false
	}
	s.mark, s.out.errors = len(s.out.Buf), 0
	s.writeReply(reply)
	if !c.relayed {
		c.took = int64(time.Since(started))
	}
	s.countCall(c.commandInfo, c.args, c.took)
	s.countErrorReplies(s.mark, []*commandInfo{c.commandInfo})
	if s.silent {
		s.out.truncate(s.mark)
	}
	s.flushLarge()
	return true
}

// largeWrite returns the handler that proposes a write in parts, to the group of its keys.
func largeWrite(e *commandInfo) handler {
	inParts := &commandInfo{spec: e.spec, name: e.name, route: e.route, run: func(s *session, args [][]byte, out reply.Sink) {
		r := &writeBatch{buf: s.appendItem(nil, e, false, s.db, args)}
		r.add(e, args)
		if text := s.proposeBatch(r); text != "" {
			s.out.Error(text)
		}
	}}
	return func(s *session, args [][]byte, _ reply.Sink) { s.runRouted(inParts, args) }
}
