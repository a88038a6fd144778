package server

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/stats"
)

// This file executes batches in a spread cluster. A batch is split into a groupBatch for each group. These go out at once, and
// the replies are put back in the order of the batch. routing_writes.go and routing_reads.go have what is special to writes and reads.

// A routedCommand is a read or a write in the session's database, on its way to a group.
type routedCommand struct {
	*commands.Info
	args  [][]byte
	slot  int // by which it is routed. If it is negative, the command runs in group
	group int

	item  []byte // of a write; runEach encodes it if it is nil
	reply []byte // nil until the command is answered
	took  int64  // execution time in ns

	applied bool // the reply to a write is that of an entry, and this node has a copy of the group
	relayed bool // a member has run the command, and has measured took
}

// A groupBatch is the commands of a batch that belong to one group, in their order.
type groupBatch struct {
	number   int
	local    *groups.Copy // nil if this node has no copy of the group
	commands []*routedCommand

	relayed *relayed        // if not local
	answer  forward.Answer  // for writes, if local
	out     *output.Buffer  // the same
	changed <-chan struct{} // the same; see noteRequest
}

// splitByGroup returns the batches of the commands that have no reply yet.
func (s *session) splitByGroup(m *clustermap.Map, cmds []routedCommand) (batches []*groupBatch) {
	for i := range cmds {
		c := &cmds[i]
		if c.reply != nil {
			continue
		}
		if c.slot >= 0 {
			c.group = s.srv.groups.GroupOf(m, c.slot)
		}
		at := slices.IndexFunc(batches, func(b *groupBatch) bool { return b.number == c.group })
		if at < 0 {
			at, batches = len(batches), append(batches, &groupBatch{number: c.group, local: s.srv.groups.Hosted(c.group)})
		}
		batches[at].commands = append(batches[at].commands, c)
	}
	return batches
}

// runEach executes commands, all of which are reads or all writes, and sets their replies. A command with a slot follows that when it
// moves. A command for a group by number gets output.SlotRefusal if that refuses it or no longer exists.
func (s *session) runEach(cmds []routedCommand) {
	for r := (rerouting{}); ; {
		m := r.route(s.srv)
		failure := s.tryBatches(s.splitByGroup(m, cmds))
		waiting := false
		for i := range cmds {
			c := &cmds[i]
			if c.slot >= 0 && output.IsRefusal(c.reply) {
				c.reply = nil
			} else if c.reply == nil && m.Group(c.group) == nil {
				c.reply = []byte(output.SlotRefusal)
			}
			waiting = waiting || c.reply == nil
		}
		if !waiting {
			return
		}
		if !s.awaitSlot(&r) {
			for _, b := range s.splitByGroup(m, cmds) {
				b.fail(cmp.Or(failure, errs.SlotMoving))
			}
			return
		}
	}
}

// tryBatches sends each batch to its group once. The commands of a batch that no leader has taken get no reply; failure is the error for
// them if that does not change.
func (s *session) tryBatches(batches []*groupBatch) (failure string) {
	if text := s.recheckACL(); text != "" {
		for _, b := range batches {
			b.fail(text)
		}
		return ""
	}
	enterGroups(batches)
	defer exitGroups(batches)
	var writes []*groupBatch
	for _, b := range batches {
		switch {
		case b.local == nil:
			b.relayed = s.relay(b.number, b.commands)
		case b.commands[0].Writes():
			s.prepareDigests(b)
			writes = append(writes, b)
		}
	}
	s.submitBatches(writes)
	for _, b := range batches {
		switch {
		case b.local == nil:
			for _, c := range b.commands {
				c.reply = b.relayed.next()
			}
			b.relayed.close()
		case b.commands[0].Writes():
			failure = cmp.Or(s.takeAnswer(b), failure)
		default:
			s.in(b.local, func() { s.readAll(b) })
		}
	}
	return failure
}

// fail answers the commands of a batch with an error.
func (b *groupBatch) fail(text string) {
	reply := resp.AppendError(nil, text)
	for _, c := range b.commands {
		c.reply = reply
	}
}

