package reads

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/committed"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
)

// Reads makes a node's state new enough for a read.
//
// A linearizable read sees everything that was acknowledged anywhere before it began. It takes these steps, all on the leader except the
// last:
//
//  1. Wait until the leadership is ready: an entry of its own term has been applied. Only then does the commit index cover what earlier
//     leaders acknowledged. A commit index that points to the term's no-op is not enough, because the Machine never applies no-ops.
//  2. Note the commit index. This is the read index. Entries that are committed but not yet on the leader's disk do not count, because
//     nobody has applied them.
//  3. Prove that no newer leader had been elected when the read began, so that no other node can have acknowledged anything
//     that is missing here. There are two proofs: the lease is still valid after step 2, or a majority of the voters, asked after the read
//     began, is not in a newer term. A voter writes a new term to disk before it votes in that term, so it cannot have forgotten the term.
//  4. Wait until the Machine on the node that serves the read has applied the read index. A follower asks the leader for the read index.
//
// A strict read relies on no clock: it always asks the voters.
// What hashicorp/raft says about leadership proves nothing here; see docs/internals/consensus.md, rule 1.
type Reads struct {
	Config

	voterQueries  coalescer    // the leader asks the voters
	leaderQueries coalescer    // a follower asks the leader for the read index
	strictQueries coalescer    // likewise, for strict reads
	roundTrip     atomic.Int64 // in ns; 0 unless it is long, see SetRoundTrip

	mu         sync.Mutex
	recent     []freshness           // the latest answers to queries, for Fresh; the newest is at the end
	unanswered map[raft.ServerID]int // by voter: 1 if it did not confirm the term when it was last asked
}

// Config has what Reads needs. All fields are required.
type Config struct {
	Self            protocol.Self
	Tasks           *tasks.Set
	State           *raftstate.State
	Members         *roster.Members
	Peers           *roster.Peers
	Progress        *raftstate.Progress
	LeaderTime      *raftstate.LeaderTime
	Proposer        *proposal.Proposer
	Lease           *lease.Holder
	Committed       *committed.Storage
	Transport       *transport.Transport
	Call            protocol.CallFunc
	ElectionTimeout time.Duration

	// Due returns the timestamp at which the next key expires or another deadline of the Machine passes, or 0 for never.
	Due func() int64
	// LeaseClock is cluster.Options.LeaseClock. If LeaseClockStops is set, that clock may stand still while the computer sleeps, so no read
	// relies on it.
	LeaseClock      func() time.Duration
	LeaseClockStops bool
}

// freshness records that the state at index was current at a given time. The time comes from Options.LeaseClock, because a clock that stops
// while the computer is suspended would make an old state seem new.
type freshness struct {
	asked time.Duration
	index uint64
}

// freshnessKept is how many answers are remembered. A follower that lags behind may need an older one.
const freshnessKept = 16

// New returns the Reads of a group.
func New(c Config) *Reads {
	r := &Reads{Config: c, unanswered: map[raft.ServerID]int{}}
	r.voterQueries = r.newCoalescer(r.confirmWithVoters)
	r.leaderQueries = r.newCoalescer(func(ctx context.Context) (uint64, error) { return r.queryWithTime(ctx, nil) })
	r.strictQueries = r.newCoalescer(func(ctx context.Context) (uint64, error) { return r.queryWithTime(ctx, protocol.ReadStrict) })
	return r
}

func (r *Reads) newCoalescer(query func(context.Context) (uint64, error)) coalescer {
	return coalescer{tasks: r.Tasks, state: r.State, now: r.LeaseClock, roundTrip: &r.roundTrip, query: query}
}

// SetRoundTrip sets the round-trip time to the other nodes. The caller passes 0 unless the round trip is long. Queries overlap while the
// value is not 0.
func (r *Reads) SetRoundTrip(d time.Duration) { r.roundTrip.Store(int64(d)) }

// Linearizable waits until this node's state covers everything that was acknowledged anywhere before the call.
func (r *Reads) Linearizable(ctx context.Context, strict bool) error {
	index, err := r.index(ctx, strict)
	if err != nil {
		return err
	}
	return r.Progress.Wait(ctx, index)
}

// index returns the read index.
func (r *Reads) index(ctx context.Context, strict bool) (uint64, error) {
	if r.State.Leadership() != nil {
		return r.leaderIndex(ctx, strict)
	}
	queries := &r.leaderQueries
	if strict {
		queries = &r.strictQueries
	}
	answer, err := queries.join(ctx)
	if err != nil {
		return 0, err
	}
	r.remember(answer)
	return answer.index, nil
}

