package server

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/forward"
)

// blockedState describes what a session waits for. Other goroutines use it to find the command among the blocked commands in the
// replicated state, and to end the waiting.
type blockedState struct {
	origin *logitem.Origin // the ID of the command there; nil if it waits on this node only
	end    chan ending     // has a capacity of 1; nil if other goroutines cannot end the waiting
	timed  bool            // there is a timeout
}

// ending is the reason why a session stops waiting.
type ending byte

const (
	endDone    ending = iota // what it waited for has happened
	endTimeout               // the timeout has passed, or CLIENT UNBLOCK was called
	endError                 // CLIENT UNBLOCK … ERROR
	endLost                  // there has been no leader for longer than request-timeout
	endGone                  // the client has disconnected, or is being disconnected
)

func (b *blockedState) finish(why ending) {
	select {
	case b.end <- why:
	default: // another goroutine has ended it
	}
}

// blockingWrite returns the handler of a blocking command that may wait in the replicated state, such as BLPOP.
func blockingWrite(e *commandInfo) handler {
	return func(s *session, args [][]byte, out reply.Sink) {
		if text := s.refusesWrite(e, args); text != "" {
			out.Error(text)
			return
		}
		s.block(args)
	}
}

// block proposes a blocking command and waits for the reply. The machine of this node writes it, whichever node leads: when it
// applies the command, or later, when there is an element for the client, the timeout passes, or the command is unblocked. If the
// waiting ends without a reply, block closes the connection: client libraries connect again and go on, while an error would end
// many applications.
func (s *session) block(args [][]byte) {
	// A client that had to wait may have disconnected. Its buffered commands can span many batches, so nothing ever clears delayed.
	if s.srv.stopping.Load() || s.delayed && s.conn.ReadAhead() {
		s.hangUp()
		return
	}
	m := s.srv.machine
	s.request++
	answer := s.newOutput(nil)
	done := make(chan struct{})
	w := &fsm.Waiter{
		Origin: s.srv.origin(s.id, s.request),
		Out:    answer,
		Wake:   func() { s.outbox.Fence(); close(done) },
	}
	m.Await(w)
	began := time.Now()
	_, text := s.proposeItem(fsm.Blocking(w.Origin, s.db, args))
	if text == "" {
		m.Sent(w, s.wroteAt)
		s.awaitAnswer(w, done)
	}
	answered := m.Leave(w)
	if early := time.Duration(w.TimedOut)*time.Millisecond - time.Since(began); early > 0 {
		// The command has timed out early, because a new leader's clock is ahead. Wait for the rest of the timeout.
		s.wait(&blockedState{end: make(chan ending, 1)}, early, nil, nil)
	}
	switch {
	case answered:
		s.appendPushes()
		s.out.append(answer)
	case text != "" && text != errUncertain:
		s.out.Error(text)
	default:
		if !w.Lost {
			s.srv.endInLog(w.Origin)
		}
		s.hangUp()
	}
}

// awaitAnswer waits for the reply to a blocking command, until it is certain that there is none, or until the waiting ends for another
// reason.
func (s *session) awaitAnswer(w *fsm.Waiter, done <-chan struct{}) {
	select {
	case <-done:
	default:
		s.wait(&blockedState{origin: &w.Origin, end: make(chan ending, 1)}, math.MaxInt64, done, nil)
	}
}

// wait sends the replies so far. Then it waits until done is closed, poll returns true, limit has
// passed, another goroutine ends b, or the client disconnects. In the last case it ends the session.
// done and poll may be nil.
func (s *session) wait(b *blockedState, limit time.Duration, done <-chan struct{}, poll func() bool) (why ending) {
	s.flush()
	s.outbox.Release()
	defer s.outbox.Hold()
	started := time.Now()
	defer func() { s.waited += time.Since(started) }()
	ctx := s.deadline.Begin(limit)
	defer s.deadline.End()
	arrivals := s.events.Arrivals()
	b.timed = limit < math.MaxInt64
	s.blocked.Store(b)
	s.srv.blocked.Add(1)
	defer func() {
		s.blocked.Store(nil)
		s.srv.blocked.Add(-1)
		if why == endGone {
			s.hangUp()
		}
	}()
	var again <-chan time.Time
	if poll != nil {
		ticker := time.NewTicker(waitPoll)
		defer ticker.Stop()
		again = ticker.C
	}
	for {
		select {
		case <-done:
			return endDone
		case <-again:
			if poll() {
				return endDone
			}
		case why := <-b.end:
			return why
		case <-arrivals:
			if s.conn.ReadAhead() {
				return endGone
			}
		case <-ctx.Done():
			if ctx.Err() == context.Canceled {
				return endGone
			}
			return endTimeout
		}
	}
}

