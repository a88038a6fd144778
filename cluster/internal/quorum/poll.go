package quorum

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

// A Poller asks the members of any group about their state. A node has one Poller for all groups.
type Poller struct {
	// Call calls a group on the node with the given ID, which may be this node.
	Call func(ctx context.Context, group int, id string, kind byte, body []byte) ([]byte, error)
	// NameOf returns the name that error messages use for the node with the given ID.
	NameOf func(id string) string
	// Joiner makes the request for a group's membership.
	Joiner *join.Client
	// OnPanic stops the node.
	OnPanic func(error)
}

// askAgainPause is how long a poll waits before it asks a member again.
const askAgainPause = 50 * time.Millisecond

// FindLeader returns the id and the term of a node that says that it leads a group. It asks each node in ids at most once. The first should
// be the likely leader, because the others are asked only if that node does not lead or is slow to answer. The returned ID is empty if no
// node leads.
func (p *Poller) FindLeader(ctx context.Context, group int, ids []string) (id string, term uint64) {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan LeaderMark, len(ids))
	firstIsSlow := time.After(askAgainPause)
	pending := 0
	// The first round asks only the likely leader. The second round asks all the others.
	batchSize := min(1, len(ids))
	for pending > 0 || len(ids) > 0 {
		for _, id := range ids[:batchSize] {
			requests.Go(panics.Guard(p.OnPanic, panics.Reply(answers, LeaderMark{}, func() LeaderMark {
				if s, err := p.askStatus(ctx, group, id); err == nil && s.IsLeader && s.LeaderID == id {
					return LeaderMark{ID: id, Term: s.Term}
				}
				return LeaderMark{}
			})))
		}
		pending += batchSize
		ids = ids[batchSize:]
		batchSize = len(ids)
		select {
		case m := <-answers:
			pending--
			if m.ID != "" {
				return m.ID, m.Term
			}
		case <-firstIsSlow:
		}
	}
	return "", 0
}

// CheckWithout returns nil as soon as it has verified that a group keeps a majority without the node excludedID. Otherwise it keeps
// trying until ctx ends, and returns CheckMajority's error, so ctx needs a deadline. ids are the nodes to ask for the leader, as for
// FindLeader.
func (p *Poller) CheckWithout(ctx context.Context, group int, ids []string, excludedID string) error {
	check := func(voters []Voter) error { return CheckMajority(group, voters, excludedID) }
	err := check(nil)
	for ok := true; ok; ok = tasks.Pause(ctx, askAgainPause) {
		attempt, cancel := context.WithTimeout(ctx, 2*protocol.StatusInterval) // the leader may change
		mark, voters := p.askLeader(attempt, group, ids)
		if len(voters) > 0 {
			err = p.PollUntil(attempt, group, mark, voters, check)
		}
		cancel()
		if err == nil {
			break
		}
	}
	return err
}

// askLeader finds the leader of a group, and returns its mark and the ids of its voters. voters is empty if no leader answers.
func (p *Poller) askLeader(ctx context.Context, group int, ids []string) (mark LeaderMark, voters []string) {
	mark.ID, mark.Term = p.FindLeader(ctx, group, ids)
	if mark.ID == "" {
		return mark, nil
	}
	request, _ := json.Marshal(p.Joiner.NewRequest(join.KindCheck, 0)) // cannot fail
	answer, err := p.Call(ctx, group, mark.ID, protocol.CallMember, request)
	var response join.Response
	if err != nil || json.Unmarshal(answer, &response) != nil || response.LastIndex == nil {
		return mark, nil
	}
	mark.Last = *response.LastIndex
	for _, m := range response.Members {
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	return mark, voters
}

// PollUntil asks the voters in ids repeatedly, until check accepts their states or ctx ends. It returns the last result of check.
func (p *Poller) PollUntil(ctx context.Context, group int, mark LeaderMark, ids []string, check func([]Voter) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var requests sync.WaitGroup
	var mu sync.Mutex // guards voters and result
	voters := make([]Voter, len(ids))
	for i, id := range ids {
		voters[i] = Voter{ID: id, Name: p.NameOf(id)}
	}
	result := check(voters)
	record := func(i int, state VoterState) {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() == nil { // a cancelled request says nothing about the voter
			voters[i].State = state
			result = check(voters)
			if result == nil {
				cancel()
			}
		}
	}
	for i, id := range ids {
		requests.Go(panics.Guard(p.OnPanic, func() {
			for ok := true; ok; ok = tasks.Pause(ctx, askAgainPause) {
				record(i, p.askState(ctx, group, mark, id))
			}
		}))
	}
	requests.Wait()
	return result
}

// askState asks a voter for its status, and compares the status with mark.
func (p *Poller) askState(ctx context.Context, group int, mark LeaderMark, id string) VoterState {
	s, err := p.askStatus(ctx, group, id)
	switch {
	case err == nil:
		return mark.stateOf(id, &s)
	case errors.Is(err, link.ErrRemote), errors.Is(err, protocol.ErrNoGroup):
		return VoterNoCopy
	}
	return VoterSilent
}

// askStatus asks the node with the given ID, which may be this node, for its status in a group.
func (p *Poller) askStatus(ctx context.Context, group int, id string) (protocol.NodeStatus, error) {
	answer, err := p.Call(ctx, group, id, protocol.CallStatus, nil)
	if err != nil {
		return protocol.NodeStatus{}, err
	}
	return protocol.DecodeMemberStatus(answer)
}
