package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file asks the members of a group about their state. This node need not be a member, and uses no earlier answer:
//
//  1. It asks the members for their status, until one says that it leads.
//  2. It asks that leader for the membership, and for the end of its log.
//  3. It asks the voters for their status, until a majority follows that leader and has applied that much (majority.go).
//
// A leader that was deposed gets no such majority. The steps use only protocol.CallStatus and join.KindCheck, which earlier versions answer too.

// askAgainPause is how long a poll waits before it asks a member again.
const askAgainPause = 50 * time.Millisecond

// FindLeader returns the id and the term of a node that says that it leads a group. It asks the nodes with the ids, each once. The first
// should be the likely leader, because the others are asked only if its answer is no or late. id is empty if none leads.
func (n *Node) FindLeader(ctx context.Context, number int, ids []string) (id string, term uint64) {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan leaderMark, len(ids))
	late := time.After(askAgainPause)
	open := 0
	atOnce := min(1, len(ids))
	for open > 0 || len(ids) > 0 {
		for _, id := range ids[:atOnce] {
			requests.Go(panics.Guard(n.fatal, panics.Reply(answers, leaderMark{}, func() leaderMark {
				if s, err := n.askStatus(ctx, number, id); err == nil && s.IsLeader && s.LeaderID == id {
					return leaderMark{id: id, term: s.Term}
				}
				return leaderMark{}
			})))
		}
		open += atOnce
		ids = ids[atOnce:]
		atOnce = len(ids)
		select {
		case m := <-answers:
			open--
			if m.id != "" {
				return m.id, m.term
			}
		case <-late:
		}
	}
	return "", 0
}

// CheckWithout returns nil as soon as a group proves to have a majority without the node with an id. Otherwise it returns the error of
// CheckMajority when ctx ends, so ctx needs a deadline. ids are the nodes to ask for the leader, as for FindLeader.
func (n *Node) CheckWithout(ctx context.Context, number int, ids []string, id string) error {
	check := func(voters []Voter) error { return CheckMajority(number, voters, id) }
	err := check(nil)
	for ok := true; ok; ok = tasks.Pause(ctx, askAgainPause) {
		attempt, cancel := context.WithTimeout(ctx, 2*protocol.StatusInterval) // the leader may change
		if mark, voters := n.askLeader(attempt, number, ids); len(voters) > 0 {
			err = n.pollUntil(attempt, number, mark, voters, check)
		}
		cancel()
		if err == nil {
			break
		}
	}
	return err
}

// askLeader finds the leader of a group, and returns its mark and the ids of its voters. They are empty if no leader answers.
func (n *Node) askLeader(ctx context.Context, number int, ids []string) (mark leaderMark, voters []string) {
	mark.id, mark.term = n.FindLeader(ctx, number, ids)
	if mark.id == "" {
		return mark, nil
	}
	request, _ := json.Marshal(n.joiner.NewRequest(join.KindCheck, 0)) // cannot fail
	answer, err := n.callNode(ctx, number, mark.id, protocol.CallMember, request)
	var response join.Response
	if err != nil || json.Unmarshal(answer, &response) != nil || response.LastIndex == nil {
		return mark, nil
	}
	mark.last = *response.LastIndex
	for _, m := range response.Members {
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	return mark, voters
}

// pollUntil asks the voters with the ids again and again, until check accepts their states or ctx ends. It returns the last result of check.
func (n *Node) pollUntil(ctx context.Context, number int, mark leaderMark, ids []string, check func([]Voter) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var requests sync.WaitGroup
	var mu sync.Mutex // for voters and result
	voters := make([]Voter, len(ids))
	for i, id := range ids {
		voters[i] = Voter{ID: id, Name: n.nameOf(id)}
	}
	result := check(voters)
	record := func(i int, state VoterState) {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() == nil { // a request that was cut short shows nothing
			voters[i].State = state
			result = check(voters)
			if result == nil {
				cancel()
			}
		}
	}
	for i, id := range ids {
		requests.Go(panics.Guard(n.fatal, func() {
			for ok := true; ok; ok = tasks.Pause(ctx, askAgainPause) {
				record(i, n.askState(ctx, number, mark, id))
			}
		}))
	}
	requests.Wait()
	return result
}

// askState asks a voter for its status, and compares that with a mark.
func (n *Node) askState(ctx context.Context, number int, mark leaderMark, id string) VoterState {
	s, err := n.askStatus(ctx, number, id)
	switch {
	case err == nil:
		return mark.stateOf(id, &s)
	case errors.Is(err, link.ErrRemote), errors.Is(err, protocol.ErrNoGroup):
		return VoterNoCopy
	}
	return VoterSilent
}

// askStatus returns the status in a group of the node with an id, which may be this node.
func (n *Node) askStatus(ctx context.Context, number int, id string) (protocol.NodeStatus, error) {
	answer, err := n.callNode(ctx, number, id, protocol.CallStatus, nil)
	if err != nil {
		return protocol.NodeStatus{}, err
	}
	return protocol.DecodeMemberStatus(answer)
}

// callNode makes a call to a group on the member of group 0 with an id, which may be this node.
func (n *Node) callNode(ctx context.Context, number int, id string, kind byte, body []byte) ([]byte, error) {
	if id == n.id {
		return n.handleCall(ctx, id, kind, number, body)
	}
	addr, ok := n.addressOf(id)
	if !ok {
		return nil, protocol.ErrMemberUnknown
	}
	return n.calls.Call(ctx, link.To(id, addr), kind, number, body)
}

// nameOf returns the name of the member of group 0 with an id.
func (n *Node) nameOf(id string) string {
	root, err := n.group(0)
	if err != nil {
		return "node " + id
	}
	return root.names.ofID(id)
}