// deadlines returns how many sessions wait with a timeout on this node only.
func (c *clients) deadlines() int {
	n := 0
	for _, ss := range c.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.timed {
			n++
		}
	}
	return n
}

// wantsToWait reports whether XREAD has its option BLOCK.
func wantsToWait(args [][]byte) bool {
	for _, a := range args[1:] {
		switch {
		case command.IsWord(a, "BLOCK"):
			return true
		case command.IsWord(a, "STREAMS"):
			return false
		}
	}
	return false
}

// blockingRead is the handler of a blocking read, such as XREAD BLOCK. It waits on this node only.
func blockingRead(s *session, args [][]byte, out reply.Sink) {
	if text := s.untimed(s.awaitLevel); text != "" {
		out.Error(text)
		return
	}
	m := s.srv.machine
	answer, done := s.newOutput(nil), make(chan struct{})
	s.pushesInserted = false
	t := &fsm.Tail{Call: fsm.Call{Spec: s.lastEntry.spec, DB: s.db, Args: args, Out: answer, Then: s.afterRead(s.remembers())},
		Wake: func() { s.outbox.Fence(); close(done) }}
	ms, waits := m.Follow(t, s.srv.cluster().ClockLag(group), rand.Uint64())
	if !waits {
		s.out.append(answer)
		return
	}
	limit := time.Duration(math.MaxInt64)
	if ms > 0 && ms < math.MaxInt64/int64(time.Millisecond) {
		limit = time.Duration(ms) * time.Millisecond
	}
	why := s.wait(&blockedState{end: make(chan ending, 1)}, limit, done, nil)
	switch answered := m.Unfollow(t); {
	case answered:
		s.appendPushes()
		s.out.append(answer)
	case why == endError:
		out.Error(errUnblocked)
	default:
		out.NullArray()
	}
}

// abandonedCommands are the blocked commands whose sessions no longer wait, until the log has ended them.
type abandonedCommands struct {
	mu      sync.Mutex
	origins map[logitem.Origin]bool
}

func (d *abandonedCommands) add(o logitem.Origin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.origins == nil {
		d.origins = map[logitem.Origin]bool{}
	}
	d.origins[o] = true
}

func (d *abandonedCommands) remove(o logitem.Origin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.origins, o)
}

// items returns the items that end the commands.
func (d *abandonedCommands) items() [][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	items := make([][]byte, 0, len(d.origins)+1)
	for o := range d.origins {
		items = append(items, fsm.Unblock(o, fsm.UnblockTimeout))
	}
	return items
}

// endInLog ends a blocked command that nobody waits for any more. It proposes that in the background until it has been applied, at least
// once even if the server is closing.
func (s *Server) endInLog(o logitem.Origin) {
	s.abandoned.add(o)
	s.done.Go(func() {
		defer s.abandoned.remove(o)
		for !s.tryItem(fsm.Unblock(o, fsm.UnblockTimeout)) {
			select {
			case <-s.ctx.Done():
				return
			case <-time.After(retryPause):
			}
		}
	})
}

// endIfOwn ends a blocked command that has no waiter, if it comes from this incarnation of this node. Such a command was applied
// after its session had stopped waiting. The machine calls endIfOwn under its lock.
func (s *Server) endIfOwn(o logitem.Origin) {
	if s.ready.Load() && o.Node == s.nodeID && o.Incarnation == s.incarnation {
		s.endInLog(o)
	}
}

const retryPause = 200 * time.Millisecond

// tryItem proposes an item once, here or on the leader, and reports whether it was applied.
func (s *Server) tryItem(item []byte) bool { return s.proposeOnce(s.settings.requestTimeout(), item) }

// proposeOnce is tryItem for several items, which are proposed together, and with a time-out.
func (s *Server) proposeOnce(timeout time.Duration, items ...[]byte) bool {
	c := s.cluster()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if c.Leads(group) {
		_, err := c.Propose(ctx, group, items, nil)
		return err == nil
	}
	f := forward.Frame{Group: group, Node: s.nodeID, Incarnation: s.incarnation, User: acl.Default, ACLIndex: math.MaxUint64, Protocol: 2,
		Items: items} // an item of the node itself needs no ACL check
	b, _, err := c.Forward(ctx, group, f.Append(nil), len(items), nil)
	var a forward.Answer
	return err == nil && (b == nil || a.Decode(b) == nil && a.Outcome == forward.Applied)
}

