package router

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/relay"
)

// relayCheck is how often a client that is waiting for a member checks whether it should keep waiting.
const relayCheck = 100 * time.Millisecond

// readPatience is how long, beyond request-timeout, a member may work on a read whose client has closed its side of the connection.
const readPatience = 10 * time.Second

// errWriteDropped is the failure of a request that was not sent because of Delays.DropsWrite.
var errWriteDropped = errors.New("the client has given up the write")

// An exchange is a request relayed to a member of a group, together with the answer received so far.
type exchange struct {
	client  *Client
	group   int
	leader  string        // the group's leader when the request was sent
	stream  *relay.Stream // nil if no member was reached
	began   time.Time
	sent    bool
	wroteAt uint64 // index of the client's last write before the request

	readsOnly bool            // the commands are safe to retry even if they have run
	publishes bool            // the commands may have messages
	blocking  bool            // the command may wait for data
	blocked   *groups.Blocked // set once the command has started to wait
	unblocked groups.Ending   // EndTimeout or EndError after CLIENT UNBLOCK
	leaving   bool            // the wait is being ended because this node is stopping

	replies  [][]byte // complete replies that have not been taken yet
	partial  []byte   // the beginning of the next reply
	buffered int      // total bytes in replies and partial
	ended    bool     // no more replies will come
	result   relay.Result
	err      error // why the request failed
}

// openExchange returns an exchange with a member of a group. The exchange is either ready to be sent or has already failed. The caller must
// close it.
func (c *Client) openExchange(group int) *exchange {
	x := &exchange{client: c, group: group, began: time.Now()}
	if c.node.Cluster() == nil { // the map is from a snapshot, and the node has no connections to other nodes yet
		x.ended = true
		x.err = core.ErrNotReady
		return x
	}
	if g := c.node.ClusterMap().Group(group); g != nil {
		c.conn.HandOff()
		x.leader = g.Status.Leader
		x.stream, _ = c.relays.streamsOf(c).Acquire(c.node.Ctx, c.router.relayRoute(g))
	}
	if x.stream == nil {
		x.ended = true
		x.err = relay.ErrNotRun
	}
	if x.ended || time.Since(x.began) > relayCheck { // a member is not responding
		c.Delays.Add(x.began)
	}
	return x
}

// relayHeader describes the client to a member of a group. It leaves DB at 0, because data groups have only database 0.
func (c *Client) relayHeader(group int) relay.Header {
	h := relay.Header{Group: group, User: c.Rights.User, Generation: c.Rights.Generation, ACLIndex: c.Rights.index(), Addr: c.Addr,
		Protocol: c.Out.Protocol(), Level: c.ReadLevel(false), WroteAt: c.WroteAt(group), NoTouch: c.Options.NoTouch, Imports: c.Options.Imports}
	if h.Level.Kind == consistency.Session { // the member does not know what this node's clients have seen on other members
		h.Level.Kind = consistency.Linearizable
	}
	if t := c.Tracks; t != nil {
		h.Tracks = true
		h.Broadcast = t.Bcast
		h.NoLoop = t.NoLoop
		h.Prefixes = t.Prefixes
	}
	return h
}

// isWatching reports whether the member watches the client's keys on the stream.
func (x *exchange) isWatching() bool {
	return x.stream != nil && x.stream == x.client.relays.streams.WatchedIn(x.group)
}

// keepWatching keeps the stream for the client, because the member watches keys on it.
func (x *exchange) keepWatching() {
	c := x.client
	if c.watch.in(x.group) != nil && !x.isWatching() {
		c.watch.missed = true // the earlier keys of the group are watched elsewhere
	}
	c.watch.place(x.group, nil)
	c.relays.streams.Watch(x.group, x.stream)
}

// send sends the request, unless the exchange has already failed.
func (x *exchange) send(h relay.Header, commands relay.Commands) {
	if !x.readsOnly && x.client.Delays.DropsWrite() {
		x.ended = true
		x.err = errWriteDropped
	}
	x.wroteAt = h.WroteAt
	if !x.ended {
		h.Watching = x.isWatching()
		h.Confirms = true
		h.MarksScriptErrors = true
		x.stream.SendCommands(&h, commands)
		x.sent = true
	}
}

// take returns the next reply, or nil if there is none or the call was refused. It reads ahead to the result of the request, but stops
// early once the buffered replies are large, unless isLast is set.
func (x *exchange) take(isLast bool) (reply []byte, isRefusal bool) {
	for !x.ended {
		hasEnough := len(x.replies) > 0 && x.buffered >= output.FlushBytes
		if hasEnough && !isLast {
			break
		}
		x.add(x.awaitPart())
	}
	if len(x.replies) == 0 {
		return nil, false
	}
	reply = x.replies[0]
	x.replies[0] = nil
	x.replies = x.replies[1:]
	x.buffered -= len(reply)
	// Members below fsm.LevelPipelines report some refusals as errors.
	problem := output.ErrorText(reply)
	slotMoves := x.readsOnly && problem == errs.SlotMoving
	copyDropped := x.result.Dropped && (problem == errs.NoLeader || problem == errs.ReadWait)
	if output.IsEncodedRefusal(reply) || slotMoves || copyDropped {
		return nil, true
	}
	return reply, false
}

