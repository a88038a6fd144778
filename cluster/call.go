package cluster

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/forwarding"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
)

// handleCall answers a call to the group with the given number. from is the caller's node ID. Each call runs on its own goroutine.
func (n *Node) handleCall(ctx context.Context, from string, kind byte, number int, body []byte) ([]byte, error) {
	if newest := n.options.newestCall; newest != 0 && kind > newest {
		return nil, protocol.UnknownKind(kind)
	}
	g, err := n.group(number)
	fenced := err == nil && !g.recognizes(link.Caller(ctx))
	if fenced && kind != protocol.CallStatus && kind != protocol.CallMember { // nodes need these two calls to find each other
		err = protocol.ErrFenced
	}
	switch {
	case kind == protocol.CallReport:
		return n.ownReport()
	case kind == protocol.CallRecall:
		return n.handleNotice(from, body)
	case err != nil && kind == protocol.CallMember:
		if joiner := n.recovering(number); joiner != nil {
			return joiner.Answer(from, body)
		}
		return nil, err
	case err != nil && kind == protocol.CallForward:
		return []byte{protocol.ReplyNotLeader}, nil // an error would leave the caller unsure whether the frame was handled
	case err != nil && kind == protocol.CallRequest:
		return transport.Commit{}.Append([]byte{protocol.ReplyNotLeader}), nil
	case err != nil:
		return nil, err
	}
	if kind == protocol.CallForward || kind == protocol.CallRequest || kind == protocol.CallReadIndex || kind == protocol.CallReadIndexCommit {
		g.transport.Expedite(raft.ServerID(from))
	}
	switch kind {
	case protocol.CallStatus:
		if !fenced {
			g.leaderTime.Hear(body)
			g.peers.Attendance.Hear(from, body)
		}
		status := g.ownStatus(from)
		status.IsFenced = fenced
		return status.Encode(), nil
	case protocol.CallForward:
		return g.handleForward(ctx, from, body), nil
	case protocol.CallRequest:
		b, err := g.handleRequest(ctx, from, body)
		return g.newestCommit().Append(b), err
	case protocol.CallReadIndex:
		return g.reads.HandleReadIndex(ctx, body), nil
	case protocol.CallReadIndexCommit:
		b := g.reads.HandleReadIndex(ctx, body) // before newestCommit, so that the commit covers the read index
		return g.newestCommit().Append(b), nil
	case protocol.CallMember:
		return g.requests.HandleCall(ctx, from, body)
	case protocol.CallTimeoutNow:
		if len(body) != 8 {
			return nil, protocol.ErrMalformed
		}
		return nil, g.transport.HandleTimeoutNow(binary.BigEndian.Uint64(body))
	case protocol.CallLease:
		return g.handleLeaseCall(from, body)
	case protocol.CallPositions:
		answer, err := g.positions.Receive(from, body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", protocol.ErrMalformed, err)
		}
		return answer, nil
	case protocol.CallTransfer:
		return nil, g.handleTransfer(ctx, from, body)
	case protocol.CallAsk, protocol.CallAskSlow:
		return g.handleAsk(ctx, from, body)
	case protocol.CallSkipLists:
		return g.skipper.HandleCall()
	case protocol.CallProposeEmpty:
		_, err := g.proposer.Propose(ctx, nil, nil)
		return nil, err
	default:
		return nil, protocol.UnknownKind(kind)
	}
}