// silentLimit is how long a member may be silent before the blocked commands of its clients are dropped. It applies only below
// fsm.LevelFailover.
const silentLimit = 5 * time.Second

// lookAfterWaiters makes sure that blocked commands are served if, and only if, their clients can get the reply. It is called with
// each tick. It reports whether this node leads and other nodes have blocked clients. It must then notice a silent node quickly.
func (s *Server) lookAfterWaiters() (hasRemoteWaiters bool) {
	c := s.cluster()
	if c == nil || !s.ready.Load() {
		return false
	}
	if s.machine.NeedsReturn(s.nodeID, s.incarnation) {
		s.announceReturn() // its last call had no effect if an earlier one was just ending
	}
	if !c.Leads(group) || !s.machine.HasLevel(fsm.LevelFailover) {
		return false
	}
	served := s.machine.Served()
	if !slices.ContainsFunc(served, func(id string) bool { return id != s.nodeID }) {
		return false
	}
	s.markSilentNodes(served, c.Members(group))
	return true
}

// markSilentNodes checks the nodes in served. It marks those as away that do not answer this leader, and drops the waiting commands of
// those that are no longer members.
func (s *Server) markSilentNodes(served []string, members []Member) {
	for _, id := range served {
		i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
		switch {
		case i < 0 && len(members) > 0: // it was removed, and has sent commands until it noticed that
			s.dropWaiting(id, 0)
		case i >= 0 && members[i].Silent:
			s.startTask(&s.dropping, func() {
				s.log.Warn("a node does not answer; its clients that wait for data get none until it does", "node", s.nodeName(id))
				s.tryItem(fsm.NodeAway(id))
			})
		}
	}
}

// announceReturn proposes fsm.NodeReturned in the background, until this node's waiting clients are served again. The machine calls
// it under its lock when this node is marked as away. The same entry ends the commands of clients that have left meanwhile.
// Otherwise they could be given something.
func (s *Server) announceReturn() {
	s.startTask(&s.returning, func() {
		for s.machine.NeedsReturn(s.nodeID, s.incarnation) {
			s.proposeOnce(s.settings.requestTimeout(), append(s.abandoned.items(), fsm.NodeReturned(s.nodeID, s.incarnation))...)
			select {
			case <-s.ctx.Done():
				return
			case <-time.After(returnPause): // until this node has applied it
			}
		}
	})
}

const returnPause = 10 * time.Millisecond

// dropOrphanedWaiters drops blocked commands whose clients can no longer get a reply: those from before this node's last start, and
// at early feature levels, if this node leads, those of nodes that have been silent for long. It is called every second. leaderless
// counts for how many seconds this node has known no leader. If that is longer than request-timeout, the waiting of its sessions ends.
func (s *Server) dropOrphanedWaiters(leaderless *int) {
	c := s.cluster()
	if c == nil || !s.ready.Load() {
		return
	}
	s.dropWaiting(s.nodeID, s.incarnation)
	*leaderless++
	if c.Status(group).LeaderID != "" {
		*leaderless = 0
	} else if time.Duration(*leaderless)*time.Second > s.settings.requestTimeout() {
		s.endWaiting(endLost)
	}
	if !c.Leads(group) || s.machine.HasLevel(fsm.LevelFailover) {
		return
	}
	for _, m := range c.Members(group) {
		if m.ID != s.nodeID && m.Known && m.Contact > silentLimit {
			s.dropWaiting(m.ID, 0)
		}
	}
}

// dropWaiting proposes to end the waiting commands of a node's clients. If except is not 0, those of this incarnation stay.
func (s *Server) dropWaiting(node string, except uint64) {
	if !s.machine.Waits(node, except) || s.dropping.Load() {
		return
	}
	s.log.Warn("blocked commands of a node's clients are dropped, because it was removed, has restarted or does not respond",
		"node", s.nodeName(node))
	s.startTask(&s.dropping, func() { s.tryItem(fsm.DropWaiting(node, except)) })
}

// endWaiting ends the waiting of all sessions of this node whose commands wait in the replicated state.
func (c *clients) endWaiting(why ending) {
	for _, ss := range c.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.origin != nil {
			b.finish(why)
		}
	}
}
