package server

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// This file lets a member of a group run the commands of a session, if this node has no copy of that group. relay_commands.go has the
// kinds of commands, and relay_member.go the other side. docs/internals/decisions/relays.md says what happens when the member fails.

// relayCheck is the interval at which a session that waits for a member checks whether that still makes sense.
const relayCheck = 100 * time.Millisecond

// errWriteDropped is the failure of a request that was not sent because of dropsWrite.
var errWriteDropped = errors.New("the client has given up the write")

// relaying holds the connections for relays, in both directions.
type relaying struct {
	relayPool *relay.Pool
	relayHost relay.Host
}

// relayState is the state of a session whose commands are relayed.
type relayState struct {
	relays        *relay.Client // nil until it is needed
	relaysTrack   bool          // relays passes on invalidations
	stopBroadcast func()        // ends the goroutine of followBroadcast, and waits for it; nil if there is none
}

// dialMember opens a connection for the relay.Pool.
func (s *Server) dialMember(ctx context.Context, id string) (net.Conn, error) {
	c := s.node.Cluster()
	if c == nil {
		return nil, core.ErrNotReady
	}
	return c.DialSession(ctx, id)
}

// relayRoute returns the members that may run commands for a group, which may be nil. The leader is first.
func (s *Server) relayRoute(g *clustermap.Group) (r relay.Route) {
	if g == nil {
		return r
	}
	r.Group = g.Number
	for _, ids := range [...][]string{{g.Status.Leader}, g.Members, g.Leaving} {
		for _, id := range ids {
			if id != "" && id != s.node.ID && !slices.Contains(r.Members, id) {
				r.Members = append(r.Members, id)
			}
		}
	}
	return r
}

// relayHeader describes the session for a member of a group.
func (s *session) relayHeader(number int) relay.Header {
	h := relay.Header{Group: number, User: s.user, Generation: s.generation, ACLIndex: s.aclIndex(), Addr: s.conn.remote,
		Protocol: s.out.Protocol(), Level: s.readLevel(false), WroteAt: s.lastWriteIn(number).index, NoTouch: s.profile().noTouch}
	if h.Level.Kind == consistency.Session { // the member does not know what this node's clients have seen at other members
		h.Level.Kind = consistency.Linearizable
	}
	if t := s.tracks; t != nil {
		h.Tracks, h.Broadcast, h.NoLoop, h.Prefixes, h.Remember = true, t.Bcast, t.NoLoop, t.Prefixes, s.remembers()
	}
	return h
}

// A relayed is a request that was sent to a member, with the answer so far.
type relayed struct {
	s        *session
	number   int
	leader   string        // of the group, when the request was sent
	stream   *relay.Stream // nil if no member was reached, and after close
	began    time.Time
	sent     bool
	wroteAt  uint64 // of the session, before the request
	commands []*routedCommand
	answered int // number of commands whose replies next has returned

	readsOnly bool            // the commands may be repeated although they have run
	blocking  bool            // the command may wait for data
	blocked   *groups.Blocked // not nil once it has begun to
	leaving   bool            // the waiting is being ended because this node stops

	replies  [][]byte // complete, and not taken yet
	partial  []byte   // the beginning of the next one
	buffered int      // bytes of both
	ended    bool     // no more replies will come
	result   relay.Result
	err      error // why the request has failed
}

// acquire returns a request to a member of a group that is ready to be sent, or has failed.
func (s *session) acquire(number int) *relayed {
	r := &relayed{s: s, number: number, began: time.Now()}
	if s.srv.node.Cluster() == nil { // the map is from a snapshot, and the node has no connections to other nodes yet
		r.ended, r.err = true, core.ErrNotReady
		return r
	}
	g := s.srv.node.ClusterMap().Group(number)
	if g != nil && !s.pinned {
		s.worker.Load().HandOff()
		r.leader = g.Status.Leader
		r.stream, _ = s.relayClient().Acquire(s.srv.node.Ctx, s.srv.relayRoute(g))
	}
	if r.stream == nil {
		r.ended, r.err = true, relay.ErrNotRun
	}
	if r.ended || time.Since(r.began) > relayCheck { // a member does not answer
		s.noteDelay(r.began)
	}
	return r
}

// send sends the request, unless it has failed.
func (r *relayed) send(h relay.Header, cmds []byte) {
	if !r.readsOnly && r.s.dropsWrite() {
		r.ended, r.err = true, errWriteDropped
	}
	if r.wroteAt = h.WroteAt; !r.ended {
		h.Watching, h.Confirms = r.stream == r.s.relays.Watched(), true
		r.stream.Send(&h, cmds)
		r.sent = true
	}
}

// take returns the next reply, or nil if there is none. It reads on to the result of the request, unless the replies are large.
func (r *relayed) take(isLast bool) []byte {
	for !r.ended && (len(r.replies) == 0 || isLast || r.buffered < flushBytes) {
		r.add(r.awaitPart())
	}
	if len(r.replies) == 0 {
		return nil
	}
	reply := r.replies[0]
	r.replies[0], r.replies, r.buffered = nil, r.replies[1:], r.buffered-len(reply)
	if r.result.Dropped && output.ErrorText(reply) == errs.NoLeader {
		return []byte(output.SlotRefusal)
	}
	return reply
}

