package server

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/stats"
)

// movedElsewhere stands for the MOVED error, whose text depends on the command (core.Node.Moved).
const movedElsewhere = "MOVED"

// readState determines what the reads of a session must see.
type readState struct {
	level   consistency.Level // set by RAFT CONSISTENCY
	led     bool              // this node has led since the connection was made; see readLevel
	written []ownWrite        // one for each group to which the session has written
}

// An ownWrite is the last write of a session in a group.
type ownWrite struct {
	group  int
	index  uint64 // of the entry; 0 if there was none
	behind bool   // this node may not have applied the entry yet
}

// lastWriteIn returns the session's last write in a group. The result is valid until the next call.
func (r *readState) lastWriteIn(number int) *ownWrite {
	for i := range r.written {
		if r.written[i].group == number {
			return &r.written[i]
		}
	}
	r.written = append(r.written, ownWrite{group: number})
	return &r.written[len(r.written)-1]
}

// lastWrite is lastWriteIn for the group of the present command.
func (s *session) lastWrite() *ownWrite { return s.lastWriteIn(s.group.Number) }

// proposeBatch proposes a write batch. It returns an empty string after the replies have been written to the session's output;
// otherwise an error text, which is the reply to every write of the batch.
func (s *session) proposeBatch(r *writeBatch) string {
	if s.srv.needsParts(r) {
		return s.proposeInParts(r)
	}
	s.execTimes = s.execTimes[:0]
	started := s.srv.node.Stats.Latencies.Start()
	defer s.srv.node.Stats.Latencies.Since(stats.EventCommit, started)
	for t := (retries{}); ; {
		o, text := s.tryBatch(r)
		if !errs.Repeatable(o) || !s.awaitRetry(&t) {
			return text
		}
	}
}

// tryBatch proposes a write batch once, here or on the leader, as replica-writes says.
func (s *session) tryBatch(r *writeBatch) (o forward.Outcome, text string) {
	c := s.srv.node.Cluster()
	if !s.group.Leads() {
		return s.forwardOrRefuse(r)
	}
	if text := s.recheckACL(); text != "" {
		return forward.StaleACL, text
	}
	if s.dropsWrite() {
		return refusedHere, errs.NoLeader
	}
	replies := s.out.Buf // the replies of earlier commands; those of the entry are appended
	s.out.Times = s.out.Times[:0]
	r.cut(s.out)
	changed := s.group.NextLeaderChange()
	index, err := c.Propose(s.beginRequest(), s.group.Number, r.items, r.local)
	o = errs.OutcomeOf(err)
	s.endRequest(changed, o)
	switch o {
	case forward.Applied:
		s.lastWrite().index = index
		s.execTimes = append(s.execTimes, s.out.Times...)
		return o, ""
	case forward.Uncertain:
		s.detachBuffers(r, replies)
	}
	return o, errs.OutcomeText(o)
}

// retries says how often the cluster has refused a request, and until when the session repeats it.
type retries struct {
	refused int
	until   time.Time
}

// awaitRetry waits until it makes sense to repeat a request that was refused. It returns false if the request has been refused for
// request-timeout, or the session ends.
func (s *session) awaitRetry(t *retries) bool {
	now := time.Now()
	if t.refused == 0 {
		t.until = now.Add(s.srv.node.Settings.RequestTimeout())
	}
	if !now.Before(t.until) || s.pinned && s.group.Ctx.Err() != nil {
		return false
	}
	err := s.srv.node.Cluster().AwaitRetry(s.deadline.Begin(t.until.Sub(now)), s.group.Number, t.refused)
	s.deadline.End()
	t.refused++
	s.noteDelay(now)
	if e := s.command.Load(); e != nil && e.Spec.Is(command.Blocking) && s.conn.ReadAhead() {
		s.hangUp() // the command would take an element for a client that has left
		return false
	}
	return err == nil
}

// detachBuffers leaves the output and the buffers of a write batch to a log entry that may still be applied, and replaces them. It
// copies replies, those of earlier commands, to the new output; the entry does not change them.
func (s *session) detachBuffers(r *writeBatch, replies []byte) {
	s.out = s.newOutput(append(make([]byte, 0, len(replies)+512), replies...))
	r.buf, r.items, r.local = nil, nil, nil
}

