package transport

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	// preVotePause is the time before a candidate repeats a pre-vote request that was refused. It doubles each time, up to
	// maxPreVotePause.
	preVotePause    = 10 * time.Millisecond
	maxPreVotePause = 80 * time.Millisecond
)

// elector is this node's side of elections. It requests and filters votes, grants leases, and knows how long the leader has been silent.
type elector struct {
	*endpoint
	network *raft.NetworkTransport
	voter   *lease.Voter

	// Both times are in ns since began.
	leaderHeard   atomic.Int64 // when this node last heard from the leader, outside of raft's main loop
	candidateSeen atomic.Int64 // when another node that has, or will get, this node's vote last stood for election
}

// receiveVote handles a vote or pre-vote request from the node candidateID. While this node is bound by a lease grant to another leader, it
// refuses, regardless of the request's flags. Otherwise it passes the request on to raft. refusal builds the negative response.
func (e *elector) receiveVote(rpc raft.RPC, candidateID []byte, refusal func(raft.RPCHeader, uint64) any) {
	if !e.options.PositionsExchanged(string(candidateID)) {
		e.spawn(func() { e.exchangeFirst(rpc, candidateID, refusal) })
		return
	}
	if e.lacksConfirmed(rpc.Command) {
		rpc.Respond(refusal(e.header(), e.currentTerm()), nil)
		return
	}
	if !e.silenced.Load() && e.voter.AdmitVote(string(candidateID)) {
		e.ignoreSilentLeader(rpc.Command)
		e.ignoreMembership(rpc.Command)
		e.nameCandidate(rpc.Command, candidateID)
		e.spawn(func() { e.passVote(rpc) })
		return
	}
	if _, pre := rpc.Command.(*raft.RequestPreVoteRequest); pre {
		e.noteCandidate() // the candidate will retry, so don't compete with it right after the grant ends
	}
	rpc.Respond(refusal(e.header(), e.currentTerm()), nil)
}

// lacksConfirmed reports whether a candidate's log ends before the entry at Options.ConfirmedIndex.
func (e *elector) lacksConfirmed(request any) bool {
	var term, index uint64
	switch request := request.(type) {
	case *raft.RequestVoteRequest:
		term = request.LastLogTerm
		index = request.LastLogIndex
	case *raft.RequestPreVoteRequest:
		term = request.LastLogTerm
		index = request.LastLogIndex
	}
	confirmedTerm := e.options.ConfirmedTerm
	confirmedIndex := e.options.ConfirmedIndex
	if e.options.Confirmed != nil {
		confirmedTerm, confirmedIndex = e.options.Confirmed()
	}
	return term < confirmedTerm || index < confirmedIndex
}

// exchangeFirst exchanges positions with the node that wants a vote, and then handles its request.
func (e *elector) exchangeFirst(rpc raft.RPC, candidateID []byte, refusal func(raft.RPCHeader, uint64) any) {
	addr := rpc.Command.(raft.WithRPCHeader).GetRPCHeader().Addr
	if e.exchangePositions(raft.ServerID(candidateID), raft.ServerAddress(addr)) {
		e.receiveVote(rpc, candidateID, refusal)
		return
	}
	rpc.Respond(refusal(e.header(), e.currentTerm()), nil)
}

// exchangePositions calls Options.ExchangePositions. While this node is starting, it returns false instead; the candidate will retry.
func (e *elector) exchangePositions(id raft.ServerID, addr raft.ServerAddress) bool {
	return e.raft() != nil && e.options.ExchangePositions(id, addr)
}

