package timekeeping

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/founding"
	"github.com/redraftdb/redraft/cluster/internal/clocks"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/proposal"
)

const (
	// clockGracePeriod is how long a new leader waits for the remaining clocks once it has enough of them. Meanwhile Raft writes the first
	// entry of the term to disk.
	clockGracePeriod = 20 * time.Millisecond
	// clockRetryPause is the pause before a new leader asks again, if too few nodes have answered.
	clockRetryPause = 50 * time.Millisecond
	// skipPeriod is how long after a join or an election the time in a lagging log may skip forward to the agreed time.
	skipPeriod = time.Minute
	// readingError is how wide the agreed range is in a fast network, because clocks are read in whole ms. Within such a range, a leader
	// follows its own clock. So the TIME of its scripts agrees with what its other clients see.
	readingError = 2 * time.Millisecond
)

// Clocks determines the time from the wall clocks of all members of the cluster, with or without a vote. All groups of the node
// take their timestamps from it, so a group with one voter is as safe as the cluster. Package clocks has the rules.
type Clocks struct {
	Config

	origin time.Time // the zero point of the monotonic clock; see Elapsed

	agreed    atomic.Pointer[clocks.Range]
	skipUntil atomic.Int64 // on the monotonic clock; see SkipTo

	mu       sync.Mutex // guards changes of agreed, and the fields below
	members  int        // the number of members at the last round
	founders int        // how many nodes bootstrapped the cluster, including this one; 0 once they are all members
	steps    clocks.StepDetector
}

// Config has what Clocks needs. All fields are required.
type Config struct {
	NodeID    raft.ServerID
	Dir       *datadir.Dir
	Log       *slog.Logger
	WallClock func() time.Time

	// IsSpread reports whether the cluster is sharded. If so, the time in a log must never skip forward.
	IsSpread func() bool
	// Groups returns the groups that run on this node, group 0 first.
	Groups func() []*Group
	// DialAgain lets the next call to a link address connect at once, even though the last attempt failed.
	DialAgain func(to string)
}

// A Group holds the parts of one Raft group that this package uses.
type Group struct {
	Self            protocol.Self
	Tasks           *tasks.Set
	State           *raftstate.State
	Members         *roster.Members
	LeaderTime      *raftstate.LeaderTime
	Call            protocol.CallFunc
	Log             *slog.Logger
	ElectionTimeout time.Duration

	// MachineClock returns the timestamp of the last applied entry, or 0.
	MachineClock func() int64
	// LastApplied returns that timestamp together with the moment when the entry was applied, or nil.
	LastApplied func() *proposal.Reading
	// WakeProposer makes a leader adjust the time in its log.
	WakeProposer func()
}

// Round is the result of asking all members for their clocks.
type Round struct {
	members    []raft.Server  // those that have answered; this node is the first
	Readings   []clocks.Range // their wall clocks
	remembered []clocks.Range // the agreed times of the other members that know one
	logTime    time.Duration  // the latest time that the other members know of in any log, as an offset; 0 if unknown
}

// clockAnswer is a member's answer in a Round.
type clockAnswer struct {
	member          raft.Server
	reading, agreed clocks.Range // its wall clock and its agreed time; agreed is clocks.Unknown if the member has none
	logTime         time.Duration
	err             error
}

func (r *Round) add(a clockAnswer) {
	r.members = append(r.members, a.member)
	r.Readings = append(r.Readings, a.reading)
	r.logTime = max(r.logTime, a.logTime)
	if a.agreed.Known() {
		r.remembered = append(r.remembered, a.agreed)
	}
}

// hasMostOf reports whether a majority of servers has answered.
func (r *Round) hasMostOf(servers []raft.Server) bool {
	answered := 0
	for _, s := range servers {
		if slices.ContainsFunc(r.members, func(m raft.Server) bool { return m.ID == s.ID }) {
			answered++
		}
	}
	return answered > len(servers)/2
}

// NewClocks returns a Clocks that does not know the time yet.
func NewClocks(config Config) *Clocks {
	c := &Clocks{Config: config, origin: time.Now()}
	unknown := clocks.Unknown()
	c.agreed.Store(&unknown)
	return c
}

// Elapsed reads the monotonic clock: it returns the time since c was created.
func (c *Clocks) Elapsed() time.Duration { return time.Since(c.origin) }

// AgreedTime returns the agreed time in ms since the epoch, or 0 if its range is too wide to tell the time.
func (c *Clocks) AgreedTime() int64 {
	agreed := c.agreed.Load()
	if !agreed.Narrow() {
		return 0
	}
	return (c.Elapsed() + agreed.Earliest).Milliseconds()
}

// Nearest implements proposal.Clocks.
func (c *Clocks) Nearest(t time.Duration) time.Duration {
	if seeded.Bug == seeded.OwnClock {
		return time.Duration(c.WallClock().UnixNano())
	}
	now := c.Elapsed()
	agreed := c.agreed.Load()
	if agreed.Latest-agreed.Earliest <= readingError {
		own := time.Duration(c.WallClock().UnixNano()) - now
		if agreed.Nearest(own) == own {
			return now + own
		}
	}
	return now + agreed.Nearest(t-now)
}