// leaderIndex returns the read index on the leader. If a deadline of the Machine has passed, and no entry has a later timestamp yet, it
// first proposes an empty entry. Otherwise the read could see a key that has expired.
func (r *Reads) leaderIndex(ctx context.Context, strict bool) (uint64, error) {
	index, err := r.confirmIndex(ctx, strict)
	if err != nil || !r.deadlinePassed() {
		return index, err
	}
	index, err = r.Proposer.Propose(ctx, nil, nil)
	if err != nil {
		return 0, r.State.NotLeader() // the read has changed nothing, and can be retried
	}
	return index, nil
}

// deadlinePassed reports whether this node leads, and a deadline of the Machine has passed since the last entry.
func (r *Reads) deadlinePassed() bool {
	l := r.State.Leadership()
	due := r.Due()
	return l != nil && due != 0 && due <= l.Now()
}

// confirmAlone performs steps 2 and 3 (see Reads) without asking another node. ok is false if the leadership is not ready, or if the voters
// have to be asked. It does not block.
func (r *Reads) confirmAlone(l *proposal.Leadership, strict bool) (index uint64, ok bool) {
	ready := l.Term() != 0
	index = r.Committed.Index() // must be read before the lease is checked
	if !strict && r.Lease.Valid(l) {
		return index, ready
	}
	leadsAlone := r.Members.IsOnlyVoter() && r.State.LeadsIn(l.Term())
	return index, ready && leadsAlone
}

// confirmIndex performs steps 1 to 3 (see Reads). It returns the commit index, provided that no newer leader had been elected at the time
// of the call.
func (r *Reads) confirmIndex(ctx context.Context, strict bool) (uint64, error) {
	l := r.State.Leadership()
	if l == nil {
		return 0, r.State.NotLeader()
	}
	if l.Term() == 0 {
		select {
		case <-l.Ready():
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
	if index, ok := r.confirmAlone(l, strict); ok {
		return index, nil
	}
	answer, err := r.voterQueries.join(ctx)
	if err != nil {
		return 0, err
	}
	r.remember(answer)
	return answer.index, nil
}

// confirmWithVoters returns the commit index, if a majority of the voters confirms that no newer leader had been elected at the time of the
// call.
func (r *Reads) confirmWithVoters(ctx context.Context) (uint64, error) {
	l := r.State.Leadership()
	if l == nil {
		return 0, r.State.NotLeader()
	}
	if seeded.Bug == seeded.VerifyLeader {
		index := r.State.Raft().CommitIndex()
		return index, raftstate.AbandonOnShutdown(r.State, r.State.Raft().VerifyLeader()).Error()
	}
	term := l.Term()
	voters := r.Members.Voters()
	index := r.Committed.Index()
	need := len(voters)/2 + 1
	others := make([]raft.Server, 0, len(voters))
	for _, v := range voters {
		if v.ID != r.Self.RaftID() {
			others = append(others, v)
		} else if term != 0 && r.State.LeadsIn(term) {
			need--
		}
	}
	if !r.pollVoters(ctx, others, need, term) {
		return 0, r.State.NotLeader()
	}
	return index, nil
}

// hedgeDelay is how long pollVoters waits for the minimum number of voters before it asks the others too.
const hedgeDelay = 10 * time.Millisecond

// pollVoters reports whether at least minVotes voters confirm that they have not moved beyond the given term. At first it asks only as many
// as it needs, and prefers those that confirmed last time.
func (r *Reads) pollVoters(ctx context.Context, voters []raft.Server, minVotes int, term uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, r.ElectionTimeout)
	defer cancel()
	r.sortByResponse(voters)
	type vote struct {
		from raft.ServerID
		yes  bool
	}
	votes := make(chan vote, len(voters))
	hedge := time.NewTimer(hedgeDelay)
	defer hedge.Stop()
	askAll := false
	pending := 0
	for minVotes > 0 {
		if len(voters) == 0 && pending == 0 {
			return false
		}
		for len(voters) > 0 && (askAll || pending < minVotes) {
			v := voters[0]
			voters = voters[1:]
			pending++
			r.setUnanswered(v.ID, 1)
			r.Tasks.SpawnChild(panics.Reply(votes, vote{from: v.ID}, func() vote {
				s, err := r.Peers.Request(ctx, v)
				return vote{v.ID, err == nil && s.Term <= term}
			}))
		}
		select {
		case v := <-votes:
			pending--
			if v.yes {
				minVotes--
				r.setUnanswered(v.from, 0)
			}
		case <-hedge.C:
			askAll = true
		}
	}
	return true
}

// sortByResponse moves the voters that did not confirm the term when they were last asked to the end.
func (r *Reads) sortByResponse(voters []raft.Server) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortStableFunc(voters, func(a, b raft.Server) int { return r.unanswered[a.ID] - r.unanswered[b.ID] })
}

