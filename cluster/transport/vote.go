package transport

import (
	"fmt"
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

// receiveVote handles a vote request or pre-vote request of the node from. While this node is bound by a lease grant to another
// leader it refuses, whatever flags the request has. Otherwise it passes the request on to raft. refusal returns the answer for a
// refusal.
func (t *Transport) receiveVote(rpc raft.RPC, from []byte, refusal func(raft.RPCHeader, uint64) any) {
	if !t.options.PositionsExchanged(string(from)) {
		t.goroutines.Go(panics.Guard(t.options.Fatal, func() { t.exchangeFirst(rpc, from, refusal) }))
		return
	}
	if t.lacksConfirmed(rpc.Command) {
		rpc.Respond(refusal(t.header(), t.currentTerm()), nil)
		return
	}
	if !t.Silenced() && t.voter.AdmitVote(string(from)) {
		t.ignoreSilentLeader(rpc.Command)
		t.ignoreMembership(rpc.Command)
		t.nameCandidate(rpc.Command, from)
		t.goroutines.Go(panics.Guard(t.options.Fatal, func() { t.passVote(rpc) }))
		return
	}
	if _, pre := rpc.Command.(*raft.RequestPreVoteRequest); pre {
		t.noteCandidate() // it asks again, and the grant may end a moment before this node would stand for election
	}
	rpc.Respond(refusal(t.header(), t.currentTerm()), nil)
}

// lacksConfirmed reports whether the log of a candidate ends before the entry of Options.ConfirmedIndex.
func (t *Transport) lacksConfirmed(request any) bool {
	var term, index uint64
	switch request := request.(type) {
	case *raft.RequestVoteRequest:
		term, index = request.LastLogTerm, request.LastLogIndex
	case *raft.RequestPreVoteRequest:
		term, index = request.LastLogTerm, request.LastLogIndex
	}
	confirmedTerm := t.options.ConfirmedTerm
	confirmedIndex := t.options.ConfirmedIndex
	if t.options.Confirmed != nil {
		confirmedTerm, confirmedIndex = t.options.Confirmed()
	}
	return term < confirmedTerm || index < confirmedIndex
}

// exchangeFirst exchanges positions with the node that wants a vote, and then handles its request.
func (t *Transport) exchangeFirst(rpc raft.RPC, from []byte, refusal func(raft.RPCHeader, uint64) any) {
	addr := rpc.Command.(raft.WithRPCHeader).GetRPCHeader().Addr
	if t.exchangePositions(raft.ServerID(from), raft.ServerAddress(addr)) {
		t.receiveVote(rpc, from, refusal)
		return
	}
	rpc.Respond(refusal(t.header(), t.currentTerm()), nil)
}

// exchangePositions is Options.ExchangePositions, and false while this node is starting: candidates ask again.
func (t *Transport) exchangePositions(id raft.ServerID, addr raft.ServerAddress) bool {
	return t.raft() != nil && t.options.ExchangePositions(id, addr)
}

// ignoreSilentLeader changes a vote request so that raft does not refuse it because of a leader that this node has not heard for
// most of the heartbeat timeout. raft would refuse all candidates until its own timer has noticed the silence, which takes up to
// three heartbeat timeouts.
//
// A vote request gets the flag of a leadership transfer. A pre-vote request has no such flag, and gets the leader's address as
// its sender. raft uses both only to find out whether it has another leader. It checks terms, logs and members as always.
func (t *Transport) ignoreSilentLeader(request any) {
	r := t.raft()
	if r == nil || r.State() != raft.Follower || t.leaderSilence() < t.heartbeat/4*3 {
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

// ignoreMembership changes a vote request so that raft does not refuse it because the candidate is not a voter in the membership
// that this node knows. The candidate may have got its vote with an entry that this node lacks. If the leader has ended since, nobody
// else might win: this node lacks entries, or a majority.
//
// A candidate that has lost its vote, and does not know it, is refused all the same: it lacks the entry that says so.
//
// raft uses the candidate's id only to look it up among the members, so the request gets the id of a voter.
func (t *Transport) ignoreMembership(request any) {
	r := t.raft()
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

// nameCandidate changes a vote request so that raft stores the candidate's id, not only its address, with the vote. raft grants a
// vote again to the same candidate in the same term, and compares nothing but the address. If nodes exchange addresses, two nodes
// would get this node's vote in one term, the second without a comparison of the logs.
//
// raft also compares the address with that of the leader it knows, and refuses any other node. So a leader that stands again gets
// the flag with which raft does not refuse it.
func (t *Transport) nameCandidate(request any, from []byte) {
	vote, ok := request.(*raft.RequestVoteRequest)
	r := t.raft()
	if !ok || r == nil {
		return
	}
	if _, leader := r.LeaderWithID(); string(leader) == string(from) {
		vote.LeadershipTransfer = true
	}
	vote.RPCHeader.Addr = fmt.Appendf(nil, "%s@%s", from, vote.RPCHeader.Addr)
}

// passVote passes an admitted vote request on to raft. If the Transport is closed before raft has answered, it does not call
// VoteAnswered: raft may still grant the vote, so this node must not grant a lease any more.
func (t *Transport) passVote(rpc raft.RPC) {
	answer := make(chan raft.RPCResponse, 1)
	if !t.Deliver(raft.RPC{Command: rpc.Command, RespChan: answer}) {
		t.voter.VoteAnswered()
		rpc.Respond(nil, errClosed)
		return
	}
	select {
	case a := <-answer:
		t.voter.VoteAnswered()
		if pre, ok := a.Response.(*raft.RequestPreVoteResponse); ok && pre.Granted {
			t.noteCandidate()
		}
		rpc.Respond(a.Response, a.Error)
	case <-t.stop:
		rpc.Respond(nil, errClosed)
	}
}

func refuseVote(h raft.RPCHeader, term uint64) any {
	return &raft.RequestVoteResponse{RPCHeader: h, Term: term}
}

func refusePreVote(h raft.RPCHeader, term uint64) any {
	return &raft.RequestPreVoteResponse{RPCHeader: h, Term: term}
}

// RequestVote requests a vote, after this node's lease grant to another leader has ended. raft has changed its term before,
// so this node grants no further lease in the old term meanwhile.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	for {
		wait := t.voter.CampaignDelay(string(t.options.ID))
		if wait == 0 && !t.exchangePositions(id, target) {
			return errNoVote
		}
		if wait == 0 {
			return t.NetworkTransport.RequestVote(id, t.options.Locate(id, target), args, resp)
		}
		timer := time.NewTimer(min(wait, pollInterval))
		select {
		case <-timer.C:
		case <-t.stop:
			timer.Stop()
			return errClosed
		}
	}
}

// RequestPreVote asks whether a vote would be granted. A refusal is not final: the other node may be bound by a lease grant for a
// little longer, or may have heard the leader a little later than this one. So the request is repeated while it is still of use,
// but not for longer than the shortest time that raft waits for the answer.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	end := time.Now().Add(t.heartbeat)
	for pause := preVotePause; ; pause = min(2*pause, maxPreVotePause) {
		*resp = raft.RequestPreVoteResponse{}
		if !t.exchangePositions(id, target) {
			return errNoVote
		}
		err := t.NetworkTransport.RequestPreVote(id, t.options.Locate(id, target), args, resp)
		r := t.raft()
		if err != nil || resp.Granted || resp.Term > args.Term || time.Now().After(end) ||
			r == nil || r.State() != raft.Candidate || r.CurrentTerm()+1 != args.Term {
			return err
		}
		select {
		case <-time.After(pause):
		case <-t.stop:
			return errClosed
		}
	}
}

// currentTerm returns raft's term, or 0 before raft runs.
func (t *Transport) currentTerm() uint64 {
	if r := t.raft(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// GrantLease grants a lease request of a leader if this node may do so, and reports whether it did.
func (t *Transport) GrantLease(request lease.Request) bool {
	if t.raft() == nil || !t.voter.Grant(request, t.currentTerm) {
		return false
	}
	t.noteLeader()
	return true
}

// noteLeader notes that this node has heard its leader.
func (t *Transport) noteLeader() { t.leaderHeard.Store(int64(time.Since(t.began))) }

// noteCandidate notes that another node stands for election, so that this one need not.
func (t *Transport) noteCandidate() { t.candidateSeen.Store(int64(time.Since(t.began))) }

// leaderSilence returns for how long this node has not heard its leader. The time starts anew when it votes, and when it starts:
// in both cases a leader may be about to come.
func (t *Transport) leaderSilence() time.Duration {
	heard := time.Duration(t.leaderHeard.Load())
	if r := t.raft(); r != nil {
		if last := r.LastContact(); !last.IsZero() {
			heard = max(heard, last.Sub(t.began))
		}
	}
	return time.Since(t.began) - heard
}

// CampaignDelay returns for how long this node should still wait for its leader before it stands for election; 0 or less if it may
// stand now. patience is how long the leader must have been silent. While this node is bound by a lease grant it waits as well,
// and for a quarter of the heartbeat timeout after it has seen another candidate.
func (t *Transport) CampaignDelay(patience time.Duration) time.Duration {
	wait := max(patience-t.leaderSilence(), t.voter.CampaignDelay(string(t.options.ID)))
	if seen := t.candidateSeen.Load(); seen > 0 {
		wait = max(wait, t.heartbeat/4-(time.Since(t.began)-time.Duration(seen)))
	}
	return wait
}

// TimeoutNow asks another node to stand for election, because this one transfers its leadership.
func (t *Transport) TimeoutNow(id raft.ServerID, target raft.ServerAddress, _ *raft.TimeoutNowRequest,
	_ *raft.TimeoutNowResponse) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	r := t.raft()
	term := r.CurrentTerm()
	// If the term is the same before and after the look at the state, this node led in that term.
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		return raft.ErrNotLeader
	}
	return t.options.SendTimeoutNow(t.options.Locate(id, target), term)
}

// HandleTimeoutNow has this node stand for election at once, because the leader of term has asked for that. It returns
// ErrTermOver if the term has changed.
func (t *Transport) HandleTimeoutNow(term uint64) error {
	r := t.raft()
	if r == nil || r.CurrentTerm() != term {
		return ErrTermOver
	}
	answer := make(chan raft.RPCResponse, 1)
	request := raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: t.header()}, RespChan: answer}
	for sent := false; !sent; {
		// raft's main loop may be busy for long, and obeys in whatever term it then is.
		if r.CurrentTerm() != term {
			return ErrTermOver
		}
		select {
		case t.consumer <- request:
			sent = true
		case <-time.After(pollInterval):
		case <-t.stop:
			return errClosed
		}
	}
	select {
	case a := <-answer:
		return a.Error
	case <-t.stop:
		return errClosed
	}
}
