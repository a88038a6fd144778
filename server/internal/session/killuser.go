package session

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/panics"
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
	c := s.node.Cluster()
	ctx := s.client.Deadline.Begin(s.node.Settings.RequestTimeout())
	defer s.client.Deadline.End()
	members := c.Members(core.RootGroup)
	problems := make([]string, len(members))
	var total atomic.Int64
	var asking sync.WaitGroup
	for i, m := range members {
		if m.ID == s.node.ID {
			continue
		}
		asking.Go(panics.Guard(s.node.Fatal, func() {
			answer, err := c.Ask(ctx, core.RootGroup, m.ID, request)
			if err != nil {
				problems[i] = fmt.Sprintf(errs.NotKilledAt, s.node.NodeName(m.ID))
			}
			n, _ := binary.Uvarint(answer) // 0 without an answer
			total.Add(int64(n))
		}))
	}
	asking.Wait()
	return total.Load(), cmp.Or(problems...)
}

// AnswerKill disconnects the clients that a request of the kind AskKill selects, and returns their number as a varint.
func (h *Host) AnswerKill(ctx context.Context, request []byte) ([]byte, error) {
	r := wire.NewReader(request)
	usersAt := r.Uvarint()
	var options [][]byte
	for r.Len() > 0 && !r.Failed() {
		options = append(options, r.Bytes())
	}
	c := h.node.Cluster()
	if c == nil || r.Failed() {
		return nil, core.ErrNotReady
	}
	if h.node.Machine.Access().Index < usersAt {
		if err := c.WaitApplied(ctx, core.RootGroup, usersAt); err != nil {
			return nil, err
		}
	}
	f := newClientFilter(h, nil, true)
	if problem := f.parse(options); problem != "" {
		return nil, errors.New(problem)
	}
	return binary.AppendUvarint(nil, uint64(f.kill())), nil
}
