package session

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// CLIENT KILL with the option USER runs on all nodes. Users belong to the cluster, and that command is how an operator locks out the
// clients that have logged in with a password which is no longer valid.

// AskKill is the first byte of a request for server.Server.HandleAsk. The index of the last change of users follows, and then the
// options of CLIENT KILL, each preceded by its length. The answer is the result of AnswerKill.
const AskKill = 'X'

// killElsewhere runs CLIENT KILL with the given options on the other members, and returns how many clients they have disconnected. problem
// is an error text if a member has not confirmed that.
func (s *session) killElsewhere(options [][]byte) (killed int64, problem string) {
	// The other nodes first apply the changes of users that this node knows, so that a client cannot log in there again.
	request := binary.AppendUvarint([]byte{AskKill}, s.node.Machine.Access().Index)
	for _, option := range options {
		request = wire.AppendBytes(request, option)
	}
	ctx := s.client.Deadline.Begin(s.node.Settings.RequestTimeout())
	defer s.client.Deadline.End()
	answers, failed := s.node.AskOthers(ctx, request)
	for _, answer := range answers {
		n, _ := binary.Uvarint(answer) // 0 without an answer
		killed += int64(n)
	}
	if failed != "" {
		problem = fmt.Sprintf(errs.NotKilledAt, s.node.NodeName(failed))
	}
	return killed, problem
}

// AnswerKill disconnects the clients that a request of the kind AskKill selects, and returns their number as a varint.
func (h *Host) AnswerKill(ctx context.Context, request []byte) ([]byte, error) {
	r := wire.NewReader(request)
	usersAt := r.Uvarint()
	var options [][]byte
	for r.Len() > 0 && !r.Failed() {
		options = append(options, r.Bytes())
	}
	if h.node.Cluster() == nil || r.Failed() {
		return nil, core.ErrNotReady
	}
	if err := h.node.AwaitUsers(ctx, usersAt); err != nil {
		return nil, err
	}
	f := newClientFilter(h, nil, true)
	if problem := f.parse(options); problem != "" {
		return nil, errors.New(problem)
	}
	return binary.AppendUvarint(nil, uint64(f.kill())), nil
}
