package reconfig

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/quorum"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// Reasons why a change of the membership is refused.
var (
	ErrMemberID       = errors.New("this id is in use by a node at another address")
	ErrMemberAddr     = errors.New("this address is in use by a node with another id")
	ErrMemberLast     = errors.New("the last voter can be neither removed nor demoted")
	ErrNoMajorityLeft = errors.New("too few of the remaining voters are up and have caught up, and the cluster could not go on: start them, or first remove those that are gone for good")
	ErrTargetNotVoter = errors.New("leadership can only be transferred to a voter")
	ErrTargetBehind   = errors.New("the last transfer of the leadership has failed, and the target has not caught up since")
	ErrAlreadyLeader  = errors.New("this node is the leader already")
	ErrNoOtherVoter   = errors.New("there is no other voter to transfer the leadership to")
)

// Changer changes the membership of a group, and transfers its leadership. Only the leader can do either.
// hashicorp/raft makes one change at a time. mu is held from reading the current members until the resulting change is done.
type Changer struct {
	Self             protocol.Self
	Tasks            *tasks.Set
	State            *raftstate.State
	Members          *roster.Members
	Gate             *fence.Gate
	Proposer         *proposal.Proposer
	Lease            *lease.Holder
	Transport        *transport.Transport
	Poller           *quorum.Poller
	Log              *slog.Logger
	HeartbeatTimeout time.Duration
	ElectionTimeout  time.Duration

	// ForgetItem returns the item that removes a node's address for clients from the replicated state, or nil.
	ForgetItem func(id string) []byte
	// BeforePromotion is called before PromoteIf gives a new member its vote.
	BeforePromotion func()

	mu waitlock.Mutex

	closed   atomic.Bool  // the group is stopping, so no further change or transfer may begin
	inFlight atomic.Int32 // changes and transfers that Raft has not finished

	failedTransfer atomic.Pointer[transferFailure] // this node's last failed transfer; nil if there was none
}

// transferFailure records when a leadership transfer failed.
type transferFailure struct {
	term uint64
	at   time.Time
}

// Close refuses all further changes and transfers, because the group is stopping.
func (c *Changer) Close() { c.closed.Store(true) }

// HasInFlight reports whether Raft is still working on a change or a transfer.
func (c *Changer) HasInFlight() bool { return c.inFlight.Load() > 0 }

// Promote gives a member a vote.
func (c *Changer) Promote(ctx context.Context, id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.target(id)
	if err != nil {
		return err
	}
	if s.Suffrage != raft.Voter {
		if err := c.checkMajority(ctx, append(c.Members.Voters(), s), id); err != nil {
			return err
		}
	}
	return c.addVoter(ctx, s)
}

// PromoteIf makes a non-voter a voter if the function ready returns true. It reports whether the member is a voter afterwards.
func (c *Changer) PromoteIf(ctx context.Context, id string, ready func() bool) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, ok := c.Members.Find(id)
	if !ok {
		return false, protocol.ErrMemberUnknown
	}
	if s.Suffrage == raft.Voter {
		return true, nil
	}
	if !ready() {
		return false, nil
	}
	c.BeforePromotion()
	if err := c.addVoter(ctx, s); err != nil {
		return false, err
	}
	return true, nil
}

func (c *Changer) addVoter(ctx context.Context, s raft.Server) error {
	return c.Change(ctx, func() raft.Future { return c.State.Raft().AddVoter(s.ID, s.Address, 0, proposal.Timeout) })
}

// Demote takes a member's vote away.
func (c *Changer) Demote(ctx context.Context, id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.target(id)
	if err != nil {
		return err
	}
	if c.Members.IsLastVoter(s) {
		return ErrMemberLast
	}
	if err := c.checkMajority(ctx, c.Members.VotersWithout(s), ""); err != nil {
		return err
	}
	return c.Change(ctx, func() raft.Future { return c.State.Raft().DemoteVoter(s.ID, 0, proposal.Timeout) })
}