// setUnanswered records whether a voter still owes a confirmation: questions is 1 when it is asked, and 0 once it has confirmed the term.
func (r *Reads) setUnanswered(id raft.ServerID, questions int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unanswered[id] = questions
}

// leaderCheckDelay is how long queryLeader waits for the leader before it starts to watch for a new leader.
const leaderCheckDelay = 10 * time.Millisecond

// queryWithTime is queryLeader, but a node that has just started first asks for the time in the log. Otherwise its reads would compute TTLs
// from the old entries that it has applied.
func (r *Reads) queryWithTime(ctx context.Context, body []byte) (uint64, error) {
	if r.LeaderTime.Last() == nil {
		index, err := r.queryLeader(ctx, protocol.ReadWithTime)
		if err != nil || body == nil {
			return index, err
		}
	}
	return r.queryLeader(ctx, body)
}

// queryLeader asks the leader for the read index. It stops waiting for the answer once this node learns of a different leader.
func (r *Reads) queryLeader(ctx context.Context, body []byte) (uint64, error) {
	addr, id := r.State.Leader()
	if addr == "" || id == r.Self.ID {
		return 0, r.State.NotLeader()
	}
	ctx, cancel := context.WithTimeout(ctx, 2*r.ElectionTimeout)
	defer cancel()
	watch := time.AfterFunc(leaderCheckDelay, panics.Guard(r.Tasks.OnPanic, func() { r.cancelWhenDeposed(ctx, cancel, id) }))
	defer watch.Stop()
	b, err := r.CallLeader(ctx, id, addr, protocol.CallReadIndexCommit, body)
	if protocol.IsUnknownCall(err) {
		b, err = r.Call(ctx, link.To(id, addr), protocol.CallReadIndex, body)
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", &protocol.NotLeaderError{ID: id, Addr: addr}, err)
	}
	const size, sizeWithTime = 1 + 8, 1 + 8 + 8
	if (len(b) != size && len(b) != sizeWithTime) || b[0] != protocol.ReplyOK {
		return 0, protocol.DecodeNotLeader(b)
	}
	r.LeaderTime.Hear(b[size:])
	return binary.BigEndian.Uint64(b[1:]), nil
}

// cancelWhenDeposed calls cancel as soon as this node follows a leader other than the one with the given ID. It returns when ctx ends.
func (r *Reads) cancelWhenDeposed(ctx context.Context, cancel func(), id string) {
	for {
		changed := r.State.LeaderChanged()
		if _, leader := r.State.Leader(); leader != "" && leader != id {
			cancel()
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// HandleReadIndex answers protocol.CallReadIndex.
func (r *Reads) HandleReadIndex(ctx context.Context, body []byte) []byte {
	index, err := r.leaderIndex(ctx, bytes.Equal(body, protocol.ReadStrict))
	if err != nil {
		return r.State.NotLeaderReply()
	}
	answer := binary.BigEndian.AppendUint64([]byte{protocol.ReplyOK}, index)
	if l := r.State.Leadership(); l != nil && l.Term() != 0 && bytes.Equal(body, protocol.ReadWithTime) {
		answer = binary.BigEndian.AppendUint64(answer, uint64(l.Now()))
	}
	return answer
}

// Fresh waits until this node's state is no more than d out of date.
func (r *Reads) Fresh(ctx context.Context, d time.Duration) error {
	if !r.LeaseClockStops && r.isFresh(r.LeaseClock()-d) {
		return nil
	}
	return r.Linearizable(ctx, false)
}

// isFresh reports whether this node's state is known to cover everything that was acknowledged before cutoff, a time on Options.LeaseClock.
func (r *Reads) isFresh(cutoff time.Duration) bool {
	applied := r.Progress.Index()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range r.recent {
		if k.asked >= cutoff && k.index <= applied {
			return true
		}
	}
	return false
}

// remember keeps an answer for Fresh. All reads that share an answer call remember, but only the first call stores the answer.
func (r *Reads) remember(answer *sharedQuery) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.recent); n > 0 && r.recent[n-1].asked >= answer.asked {
		return
	}
	if len(r.recent) == freshnessKept {
		r.recent = append(r.recent[:0], r.recent[1:]...)
	}
	r.recent = append(r.recent, freshness{asked: answer.asked, index: answer.index})
}

// CallLeader calls the presumed leader. kind must be a call whose answer ends with a transport.Commit.
func (r *Reads) CallLeader(ctx context.Context, id, addr string, kind byte, body []byte) ([]byte, error) {
	b, err := r.Call(ctx, link.To(id, addr), kind, body)
	if err != nil {
		return nil, err
	}
	return protocol.LearnCommit(r.Transport, id, addr, b)
}
