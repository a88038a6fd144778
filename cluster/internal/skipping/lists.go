package skipping

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file collects the voters' lists of entries to skip: step 2 in the package comment.

// skipLists is what the voters have answered. Its JSON is the answer to protocol.CallSkipLists.
type skipLists struct {
	Voters  int             `json:"voters"` // how many were asked
	Answers []voterSkipList `json:"answers"`
}

// voterSkipList is a voter's list of entries to skip, and its applied index just before it made the list.
type voterSkipList struct {
	Names   []string `json:"names,omitempty"`
	Applied uint64   `json:"applied"`
}

// hasMajority reports whether a majority of the voters has answered.
func (l skipLists) hasMajority() bool { return len(l.Answers) > l.Voters/2 }

// missing returns how many voters have not answered.
func (l skipLists) missing() int { return l.Voters - len(l.Answers) }

// fullestLists collects the lists of as many voters as it can. If no majority answers, or the last comparison has left an entry undecided,
// it also asks the leader, which may reach more voters. The caller holds mu.
func (s *Skipper) fullestLists() skipLists {
	direct := s.collectLists(s.Members.Voters())
	if !direct.hasMajority() {
		return s.leadersLists()
	}
	if len(s.undecided) == 0 {
		return direct
	}
	fromLeader := s.leadersLists()
	if fromLeader.hasMajority() && fromLeader.missing() < direct.missing() {
		return fromLeader
	}
	return direct
}

// collectLists asks the voters for their lists. It returns when a majority has answered. But if any list is not empty, it waits for all
// voters. It never waits longer than the election timeout.
func (s *Skipper) collectLists(voters []raft.Server) skipLists {
	ctx, cancel := context.WithTimeout(s.Tasks.Context(), s.ElectionTimeout)
	defer cancel()
	answers := make(chan *voterSkipList, len(voters)) // nil from a voter that does not answer
	for _, v := range voters {
		if v.ID == s.Self.RaftID() {
			applied := s.Progress.Index()
			answers <- &voterSkipList{Names: s.List(), Applied: applied}
			continue
		}
		spawned := s.Tasks.Spawn(panics.Reply(answers, nil, func() *voterSkipList {
			status, err := s.Peers.Request(ctx, v)
			if err != nil {
				return nil
			}
			return &voterSkipList{Names: status.Skipped, Applied: status.Applied}
		}))
		if !spawned { // the group is stopping
			answers <- nil
		}
	}
	lists := skipLists{Voters: len(voters)}
	anyListed := false
	for range voters {
		if l := <-answers; l != nil {
			lists.Answers = append(lists.Answers, *l)
			anyListed = anyListed || len(l.Names) > 0
		}
		if !anyListed && lists.hasMajority() {
			break
		}
	}
	return lists
}

// leadersLists asks the leader to collect the lists. The result is empty if no other node is known to lead, or the leader does not answer.
// This is needed because a follower may be able to reach only its leader, and a follower that is catching up knows only former voters,
// which may be gone. The follower must not wait for those voters: Raft accepts no more entries while the applier waits, and the leader may
// need this node for its majority.
func (s *Skipper) leadersLists() skipLists {
	addr, id := s.State.Leader()
	if id == "" || id == s.Self.ID {
		return skipLists{}
	}
	leader := link.To(id, addr)
	ctx, cancel := context.WithTimeout(s.Tasks.Context(), s.ElectionTimeout+protocol.ReachTimeout)
	defer cancel()
	answer, err := s.Call(ctx, leader, protocol.CallSkipLists, nil)
	if protocol.IsUnknownCall(err) {
		return s.collectLists(s.votersOf(ctx, leader))
	}
	var lists skipLists
	if err != nil || json.Unmarshal(answer, &lists) != nil {
		return skipLists{}
	}
	return lists
}

// HandleCall answers protocol.CallSkipLists.
func (s *Skipper) HandleCall() ([]byte, error) {
	return json.Marshal(s.collectLists(s.Members.Voters()))
}

// votersOf asks a leader of an earlier version for the voters. It returns nil if the leader does not answer.
func (s *Skipper) votersOf(ctx context.Context, leader string) []raft.Server {
	joiner := s.Joiner
	response, err := joiner.Send(ctx, leader, joiner.NewRequest(join.KindCheck, 0))
	if err != nil {
		return nil
	}
	var voters []raft.Server
	for _, m := range response.Members {
		if m.Voter {
			voters = append(voters, raft.Server{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.Addr)})
		}
	}
	return voters
}