// Add adds a node as a non-voter, unless it is already a member.
func (c *Changer) Add(ctx context.Context, id, addr string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.State.Leadership() == nil {
		return c.State.NotLeader()
	}
	for _, s := range c.Members.All() {
		switch {
		case string(s.ID) == id && string(s.Address) == addr:
			return nil
		case string(s.ID) == id:
			return fmt.Errorf("%w: %s", ErrMemberID, s.Address)
		case string(s.Address) == addr:
			return fmt.Errorf("%w: %s", ErrMemberAddr, s.ID)
		}
	}
	return c.Change(ctx, func() raft.Future {
		return c.State.Raft().AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, proposal.Timeout)
	})
}

// ChangeAddress changes the address of a member, and fences the process at the old address. The caller has made sure that the member can be
// reached at the new address. If the membership lists another member at the new address, that member must have moved too. It first gets a
// placeholder address (roster.PlaceholderAddr), because Raft requires all addresses to be distinct.
func (c *Changer) ChangeAddress(ctx context.Context, id, addr string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	member, ok := c.Members.Find(id)
	if !ok {
		return protocol.ErrMemberUnknown
	}
	if string(member.Address) == addr {
		return nil
	}
	if other, taken := c.Members.At(addr); taken {
		if err := c.displace(ctx, other); err != nil {
			return err
		}
	}
	release := c.Gate.Reserve(id, addr)
	defer release()
	return c.setAddress(context.WithoutCancel(ctx), member, addr) // the reservation must last until Raft has the new address
}

// Vacate frees addr for the member with the given ID. If another member has that address, it gets a placeholder.
func (c *Changer) Vacate(ctx context.Context, addr, id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if other, taken := c.Members.At(addr); taken && string(other.ID) != id {
		return c.displace(ctx, other)
	}
	return nil
}

// DisplaceIfAt gives a member a placeholder, provided that it is still the member at addr.
func (c *Changer) DisplaceIfAt(ctx context.Context, member raft.Server, addr string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if current, _ := c.Members.At(addr); current != member {
		return errors.New("the membership has changed meanwhile")
	}
	return c.displace(ctx, member)
}

// displace gives a member a placeholder address, so that another member can take over its address. The caller holds mu.
func (c *Changer) displace(ctx context.Context, s raft.Server) error {
	placeholder := roster.PlaceholderAddr(s)
	release := c.Gate.Reserve(string(s.ID), c.Members.Address(s))
	defer release()
	c.Gate.Accept(string(s.ID), placeholder, c.Members.Address(s))
	return c.setAddress(ctx, s, placeholder)
}

func (c *Changer) setAddress(ctx context.Context, s raft.Server, addr string) error {
	return c.Change(ctx, func() raft.Future {
		if s.Suffrage == raft.Voter {
			return c.State.Raft().AddVoter(s.ID, raft.ServerAddress(addr), 0, proposal.Timeout)
		}
		return c.State.Raft().AddNonvoter(s.ID, raft.ServerAddress(addr), 0, proposal.Timeout)
	})
}

// Remove removes a member and its address for clients. A leader that removes itself has to remove the address first, because it
// cannot propose anything afterwards.
func (c *Changer) Remove(ctx context.Context, id string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, err := c.target(id)
	if err != nil {
		return err
	}
	if c.Members.IsLastVoter(s) {
		return ErrMemberLast
	}
	if err := c.checkMajority(ctx, c.Members.VotersWithout(s), ""); err != nil {
		return err
	}
	isSelf := id == c.Self.ID
	if isSelf {
		if err := c.removeClientAddr(ctx, id); err != nil {
			return err
		}
	}
	err = c.Change(ctx, func() raft.Future { return c.State.Raft().RemoveServer(s.ID, 0, proposal.Timeout) })
	if err != nil || isSelf {
		return err
	}
	if err := c.removeClientAddr(ctx, id); err != nil { // the member is gone all the same, so the caller must not try again
		c.Log.Warn("a node was removed, but its address for clients may still be stored", "node", id, "error", err)
	}
	return nil
}

