package server

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// This file proposes the write batch of a session in a spread cluster.

// repeatRefused repeats the writes of a batch that group 0 has refused. The replies to the batch begin at mark.
func (s *session) repeatRefused(r *writeBatch, mark int) {
	if !bytes.Contains(s.out.Buf[mark:], []byte(output.SlotRefusal)) {
		return
	}
	if s.out.Overflowed { // the replies no longer tell which writes were refused, and with CLIENT REPLY OFF the client would go on
		s.closing = true
		return
	}
	if s.leavesRefusal() {
		return
	}
	replies := slices.Clone(s.out.Buf[mark:])
	s.out.Truncate(mark)
	s.out.Errors = 0
	s.proposeByMap(r, replies)
}

// proposeByMap proposes a write batch to the groups of its commands, and writes the replies. earlier are the replies of an attempt in
// group 0, or nil.
func (s *session) proposeByMap(r *writeBatch, earlier []byte) {
	r.cut(nil)
	cmds, done := make([]routedCommand, len(r.entries)), 0
	for i, e := range r.entries {
		c := &cmds[i]
		*c = routedCommand{Info: e, args: r.args[i], slot: s.slotOf(e, s.db, r.args[i]), item: r.items[i]}
		if n := resp.ReplyLen(earlier); n > 0 {
			if !output.IsRefusal(earlier) {
				c.reply = earlier[:n]
			}
			earlier = earlier[n:]
		}
		if alone := s.writeHandler(c); alone != nil && c.reply == nil {
			s.runWrites(cmds[done:i])
			c.reply, done = s.capture(func() { alone(s, c.args, s.out) }), i+1
		}
	}
	s.runWrites(cmds[done:])
	s.closing = s.closing || s.out.Overflowed // as in repeatRefused
	r.buf, r.items = nil, nil                 // an entry whose outcome is unknown may still use them
	s.execTimes = s.execTimes[:0]
	for i := range cmds {
		s.writeReply(cmds[i].reply)
		s.execTimes = append(s.execTimes, cmds[i].took)
	}
}

// writeHandler returns the handler for a write that runEach cannot execute, or nil.
func (s *session) writeHandler(c *routedCommand) handler {
	if h := s.spreadHandler(c.Info, c.slot); h != nil {
		return h
	}
	if c.Spec.Is(command.AllGroups) {
		return sharedWrite(c.Info)
	}
	if logitem.Size(c.args) > s.srv.node.Settings.MaxItem && s.srv.node.TakesParts(c.Info) {
		return largeWrite(c.Info)
	}
	return nil
}

// runWrites is runEach for a part of a write batch. It takes several rounds if a message would overtake the write that it tells of.
func (s *session) runWrites(cmds []routedCommand) {
	for {
		postponed := s.postponedWrites(cmds)
		for _, c := range postponed {
			c.reply = []byte{} // not nil, so runEach skips it
		}
		if s.runEach(cmds); len(postponed) == 0 {
			return
		}
		for _, c := range postponed {
			c.reply = nil
		}
	}
}

// postponedWrites returns those of the unanswered commands that have to wait for a later round. The first one never has to.
//
//  1. A message waits for the writes to other slots before it. So does any command without keys in database 0.
//  2. A command waits if an earlier one of its slot does. Commands without a slot count as those of one more slot.
func (s *session) postponedWrites(cmds []routedCommand) (postponed []*routedCommand) {
	var write *routedCommand // the last one so far that is no message
	several := false         // the writes so far are not all in one slot
	waiting := map[int]bool{}
	for i := range cmds {
		c := &cmds[i]
		if c.reply != nil {
			continue
		}
		message, followsOthers := c.Spec.Is(command.PubSub), several || write != nil && write.slot != c.slot
		if waiting[c.slot] || followsOthers && (message || s.db == 0 && c.slot < 0) {
			postponed, waiting[c.slot] = append(postponed, c), true
		}
		if !message {
			write, several = c, followsOthers
		}
	}
	return postponed
}

// largeWrite returns the handler that proposes a write in parts, to the group of its keys.
func largeWrite(e *commands.Info) handler {
	inParts := func(s *session, args [][]byte, out reply.Sink) {
		r := &writeBatch{buf: s.appendItem(nil, e, false, s.db, args)}
		r.add(e, args)
		if text := s.proposeBatch(r); text != "" {
			s.out.Error(text)
		}
	}
	return func(s *session, args [][]byte, _ reply.Sink) { s.runRouted(e, args, inParts) }
}