// SkipTo implements proposal.Clocks. The node that created the cluster knew only its own clock, which may have been behind. So the log's
// time may skip forward when members have joined, and when a new leader finds that it lags. It must not skip at other times, since all
// clocks may be ahead for a moment. It never skips in a sharded cluster, where keys in other groups may have a TTL.
func (c *Clocks) SkipTo() time.Duration {
	now := c.Elapsed()
	if now >= time.Duration(c.skipUntil.Load()) || c.IsSpread() {
		return 0
	}
	return now + c.agreed.Load().Earliest
}

func (c *Clocks) allowSkip() { c.skipUntil.Store(int64(c.Elapsed() + skipPeriod)) }

// Start returns the first timestamp of a new leadership in g, in ms since the epoch. lastTimestamp is the newest timestamp in the log of g.
//
// A node that has just started may not know the agreed time, and the few nodes of the cluster that have wrong clocks may be the majority of
// a data group. Start then waits until most voters of group 0 have reported their clocks, or the leadership ends. That costs no
// availability: without those voters, this node cannot serve clients anyway.
func (c *Clocks) Start(g *Group, l *proposal.Leadership, lastTimestamp int64) int64 {
	groups := c.Groups()
	if len(groups) == 0 {
		return lastTimestamp // the node is stopping
	}
	root := groups[0]
	if seeded.Bug == seeded.OwnClock && g.Members.IsOnlyVoter() {
		return max(lastTimestamp, c.WallClock().UnixMilli())
	}
	for {
		r := c.Ask(g, root, len(g.Members.Voters())/2+1, l.Ended())
		if c.agreed.Load().Known() || r.hasMostOf(root.Members.Voters()) {
			return max(lastTimestamp, c.firstTimestamp(g, root, lastTimestamp, r))
		}
		select {
		case <-time.After(clockRetryPause):
		case <-l.Ended():
			return lastTimestamp
		}
	}
}

// firstTimestamp returns the present time for a new leadership in g, from the answers in r. root is group 0, and lastTimestamp is the
// newest timestamp in the log of g. If the log lags by more than clocks.Tolerance, firstTimestamp allows a skip.
func (c *Clocks) firstTimestamp(g, root *Group, lastTimestamp int64, r Round) int64 {
	now := c.Elapsed()
	offset := func(timestamp int64) time.Duration { return max(0, time.Duration(timestamp)*time.Millisecond-now) }
	logged := lastTimestamp
	if last := g.LastApplied(); last != nil {
		logged = max(logged, last.Now())
	}
	logs := clocks.Logs{Own: offset(max(lastTimestamp, c.logTime(g))), Latest: max(r.logTime, offset(c.LatestLogTime()))}
	if lastTimestamp == 0 { // a new group
		logs.Own = offset(max(root.MachineClock(), c.logTime(root)))
	}
	ahead := clocks.AheadUntil(c.Dir.Identity().AheadUntil)
	start := clocks.Start(*c.agreed.Load(), r.Readings, offset(ahead.ClockTime(logged)))
	logs.Stored = offset(ahead.LogTime((now + start).Milliseconds()))
	first := clocks.Continue(start, logs)
	if start-first > clocks.Tolerance {
		c.allowSkip()
	}
	first = max(first, min(offset(logged), start)) // the log may have skipped since the last report
	return (now + first).Milliseconds()
}

// logTime returns the present time in the log of g, in ms since the epoch, or 0 if this node does not know it.
func (c *Clocks) logTime(g *Group) int64 {
	if l := g.State.Leadership(); l != nil && l.Now() != 0 {
		return l.Now()
	}
	if told := g.LeaderTime.Last(); told != nil {
		return told.Continued(c)
	}
	return 0
}

// LatestLogTime returns the latest logTime of this node's groups.
func (c *Clocks) LatestLogTime() (latest int64) {
	for _, g := range c.Groups() {
		latest = max(latest, c.logTime(g))
	}
	return latest
}

// storeAheadUntil updates clocks.AheadUntil in node.json after a round, if this node knows the time.
func (c *Clocks) storeAheadUntil(r Round) {
	logTime := c.LatestLogTime()
	if r.logTime != 0 {
		logTime = max(logTime, (c.Elapsed() + r.logTime).Milliseconds())
	}
	clock := c.AgreedTime() // read last, so that a stall cannot make the log seem ahead
	if logTime == 0 || clock == 0 {
		return
	}
	until := clocks.NewAheadUntil(logTime, clock)
	stored := clocks.AheadUntil(c.Dir.Identity().AheadUntil)
	c.mu.Lock()
	if c.steps.SteppedBack() {
		until = min(until, stored)
	}
	c.mu.Unlock()
	if !until.Near(stored) {
		c.Dir.TrySave(c.Log, func(id *datadir.Identity) { id.AheadUntil = int64(until) })
	}
}

