package server

import (
	"cmp"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/stats"
)

// pendingCommands is the batch of commands that a session is executing. At most one of writes and reads has commands.
type pendingCommands struct {
	writes               writeBatch // consecutive writes that have not been proposed yet
	reads                readBatch  // consecutive reads that have not been executed yet
	argStorage           argRoom    // storage for the arguments of the batch
	executed             int        // number of commands executed in the batch
	published            bool       // awaitPublished has waited in the batch
	subscriptionsChanged bool       // subscriptions have begun or ended; see awaitSubscriptions

	destinations destinations // in cluster mode: where the commands of the batch belong

	repeatWith [][]byte      // if not nil, the arguments with which runRouted repeats a command that was refused
	extraWait  time.Duration // added to request-timeout while a large write is applied

	last      *command.Spec // the result of the last lookup, with its entry in the command table
	lastEntry *commands.Info

	listedOnly bool // commands.Table.Unlisted are unknown, because the client is not in cluster mode
}

// A writeBatch holds consecutive writes that are proposed together. While the outcome of the proposal is unknown, buf, items
// and local belong to the log entry.
type writeBatch struct {
	entries []*commands.Info
	args    [][][]byte
	buf     []byte   // the encoded items, concatenated
	ends    []int    // the offset in buf at which each item ends
	items   [][]byte // slices of buf, one for each item; set by cut
	local   []any    // the reply sink of each item
}

// add adds a write. Its item has already been appended to buf.
func (r *writeBatch) add(e *commands.Info, args [][]byte) {
	r.ends = append(r.ends, len(r.buf))
	r.entries = append(r.entries, e)
	r.args = append(r.args, args)
}

// full reports whether the batch has no room for an item of this size, in bytes. A single item may have any size.
func (r *writeBatch) full(size int) bool {
	n := len(r.entries)
	return n == core.BatchCommands || n > 0 && len(r.buf)+size > core.BatchBytes
}

// cut sets items and local. The replies to all items are written to out; nil discards them.
func (r *writeBatch) cut(out any) {
	r.items, r.local = r.items[:0], r.local[:0]
	start := 0
	for _, end := range r.ends {
		r.items = append(r.items, r.buf[start:end:end])
		r.local = append(r.local, out)
		start = end
	}
}

// clear empties the batch, for the next one.
func (r *writeBatch) clear() {
	clear(r.args)
	if cap(r.buf) > 2*core.BatchBytes {
		r.buf = nil
	}
	r.entries, r.args, r.buf = r.entries[:0], r.args[:0], r.buf[:0]
	r.ends, r.items, r.local = r.ends[:0], r.items[:0], r.local[:0]
}

// addWrite adds a write to the write batch.
func (s *session) addWrite(e *commands.Info, args [][]byte) {
	s.beginWrite(e, args)
	s.writes.buf = s.appendItem(s.writes.buf, e, s.remembers(), s.databaseOf(e, s.db), args)
	s.writes.add(e, args)
}

// addScript is addWrite for a command that runs a script.
func (s *session) addScript(e *commands.Info, args [][]byte) {
	s.beginWrite(e, args)
	s.writes.buf = append(s.writes.buf, s.scriptItem(e, args)...)
	s.writes.add(e, args)
}

// beginWrite executes the pending batch if a write with these arguments cannot join it, and shows the write to the monitors.
func (s *session) beginWrite(e *commands.Info, args [][]byte) {
	if len(s.reads.calls) > 0 {
		s.flushPending()
	}
	// The writes of a relayed batch stay together. Otherwise the first ones could be refused, and be repeated after the others.
	if s.writes.full(logitem.Size(args)) && !s.pinned {
		s.flushPending()
	}
	s.monitored(e, s.db, args)
}

// proposeWrites proposes the write batch and writes its replies.
func (s *session) proposeWrites() {
	r := &s.writes
	s.appendPushes()
	s.command.Store(r.entries[len(r.entries)-1])
	mark := len(s.out.Buf)
	s.out.Errors = 0
	text := ""
	if s.usesMap() {
		s.proposeByMap(r, nil)
	} else if s.followsRefusal() {
		s.execTimes = s.execTimes[:0]
		for range r.entries {
			s.out.RefuseSlot()
		}
	} else if text = s.proposeBatch(r); text != "" {
		s.failBatch(r, text)
	} else if s.out.Errors > 0 {
		s.repeatRefused(r, mark)
	}
	for _, e := range r.entries {
		if e.Spec.Is(command.WholeDatabase) {
			s.logWholeDatabaseWrite(e, text)
		}
	}
	s.execTimes = s.execTimes.Padded(len(r.entries))
	s.countCalls(r.entries, func(i int) [][]byte { return r.args[i] }, s.execTimes)
	s.countErrorReplies(mark, r.entries)
	if s.silent && !(s.closing && s.out.Overflowed) { // see repeatRefused: the client must not get the reply to CLIENT REPLY ON either
		s.out.Truncate(mark)
	}
	r.clear()
}