// removeClientAddr removes a node's address for clients from the replicated state.
func (c *Changer) removeClientAddr(ctx context.Context, id string) error {
	item := c.ForgetItem(id)
	if item == nil {
		return nil
	}
	_, err := c.Proposer.Propose(ctx, [][]byte{item}, nil)
	return err
}

// Transfer transfers the leadership to the voter with the given ID, or, if the id is empty, to the one with the most entries.
func (c *Changer) Transfer(ctx context.Context, id string) error {
	if c.State.Leadership() == nil {
		return c.State.NotLeader()
	}
	if id == "" {
		if len(c.Members.Voters()) < 2 {
			return ErrNoOtherVoter
		}
		return c.transferLeadership(ctx, c.Members.Voters(), c.State.Raft().LeadershipTransfer)
	}
	s, ok := c.Members.Find(id)
	switch {
	case !ok:
		return protocol.ErrMemberUnknown
	case id == c.Self.ID:
		return ErrAlreadyLeader
	case s.Suffrage != raft.Voter:
		return ErrTargetNotVoter
	}
	return c.transferLeadership(ctx, []raft.Server{s}, func() raft.Future { return c.State.Raft().LeadershipTransferToServer(s.ID, s.Address) })
}

// Change makes a change of the membership. The lease is paused until the change is done.
//
// A heartbeat timeout later, an empty entry is proposed. Raft starts to count the acknowledgements of a new voter only after it has
// sent the change, so it can miss the acknowledgement of the change itself. If that acknowledgement is needed for a majority, the change is
// committed only with the next entry, and on an idle cluster that could take a long time.
func (c *Changer) Change(ctx context.Context, start func() raft.Future) error {
	c.Lease.Pause()
	time.AfterFunc(c.HeartbeatTimeout, func() {
		c.Tasks.Spawn(func() {
			ctx, cancel := context.WithTimeout(c.Tasks.Context(), proposal.Timeout)
			defer cancel()
			_, _ = c.Proposer.Propose(ctx, nil, nil) // an error means that this node no longer leads, or that there is no majority
		})
	})
	return c.run(ctx, start, func(error) {})
}

// transferLeadership transfers the leadership to one of targets. Before that, it drops the lease and lets the voters vote for another node.
//
// A transfer that times out leaves a request queued for the Raft goroutine that replicates to the target. If that goroutine is stuck, the
// next request blocks, and Raft rejects all entries meanwhile. So after a failed transfer, another one begins only once a target has caught
// up.
func (c *Changer) transferLeadership(ctx context.Context, targets []raft.Server, start func() raft.Future) error {
	term := c.State.Raft().CurrentTerm()
	if failure := c.failedTransfer.Load(); failure != nil && failure.term == term {
		if err := c.awaitAnyCurrent(ctx, targets, failure.at); err != nil {
			return err
		}
	}
	c.Log.Info("this node transfers its leadership")
	c.Lease.Pause()
	c.Lease.Release(c.Tasks.Context())
	return c.run(ctx, start, func(err error) {
		if err != nil && !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			c.failedTransfer.Store(&transferFailure{term: term, at: time.Now()})
		}
	})
}

// awaitAnyCurrent waits for up to an election timeout until one of voters, other than this node, has applied the whole log and has accepted
// a message after failedAt. Having the whole log is not enough: Raft may still be waiting for an answer that was lost.
func (c *Changer) awaitAnyCurrent(ctx context.Context, voters []raft.Server, failedAt time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, c.ElectionTimeout)
	defer cancel()
	hasCaughtUp := func(v quorum.Voter) bool {
		return v.ID != c.Self.ID && v.State == quorum.VoterCurrent && c.Transport.LastAccepted(raft.ServerID(v.ID)).After(failedAt)
	}
	return c.pollVoters(ctx, voters, func(voters []quorum.Voter) error {
		if slices.ContainsFunc(voters, hasCaughtUp) {
			return nil
		}
		return ErrTargetBehind
	})
}