// ignoreSilentLeader changes a vote request so that raft does not refuse it because of a leader that this node has not heard from for most
// of the heartbeat timeout. raft would refuse all candidates until its own timer has noticed the silence, which takes up to three heartbeat
// timeouts.
//
// A vote request gets the flag of a leadership transfer. A pre-vote request has no such flag, and gets the leader's address as its sender.
// raft uses the flag and the address only to decide whether to refuse because it has another leader. It checks terms, logs and members as
// always.
func (e *elector) ignoreSilentLeader(request any) {
	r := e.raft()
	if r == nil || r.State() != raft.Follower || e.leaderSilence() < e.heartbeat/4*3 {
		return
	}
	switch request := request.(type) {
	case *raft.RequestVoteRequest:
		request.LeadershipTransfer = true
	case *raft.RequestPreVoteRequest:
		if leader, _ := r.LeaderWithID(); leader != "" {
			request.RPCHeader.Addr = []byte(leader)
		}
	}
}

// ignoreMembership changes a vote request so that raft does not refuse it because the candidate is not a voter in the membership that this
// node knows. The candidate may have been promoted by an entry that this node lacks. If the leader has crashed since, that candidate may be
// the only one that can win, because this node lacks either entries or a majority.
//
// A candidate that was demoted without knowing it is still refused, because its log lacks the entry that demoted it.
//
// raft uses the candidate's id only to look it up among the members, so the request gets the id of a voter.
func (e *elector) ignoreMembership(request any) {
	r := e.raft()
	if r == nil {
		return
	}
	for _, member := range r.GetConfiguration().Configuration().Servers {
		if member.Suffrage != raft.Voter {
			continue
		}
		switch request := request.(type) {
		case *raft.RequestVoteRequest:
			request.ID = []byte(member.ID)
		case *raft.RequestPreVoteRequest:
			request.ID = []byte(member.ID)
		}
		return
	}
}

// nameCandidate changes a vote request so that raft stores the candidate's id, not only its address, with the vote. raft grants a vote
// again to the same candidate in the same term, and identifies the candidate only by its address. If two nodes swapped addresses, both
// would get this node's vote in one term, the second without a comparison of the logs.
//
// raft also compares the address with its known leader's, and refuses any other node. So if that leader stands for election again, its
// request gets the LeadershipTransfer flag, which skips this check.
func (e *elector) nameCandidate(request any, candidateID []byte) {
	vote, ok := request.(*raft.RequestVoteRequest)
	r := e.raft()
	if !ok || r == nil {
		return
	}
	if _, leader := r.LeaderWithID(); string(leader) == string(candidateID) {
		vote.LeadershipTransfer = true
	}
	vote.RPCHeader.Addr = fmt.Appendf(nil, "%s@%s", candidateID, vote.RPCHeader.Addr)
}

// passVote passes an admitted vote request on to raft. If the Transport is closed before raft has answered, it does not call
// VoteAnswered: raft may still grant the vote, so this node must not grant a lease any more.
func (e *elector) passVote(rpc raft.RPC) {
	answer := make(chan raft.RPCResponse, 1)
	if !e.deliver(raft.RPC{Command: rpc.Command, RespChan: answer}) {
		e.voter.VoteAnswered()
		rpc.Respond(nil, errClosed)
		return
	}
	select {
	case a := <-answer:
		e.voter.VoteAnswered()
		if pre, ok := a.Response.(*raft.RequestPreVoteResponse); ok && pre.Granted {
			e.noteCandidate()
		}
		rpc.Respond(a.Response, a.Error)
	case <-e.stop:
		rpc.Respond(nil, errClosed)
	}
}

func refuseVote(h raft.RPCHeader, term uint64) any {
	return &raft.RequestVoteResponse{RPCHeader: h, Term: term}
}

func refusePreVote(h raft.RPCHeader, term uint64) any {
	return &raft.RequestPreVoteResponse{RPCHeader: h, Term: term}
}

// requestVote implements Transport.RequestVote.
func (e *elector) requestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) (err error) {
	defer panics.Catch(e.options.Fatal, &err)
	for {
		wait := e.voter.CampaignDelay(string(e.options.ID))
		if wait == 0 && !e.exchangePositions(id, target) {
			return errNoVote
		}
		if wait == 0 {
			return e.network.RequestVote(id, e.options.Locate(id, target), args, resp)
		}
		timer := time.NewTimer(min(wait, pollInterval))
		select {
		case <-timer.C:
		case <-e.stop:
			timer.Stop()
			return errClosed
		}
	}
}

