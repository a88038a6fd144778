package cluster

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

// A clockComparison is the result of comparing the members' clocks. cluster.Clocks documents the fields.
type clockComparison struct {
	Offset    time.Duration
	LogOffset time.Duration
	Wrong     string
}

// clockMonitor compares the members' clocks regularly, so that the node knows the time when it becomes a leader. It logs one warning
// when a clock or a group's time is wrong, and one line when it is right again. It belongs to group 0.
type clockMonitor struct {
	group  *clockGroup // group 0
	clocks *memberClocks
	names  *roster.Names
	tick   time.Duration // how often startIfDue is called

	busy   atomic.Bool // a comparison is running
	result atomic.Pointer[clockComparison]

	// Only housekeeping uses these.
	members int           // their number at the last comparison
	last    time.Time     // when that began
	pause   time.Duration // until the next one

	// Only the comparison uses these.
	wrongClocks map[raft.ServerID]string // with the names of the members
	wrongGroups map[int]bool
}

// newClockMonitor returns the clockMonitor of a node. root is group 0, and tick is how often the caller calls startIfDue.
func newClockMonitor(c *memberClocks, root *clockGroup, names *roster.Names, tick time.Duration) *clockMonitor {
	m := &clockMonitor{group: root, clocks: c, names: names, tick: tick, wrongClocks: map[raft.ServerID]string{}}
	m.result.Store(&clockComparison{})
	return m
}

// lastResult returns the result of the last comparison.
func (m *clockMonitor) lastResult() clockComparison { return *m.result.Load() }

// tryBegin reserves the right to call compare. It returns false if another comparison is running.
func (m *clockMonitor) tryBegin() bool { return m.busy.CompareAndSwap(false, true) }

// startIfDue begins a comparison if one is due. It does not wait.
func (m *clockMonitor) startIfDue(now time.Time) {
	if members := len(m.group.members.All()); members != m.members {
		m.members, m.pause = members, 0 // a new member may not answer yet, so the pauses grow from here
	}
	if now.Sub(m.last) < m.pause || !m.tryBegin() {
		return
	}
	m.last = now
	m.pause = min(2*m.pause+m.tick/2, clockInterval)
	m.group.tasks.SpawnChild(func() {
		defer m.busy.Store(false)
		m.compare()
	})
}

// compare reads all clocks, and reports those that are wrong.
func (m *clockMonitor) compare() {
	g := m.group
	members := g.members.All()
	r := m.clocks.ask(g, g, len(members), nil)
	m.clocks.storeAheadUntil(r)
	maps.DeleteFunc(m.wrongClocks, func(id raft.ServerID, _ string) bool {
		_, stays := roster.FindServer(members, id)
		return !stays
	})
	for i, member := range r.members {
		if len(r.members) > 1 { // alone, this node learns nothing
			m.checkClock(member, clocks.AheadOfOthers(r.readings, i))
		}
	}
	if len(members) == 1 {
		clear(m.wrongClocks)
	}
	m.result.Store(&clockComparison{
		Offset:    clocks.AheadOfOthers(r.readings, 0),
		LogOffset: m.checkGroups(),
		Wrong:     strings.Join(slices.Sorted(maps.Values(m.wrongClocks)), ","),
	})
}

// checkClock logs whether the clock of a member has become wrong or right.
func (m *clockMonitor) checkClock(member raft.Server, ahead time.Duration) {
	g := m.group
	name := m.names.Of(member)
	_, was := m.wrongClocks[member.ID]
	switch is := isFarOff(ahead, was); {
	case is && !was:
		g.log.Warn(fmt.Sprintf("the clock of %s is %s the other nodes' clocks: check the synchronisation of time on that host",
			m.names.Subject(member, name), describeOffset(ahead)))
		fallthrough
	case is:
		m.wrongClocks[member.ID] = name
	case was:
		g.log.Info("the clock of " + m.names.Subject(member, name) + " agrees with the other nodes' clocks again")
		delete(m.wrongClocks, member.ID)
	}
}

// checkGroups logs whether the time of a group that this node leads has become wrong or right. It returns clockComparison.LogOffset.
func (m *clockMonitor) checkGroups() (largest time.Duration) {
	before := m.wrongGroups
	m.wrongGroups = map[int]bool{}
	for _, g := range m.clocks.groups() {
		l := g.state.Leadership()
		if l == nil {
			continue
		}
		g.wakeProposer() // so that the time of an idle log follows the clocks too
		ahead := l.Offset()
		if ahead.Abs() > largest.Abs() {
			largest = ahead
		}
		subject := "the time in the log" + event.Of(g.self.Group)
		m.wrongGroups[g.self.Group] = isFarOff(ahead, before[g.self.Group])
		switch {
		case m.wrongGroups[g.self.Group] && !before[g.self.Group]:
			g.log.Warn(subject + " is " + describeOffset(ahead) + " the nodes' clocks, so keys may expire at the wrong time: " +
				"it approaches them by a second every ten seconds")
		case before[g.self.Group] && !m.wrongGroups[g.self.Group]:
			g.log.Info(subject + " agrees with the nodes' clocks again")
		}
	}
	return largest
}

// isFarOff reports whether an offset is too large. For one that was too large before, the limit is lower, so that an offset near the
// limit does not fill the log.
func isFarOff(offset time.Duration, was bool) bool {
	return offset.Abs() > clocks.Tolerance || was && offset.Abs() > clocks.Tolerance/2
}

// describeOffset returns a text such as "1h0m0s ahead of".
func describeOffset(ahead time.Duration) string {
	if ahead < 0 {
		return (-ahead).Round(100*time.Millisecond).String() + " behind"
	}
	return ahead.Round(100*time.Millisecond).String() + " ahead of"
}