// pollVoters compares the progress of the given voters with the end of the log, until check accepts their states or ctx ends. It returns
// the last result of check, unless this node has lost its leadership.
func (c *Changer) pollVoters(ctx context.Context, voters []raft.Server, check func([]quorum.Voter) error) error {
	var ids []string
	for _, v := range voters {
		ids = append(ids, string(v.ID))
	}
	mark := quorum.LeaderMark{ID: c.Self.ID, Term: c.State.Raft().CurrentTerm(), Last: c.State.Raft().LastIndex()}
	err := c.Poller.PollUntil(ctx, c.Self.Group, mark, ids, check)
	if err != nil && c.State.Leadership() == nil {
		return c.State.NotLeader()
	}
	return err
}

// run starts a change of the membership or a transfer of the leadership, waits until Raft has finished it, and translates its error.
// The caller has paused the lease. When Raft is done, run passes Raft's error to onDone and resumes the lease. That
// happens even if ctx has ended by then.
func (c *Changer) run(ctx context.Context, start func() raft.Future, onDone func(error)) error {
	c.inFlight.Add(1) // must precede the check of c.closed, so that HasInFlight sees every change that begins
	if c.closed.Load() {
		c.inFlight.Add(-1)
		return c.State.NotLeader()
	}
	future := raftstate.AbandonOnShutdown(c.State, start())
	result := make(chan error, 1)
	spawned := c.Tasks.Spawn(func() {
		err := future.Error()
		onDone(err)
		c.Lease.Resume()
		result <- err
		c.inFlight.Add(-1)
	})
	if !spawned { // the group is stopping, and no longer needs a lease
		c.inFlight.Add(-1)
		return c.State.NotLeader()
	}
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		return &proposal.UnknownError{Cause: context.Cause(ctx)}
	case <-c.Tasks.Done():
		return &proposal.UnknownError{Cause: proposal.ErrStopping}
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrRaftShutdown):
		return &proposal.UnknownError{Cause: proposal.ErrStopping}
	case errors.Is(err, raft.ErrNotLeader):
		return c.State.NotLeader()
	case errors.Is(err, raft.ErrLeadershipLost):
		return &proposal.UnknownError{Cause: proposal.ErrLostLeadership}
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return proposal.ErrTransferring
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return proposal.ErrBusy
	default:
		return err
	}
}

// target returns the member that is to be changed. It fails unless this node leads, because a follower's view of the membership may be out
// of date.
func (c *Changer) target(id string) (raft.Server, error) {
	if c.State.Leadership() == nil {
		return raft.Server{}, c.State.NotLeader()
	}
	s, ok := c.Members.Find(id)
	if !ok {
		return s, protocol.ErrMemberUnknown
	}
	return s, nil
}

// checkMajority returns an error unless a majority of the given voters is current. The caller passes the voters that the group will have
// after the change. A change takes effect before it is committed, so without a majority it could be neither committed nor undone.
// promotedID identifies the member that is being promoted, or is empty. That member only has to answer, and need not have caught up.
func (c *Changer) checkMajority(ctx context.Context, voters []raft.Server, promotedID string) error {
	ctx, cancel := context.WithTimeout(ctx, protocol.StatusInterval)
	defer cancel()
	return c.pollVoters(ctx, voters, func(voters []quorum.Voter) error {
		if i := slices.IndexFunc(voters, func(v quorum.Voter) bool { return v.ID == promotedID && v.State == quorum.VoterBehind }); i >= 0 {
			voters[i].State = quorum.VoterCurrent
		}
		if err := quorum.CheckMajority(c.Self.Group, voters, ""); err != nil {
			return fmt.Errorf("%w (%w)", ErrNoMajorityLeft, err)
		}
		return nil
	})
}