// submitBatches proposes batches of writes at the same time, and sets their answers.
func (s *session) submitBatches(batches []*groupBatch) {
	if len(batches) == 0 {
		return
	}
	if s.dropsWrite() {
		for _, b := range batches {
			b.answer.Outcome = refusedHere
		}
		return
	}
	defer s.srv.node.Stats.Latencies.Since(stats.EventCommit, s.srv.node.Stats.Latencies.Start())
	ctx := s.beginProposal()
	var others sync.WaitGroup
	for i, b := range batches {
		items := make([][]byte, len(b.commands))
		for j, c := range b.commands {
			if c.item == nil {
				c.item = s.appendItem(nil, c.Info, s.remembers(), s.db, c.args)
			}
			items[j] = c.item
		}
		f := s.frame(b.local, items)
		b.out, b.changed = s.newOutput(nil), b.local.NextLeaderChange()
		if i == len(batches)-1 {
			b.answer = b.local.Submit(ctx, f, b.out)
		} else {
			b.answer.Outcome = forward.Uncertain // stays if submit panics; the zero value is Applied
			others.Go(panics.Guard(s.srv.node.Fatal, func() { b.answer = b.local.Submit(ctx, f, b.out) }))
		}
	}
	others.Wait()
	s.deadline.End()
	for _, b := range batches {
		s.noteRequest(b.changed, b.answer.Outcome)
	}
}

// takeAnswer gives the commands of a batch the replies from its answer. If the batch may be repeated, it returns the error instead.
func (s *session) takeAnswer(b *groupBatch) (failure string) {
	switch a := b.answer; {
	case a.Outcome == forward.Applied:
		s.noteForwarded(b.local, a.Index)
		times := output.Durations(a.Times).Padded(len(b.commands))
		for i, c := range b.commands {
			n := resp.ReplyLen(a.Replies)
			c.reply, c.took, c.applied, a.Replies = a.Replies[:n:n], times[i], true, a.Replies[n:]
		}
	case a.Outcome == refusedHere:
		b.fail(errs.NoLeader)
	case errs.Repeatable(a.Outcome):
		return errs.OutcomeText(a.Outcome)
	case a.Outcome == forward.StaleACL:
		if text := s.reauthorizeAfter(a.Index); text != "" {
			b.fail(text)
		}
	default:
		s.out.Overflowed = s.out.Overflowed || b.out.Overflowed
		b.fail(errs.OutcomeText(a.Outcome))
	}
	return ""
}

// readAll executes a batch of reads in the group of the session, and sets the replies.
func (s *session) readAll(b *groupBatch) {
	if text := cmp.Or(s.awaitReadLevel(), s.recheckACL()); text != "" {
		b.fail(text)
		return
	}
	var remember func(*fsm.Call)
	if s.remembers() {
		remember = s.rememberRead
	}
	out, calls := s.newOutput(nil), make([]fsm.Call, len(b.commands))
	for i, c := range b.commands {
		calls[i] = s.read(c.Info, s.db, c.args, out, remember)
	}
	for done := 0; done < len(calls); done++ {
		if done += s.group.Machine.Read(s.group.ClockLag(), rand.Uint64(), calls[done:]); done < len(calls) {
			out.RefuseSlot()
		}
	}
	replies, text := s.completeReplies(out)
	if text != "" {
		b.fail(text)
		return
	}
	for _, c := range b.commands {
		n := resp.ReplyLen(replies)
		c.reply, replies = replies[:n:n], replies[n:]
	}
}

// capture calls f with an empty output, and returns the replies that f has written. f must not send them.
func (s *session) capture(f func()) []byte {
	out, mark := s.out, s.mark
	s.out, s.mark = s.newOutput(nil), 0
	f()
	captured := s.out
	s.out, s.mark = out, mark
	out.Overflowed = out.Overflowed || captured.Overflowed
	return captured.Buf
}

// writeReply writes the reply of a routed command.
func (s *session) writeReply(reply []byte) {
	if output.IsRefusal(reply) {
		s.out.Error(errs.SlotMoving)
		return
	}
	s.out.WriteRaw(reply)
	s.out.Errors += resp.CountErrors(reply)
}

// enterGroups enters the group of each local batch. A batch whose group is being vacated is no longer local.
func enterGroups(batches []*groupBatch) {
	for _, b := range batches {
		b.local = b.local.Enter()
	}
}

// exitGroups undoes enterGroups.
func exitGroups(batches []*groupBatch) {
	for _, b := range batches {
		b.local.Exit()
	}
}