// ReadBeforePromotion reads the clocks on the leader of g, before a new member gets its vote. This way, the time in a lagging log has
// already skipped forward when the cluster has all its voters. Later a key may have a TTL, which would prevent the skip.
func (c *Clocks) ReadBeforePromotion(g *Group) {
	if g.Self.Group == 0 {
		c.Ask(g, g, len(g.Members.All()), nil)
	}
}

// Ask reads the clocks of the members of root, which is group 0, and updates the agreed time. Its requests are cancelled when g stops.
//
// Ask returns when all members have answered, the election timeout is over, or stop is closed. It returns earlier, after clockGracePeriod,
// if it knows the time and has at least minReadings readings.
func (c *Clocks) Ask(g, root *Group, minReadings int, stop <-chan struct{}) Round {
	ctx, cancel := context.WithTimeout(g.Tasks.Context(), g.ElectionTimeout)
	defer cancel()
	members := root.Members.All()
	pending := 0
	answers := make(chan clockAnswer, len(members))
	for _, m := range members {
		if m.ID != c.NodeID {
			pending++
			g.Tasks.Spawn(func() { answers <- c.read(ctx, root, m) })
		}
	}
	r := Round{members: []raft.Server{{ID: c.NodeID}}, Readings: []clocks.Range{c.readOwn()}}
	// While a node catches up, its membership may date from before it joined, or from a time when it was the only member.
	isMember := pending < len(members)
	membershipIsCurrent := isMember && (pending > 0 || root.State.Leadership() != nil)
	grace := time.After(clockGracePeriod)
	graceOver := false
	for pending > 0 {
		if graceOver && len(r.Readings) >= minReadings && c.knows(r, len(members)) {
			break
		}
		select {
		case a := <-answers:
			pending--
			if a.err == nil {
				r.add(a)
			}
		case <-grace:
			graceOver = true
		case <-stop:
			pending = 0
		case <-ctx.Done():
			pending = 0
		}
	}
	if membershipIsCurrent {
		c.agree(r, len(members))
	}
	return r
}

// knows reports whether this node knows both the agreed time and the time in the logs, given the answers of a round.
func (c *Clocks) knows(r Round, memberCount int) bool {
	agreed := clocks.Agree(*c.agreed.Load(), clocks.Majority(r.Readings, memberCount), r.remembered)
	return agreed.Narrow() && (r.logTime != 0 || c.LatestLogTime() != 0)
}

func (c *Clocks) readOwn() clocks.Range {
	asked := c.Elapsed()
	return clocks.Reading(c.WallClock().UnixMilli(), asked, c.Elapsed())
}

// read asks another member for its clock.
func (c *Clocks) read(ctx context.Context, root *Group, member raft.Server) clockAnswer {
	asked := c.Elapsed()
	addr := root.Members.Locate(member)
	b, err := root.Call(ctx, addr, protocol.CallStatus, nil)
	if err != nil {
		c.DialAgain(addr) // this failure must not put a more urgent call into backoff
		return clockAnswer{err: err}
	}
	s, err := protocol.DecodeStatus(b)
	a := clockAnswer{member: member, reading: clocks.Reading(s.WallClock, asked, c.Elapsed()), agreed: clocks.Unknown(), err: err}
	a.logTime = clocks.Reading(s.LogTime, asked, c.Elapsed()).Earliest
	if s.AgreedTime != 0 {
		a.agreed = clocks.Reading(s.AgreedTime, asked, c.Elapsed())
	}
	return a
}

// agree updates the agreed time with the readings in r. memberCount includes the members that have not answered.
func (c *Clocks) agree(r Round, memberCount int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if memberCount >= c.founders {
		c.founders = 0
	}
	majority := clocks.Majority(r.Readings, max(memberCount, c.founders))
	c.steps.Observe(majority, memberCount)
	agreed := clocks.Agree(*c.agreed.Load(), majority, r.remembered)
	c.agreed.Store(&agreed)
	if c.members > 0 && memberCount > c.members {
		c.allowSkip()
	}
	c.members = memberCount
}

// Found sets the agreed time from the answers of the nodes that bootstrap the cluster with this one. askedAt is when the requests were
// sent, on the monotonic clock.
func (c *Clocks) Found(answers []founding.Answer, askedAt time.Duration) {
	readings := []clocks.Range{c.readOwn()}
	seen := map[string]bool{}
	for _, a := range answers {
		if a.Err == nil && a.Report.Clock != 0 && !seen[a.Report.Token] { // a node may have several addresses
			seen[a.Report.Token] = true
			readings = append(readings, clocks.Reading(a.Report.Clock, askedAt, c.Elapsed()))
		}
	}
	c.mu.Lock()
	c.founders = len(readings)
	c.mu.Unlock()
	c.agree(Round{Readings: readings}, 1)
}
