package mover

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/ownership"
)

// The model explores all schedules of the protocol within some bounds. It has three groups, and one slot with one key. The groups are
// real ownership.States, and the map is a real clustermap.Map (modelparts_test.go). The driver is a model of Mover. Any move may be
// planned or cancelled at any time, so plans are left out.

// A flaw is a rule that the model leaves out.
type flaw string

const (
	noNumbers     flaw = "the source ignores the numbers of attempts"
	takeFirst     flaw = "Take comes before Give"
	retakeUnasked flaw = "Retake comes without asking the target"
	dropFirst     flaw = "Drop comes before Moved"
	targetFirst   flaw = "a target that is gone counts before the map's last attempt"
	noSeal        flaw = "a group that has had slots is dropped without a seal"
)

// bounds limit the schedules.
type bounds struct {
	attempts, writes, flushes, drops uint8 // drops also limits the seals
	drivers                          int   // that run at once, in any groups; two in one group are an old and a new leader
	late                             int   // messages that may be applied at any later time, any number of times
	oldMaps                          bool  // clients also write to groups that only earlier maps have named
	flaw                             flaw
}

// A message is an item, or a step of a driver that needs none. Its fields are small, because states contain messages.
type message struct {
	kind             kind
	from, to, number uint8
	items, digest    uint8 // of the receipt, or of the items up to this one
	keys             uint8 // of the receipt
	before, value    uint8 // of an item with keys
}

type kind uint8

const (
	none kind = iota
	leave
	freeze
	abort
	give
	drop
	retake
	arrive // this and the next four go to the target
	firstKeys
	lastKeys
	take
	cancel
	moved
	readMap
	write
	flush
	sweep
	seal
	dropGroup
	dropSealed // dropGroup after a report of the seal
)

func (m message) String() string {
	names := strings.Fields("none leave freeze abort give drop retake arrive keys last-keys take cancel moved read-map write flush sweep " +
		"seal remove remove-sealed")
	if m.kind >= write {
		return fmt.Sprintf("%s(%d)", names[m.kind], m.from)
	}
	return fmt.Sprintf("%s(%d>%d #%d)", names[m.kind], m.from, m.to, m.number)
}

// A modelDriver is about to send next. It is dead, or has not begun, if that is none.
type modelDriver struct {
	next   message
	unsent message // the last keys, if they follow Give
}

// logs is the replicated part of a state.
type logs struct {
	groups [3]uint16 // indexes of parts.groups
	cm     uint16    // an index of parts.maps
}

type state struct {
	logs
	drivers [2]modelDriver
	late    [2]message
	latest  uint8 // the value that was acknowledged last; 0 if the key does not exist
	emptied bool  // FLUSHALL has reached an owner that the map did not name yet, so the key may be gone
	named   uint8 // a bit for each group that a map has named as the owner

	attempts, writes, flushes, seals, drops uint8 // so far
}

type model struct {
	bounds
	*parts
	emit      func(state, message)
	recovered map[logs]bool
}

// explore visits all states. It returns their number, and the first violation with its schedule.
func explore(b bounds) (states int, violation string) {
	type visit struct {
		state
		parent int32
		by     message
	}
	m := &model{bounds: b, parts: newParts(b.flaw), recovered: map[logs]bool{}}
	first := state{logs: m.first(), latest: 1}
	queue, seen, at := []*visit{{state: first}}, map[state]struct{}{first: {}}, 0
	m.emit = func(s state, by message) {
		if s == queue[at].state {
			return // many messages change nothing, and a look into seen is slow
		}
		if _, ok := seen[s]; !ok {
			seen[s], queue = struct{}{}, append(queue, &visit{s, int32(at), by})
		}
	}
	for ; at < len(queue); at++ {
		s := queue[at].state
		violation = m.check(s)
		if violation != "" {
			var schedule []message
			for v := at; v != 0; v = int(queue[v].parent) {
				schedule = append(schedule, queue[v].by)
			}
			slices.Reverse(schedule)
			return len(queue), fmt.Sprint(violation, " after ", slices.DeleteFunc(schedule, func(m message) bool { return m.kind == none }))
		}
		for g := range uint8(3) {
			m.clients(s, g)
			m.faults(s, g)
		}
		m.messages(s)
	}
	return len(queue), ""
}

func (m *model) check(s state) (violation string) {
	owners := 0
	for g := range uint8(3) {
		if group := m.group(s.logs, g); group.Serves(0, false) && m.cm(s.logs).Group(int(g)) != nil {
			owners++
			if group.value != s.latest && (!s.emptied || group.value != 0) {
				return "a lost write"
			}
		}
	}
	switch {
	case owners > 1:
		return "two owners"
	case (m.bounds.flaw == "" || m.bounds.flaw == dropFirst) && !m.recovers(s.logs): // the other flaws go on to do harm
		return "a slot that is never served again"
	}
	return ""
}

