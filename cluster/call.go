package cluster

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/transport"
)

// caller makes calls to other nodes. link.Link implements it.
type caller interface {
	Call(ctx context.Context, addr string, kind byte, group int, body []byte) ([]byte, error)
}

// call makes a call to this group on the node at addr, which is an address or a result of link.To.
func (g *group) call(ctx context.Context, addr string, kind byte, body []byte) ([]byte, error) {
	return g.node.calls.Call(ctx, addr, kind, g.number, body)
}

// handleCall answers a call from the node with the id from. number is that of the group which the call is for. Each call has a
// goroutine of its own.
func (n *Node) handleCall(ctx context.Context, from string, kind byte, number int, body []byte) ([]byte, error) {
	if newest := n.options.newestCall; newest != 0 && kind > newest {
		return nil, protocol.UnknownKind(kind)
	}
	g, err := n.group(number)
	fenced := err == nil && !g.recognizes(link.Caller(ctx))
	if fenced && kind != protocol.CallStatus && kind != protocol.CallMember { // with these two, nodes find each other
		err = protocol.ErrFenced
	}
	switch {
	case kind == protocol.CallReport:
		return n.ownReport()
	case kind == protocol.CallRecall: // it concerns only a node that is about to begin a cluster
		return nil, nil
	case err != nil && kind == protocol.CallMember:
		if joiner := n.recovering(number); joiner != nil {
			return joiner.Answer(from, body)
		}
		return nil, err
	case err != nil && kind == protocol.CallForward:
		return []byte{protocol.ReplyNotLeader}, nil // after an error the caller could not tell whether the frame was handled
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
		b := g.reads.HandleReadIndex(ctx, body) // first, so that the commit covers the read index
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

// sendTimeoutNow asks the node at an address (link.To) to stand for election in a term.
func (g *group) sendTimeoutNow(at raft.ServerAddress, term uint64) error {
	ctx, cancel := context.WithTimeout(g.tasks.Context(), g.options.ElectionTimeout)
	defer cancel()
	_, err := g.call(ctx, string(at), protocol.CallTimeoutNow, binary.BigEndian.AppendUint64(nil, term))
	return err
}

// ping returns nil if the node at an address (link.To) answers.
func (g *group) ping(at raft.ServerAddress) error {
	ctx, cancel := context.WithTimeout(g.tasks.Context(), g.options.ElectionTimeout)
	defer cancel()
	answer, err := g.call(ctx, string(at), protocol.CallStatus, g.leaderTime.Tell(g.state.Leadership(), g.progress.Index()))
	if status, _ := protocol.DecodeStatus(answer); status.IsFenced {
		return protocol.ErrFenced
	}
	return err
}

// ownStatus returns this node's status for the node with an id.
func (g *group) ownStatus(caller string) *protocol.NodeStatus {
	_, leader := g.state.Leader()
	_, member := g.members.Find(caller)
	level := g.options.newestLevel()
	var logTime int64
	if g.number == 0 {
		logTime = g.node.clocks.LatestLogTime()
	}
	return &protocol.NodeStatus{
		// The term has to be read first: what is said about the log may be newer than the term, but never older.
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