// forwardOrRefuse forwards or refuses a write batch because this node does not lead, as replica-writes says.
func (s *session) forwardOrRefuse(r *writeBatch) (o forward.Outcome, text string) {
	switch s.srv.node.ReplicaWrites() {
	case core.WritesReadOnly:
		return refusedHere, errs.ReadOnly
	case core.WritesMoved:
		if s.srv.node.LeaderAddr() == "" {
			return forward.NotApplied, errs.NoLeader
		}
		return refusedHere, movedElsewhere
	}
	r.cut(nil)
	a, text := s.forward(r.items)
	if text != "" {
		return a.Outcome, text
	}
	if !s.silent || bytes.Contains(a.Replies, []byte(output.SlotRefusal)) { // the caller has to repeat a refused write in any case
		s.out.WriteRaw(a.Replies)
		s.out.Errors += resp.CountErrors(a.Replies)
	}
	return forward.Applied, ""
}

// refusedHere is the outcome of a write that this node refuses without asking the leader. It is in no answer.
const refusedHere forward.Outcome = 255

// forward sends copies of items to the leader. If ACL users have changed, it checks the user's rights again and retries. It returns
// an error text for every outcome but Applied.
func (s *session) forward(items [][]byte) (a forward.Answer, text string) {
	for {
		if s.dropsWrite() {
			return forward.Answer{Outcome: refusedHere}, errs.NoLeader
		}
		out, changed := s.newOutput(nil), s.group.NextLeaderChange()
		a = s.group.Forward(s.beginProposal(), s.frame(s.group, items), out)
		s.endRequest(changed, a.Outcome)
		s.out.Overflowed = s.out.Overflowed || a.Outcome == forward.Uncertain && out.Overflowed
		switch a.Outcome {
		case forward.Applied:
			s.noteForwarded(s.group, a.Index)
			s.execTimes = append(s.execTimes[:0], a.Times...)
			return a, ""
		case forward.StaleACL:
			if text := s.reauthorizeAfter(a.Index); text != "" {
				return a, text
			}
		default:
			return a, errs.OutcomeText(a.Outcome)
		}
	}
}

// frame returns the frame that carries items of the session to the leader of a group.
func (s *session) frame(g *groups.Copy, items [][]byte) *forward.Frame {
	s.request++
	return &forward.Frame{Group: g.Number, Request: s.request, Node: s.srv.node.ID, Incarnation: s.srv.node.Incarnation,
		Client: s.id, User: s.user, ACLIndex: s.aclIndex(), Protocol: byte(s.out.Protocol()), Items: items}
}

// noteForwarded records a write that the leader of a group has applied at an index, and this node perhaps not yet.
func (s *session) noteForwarded(g *groups.Copy, index uint64) {
	*s.lastWriteIn(g.Number) = ownWrite{group: g.Number, index: index, behind: true}
	g.Acknowledged.Add(index)
	if s.srv.node.Monitors.Count.Load() > 0 { // they must see what a script calls before the client's next command
		_ = s.awaitOwnWritesIn(g) // the write was applied in any case
	}
}

// proposeItem proposes one item, here or on the leader. It returns the reply, as RESP in the session's
// protocol, or an error text.
func (s *session) proposeItem(item []byte) ([]byte, string) { return s.proposeItems([][]byte{item}) }

// proposeItems is proposeItem for several items. It returns their replies, concatenated. Their execution times are in
// execTimes and count for the current command; the time that the log takes does not.
func (s *session) proposeItems(items [][]byte) ([]byte, string) {
	s.execTimes = s.execTimes[:0]
	started := time.Now()
	replies, text := s.proposeOrForward(items)
	if text == "" && s.group.Number == core.RootGroup && s.usesMap() && slices.ContainsFunc(items, s.srv.node.Machine.ConcernsAllGroups) {
		s.awaitShared()
	}
	d := time.Since(started)
	s.waited += d - s.execTimes.Sum()
	s.srv.node.Stats.Latencies.Add(stats.EventCommit, d)
	return replies, text
}

func (s *session) proposeOrForward(items [][]byte) ([]byte, string) {
	if text := s.awaitCluster(); text != "" {
		return nil, text
	}
	for t := (retries{}); ; {
		if text := s.recheckACL(); text != "" {
			return nil, text
		}
		replies, o, text := s.tryItems(items)
		if !errs.Repeatable(o) || !s.awaitRetry(&t) {
			return replies, text
		}
	}
}