// requestPreVote implements Transport.RequestPreVote.
func (e *elector) requestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) (err error) {
	defer panics.Catch(e.options.Fatal, &err)
	end := time.Now().Add(e.heartbeat)
	for pause := preVotePause; ; pause = min(2*pause, maxPreVotePause) {
		*resp = raft.RequestPreVoteResponse{}
		if !e.exchangePositions(id, target) {
			return errNoVote
		}
		err := e.network.RequestPreVote(id, e.options.Locate(id, target), args, resp)
		r := e.raft()
		final := err != nil || resp.Granted || resp.Term > args.Term || time.Now().After(end)
		if final || r == nil || r.State() != raft.Candidate || r.CurrentTerm()+1 != args.Term {
			return err
		}
		select {
		case <-time.After(pause):
		case <-e.stop:
			return errClosed
		}
	}
}

// grantLease implements Transport.GrantLease.
func (e *elector) grantLease(request lease.Request) bool {
	if e.raft() == nil || !e.voter.Grant(request, e.currentTerm) {
		return false
	}
	e.noteLeader()
	return true
}

// noteLeader records that this node has heard from its leader.
func (e *elector) noteLeader() { e.leaderHeard.Store(int64(time.Since(e.began))) }

// noteCandidate records that another node is standing for election, so that this node need not.
func (e *elector) noteCandidate() { e.candidateSeen.Store(int64(time.Since(e.began))) }

// leaderSilence returns the time since this node last heard from its leader. Voting and starting both reset that time, because in both
// cases a leader may be about to appear.
func (e *elector) leaderSilence() time.Duration {
	heard := time.Duration(e.leaderHeard.Load())
	if r := e.raft(); r != nil {
		if last := r.LastContact(); !last.IsZero() {
			heard = max(heard, last.Sub(e.began))
		}
	}
	return time.Since(e.began) - heard
}

// campaignDelay implements Transport.CampaignDelay.
func (e *elector) campaignDelay(patience time.Duration) time.Duration {
	wait := max(patience-e.leaderSilence(), e.voter.CampaignDelay(string(e.options.ID)))
	if seen := e.candidateSeen.Load(); seen > 0 {
		wait = max(wait, e.heartbeat/4-(time.Since(e.began)-time.Duration(seen)))
	}
	return wait
}

// timeoutNow implements Transport.TimeoutNow.
func (e *elector) timeoutNow(id raft.ServerID, target raft.ServerAddress, _ *raft.TimeoutNowRequest,
	_ *raft.TimeoutNowResponse) (err error) {
	defer panics.Catch(e.options.Fatal, &err)
	r := e.raft()
	term := r.CurrentTerm()
	// If the term is the same before and after the state is read, this node led in that term.
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return raft.ErrNotLeader
	}
	return e.options.SendTimeoutNow(e.options.Locate(id, target), term)
}

// handleTimeoutNow implements Transport.HandleTimeoutNow.
func (e *elector) handleTimeoutNow(term uint64) error {
	r := e.raft()
	if r == nil || r.CurrentTerm() != term {
		return ErrTermOver
	}
	answer := make(chan raft.RPCResponse, 1)
	request := raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: e.header()}, RespChan: answer}
	for sent := false; !sent; {
		// raft's main loop may be busy for a long time, and would then obey the request in any term. So keep checking the term.
		if r.CurrentTerm() != term {
			return ErrTermOver
		}
		select {
		case e.consumer <- request:
			sent = true
		case <-time.After(pollInterval):
		case <-e.stop:
			return errClosed
		}
	}
	select {
	case a := <-answer:
		return a.Error
	case <-e.stop:
		return errClosed
	}
}
