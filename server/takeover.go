package server

import (
	"context"
	"encoding/binary"
	"errors"
	"time"
)

// askTransfer is the first byte of the request (Cluster.Ask) with which a follower asks for the leadership. The term of the leader follows,
// in 8 bytes. The answer is empty, or says why the leader has not transferred its leadership. docs/formats/link.md describes both.
const askTransfer = 0x80

// takeLeadership asks the leader to transfer its leadership to this node, and waits until this node leads. It returns an error text
// otherwise.
func (s *session) takeLeadership() string {
	if text := s.awaitCluster(); text != "" {
		return text
	}
	c, timeout := s.srv.cluster(), s.srv.settings.requestTimeout()
	if s.awaitLeader(group, timeout) != "" {
		return errFailoverLeader
	}
	if st := c.Status(group); st.LeaderID != st.NodeID {
		refusal, err := c.Ask(s.beginRequest(), group, st.LeaderID, binary.BigEndian.AppendUint64([]byte{askTransfer}, st.Term))
		s.deadline.End()
		if err != nil {
			return "ERR the leader has not confirmed the transfer; send RAFT TRANSFER to it instead: " + oneLine(err.Error())
		}
		if len(refusal) > 0 {
			return "ERR " + oneLine(string(refusal))
		}
	}
	if s.awaitLeader(group, timeout) != "" || !c.Leads(group) {
		return "ERR this node has not won the election; try again"
	}
	return ""
}

var errTransferRequest = errors.New("a request for the leadership that cannot be read")

// transferTimeout is how long a leader tries to transfer its leadership to a node that has asked for it.
const transferTimeout = 10 * time.Second

// answerTransfer answers the request askTransfer. The term makes sure that a late request does not depose a later leader.
func (s *Server) answerTransfer(ctx context.Context, from string, body []byte) ([]byte, error) {
	c := s.cluster()
	if len(body) < 8 || c == nil {
		return nil, errTransferRequest
	}
	if binary.BigEndian.Uint64(body) != c.Status(group).Term {
		return []byte("there has been an election meanwhile; try again"), nil
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if err := c.TransferLeadership(ctx, group, from); err != nil {
		return []byte(err.Error()), nil
	}
	return nil, nil
}
