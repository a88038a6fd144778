package server

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file executes the read batch of a session in a spread cluster.

// readByMap executes the reads of a batch from an index on, each in its group. Unlike runEach, it writes each reply as soon as it is its
// turn, so that large replies are sent before the next ones are made.
func (s *session) readByMap(r *readBatch, from int) {
	for t := (rerouting{}); from < len(r.calls); {
		before := from
		if from = s.tryReads(t.route(s.srv), r, from); from > before {
			t.retries = retries{}
		} else if !s.awaitSlot(&t) {
			from = s.readRun(r, from, len(r.calls), errs.SlotMoving)
		}
	}
}

// tryReads executes reads of a batch from an index on. It returns the index of the first one that it has not answered. It stops at a read
// that is refused, and after one that has a handler.
func (s *session) tryReads(m *clustermap.Map, r *readBatch, from int) int {
	var cmds []routedCommand
	for i := from; i < len(r.calls); i++ {
		c := routedCommand{Info: r.entries[i], args: r.calls[i].Args}
		c.slot = s.slotOf(c.Info, s.db, c.args)
		if h := s.spreadHandler(c.Info, c.slot); h != nil && i == from {
			s.answerRead(&c, func() []byte { return s.capture(func() { h(s, c.args, s.out) }) })
			return from + 1
		} else if h != nil {
			break
		}
		cmds = append(cmds, c)
	}
	batches := s.splitByGroup(m, cmds)
	enterGroups(batches)
	defer exitGroups(batches)
	for _, b := range batches {
		if b.local == nil {
			b.relayed = s.relay(b.number, b.commands)
			defer b.relayed.close()
		}
	}
	return from + s.readInOrder(r, from, cmds, batches)
}

// readInOrder answers commands, which are the reads of a batch from an index on, until one is refused. It returns how many it has answered.
func (s *session) readInOrder(r *readBatch, from int, cmds []routedCommand, batches []*groupBatch) (done int) {
	levels := make(map[int]string, len(batches)) // by group: the result of awaitLevel
	for done < len(cmds) {
		number, end := cmds[done].group, done+1
		b := batches[slices.IndexFunc(batches, func(b *groupBatch) bool { return b.number == number })]
		if b.local == nil {
			if !s.answerRead(&cmds[done], b.relayed.next) {
				break
			}
			done++
			continue
		}
		for end < len(cmds) && cmds[end].group == number {
			end++
		}
		s.in(b.local, func() {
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
	if output.IsRefusal(reply) {
		return false
	}
	s.mark, s.out.Errors = len(s.out.Buf), 0
	s.writeReply(reply)
	if !c.relayed {
		c.took = int64(time.Since(started))
	}
	s.countCall(c.Info, c.args, c.took)
	s.countErrorReplies(s.mark, []*commands.Info{c.Info})
	if s.silent {
		s.out.Truncate(s.mark)
	}
	s.flushLarge()
	return true
}