// tryItems proposes items once, here or on the leader.
func (s *session) tryItems(items [][]byte) (replies []byte, o forward.Outcome, text string) {
	c := s.srv.node.Cluster()
	if !s.group.Leads() {
		a, text := s.forward(items)
		return a.Replies, a.Outcome, text
	}
	if s.usesMap() && s.group.TooFewReplicas() && s.srv.node.AsksReplicas(items) { // replicasGate has not known the group
		return nil, refusedHere, errs.NoReplicas
	}
	items, refused := s.group.AdmitItems(s.beginRequest(), items)
	s.deadline.End()
	if refused != nil {
		return nil, refusedHere, refused.First()
	}
	if s.dropsWrite() {
		return nil, refusedHere, errs.NoLeader
	}
	out := s.newOutput(nil)
	local := make([]any, len(items))
	for i := range local {
		local[i] = out
	}
	changed := s.group.NextLeaderChange()
	index, err := c.Propose(s.beginRequest(), s.group.Number, items, local)
	o = errs.OutcomeOf(err)
	if s.endRequest(changed, o); o != forward.Applied {
		return nil, o, errs.OutcomeText(o)
	}
	s.lastWrite().index = index
	s.execTimes = append(s.execTimes, out.Times...)
	replies, text = s.completeReplies(out)
	return replies, o, text
}

// beginRequest starts a request to the cluster and returns its context, which expires after request-timeout. The caller calls
// s.deadline.End after the request.
func (s *session) beginRequest() context.Context {
	return s.deadline.Begin(s.srv.node.Settings.RequestTimeout() + s.extraWait)
}

// noteLeadership records whether this node leads. It is called when the connection is made, and for each batch of commands.
func (s *session) noteLeadership() {
	if c := s.srv.node.Cluster(); !s.led && c != nil && c.Leads(core.RootGroup) {
		s.led = true
	}
}

// readLevel returns the consistency of the session's reads: its own choice, or the default. On a leader the default is linearizable.
// It stays at least that when the node no longer leads, since the client does not notice the change.
func (s *session) readLevel(leads bool) consistency.Level {
	s.led = s.led || leads
	l := s.level
	if l.Kind == consistency.Default {
		l = *s.srv.node.Settings.ReadLevel.Load()
		if (leads || s.led) && l.Kind < consistency.Linearizable {
			l = consistency.Level{Kind: consistency.Linearizable}
		}
	}
	return l
}

// awaitLevel waits until the state of this node is new enough for the session's consistency level. It returns an
// error text if that takes too long.
func (s *session) awaitLevel() string { return s.awaitLevelOf(false) }

// awaitLevelOf is awaitLevel. With first, the read is tried in place of a write, so its level is at least linearizable.
func (s *session) awaitLevelOf(first bool) string {
	l := s.readLevel(s.group.Leads())
	if first && l.Kind != consistency.LinearizableStrict {
		l = consistency.Level{Kind: consistency.Linearizable}
	}
	if l.Kind == consistency.Stale || l.Kind == consistency.Session && s.group.Acknowledged.Applied() && s.group.CoversMessages() {
		return ""
	}
	changed := s.group.NextLeaderChange()
	err := s.waitFor(s.beginRequest(), s.group, l)
	s.endRequest(changed, errs.OutcomeOf(err))
	return errs.ReadError(err)
}

// waitFor waits until this node's copy of a group is new enough for a consistency level.
func (s *session) waitFor(ctx context.Context, g *groups.Copy, l consistency.Level) error {
	c := s.srv.node.Cluster()
	switch l.Kind {
	case consistency.Bounded:
		return c.WaitFresh(ctx, g.Number, l.MaxAge)
	case consistency.Session:
		if err := cmp.Or(g.Acknowledged.Wait(ctx, c, g.Number), g.AwaitMessages(ctx)); err != nil {
			return err
		}
		s.lastWriteIn(g.Number).behind = false
	case consistency.Linearizable, consistency.LinearizableStrict:
		if err := c.WaitLinearizable(ctx, g.Number, l.Kind == consistency.LinearizableStrict); err != nil {
			return err
		}
		s.lastWriteIn(g.Number).behind = false
		return g.AwaitUsers(ctx)
	}
	return nil
}
