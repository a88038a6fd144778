package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/transport"
)

// The kinds of calls between nodes. docs/internals/formats/link.md describes each. Their numbers are part of the protocol.
const (
	callStatus       byte = 1 // return the node's status; see nodeStatus
	callForward      byte = 2 // handle a frame on the leader; see Node.Forward
	callReadIndex    byte = 3 // return the leader's read index; see reads
	callMember       byte = 4 // a request about the caller's own membership; see join.Request
	callTimeoutNow   byte = 5 // stand for election, because the leader of a term transfers its leadership
	callProposeEmpty byte = 6 // propose an empty entry
	callLease        byte = 7 // grant a lease to the leader, or be released from it; see package lease
	callPositions    byte = 8 // exchange what both nodes know of the members' positions; see package rollback
	callAsk          byte = 9 // answer a request of the other node's server; see Node.Ask
	// The answers to these end with the newest commit; see callLeader. 10 is not used.
	callReadIndexCommit byte = 11 // the same as callReadIndex
	callRequest         byte = 12 // handle a frame that identifies a request; see Node.Forward

	// The answers to these do not end with the newest commit.
	callTransfer  byte = 13 // transfer the leadership; see Node.RequestTransfer
	callReport    byte = 14 // say whether the node is empty or a member; see package founding
	callRecall    byte = 15 // the leader has a member at the node's address; see package recall
	callAskSlow   byte = 16 // the same as callAsk, but not urgent; see Node.AskSlow
	callSkipLists byte = 17 // collect the voters' lists of entries to skip; see skipLists
)

// unknownCall begins the error for a kind that the called node does not know.
const unknownCall = "unknown kind of call"

// The first byte of an answer to callForward, callReadIndex, callRequest and callLease.
const (
	replyOK        byte = 0 // the result follows
	replyNotLeader byte = 1 // the leader follows, as JSON of join.Leader; to callLease it means that the lease is refused
	replyInLog     byte = 3 // to callRequest: the caller has to learn the outcome from its own log
)

var errMalformed = errors.New("a message that cannot be read")

// caller makes calls to other nodes. link.Link implements it.
type caller interface {
	Call(ctx context.Context, addr string, kind byte, group int, body []byte) ([]byte, error)
}

// call makes a call to this group on the node at addr, which is an address or a result of link.To.
func (g *group) call(ctx context.Context, addr string, kind byte, body []byte) ([]byte, error) {
	return g.node.calls.Call(ctx, addr, kind, g.number, body)
}

// isUnknownCall reports whether a call has failed because the other node has an earlier version, which does not know its kind.
func isUnknownCall(err error) bool {
	return err != nil && strings.Contains(err.Error(), unknownCall)
}

// handleCall answers a call from the node with the id from. number is that of the group which the call is for. Each call has a
// goroutine of its own.
func (n *Node) handleCall(ctx context.Context, from string, kind byte, number int, body []byte) ([]byte, error) {
	if newest := n.options.newestCall; newest != 0 && kind > newest {
		return nil, unknownKind(kind)
	}
	g, err := n.group(number)
	fenced := err == nil && !g.recognizes(link.Caller(ctx))
	if fenced && kind != callStatus && kind != callMember { // with these two, nodes find each other
		err = errFenced
	}
	switch {
	case kind == callReport:
		return n.ownReport()
	case kind == callRecall: // it concerns only a node that is about to begin a cluster
		return nil, nil
	case err != nil && kind == callMember:
		if joiner := n.recovering(number); joiner != nil {
			return joiner.Answer(from, body)
		}
		return nil, err
	case err != nil && kind == callForward:
		return []byte{replyNotLeader}, nil // after an error the caller could not tell whether the frame was handled
	case err != nil && kind == callRequest:
		return transport.Commit{}.Append([]byte{replyNotLeader}), nil
	case err != nil:
		return nil, err
	}
	if kind == callForward || kind == callRequest || kind == callReadIndex || kind == callReadIndexCommit {
		g.transport.Expedite(raft.ServerID(from))
	}
	switch kind {
	case callStatus:
		if !fenced {
			g.leaderTime.hear(body)
		}
		status := g.ownStatus(from)
		status.isFenced = fenced
		return status.encode(), nil
	case callForward:
		return g.handleForward(ctx, from, body), nil
	case callRequest:
		b, err := g.handleRequest(ctx, from, body)
		return g.newestCommit().Append(b), err
	case callReadIndex:
		return g.reads.handleReadIndex(ctx, body), nil
	case callReadIndexCommit:
		b := g.reads.handleReadIndex(ctx, body) // first, so that the commit covers the read index
		return g.newestCommit().Append(b), nil
	case callMember:
		return memberRequests{g}.handleCall(ctx, from, body)
	case callTimeoutNow:
		if len(body) != 8 {
			return nil, errMalformed
		}
		return nil, g.transport.HandleTimeoutNow(binary.BigEndian.Uint64(body))
	case callLease:
		return g.handleLeaseCall(from, body)
	case callPositions:
		answer, err := g.positions.Receive(from, body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errMalformed, err)
		}
		return answer, nil
	case callTransfer:
		return nil, g.handleTransfer(ctx, from, body)
	case callAsk, callAskSlow:
		return g.handleAsk(ctx, from, body)
	case callSkipLists:
		return g.skipper.handleCall()
	case callProposeEmpty:
		_, err := g.proposer.Propose(ctx, nil, nil)
		return nil, err
	default:
		return nil, unknownKind(kind)
	}
}

func unknownKind(kind byte) error {
	return fmt.Errorf(unknownCall+" %d: the caller is of a newer version", kind)
}

// notLeaderReply returns the answer of a node that does not lead.
func (g *group) notLeaderReply() []byte {
	addr, id := g.leader()
	b, _ := json.Marshal(join.Leader{ID: id, Addr: addr}) // cannot fail
	return append([]byte{replyNotLeader}, b...)
}

// decodeNotLeader returns the error that an answer of notLeaderReply stands for.
func decodeNotLeader(b []byte) error {
	var hint join.Leader
	if len(b) > 1 && b[0] == replyNotLeader {
		_ = json.Unmarshal(b[1:], &hint) // without a hint no leader is known
	}
	return &notLeader{id: hint.ID, addr: hint.Addr}
}

// sendTimeoutNow asks the node at an address (link.To) to stand for election in a term.
func (g *group) sendTimeoutNow(at raft.ServerAddress, term uint64) error {
	ctx, cancel := context.WithTimeout(g.ctx, g.options.ElectionTimeout)
	defer cancel()
	_, err := g.call(ctx, string(at), callTimeoutNow, binary.BigEndian.AppendUint64(nil, term))
	return err
}

// ping returns nil if the node at an address (link.To) answers.
func (g *group) ping(at raft.ServerAddress) error {
	ctx, cancel := context.WithTimeout(g.ctx, g.options.ElectionTimeout)
	defer cancel()
	answer, err := g.call(ctx, string(at), callStatus, g.leaderTime.tell(g.leadership.Load(), g.progress.index()))
	if status, _ := decodeStatus(answer); status.isFenced {
		return errFenced
	}
	return err
}