// ownStatus returns this node's status as reported to the node whose ID is caller.
func (g *group) ownStatus(caller string) *protocol.NodeStatus {
	_, leader := g.state.Leader()
	_, member := g.members.Find(caller)
	level := g.options.newestLevel()
	var logTime int64
	if g.number == 0 {
		logTime = g.node.clocks.LatestLogTime()
	}
	return &protocol.NodeStatus{
		// The term has to be read first: the fields about the log may be newer than the term, but never older.
		Term:           g.state.Raft().CurrentTerm(),
		LastIndex:      g.state.Raft().LastIndex(),
		Applied:        g.progress.Index(),
		WallClock:      g.options.WallClock().UnixMilli(),
		IsLeader:       g.state.Leadership() != nil,
		IsReplica:      g.options.Replica,
		IsStopping:     g.options.Stopping() || g.transport.Silenced(),
		CallerIsMember: member,
		LeaderID:       leader,
		ClientAddr:     g.options.ClientAddr,
		FeatureLevel:   level,
		Skipped:        g.skipper.List(),
		Space:          g.space.Measure().Report(),
		SentinelPort:   uint64(g.options.SentinelPort),
		AgreedTime:     g.node.clocks.AgreedTime(),
		LogTime:        logTime,
		DataLimit:      g.options.DataLimit(g.number),
	}
}

// handleLeaseCall answers a leader that requests a lease or releases this node from one.
func (g *group) handleLeaseCall(from string, body []byte) ([]byte, error) {
	request, release, err := lease.Decode(from, body)
	switch {
	case err != nil:
		return nil, err
	case release:
		g.voter.Release(request)
	case !g.transport.GrantLease(request):
		return []byte{protocol.ReplyNotLeader}, nil
	}
	return []byte{protocol.ReplyOK}, nil
}

// handleRequest answers protocol.CallRequest.
func (g *group) handleRequest(ctx context.Context, from string, body []byte) ([]byte, error) {
	id, frame, err := forwarding.DecodeRequest(body)
	if err != nil {
		return nil, err
	}
	l := g.state.Leadership()
	if l == nil || g.options.HandleForward == nil {
		return g.state.NotLeaderReply(), nil
	}
	select {
	case <-l.Ready():
	case <-ctx.Done():
	}
	if id.Term == 0 || l.Term() != id.Term {
		return g.state.NotLeaderReply(), nil
	}
	taken := false
	// Use the group's context, not ctx: if the connection breaks, the sender still waits for the items to appear in its log.
	answer := g.options.HandleForward(proposal.WithRequest(g.tasks.Context(), id, &taken), g.number, from, frame)
	if answer != nil && (taken || g.proposer.Refuse(id)) {
		return append([]byte{protocol.ReplyOK}, answer...), nil
	}
	return []byte{protocol.ReplyInLog}, nil // there is no answer, or a duplicate of the request was accepted
}

// handleForward handles a frame that another node has sent to this one, because it believes that this node is the leader.
func (g *group) handleForward(ctx context.Context, from string, frame []byte) []byte {
	if g.state.Leadership() == nil || g.options.HandleForward == nil {
		return g.state.NotLeaderReply()
	}
	return append([]byte{protocol.ReplyOK}, g.options.HandleForward(ctx, g.number, from, frame)...)
}

// newestCommit returns the position of the newest committed entry. It returns a zero Commit unless this node leads and has applied an entry
// of its term.
func (g *group) newestCommit() transport.Commit {
	l := g.state.Leadership()
	if l == nil || l.Term() == 0 {
		return transport.Commit{}
	}
	c := transport.Commit{Term: l.Term(), Index: g.committed.Index()}
	c.EntryTerm = g.stores.Log.Term(c.Index)
	if c.EntryTerm == 0 { // the entry is no longer in the log
		return transport.Commit{}
	}
	// Check the term last. In a later term, the index may come from another leader's snapshot, and the entry from the log that it replaces.
	if g.state.CurrentTerm() != c.Term {
		return transport.Commit{}
	}
	return c
}

// recovering returns the group's join.Client if this node has lost the group's data and is still recovering. Otherwise it returns nil.
func (n *Node) recovering(number int) *join.Client {
	joiner := n.joiner
	if number != 0 {
		joiner = n.hosted.joiner(number)
	}
	if joiner == nil || joiner.Dir.Identity().Loss == nil {
		return nil
	}
	return joiner
}