// recovers reports whether new drivers alone, without faults, end all attempts, so that the group that the map names takes writes.
func (m *model) recovers(l logs) bool {
	if m.recovered[l] {
		return true
	}
	s := state{logs: l}
	for turn := range uint8(12) {
		g := turn % 3
		m.apply(&s.logs, message{kind: sweep, from: g})
		for d := m.resume(s.logs, g); d.next.kind != none; {
			d = m.follow(s.logs, d, m.apply(&s.logs, d.next))[0]
		}
	}
	cm := m.cm(s.logs)
	for _, g := range cm.Groups {
		if group := m.group(s.logs, uint8(g.Number)); group.Stage != ownership.None || group.Serves(0, true) != g.Slots.Has(0) {
			return false
		}
	}
	m.recovered[l] = true
	return true
}

// clients emits a write and a FLUSHALL at a group.
func (m *model) clients(s state, g uint8) {
	group, named := m.group(s.logs, g), m.cm(s.logs).Owner(0).Number == int(g)
	if next := s; s.writes < m.writes && group.Serves(0, true) && (named || m.oldMaps && (g == 0 || s.named&(1<<g) != 0)) {
		next.writes, next.latest, next.emptied = s.writes+1, s.writes+2, false
		m.do(next, message{kind: write, from: g, value: next.latest})
	}
	if next := s; s.flushes < m.flushes && group.Stage != ownership.Given {
		next.flushes++
		if group.Serves(0, false) && named {
			next.latest = 0
		}
		next.emptied = s.emptied || group.Serves(0, false) && !named
		m.do(next, message{kind: flush, from: g})
	}
}

// faults emits what happens to a group apart from the drivers. A group that was dropped goes on applying items.
func (m *model) faults(s state, g uint8) {
	m.do(s, message{kind: sweep, from: g})
	for _, pending := range m.group(s.logs, g).pending {
		m.do(s, pending)
	}
	group, mapped := m.group(s.logs, g), m.cm(s.logs).Group(int(g))
	// A seal may come at any time after the planner has asked for it, which it does only for a group that has had slots.
	if next, msg := s, (message{kind: seal, from: g}); s.seals < m.drops && mapped != nil && mapped.NeedsSeal() && !group.Sealed {
		next.seals++
		if m.apply(&next.logs, msg) == ownership.OK {
			m.emit(next, msg)
		}
	}
	msg := message{kind: dropGroup, from: g}
	if group.Sealed || m.bounds.flaw == noSeal {
		msg.kind = dropSealed
	}
	s.drops++
	if s.drops <= m.drops && m.apply(&s.logs, msg) == ownership.OK {
		m.emit(s, msg)
	}
}

func (m *model) do(s state, msg message) {
	m.apply(&s.logs, msg)
	m.note(s, msg)
}

func (m *model) note(s state, msg message) {
	if m.oldMaps {
		s.named |= 1 << m.cm(s.logs).Owner(0).Number
	}
	m.emit(s, msg)
}

// messages emits the steps and the deaths of drivers, and the messages that come late.
func (m *model) messages(s state) {
	for i := range m.late {
		if s.late[i].kind != none {
			m.do(s, s.late[i])
		}
	}
	for i, d := range s.drivers[:m.drivers] {
		if d.next.kind == none {
			m.start(s, i)
			continue
		}
		next := s
		next.drivers[i] = modelDriver{}
		m.emit(next, message{})
		if free := slices.Index(s.late[:m.late], message{}); free >= 0 && d.next.kind != readMap {
			next = s // a copy stays on its way, whether the driver goes on or dies
			next.late[free] = d.next
			m.emit(next, message{})
		}
		next = s
		answer := m.apply(&next.logs, d.next)
		for _, next.drivers[i] = range m.follow(next.logs, d, answer) {
			m.note(next, d.next)
		}
	}
}

// start emits the states in which a new driver has looked at a group.
func (m *model) start(s state, i int) {
	cm := m.cm(s.logs)
	for g := range uint8(3) {
		next, group := s, m.group(s.logs, g)
		next.drivers[i] = m.resume(s.logs, g)
		if group.Stage != ownership.None {
			m.emit(next, message{})
			continue
		}
		next.attempts++
		for to := range uint8(3) {
			symmetric := s.attempts == 0 && to == 2
			if s.attempts < m.attempts && to != g && !symmetric && cm.Owner(0).Number == int(g) && cm.Group(int(to)) != nil {
				next.drivers[i].next = message{kind: leave, from: g, to: to, number: uint8(group.LastAttempt) + 1}
				m.emit(next, message{})
			}
		}
	}
}

