package protocol

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/transport"
)

// The kinds of calls between nodes. docs/internals/formats/link.md describes each. Their numbers are part of the protocol.
const (
	CallStatus       byte = 1 // return the node's status; see NodeStatus
	CallForward      byte = 2 // handle a frame on the leader; see Node.Forward
	CallReadIndex    byte = 3 // return the leader's read index; see package reads
	CallMember       byte = 4 // a request about the caller's own membership; see join.Request
	CallTimeoutNow   byte = 5 // stand for election, because the leader of a term transfers its leadership
	CallProposeEmpty byte = 6 // propose an empty entry
	CallLease        byte = 7 // grant a lease to the leader, or be released from the grant; see package lease
	CallPositions    byte = 8 // exchange what both nodes know of the members' positions; see package rollback
	CallAsk          byte = 9 // answer a request of the other node's server; see Node.Ask
	// The answers to the next two kinds end with the newest transport.Commit; see LearnCommit. Kind 10 is not used.
	CallReadIndexCommit byte = 11 // the same as CallReadIndex
	CallRequest         byte = 12 // handle a frame that carries a request ID; see Node.Forward

	// The answers to the remaining kinds do not end with a transport.Commit.
	CallTransfer  byte = 13 // transfer the leadership; see Node.RequestTransfer
	CallReport    byte = 14 // say whether the node is empty or a member; see package founding
	CallRecall    byte = 15 // the leader has a member at the node's address; see package recall
	CallAskSlow   byte = 16 // the same as CallAsk, but not urgent; see Node.AskSlow
	CallSkipLists byte = 17 // collect the voters' lists of entries to skip; see package skipping
)

// unknownCall is the start of the error message for a kind that the called node does not know.
const unknownCall = "unknown kind of call"

// The first byte of an answer to CallForward, CallReadIndex, CallReadIndexCommit, CallRequest and CallLease.
const (
	ReplyOK        byte = 0 // the result follows
	ReplyNotLeader byte = 1 // a join.Leader follows, as JSON; for CallLease it means that the lease is refused
	ReplyInLog     byte = 3 // for CallRequest: the caller has to learn the outcome from its own log
)

// ErrMalformed means that the body of a call or its answer cannot be decoded.
var ErrMalformed = errors.New("a message that cannot be read")

const (
	// StatusInterval is how often the leader requests the status of the other members. A node without a leader does the same,
	// to find out whether it is still a member.
	StatusInterval = time.Second
	// ReachTimeout is how long a node waits when it checks whether another node answers.
	ReachTimeout = time.Second
)

// A CallFunc calls one group on another node. to is an address or a result of link.To.
type CallFunc func(ctx context.Context, to string, kind byte, body []byte) ([]byte, error)

// Self identifies this node in one of its groups.
type Self struct {
	ID    string
	Addr  string // of the cluster port, as other nodes see it
	Group int
}

// RaftID returns the ID in the type that Raft uses.
func (s Self) RaftID() raft.ServerID { return raft.ServerID(s.ID) }

// IsUnknownCall reports whether a call has failed because the other node runs an earlier version, which does not know that kind of call.
func IsUnknownCall(err error) bool {
	return err != nil && strings.Contains(err.Error(), unknownCall)
}

// UnknownKind returns the error for a kind of call that this node does not know. The caller recognizes it with IsUnknownCall.
func UnknownKind(kind byte) error {
	return fmt.Errorf(unknownCall+" %d: the caller is of a newer version", kind)
}

// DecodeNotLeader returns the error that corresponds to a reply from raftstate.State.NotLeaderReply.
func DecodeNotLeader(b []byte) error {
	var hint join.Leader
	if len(b) > 1 && b[0] == ReplyNotLeader {
		_ = json.Unmarshal(b[1:], &hint) // if the hint cannot be decoded, the error names no leader
	}
	return &NotLeaderError{ID: hint.ID, Addr: hint.Addr}
}

// ReadStrict is the body of CallReadIndex for a strict read. For other reads the body is empty.
var ReadStrict = []byte{1}

// ReadWithTime is like an empty body of CallReadIndex, but also asks for the time in the log. Earlier versions answer without it.
var ReadWithTime = []byte{2}

// LearnCommit removes the transport.Commit from the end of the leader's answer, and passes it to the transport. That lets this node apply
// the committed entries without waiting for the leader's next message. LearnCommit does not block.
func LearnCommit(t *transport.Transport, id, addr string, answer []byte) ([]byte, error) {
	end := len(answer) - transport.CommitSize
	if end < 0 {
		return nil, ErrMalformed
	}
	if c, ok := transport.DecodeCommit(answer[end:]); ok {
		t.Learn(id, addr, c)
	}
	return answer[:end], nil
}