// add handles the next relay.Part of the answer.
func (x *exchange) add(p relay.Part) {
	c := x.client
	switch p.Kind {
	case relay.Reply:
		x.addReply(p)
	case relay.Waiting:
		if x.blocking && x.blocked == nil {
			x.blocked = &groups.Blocked{End: make(chan groups.Ending, 1), Relayed: true}
		}
	case relay.Question:
		c.Delays.Add(x.began)
		if x.shouldGiveUp() || c.Delays.DropsWrite() {
			x.stream.Close()
		} else {
			x.stream.Proceed()
		}
	case relay.Progress:
		x.noteProgress(&p.Result)
	case relay.Done:
		x.ended = true
		x.result = p.Result
		if p.Result.Delayed {
			c.Delays.Add(x.began)
		}
		x.noteProgress(&p.Result)
	case relay.Failed:
		x.ended = true
		x.err = p.Err
		c.Delays.Add(x.began)
		if errors.Is(p.Err, relay.ErrOverflow) {
			c.Out.Overflowed = true
			if !x.readsOnly {
				c.conn.HangUp() // some writes may not have run, and with CLIENT REPLY OFF the client would not notice
			}
		}
	}
}

// noteProgress records how far the member has got, so that later commands follow those that it has answered.
func (x *exchange) noteProgress(r *relay.Result) {
	set, index := x.client.router.groups, max(r.WroteAt, r.Applied)
	if r.WroteAt > x.wroteAt {
		x.client.SetWroteAt(x.group, r.WroteAt)
	}
	set.NoteRelayed(x.group, index)
	set.NoteTime(r.LastTime)
	if x.publishes {
		set.Past.NoteEntry(x.group, index)
	}
}

// addReply adds a piece of a reply. It abandons the request if the reply exceeds the client's output limit, or the node's memory.
func (x *exchange) addReply(p relay.Part) {
	if !x.client.Out.MayCollect(len(x.partial), len(p.Data)) {
		x.add(relay.Part{Kind: relay.Failed, Err: relay.ErrOverflow})
		return
	}
	x.buffered += len(p.Data)
	if x.partial == nil {
		x.partial = p.Data // no spare capacity, so appending cannot overwrite the bytes after it
	} else {
		x.partial = append(bigbuf.Grow(x.partial, max(len(p.Data), output.MissingBytes(x.partial))), p.Data...)
	}
	if p.Last {
		x.replies = append(x.replies, x.partial)
		x.partial = nil
	}
}

// awaitPart waits for the next relay.Part of the answer. It needs no timeout: the stream breaks if the member goes silent, and the member
// enforces the usual time limits.
func (x *exchange) awaitPart() relay.Part {
	for {
		if p, ok := x.stream.Next(); ok {
			return p
		}
		if x.blocked != nil && len(x.replies) == 0 && x.partial == nil {
			x.awaitData()
			continue
		}
		ctx := x.client.Deadline.Begin(relayCheck)
		input := x.client.inputWatcher(!x.readsOnly && !x.blocking)
		input.Watch()
		arrived := false
		select {
		case <-x.stream.Arrivals():
			arrived = true
		case <-ctx.Done():
		}
		input.Unwatch()
		if !arrived && (ctx.Err() == context.Canceled || x.shouldGiveUp()) {
			x.stream.Close()
		}
		x.client.Deadline.End()
	}
}

// shouldGiveUp reports whether to abandon a slow request. A blocking command must not pop an element for a client that has left, and a read
// must not run forever (see isGone). If the group has a new leader, it is better to retry a read, because the member may be cut off from
// that leader.
func (x *exchange) shouldGiveUp() bool {
	overdue := x.readsOnly && time.Since(x.began) > x.client.node.Settings.RequestTimeout()+readPatience
	if (x.blocking || overdue) && x.client.conn.HasLeft() {
		x.client.conn.HangUp()
		return true
	}
	g := x.client.node.ClusterMap().Group(x.group)
	return x.readsOnly && g != nil && g.Status.Leader != x.leader && g.Status.Leader != x.stream.Member()
}

// awaitData waits like a blocked client until the member sends more of its answer. If the wait is ended on this node instead, for example
// by CLIENT UNBLOCK, awaitData tells the member.
func (x *exchange) awaitData() {
	why := x.client.Wait(x.blocked, math.MaxInt64, x.stream.Arrivals(), nil)
	switch {
	case why == groups.EndGone:
		x.stream.Close()
	case why == groups.EndLost && !x.leaving:
		x.leaving = true
		x.stream.Unblock(true)
	case why == groups.EndTimeout || why == groups.EndError:
		x.unblocked = why
		x.stream.Unblock(why == groups.EndError)
	}
}

// close ends the exchange, and discards the replies that have not been taken. After writes it keeps reading until the result, which
// contains their log index.
func (x *exchange) close() {
	if x.stream == nil {
		return
	}
	for x.sent && !x.readsOnly && !x.ended {
		x.take(false)
	}
	if !x.sent { // Acquire may have made this the client's tracking stream, and the member has not been told
		x.stream.Close()
	}
	x.client.relays.streams.Release(x.group, x.stream)
}
