package timekeeping

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/clocks"
	"github.com/redraftdb/redraft/cluster/internal/roster"
)

// clockInterval is how often each node compares the members' clocks. After a change of the membership it does so more often.
const clockInterval = 5 * time.Second

// A Comparison is the result of comparing the members' clocks. cluster.Clocks documents the fields.
type Comparison struct {
	Offset    time.Duration
	LogOffset time.Duration
	Wrong     string
}

// Monitor compares the members' clocks regularly, so that the node knows the time when it becomes a leader. It logs one warning
// when a clock or a group's time is wrong, and one line when it is right again. It belongs to group 0.
type Monitor struct {
	group  *Group // group 0
	clocks *Clocks
	names  *roster.Names
	tick   time.Duration // how often StartIfDue is called

	busy   atomic.Bool // a comparison is running
	result atomic.Pointer[Comparison]

	// Only the group's housekeeping goroutine uses these.
	members int           // the number of members at the last comparison
	last    time.Time     // when the last comparison began
	pause   time.Duration // the time from the start of the last comparison to the next

	// Only the comparison uses these.
	wrongClocks map[raft.ServerID]string // the names of the members whose clocks are wrong
	wrongGroups map[int]bool
}

// NewMonitor returns the Monitor of a node. root is group 0, and tick is how often the caller calls StartIfDue.
func NewMonitor(c *Clocks, root *Group, names *roster.Names, tick time.Duration) *Monitor {
	m := &Monitor{group: root, clocks: c, names: names, tick: tick, wrongClocks: map[raft.ServerID]string{}}
	m.result.Store(&Comparison{})
	return m
}

// LastResult returns the result of the last comparison.
func (m *Monitor) LastResult() Comparison { return *m.result.Load() }

// TryBegin reserves the right to call Compare. It returns false if another comparison is running.
func (m *Monitor) TryBegin() bool { return m.busy.CompareAndSwap(false, true) }

// StartIfDue begins a comparison if one is due. It does not wait.
func (m *Monitor) StartIfDue(now time.Time) {
	if members := len(m.group.Members.All()); members != m.members {
		m.members, m.pause = members, 0 // a new member may not answer yet, so compare often at first, then back off
	}
	if now.Sub(m.last) < m.pause || !m.TryBegin() {
		return
	}
	m.last = now
	m.pause = min(2*m.pause+m.tick/2, clockInterval)
	m.group.Tasks.SpawnChild(func() {
		defer m.busy.Store(false)
		m.Compare()
	})
}

// Compare reads all clocks, and reports those that are wrong.
func (m *Monitor) Compare() {
	g := m.group
	members := g.Members.All()
	r := m.clocks.Ask(g, g, len(members), nil)
	m.clocks.storeAheadUntil(r)
	maps.DeleteFunc(m.wrongClocks, func(id raft.ServerID, _ string) bool {
		_, stays := roster.FindServer(members, id)
		return !stays
	})
	for i, member := range r.members {
		if len(r.members) > 1 { // alone, this node learns nothing
			m.checkClock(member, clocks.AheadOfOthers(r.Readings, i))
		}
	}
	if len(members) == 1 {
		clear(m.wrongClocks)
	}
	m.result.Store(&Comparison{
		Offset:    clocks.AheadOfOthers(r.Readings, 0),
		LogOffset: m.checkGroups(),
		Wrong:     strings.Join(slices.Sorted(maps.Values(m.wrongClocks)), ","),
	})
}

// checkClock logs a line if the clock of a member has become wrong, or is right again.
func (m *Monitor) checkClock(member raft.Server, ahead time.Duration) {
	g := m.group
	name := m.names.Of(member)
	_, wasWrong := m.wrongClocks[member.ID]
	isWrong := isFarOff(ahead, wasWrong)
	switch {
	case isWrong && !wasWrong:
		g.Log.Warn(fmt.Sprintf("the clock of %s is %s the other nodes' clocks: check the synchronisation of time on that host",
			m.names.Subject(member, name), describeOffset(ahead)))
		fallthrough
	case isWrong:
		m.wrongClocks[member.ID] = name
	case wasWrong:
		g.Log.Info("the clock of " + m.names.Subject(member, name) + " agrees with the other nodes' clocks again")
		delete(m.wrongClocks, member.ID)
	}
}

// checkGroups logs a line for each group that this node leads whose time has become wrong, or is right again. It returns
// Comparison.LogOffset.
func (m *Monitor) checkGroups() (largest time.Duration) {
	before := m.wrongGroups
	m.wrongGroups = map[int]bool{}
	for _, g := range m.clocks.Groups() {
		l := g.State.Leadership()
		if l == nil {
			continue
		}
		g.WakeProposer() // so that the time of an idle log follows the clocks too
		ahead := l.Offset()
		if ahead.Abs() > largest.Abs() {
			largest = ahead
		}
		subject := "the time in the log" + event.Of(g.Self.Group)
		m.wrongGroups[g.Self.Group] = isFarOff(ahead, before[g.Self.Group])
		switch {
		case m.wrongGroups[g.Self.Group] && !before[g.Self.Group]:
			g.Log.Warn(subject + " is " + describeOffset(ahead) + " the nodes' clocks, so keys may expire at the wrong time: " +
				"it approaches them by a second every ten seconds")
		case before[g.Self.Group] && !m.wrongGroups[g.Self.Group]:
			g.Log.Info(subject + " agrees with the nodes' clocks again")
		}
	}
	return largest
}

// isFarOff reports whether an offset is too large. If it was too large before, the limit is lower, so that an offset near the limit does
// not cause a flood of messages.
func isFarOff(offset time.Duration, wasFarOff bool) bool {
	return offset.Abs() > clocks.Tolerance || (wasFarOff && offset.Abs() > clocks.Tolerance/2)
}

// describeOffset returns a text such as "1h0m0s ahead of".
func describeOffset(ahead time.Duration) string {
	if ahead < 0 {
		return (-ahead).Round(100*time.Millisecond).String() + " behind"
	}
	return ahead.Round(100*time.Millisecond).String() + " ahead of"
}