// resume is Mover.finish.
func (m *model) resume(l logs, g uint8) modelDriver {
	group := m.group(l, g)
	kinds := [...]kind{ownership.Leaving: abort, ownership.Frozen: abort, ownership.Given: readMap, ownership.Dropping: drop}
	switch {
	case group.Stage == ownership.None:
		return modelDriver{}
	case group.Stage == ownership.Given && m.bounds.flaw == retakeUnasked:
		return modelDriver{next: group.outgoing.bare(retake)}
	}
	return modelDriver{next: group.outgoing.as(kinds[group.Stage])}
}

// follow returns what a driver may do after its message has been answered. l is the state after the message.
func (m *model) follow(l logs, d modelDriver, answer ownership.Answer) []modelDriver {
	msg, source := d.next, m.group(l, d.next.from)
	one := func(next message) []modelDriver { return []modelDriver{{next: next}} }
	running := source.outgoing.bare(none) == msg.bare(none)
	give := func(sent message) message {
		if m.bounds.flaw == takeFirst {
			sent.keys = min(1, source.value)
			return sent.as(take)
		}
		return sent.as(give)
	}
	switch k := msg.kind; {
	case k == readMap:
		return one(m.resolve(l, msg))
	case k == take && answer == ownership.Taken && m.bounds.flaw == dropFirst:
		return one(msg.bare(drop))
	case k == take && answer == ownership.Taken:
		return one(msg.bare(moved))
	case k == take && answer == ownership.Refused:
		return one(msg.bare(retake))
	case k == lastKeys && d.unsent.kind == take: // they are in one proposal
		return one(d.unsent)
	case answer != ownership.OK:
	case k == moved:
		return one(msg.bare(drop))
	case !running:
	case k == leave:
		return one(msg.bare(arrive))
	case k == arrive && source.Stage <= ownership.Frozen:
		return one(msg.withKey(firstKeys, source.value))
	case k == firstKeys:
		msg.kind = freeze
		return one(msg)
	case k == freeze && msg.value == source.value:
		return one(give(msg))
	case k == freeze:
		last := msg.withKey(lastKeys, source.value)
		return []modelDriver{{next: last}, {next: give(last), unsent: last}}
	case k == lastKeys:
		return one(give(msg))
	case source.Stage != ownership.Given:
	case d.unsent.kind == lastKeys:
		return []modelDriver{{next: d.unsent, unsent: source.outgoing.as(take)}}
	default: // Give was applied
		return one(source.outgoing.as(take))
	}
	return one(message{})
}

// resolve is Mover.resolve.
func (m *model) resolve(l logs, given message) message {
	source, gone := m.cm(l).Group(int(given.from)), m.cm(l).Group(int(given.to)) == nil
	switch {
	case gone && m.bounds.flaw == targetFirst:
		return given.bare(retake)
	case source == nil || source.LastAttempt >= uint64(given.number):
		return given.bare(drop)
	case gone:
		return given.bare(retake)
	}
	return given.as(take)
}

func TestModel(t *testing.T) {
	t.Parallel()
	all := []bounds{
		{attempts: 3, writes: 1, flushes: 1, drops: 1, drivers: 1},
		{attempts: 2, writes: 1, drops: 1, drivers: 1, late: 1},
		{attempts: 2, writes: 1, flushes: 1, drivers: 1, late: 1},
		{attempts: 2, writes: 1, drivers: 2},
		{attempts: 3, writes: 1, drops: 1, drivers: 1, oldMaps: true},
	}
	if os.Getenv("REDRAFT_NIGHTLY") != "" {
		all = append(all,
			bounds{attempts: 3, writes: 1, drops: 1, drivers: 1, late: 1},
			bounds{attempts: 2, writes: 1, drivers: 2, late: 1},
			bounds{attempts: 4, writes: 2, drops: 1, drivers: 1},
			bounds{attempts: 4, writes: 1, drops: 2, drivers: 1, oldMaps: true})
	}
	for _, b := range all {
		states, violation := explore(b)
		t.Logf("%d states with %+v", states, b)
		if violation != "" {
			t.Error(violation)
		}
	}
}

func TestModelFindsFlaws(t *testing.T) {
	t.Parallel()
	for f, want := range map[flaw]string{noNumbers: "a lost write", takeFirst: "two owners", retakeUnasked: "two owners",
		dropFirst: "a slot that is never served again", targetFirst: "two owners", noSeal: "a lost write"} {
		b := bounds{attempts: 2, writes: 1, drivers: 1, flaw: f}
		switch f {
		case noNumbers:
			b.late = 1
		case targetFirst:
			b.drops = 1
		case noSeal:
			b.attempts, b.drops, b.oldMaps = 3, 1, true
		}
		states, violation := explore(b)
		t.Logf("if %s: %s (%d states)", f, violation, states)
		if !strings.HasPrefix(violation, want) {
			t.Errorf("if %s, want %s", f, want)
		}
	}
}
