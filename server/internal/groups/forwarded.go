package groups

import (
	"context"
	"errors"
	"slices"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/resp"
)

// maxForwardedReplies is the maximum size of the replies to a frame, in bytes. The connection between nodes cannot carry more.
const maxForwardedReplies = 64 << 20

func overForwardedLimit(bytes int64) bool { return bytes > maxForwardedReplies }

// proposalForFrame returns an empty Proposal for a frame from another node.
func (s *Set) proposalForFrame() *Proposal {
	p, ok := s.forwards.Get().(*Proposal)
	if !ok {
		p = &Proposal{Out: output.New(2, nil), submission: s.node.NewBlockingSubmission()}
		p.Out.TakeMemory = s.node.Memory.Take
		p.Out.TakeShort = s.node.Memory.Take // this node does not know how many clients the others have
	}
	p.Out.OverLimit = overForwardedLimit
	return p
}

// HandleForward serves a frame that another node sent because it believes that this node is the leader. It proposes the items to the group
// with the given number, and returns the encoded answer. It never forwards the items again. senderID is the ID of the sending node, as
// authenticated by the connection. The call takes ownership of encoded, the bytes of the frame. If the outcome is unknown, the log entry
// keeps them. HandleForward returns nil if the outcome is unknown or the replies are too long (mayAnswer). From fsm.LevelFailover on, the sender then
// gets the outcome and the replies from its own log.
//
// It also returns nil if a client's items may have changed the shared state of a sharded cluster. The sender must pass such a change on to
// the data groups before it replies. Returning nil makes it wait for its own log, which is its only way to learn that a script made a
// change, or that RAFT SPREAD has sharded the cluster in the meantime.
func (s *Set) HandleForward(ctx context.Context, number int, senderID string, encoded []byte) []byte {
	defer panics.Catch(s.node.Fatal, nil)
	p := s.proposalForFrame()
	g, err := s.readFrame(&p.Frame, encoded, number, senderID)
	if err != nil {
		if !errors.Is(err, ErrNoCopy) && !errors.Is(err, core.ErrNotReady) { // both are temporary, and the sender tries again
			s.node.Log.Warn("a forwarded frame was refused", "from", s.node.NodeName(senderID), "error", err)
		}
		return (&forward.Answer{Outcome: forward.NotApplied, Request: p.Frame.Request}).Append(nil)
	}
	p.Out.SetProtocol(int(p.Frame.Protocol))
	ctx, cancel := context.WithTimeout(ctx, s.node.Settings.RequestTimeout())
	defer cancel()
	if p.Frame.Client != 0 && len(encoded) > output.Prepaid && !s.node.Memory.Take(CopiesOfWrite*int64(len(encoded))) {
		if refusal := g.useReserve(&p.Frame, len(encoded)); refusal != nil {
			return refusal.Append(nil)
		}
		defer s.reserveUsed.Add(-int64(len(encoded)))
	}
	p.admitHere(ctx, g)
	sharedVersion := g.Machine.SharedVersion()
	a := p.answer(ctx)
	if a.Outcome == forward.Uncertain {
		return nil // the log entry may still use p
	}
	if len(p.Out.Flushes) > 0 { // name the client first: it may disconnect once it has its reply
		p.AnnounceFlushes(s.node, nameClient(ctx, s.node, senderID, p.Frame.Client))
	}
	changedShared := number == core.RootGroup && a.Outcome == forward.Applied && g.Machine.SharedVersion() > sharedVersion
	if changedShared && p.Frame.Client != 0 && s.node.ClusterMap().IsSpread() {
		return nil
	}
	if p.Frame.Client != 0 && !g.mayAnswer(len(a.Replies)) {
		return nil
	}
	if s.OrdersGroups() {
		a.LastTime = g.Machine.LastTime()
	}
	answer := a.Append(make([]byte, 0, len(a.Replies)+3*len(a.Times)+40))
	p.Clear()
	s.forwards.Put(p)
	return answer
}

// reserveBytes limits the total size of the frames that a leader without free memory serves at a time. It has room for the longest request
// that a follower accepts from a client in that state.
const reserveBytes = 128 << 10

// useReserve lets a frame of size bytes pass although this node has no free memory, because deletes are how users free some. If it returns
// no refusal, the caller must subtract size from Set.reserveUsed once the frame has been served. It does not wait for its turn, because the
// frames of all clients would pile up.
func (g *Copy) useReserve(f *forward.Frame, size int) (refusal *forward.Answer) {
	mayFree := func(item []byte) bool { return g.Machine.AdmitShort(item, false) != nil }
	if size > reserveBytes || !slices.ContainsFunc(f.Items, mayFree) {
		return &forward.Answer{Outcome: forward.RefusedMemory, Request: f.Request, Replies: resp.AppendError(nil, errs.RequestWithoutMemory)}
	}
	if used := g.set.reserveUsed.Add(int64(size)); used > reserveBytes {
		g.set.reserveUsed.Add(-int64(size))
		return &forward.Answer{Outcome: forward.RefusedFull, Request: f.Request} // the sender retries
	}
	return nil
}

// mayAnswer reports whether this node has the memory to copy replies of the given size into an answer, and whether every member has room to
// receive it. A member can ask for that memory only once the answer has arrived. If it gets no answer, it takes the replies from its log.
func (g *Copy) mayAnswer(size int) bool {
	const short = 64 << 10 // bytes
	const shareOfRoom = 32 // so that the answer fits into what procmem.Monitor.Take leaves free, even if the room is out of date
	if size <= short || !g.Machine.HasLevel(fsm.LevelFailover) {
		return true
	}
	member := g.Capacity.members.Load()
	return !member.exceededBy(g.Machine.Used()+shareOfRoom*int64(size)) && g.node.Memory.Take(int64(size))
}

// The reasons why a node refuses a request for a group.
var (
	errFrameFrom = errors.New("its origin is not the node that sent it, or its group not the one asked for")
	ErrNoCopy    = errors.New("this node has no copy of the group, or has not caught up with it")
)

// readFrame decodes a frame and checks it, including its items, because an item that cannot be
// applied would stop every node.
func (s *Set) readFrame(f *forward.Frame, b []byte, number int, from string) (*Copy, error) {
	if err := f.Decode(b); err != nil {
		return nil, err
	}
	if f.Group != number || f.Node != from {
		return nil, errFrameFrom
	}
	if !s.node.Ready.Load() {
		return nil, core.ErrNotReady
	}
	g := s.Hosted(number)
	if g == nil {
		return nil, ErrNoCopy
	}
	for _, item := range f.Items {
		if err := g.Machine.CheckItem(item); err != nil {
			return nil, err
		}
	}
	return g, nil
}