// logWholeDatabaseWrite logs a command with the flag WholeDatabase right after its proposal, so that a restore can stop before its entry.
// text is the error of the proposal, if there was one.
func (s *session) logWholeDatabaseWrite(e *commands.Info, text string) {
	outcome := slog.Uint64("index", s.lastWrite().index)
	if text != "" {
		outcome = slog.String("error", text)
	} else if s.usesMap() { // each group has an entry of its own, and no restore stops there
		outcome = slog.Bool("spread", true)
	}
	s.srv.node.Log.Info("a client has sent a command that deletes or swaps databases", "command", e.Spec.Name, "client", s.clientAddr(),
		"user", s.user, outcome)
}

// failBatch answers every write of a batch with the same error, or with MOVED and the address of the leader.
func (s *session) failBatch(r *writeBatch, text string) {
	for i, e := range r.entries {
		if text == movedElsewhere {
			s.out.Error(s.srv.node.Moved(e.Spec, r.args[i]))
		} else {
			s.out.Error(text)
		}
	}
}

// readBatch is a read batch: consecutive reads that are executed by one call of Machine.Read.
type readBatch struct {
	entries []*commands.Info
	calls   []fsm.Call
}

func (r *readBatch) clear() {
	clear(r.calls)
	r.entries, r.calls = r.entries[:0], r.calls[:0]
}

// addRead adds a read to the read batch.
func (s *session) addRead(e *commands.Info, args [][]byte) {
	if len(s.writes.entries) > 0 || len(s.reads.calls) == core.BatchCommands {
		s.flushPending()
	}
	s.monitored(e, s.db, args)
	s.reads.entries = append(s.reads.entries, e)
	call := s.read(e, s.db, args, s.out, s.afterRead(s.remembers()))
	call.Enough = s.shouldFlush
	s.reads.calls = append(s.reads.calls, call)
	if e.Spec.Is(command.MayReplicate) {
		s.flushPending() // the next command must see the change that proposeUnfinished proposes
	}
}

// executeReads executes the read batch once this node's state is new enough for the consistency level. From flushBytes on, replies
// are sent before it continues: a client that requests much and reads nothing costs the memory of about one reply.
func (s *session) executeReads() {
	r := &s.reads
	s.command.Store(r.entries[len(r.entries)-1])
	done := 0
	if !s.usesMap() {
		if text := s.awaitReadLevel(); text != "" || !s.usesMap() { // a node that was behind may know only now that the cluster is spread
			done = s.readRun(r, 0, len(r.calls), text)
		}
	}
	if done < len(r.calls) {
		s.readByMap(r, done)
	}
	r.clear()
}

// awaitReadLevel is awaitLevel for a read batch. It measures the time.
func (s *session) awaitReadLevel() string {
	defer s.srv.node.Stats.Latencies.Since(stats.EventReadIndex, s.srv.node.Stats.Latencies.Start())
	return s.awaitLevel()
}

// readRun executes the reads from from to end in the group of the session. If text is not empty, it is the error reply to all of them
// instead. readRun returns end, or the index of the first read that the machine has refused.
func (s *session) readRun(r *readBatch, from, end int, text string) int {
	s.appendPushes()
	for from < end {
		to, denial := s.recheckReads(r, from)
		to = min(to, end)
		from += s.readPart(r.entries[from:to], r.calls[from:to], cmp.Or(text, denial))
		if from < end && r.calls[from].Refused {
			if r.calls[from].Refused = false; !s.pinned {
				break
			}
			s.out.RefuseSlot()
			from++
		}
	}
	return from
}

// readPart executes the first part of a read batch. If text is not empty, it is the error reply to all commands instead. It
// returns the number of commands that it has answered.
func (s *session) readPart(entries []*commands.Info, calls []fsm.Call, text string) int {
	started := time.Now()
	s.mark, s.out.Errors, s.pushesInserted = len(s.out.Buf), 0, false
	if text != "" {
		for range calls {
			s.out.Error(text)
		}
	} else {
		n := s.group.Machine.Read(s.group.ClockLag(), rand.Uint64(), calls)
		entries, calls = entries[:n], calls[:n]
	}
	s.execTimes = s.execTimes[:0].AppendReads(calls, time.Since(started))
	s.countCalls(entries, func(i int) [][]byte { return calls[i].Args }, s.execTimes)
	s.countErrorReplies(s.mark, entries)
	if text == "" {
		s.proposeUnfinished(calls)
	}
	if s.silent {
		s.out.Truncate(s.mark)
	}
	s.flushLarge()
	return len(calls)
}

// proposeUnfinished proposes the changes that reads have left undone (fsm.Call.Unfinished). The replies are correct without them, so errors
// are ignored. Reads at the level stale do not propose them, so as not to wait for the leader.
func (s *session) proposeUnfinished(calls []fsm.Call) {
	for i := range calls {
		c := &calls[i]
		if !c.Unfinished || !s.proposesUnfinished() {
			continue
		}
		_, _ = s.proposeItem(logitem.Header{DB: c.DB, Author: s.author(false)}.Append(nil, c.Args))
	}
}

// proposesUnfinished reports whether this node proposes the changes that reads have left undone.
func (s *session) proposesUnfinished() bool {
	leads := s.group.Leads()
	return leads || s.srv.node.ReplicaWrites() == core.WritesForward && s.readLevel(leads).Kind != consistency.Stale
}