// add handles a part of the answer.
func (r *relayed) add(p relay.Part) {
	s := r.s
	switch p.Kind {
	case relay.Reply:
		r.addReply(p)
	case relay.Waiting:
		if r.blocking && r.blocked == nil {
			r.blocked = &groups.Blocked{End: make(chan groups.Ending, 1), Relayed: true}
		}
	case relay.Question:
		if s.noteDelay(r.began); r.shouldGiveUp() || s.dropsWrite() {
			r.stream.Close()
		} else {
			r.stream.Proceed()
		}
	case relay.Done:
		if r.ended, r.result = true, p.Result; p.Result.Delayed {
			s.noteDelay(r.began)
		}
		if index := p.Result.WroteAt; index > r.wroteAt {
			*s.lastWriteIn(r.number) = ownWrite{group: r.number, index: index, behind: true}
		}
		s.srv.groups.NoteRelayed(r.number, max(p.Result.WroteAt, p.Result.Applied))
	case relay.Failed:
		r.ended, r.err = true, p.Err
		s.noteDelay(r.began)
		s.out.Overflowed = s.out.Overflowed || errors.Is(p.Err, relay.ErrOverflow)
	}
}

// addReply adds a piece of a reply. It gives up the request if the reply exceeds the client's output limit.
func (r *relayed) addReply(p relay.Part) {
	if size := len(r.partial) + len(p.Data); size > output.AlwaysAllowed && r.s.overLimit(int64(size)) {
		r.add(relay.Part{Kind: relay.Failed, Err: relay.ErrOverflow})
		return
	}
	if r.buffered += len(p.Data); r.partial == nil {
		r.partial = p.Data // it has no spare capacity, so append does not change what follows
	} else {
		r.partial = append(r.partial, p.Data...)
	}
	if p.Last {
		r.replies, r.partial = append(r.replies, r.partial), nil
	}
}

// awaitPart waits for the next part of the answer. The stream breaks if the member is silent, and the member has the usual time limits.
func (r *relayed) awaitPart() relay.Part {
	for {
		if p, ok := r.stream.Next(); ok {
			return p
		}
		if r.blocked != nil && len(r.replies) == 0 && r.partial == nil {
			r.awaitData()
			continue
		}
		ctx := r.s.deadline.Begin(relayCheck)
		select {
		case <-r.stream.Arrivals():
		case <-ctx.Done():
			if ctx.Err() == context.Canceled || r.shouldGiveUp() {
				r.stream.Close()
			}
		}
		r.s.deadline.End()
	}
}

// shouldGiveUp reports whether to give up a request that takes long. A blocking command must not take an element for a client that has
// left. Reads are better repeated if the group has another leader, because the member may be cut off from it.
func (r *relayed) shouldGiveUp() bool {
	if r.blocking && r.s.conn.ReadAhead() {
		r.s.hangUp()
		return true
	}
	g := r.s.srv.node.ClusterMap().Group(r.number)
	return r.readsOnly && g != nil && g.Status.Leader != r.leader && g.Status.Leader != r.stream.Member()
}

// awaitData waits like a blocked client until something arrives from the member. It passes on what ends the waiting here.
func (r *relayed) awaitData() {
	switch why := r.s.wait(r.blocked, math.MaxInt64, r.stream.Arrivals(), nil); {
	case why == groups.EndGone:
		r.stream.Close()
	case why == groups.EndLost && !r.leaving:
		r.leaving = true
		r.stream.Unblock(true)
	case why == groups.EndTimeout || why == groups.EndError:
		r.stream.Unblock(why == groups.EndError)
	}
}

// failure returns the reply for a command that has got none: output.SlotRefusal if it may be repeated, and otherwise an error.
func (r *relayed) failure() []byte {
	switch {
	case errors.Is(r.err, core.ErrNotReady):
		return resp.AppendError(nil, errs.Loading)
	case errors.Is(r.err, errWriteDropped):
		return resp.AppendError(nil, errs.NoLeader)
	case errors.Is(r.err, relay.ErrNotRun), r.readsOnly && !errors.Is(r.err, relay.ErrOverflow) && !r.s.killed.Load():
		return []byte(output.SlotRefusal)
	}
	return resp.AppendError(nil, errs.Uncertain)
}

// took returns the execution time of the i-th command in ns, or 0 if that is not known.
func (r *relayed) took(i int) int64 {
	if i < len(r.result.Times) {
		return r.result.Times[i]
	}
	return 0
}

// close ends the request, and discards the replies that have not been taken. Invalidations that follow the replies reach the outbox now,
// so appendPushes must not be called between close and writing the replies.
func (r *relayed) close() {
	if r.stream != nil {
		if !r.sent { // Acquire may have made it the stream on which the client tracks, and the member has not been told
			r.stream.Close()
		}
		r.s.relays.Release(r.number, r.stream)
		r.stream, r.ended, r.err = nil, true, cmp.Or(r.err, relay.ErrLost)
	}
}
