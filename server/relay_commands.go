package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// relay sends reads or writes to a member of a group. It does not wait for the replies. The caller must close the result.
func (s *session) relay(number int, cmds []*routedCommand) *relayed {
	r, h := s.acquire(number), s.relayHeader(number)
	r.commands, r.readsOnly, h.DB = cmds, !cmds[0].Writes(), s.databaseOf(cmds[0].Info, s.db)
	var encoded []byte
	for _, c := range cmds {
		encoded = resp.AppendCommand(encoded, c.args)
	}
	r.send(h, encoded)
	return r
}

// next returns the reply to the next command, and sets its execution time. The reply is output.SlotRefusal if the command has had no
// effect, and may be repeated. A command without a slot gets output.SlotRefusal only from the group itself. If it may be repeated because
// the member has failed, the reply is nil.
func (r *relayed) next() []byte {
	i := r.answered
	r.answered++
	reply := r.take(r.answered == len(r.commands))
	r.commands[i].took, r.commands[i].relayed = r.took(i), true
	if reply == nil {
		if reply = r.failure(); output.IsRefusal(reply) && r.commands[i].slot < 0 {
			return nil
		}
	}
	return reply
}

// exclude counts the time since started as waiting, except for the ns of execution that the member has measured. waited is the value
// that t.waited had at started.
func (t *commandTimer) exclude(started time.Time, waited time.Duration, executed int64) {
	t.waited = waited + time.Since(started) - time.Duration(executed)
}

// relayOne lets a member run a command of runRouted, and writes the reply or output.SlotRefusal at s.mark. If a blocking
// command gets no reply, it closes the connection, as block does.
func (s *session) relayOne(number int, e *commands.Info, args [][]byte) {
	if e.Route == commands.AsBlockingWrite && (s.srv.node.Stopping.Load() || s.delayed && s.conn.ReadAhead()) {
		s.hangUp()
		return
	}
	started, waited := time.Now(), s.waited
	r := s.acquire(number)
	defer r.close()
	r.readsOnly, r.blocking = e.Reads(), e.Route == commands.AsBlockingWrite || e.Route == commands.AsBlockingRead
	r.send(s.relayHeader(number), resp.AppendCommand(nil, args))
	reply := r.take(true)
	s.exclude(started, waited, r.took(0))
	if reply == nil {
		if reply = r.failure(); r.blocked != nil || r.blocking && !output.IsRefusal(reply) {
			s.hangUp()
			return
		}
	}
	if r.leaving && output.ErrorText(reply) == errs.Unblocked {
		s.hangUp()
		return
	}
	if r.blocked != nil {
		s.appendPushes()
	}
	if output.IsRefusal(reply) {
		if again := resp.DecodeCommand(r.result.RepeatWith); again != nil {
			s.repeatWith = again
		}
		s.out.RefuseSlot()
		return
	}
	s.writeReply(reply)
}

// relayWatch is watchIn at a member. refused may be set only for the first WATCH of a transaction. If the member has failed since then,
// more keys need not be watched: EXEC answers null.
func (s *session) relayWatch(number int, args [][]byte) (text string, refused bool) {
	first := s.watched == nil
	r := s.acquire(number)
	defer r.close()
	if !first && (r.stream == nil || r.stream != s.relays.Watched()) {
		s.relayUnwatch()
		return "", false
	}
	r.readsOnly = true
	r.send(s.relayHeader(number), resp.AppendCommand(nil, args))
	reply := r.take(true)
	switch text = output.ErrorText(reply); {
	case errors.Is(r.err, core.ErrNotReady):
		return errs.Loading, false
	case reply == nil || output.IsRefusal(reply) || text == errs.SlotMoving:
		r.close()
		s.relayUnwatch()
		return "", first
	case text == "":
		s.relays.Watch(number, r.stream)
	}
	return text, false
}

// relayUnwatch ends what relayWatch has begun.
func (s *session) relayUnwatch() {
	if s.relays != nil {
		s.relays.Unwatch()
	}
}

// relayMulti is dataReplies at a member.
func (s *session) relayMulti(number int, t *transaction) (replies []byte, text string) {
	started, waited := time.Now(), s.waited
	r, h := s.acquire(number), s.relayHeader(number)
	defer r.close()
	if s.watched != nil && (r.stream == nil || r.stream != s.relays.Watched()) {
		return []byte(output.SlotRefusal), ""
	}
	var encoded []byte
	count := 0
	for _, q := range t.queue {
		if q.Route != commands.OnSession && q.refused == "" {
			encoded, count = resp.AppendCommand(encoded, q.args), count+1
		}
	}
	r.readsOnly, h.Multi, h.Remember = !t.writes(), true, slices.Contains(s.remembered(t, s.srv.rules), true)
	r.send(h, resp.AppendCommand(encoded, [][]byte{[]byte(s.lastEntry.Spec.Name)}))
	refusal := "" // the first error in place of QUEUED. The client has got QUEUED from this node, so EXEC has to name it
	for range count {
		refusal = cmp.Or(refusal, output.ErrorText(r.take(false)))
	}
	if replies = r.take(true); replies == nil {
		replies = r.failure()
	} else if refusal != "" && output.ErrorText(replies) == errs.ExecAbort {
		replies = resp.AppendError(nil, errs.ExecRefused(refusal))
	}
	s.execTimes = append(s.execTimes[:0], r.result.Times...).Padded(count)
	s.exclude(started, waited, int64(s.execTimes.Sum()))
	if text = output.ErrorText(replies); text != "" {
		return nil, text
	}
	return replies, ""
}

// relayedCopies returns whether a member of a group has the entry at index on disk, and how many other nodes have. If none answers, it
// counts what every committed entry has. It does not use the session's deadline, so it may be called during wait.
func (s *session) relayedCopies(number int, index uint64) (local, replicas int64) {
	g := s.srv.node.ClusterMap().Group(number)
	if g == nil { // its slots have moved, and the keys are in the log of another group
		return 1, s.srv.groups.Root.ReplicasWith(0)
	}
	s.worker.Load().HandOff()
	ctx, cancel := context.WithTimeout(s.srv.node.Ctx, core.StateTimeout)
	defer cancel()
	h := relay.Header{User: s.user, Generation: s.generation, ACLIndex: s.aclIndex(), Protocol: 2, WroteAt: index, Copies: true}
	result, _ := s.srv.relayPool.Ask(ctx, s.srv.relayRoute(g), h)
	return result.Local, max(result.Replicas, int64(len(g.Status.Voters)/2))
}
