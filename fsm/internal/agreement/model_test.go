package agreement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// The model explores all schedules of a few operations on real Queues. Any part or message may be late, and an operation may begin at any
// time. Within a scenario's bounds, parts are lost, messages are repeated, timers fire early, and keys move.
//
// In every state, the operations must be strictly serializable. A transaction already counts as completed when any group has run its part,
// because a client could see that. When nothing is left to do, every transaction must have run in all its groups or in none, and no key may
// be held.

const (
	maxGroups     = 3
	maxKeys       = 4
	maxOperations = 4
)

// An operation is what a client does. A key is a digit, which is also its slot.
type operation struct {
	writes, watches string
	reads           string // an operation with these keys has no others, and does not use the log
	exchanges       bool   // the first group needs data from the others, and then sends each of them data
	fastClock       bool   // its coordinator's clock is far ahead
	barrier         bool   // its parts hold a Barrier instead of the keys that they write
}

func (o *operation) keys() string { return o.writes + o.watches + o.reads }

type scenario struct {
	name       string
	layout     [maxKeys]uint8 // the group of each key, at first
	operations []operation
	bounds     faults
	flaw       flaw
}

// faults says how often each fault may still happen.
type faults struct{ lostParts, repetitions, timeouts, moves uint8 }

// A flaw is a rule for the callers of a Queue that the model leaves out. The seeded bugs are flaws of the Queue itself.
type flaw string

const (
	unheldCommands flaw = "single commands ignore holds"
	unheldMoves    flaw = "a held key may move"
	uncheckedReads flaw = "a read of several groups does not check for changes"
	rashClosing    flaw = "a part that may still arrive is closed"
)

// A world is one state of the model. It is copied by assignment.
type world struct {
	queues    [maxGroups]string // encoded
	clocks    [maxGroups]uint8  // in units of Patience
	delivered [maxGroups][maxGroups]uint8
	groupOf   [maxKeys]uint8
	history   [maxKeys]string // the operations that have used each key, in order: 'a'+i for a write, and 'A'+i for a read
	progress  [maxOperations]progress
	faults    faults
}

// progress is the state of an operation. Its sets of groups and operations are bit masks.
type progress struct {
	begun    bool
	void     bool           // a read whose check has failed
	follows  uint8          // the operations that had completed when it began
	groupOf  [maxKeys]uint8 // the coordinator's map
	versions [maxKeys]uint8 // how often each key had been written when it began

	groups    uint8
	unsent    uint8 // the groups whose parts are on their way
	rejected  uint8 // the groups that have rejected their parts
	unclosed  uint8 // the groups that the coordinator has yet to tell about that
	sentData  uint8
	ran       uint8
	cancelled uint8 // the groups in which it has finished without an effect
}

// version returns how often a key has been written.
func (w *world) version(key byte) (writes uint8) {
	for _, use := range w.history[key-'0'] {
		if use >= 'a' {
			writes++
		}
	}
	return writes
}

// A step is one event in a schedule.
type step struct {
	*scenario
	world
	group   int    // in which it happens
	problem string // a violation that it has noticed
}

func (s *step) now() int64 { return 1 + int64(s.clocks[s.group])*Patience }

func (s *step) id(i int) ID {
	if s.operations[i].fastClock {
		return ID{Serial: 100, Coordinator: uint64(i)}
	}
	return ID{Serial: 1, Coordinator: uint64(i)}
}

func (w *world) queue(group int) *Queue {
	q, err := ReadQueue([]byte(w.queues[group]))
	if err != nil {
		panic(err)
	}
	return q
}

// entry applies an entry of a group. Every entry begins with a restored snapshot.
func (s *step) entry(group int, apply func(q *Queue)) {
	s.group = group
	q := s.queue(group)
	apply(q)
	q.Advance(modelHost{s, q}, s.now())
	s.queues[group] = string(q.Append(nil))
}

// keysIn returns those of some keys that the coordinator of operation i expects in the step's group.
func (s *step) keysIn(i int, keys string) (own []byte) {
	for _, key := range []byte(keys) {
		if int(s.progress[i].groupOf[key-'0']) == s.group {
			own = append(own, key)
		}
	}
	return own
}

type modelHost struct {
	*step
	queue *Queue
}

func (h modelHost) Check(t *Transaction) bool { return h.unchanged(int(t.ID.Coordinator)) }

func (s *step) unchanged(i int) bool {
	changed := func(key byte) bool { return s.version(key) != s.progress[i].versions[key-'0'] }
	return !slices.ContainsFunc(s.keysIn(i, s.operations[i].watches+s.operations[i].reads), changed)
}

func (h modelHost) Run(t *Transaction) Progress {
	i := int(t.ID.Coordinator)
	if t.Failed() {
		h.progress[i].cancelled |= 1 << h.group
		return Done
	}
	if h.operations[i].exchanges && !h.exchange(t) {
		return Waiting
	}
	h.run(i)
	return Done
}

// exchange reports whether the group has got all its data.
func (h modelHost) exchange(t *Transaction) bool {
	p := &h.progress[t.ID.Coordinator]
	if first := t.Groups[0]; h.group != first {
		if p.sentData&(1<<h.group) == 0 {
			p.sentData |= 1 << h.group
			h.queue.Send(t, first, []byte("loan"), h.now())
		}
		return t.HasAll(t.Groups[:1])
	}
	if !t.HasAll(t.Groups[1:]) {
		return false
	}
	for _, group := range t.Groups[1:] {
		h.queue.Send(t, group, t.Take(group), h.now())
	}
	return true
}

func (h modelHost) End(_ *Transaction, how Ending) {
	if how == Broken {
		h.problem = "a transaction counts as broken, although no group has lost its state"
	}
}

// run uses the keys that operation i has in the step's group.
func (s *step) run(i int) {
	o := &s.operations[i]
	if !s.owns(i) || (o.watches != "" && !s.unchanged(i)) {
		s.problem = "a part runs although a key has moved, or a watched key has changed"
	}
	for _, key := range s.keysIn(i, o.watches+o.reads) {
		s.history[key-'0'] += string(rune('A' + i))
	}
	for _, key := range s.keysIn(i, o.writes) {
		s.history[key-'0'] += string(rune('a' + i))
	}
	s.progress[i].ran |= 1 << s.group
}

func (s *step) owns(i int) bool {
	return !slices.ContainsFunc(s.keysIn(i, s.operations[i].keys()), func(key byte) bool { return int(s.groupOf[key-'0']) != s.group })
}

func (s *step) begin(i int) {
	p := &s.progress[i]
	p.begun = true
	for j := range s.operations {
		if other := &s.progress[j]; other.ran != 0 && (s.operations[j].reads == "" || other.ran == other.groups) {
			p.follows |= 1 << j
		}
	}
	for _, key := range []byte(s.operations[i].keys()) {
		p.groupOf[key-'0'] = s.groupOf[key-'0']
		p.groups |= 1 << s.groupOf[key-'0']
	}
	for _, key := range []byte(s.operations[i].watches + s.operations[i].reads) {
		p.versions[key-'0'] = s.version(key)
	}
	p.unsent = p.groups
}

// arrive lets the part of operation i reach a group. An operation begins when its first part does.
func (s *step) arrive(i, group int) {
	o, p := &s.operations[i], &s.progress[i]
	p.unsent &^= 1 << group
	s.entry(group, func(q *Queue) {
		part := s.part(i)
		held := slices.ContainsFunc(part.Holds, func(h Hold) bool { return o.barrier || q.HoldsKey(h.Slot, h.Keys[0], h.Use&Writes != 0) })
		switch {
		case o.reads != "":
			p.void = p.void || held || !s.owns(i) || (!s.unchanged(i) && s.flaw != uncheckedReads)
			s.run(i)
			s.problem = ""
		case s.owns(i) && len(part.Groups) == 1 && o.watches == "" && (!held || s.flaw == unheldCommands):
			s.run(i)
		case !s.owns(i) || !q.Propose(part, group, s.now()):
			p.rejected |= 1 << group
			p.unclosed = p.groups &^ p.rejected
		}
	})
}

func (s *step) part(i int) Part {
	o := &s.operations[i]
	part := Part{ID: s.id(i)}
	for group := range maxGroups {
		if s.progress[i].groups&(1<<group) != 0 {
			part.Groups = append(part.Groups, group)
		}
	}
	if o.barrier {
		part.Holds = []Hold{{Slot: Barrier, Use: Writes}}
		return part
	}
	for _, key := range slices.Compact(slices.Sorted(slices.Values(s.keysIn(i, o.keys())))) {
		h := Hold{Slot: uint16(key - '0'), Keys: [][]byte{{key}}}
		if strings.IndexByte(o.writes, key) >= 0 {
			h.Use |= Writes
		}
		if strings.IndexByte(o.watches, key) >= 0 {
			h.Use |= Watches
		}
		part.Holds = append(part.Holds, h)
	}
	return part
}

// close tells a group that another one has rejected its part of operation i.
func (s *step) close(i, group int) {
	p := &s.progress[i]
	p.unclosed &^= 1 << group
	for from := range maxGroups {
		if p.rejected&(1<<from) != 0 {
			s.entry(group, func(q *Queue) { q.Receive(from, Closed(s.id(i)), s.now()) })
		}
	}
}

func (s *step) deliver(from, to int, message []byte) {
	s.entry(to, func(q *Queue) { q.Receive(from, message, s.now()) })
}

func (s *step) timeOut(group int) {
	s.clocks[group]++
	s.entry(group, func(q *Queue) { q.Expire(s.now()) })
}

// An explorer visits every state of a scenario once.
type explorer struct {
	*scenario
	seen     map[xxh3.Uint128]bool
	schedule []string
	problem  string
	buf      []byte
}

// try takes a step from w, and explores everything after it.
func (e *explorer) try(w *world, name string, group int, do func(s *step)) {
	if e.problem != "" {
		return
	}
	s := &step{scenario: e.scenario, world: *w}
	do(s)
	e.buf = s.world.append(e.buf[:0])
	if sum := xxh3.Hash128(e.buf); !e.seen[sum] {
		e.seen[sum] = true
		e.schedule = append(e.schedule, name+" in group "+string(rune('0'+group)))
		e.problem = s.violation()
		e.explore(&s.world)
		if e.problem == "" {
			e.schedule = e.schedule[:len(e.schedule)-1]
		}
	}
}

func (w *world) append(dst []byte) []byte {
	for group := range maxGroups {
		dst = append(append(append(dst, w.queues[group]...), w.clocks[group]), w.delivered[group][:]...)
	}
	for key := range maxKeys {
		dst = append(append(dst, w.history[key]...), w.groupOf[key])
	}
	for i := range w.progress {
		p := &w.progress[i]
		dst = append(appendFlags(dst, p.begun, p.void), p.follows, p.unsent, p.rejected, p.unclosed, p.sentData, p.ran, p.cancelled)
		dst = append(append(dst, p.groupOf[:]...), p.versions[:]...)
	}
	return append(dst, w.faults.lostParts, w.faults.repetitions, w.faults.timeouts, w.faults.moves)
}

func (e *explorer) explore(w *world) {
	operationsLeft := e.exploreOperations(w)
	messagesLeft := e.exploreMessages(w)
	e.exploreFaults(w)
	if !operationsLeft && !messagesLeft && e.problem == "" {
		e.problem = (&step{scenario: e.scenario, world: *w}).finish()
	}
}

func (e *explorer) exploreOperations(w *world) (left bool) {
	for i := range e.operations {
		begun := step{scenario: e.scenario, world: *w}
		if !w.progress[i].begun {
			begun.begin(i)
		}
		p, name := &begun.progress[i], string(rune('a'+i))
		left = left || p.unsent != 0
		for group := range maxGroups {
			if p.unclosed&(1<<group) != 0 { // the coordinator may die before it does this, so it does not count as left
				e.try(w, name+" is closed", group, func(s *step) { s.close(i, group) })
			}
			if p.unsent&(1<<group) == 0 {
				continue
			}
			e.try(&begun.world, name+" arrives", group, func(s *step) { s.arrive(i, group) })
			if w.faults.lostParts > 0 && e.operations[i].reads == "" {
				e.try(&begun.world, name+" is lost", group, func(s *step) { s.lose(i, group) })
			}
		}
	}
	return left
}

func (s *step) lose(i, group int) {
	s.faults.lostParts--
	p := &s.progress[i]
	if s.flaw == rashClosing {
		p.rejected |= 1 << group
		p.unclosed = p.groups &^ p.rejected
		return
	}
	p.unsent &^= 1 << group
}

func (e *explorer) exploreMessages(w *world) (left bool) {
	for from := range maxGroups {
		for _, o := range w.queue(from).outboxes {
			next := int(w.delivered[from][o.group])
			if next < len(o.messages) {
				left = true
				e.try(w, "a message from "+string(rune('0'+from)), o.group, func(s *step) {
					s.delivered[from][o.group]++
					s.deliver(from, o.group, o.messages[next])
				})
			}
			for n := 0; n < next && w.faults.repetitions > 0; n++ {
				e.try(w, "an old message from "+string(rune('0'+from)), o.group, func(s *step) {
					s.faults.repetitions--
					s.deliver(from, o.group, o.messages[n])
				})
			}
		}
	}
	return left
}

func (e *explorer) exploreFaults(w *world) {
	for group := 0; group < maxGroups && w.faults.timeouts > 0; group++ {
		if w.queue(group).Due() != 0 {
			e.try(w, "a timeout", group, func(s *step) {
				s.faults.timeouts--
				s.timeOut(group)
			})
		}
	}
	for key := 0; key < maxKeys && w.faults.moves > 0; key++ {
		source := int(w.groupOf[key])
		if w.queue(source).HoldsSlot(uint16(key)) && e.flaw != unheldMoves {
			continue
		}
		e.try(w, "key "+string(rune('0'+key))+" moves on", source, func(s *step) {
			s.faults.moves--
			s.groupOf[key] = uint8(source+1) % maxGroups
		})
	}
}

// violation returns what is wrong with the state, or "".
func (s *step) violation() string {
	if s.problem != "" {
		return s.problem
	}
	var follows [maxOperations]uint8
	for i := range s.operations {
		follows[i] = s.progress[i].follows
	}
	counts := func(i byte) bool {
		p := &s.progress[i]
		return s.operations[i].reads == "" || (!p.void && p.ran == p.groups)
	}
	for _, uses := range s.history {
		for later := range len(uses) {
			for earlier := range later {
				i, j := uses[earlier]|0x20-'a', uses[later]|0x20-'a'
				if conflict := uses[earlier] >= 'a' || uses[later] >= 'a'; conflict && i != j && counts(i) && counts(j) {
					follows[j] |= 1 << i
				}
			}
		}
	}
	for range s.operations {
		for i := range s.operations {
			for j := range s.operations {
				if follows[i]&(1<<j) != 0 {
					follows[i] |= follows[j]
				}
			}
			if follows[i]&(1<<i) != 0 {
				return fmt.Sprintf("%c comes before itself: the keys were used by %q", 'a'+i, s.history)
			}
		}
	}
	return ""
}

// finish lets time pass without faults, and returns what is wrong then, or "".
func (s *step) finish() string {
	const rounds = 6
	for round := 0; slices.ContainsFunc(s.queues[:], func(q string) bool { return q[0] != 0 }); round++ { // the number of transactions
		if round == rounds {
			return "a transaction is pending forever"
		}
		for group := range maxGroups {
			s.timeOut(group)
		}
		for s.deliverAll() { // messages may cause others
		}
	}
	for i := range s.operations {
		p := &s.progress[i]
		if (p.ran != 0 && p.ran != p.groups) || (p.cancelled != 0 && p.cancelled != p.groups) {
			return fmt.Sprintf("%c has run in only some of its groups", 'a'+i)
		}
	}
	return s.violation()
}

func (s *step) deliverAll() (delivered bool) {
	for from := range maxGroups {
		for to := range maxGroups {
			messages, next := s.queue(from).Messages(to, uint64(s.delivered[from][to]), 1<<20)
			s.delivered[from][to] = uint8(next)
			s.entry(from, func(q *Queue) { q.Trim(to, next, s.now()) })
			s.deliver(from, to, messages)
			delivered = delivered || len(messages) > 0
		}
	}
	return delivered
}

// explore returns the number of states of a scenario, and the first violation with its schedule.
func explore(sc *scenario) (states int, problem string) {
	w := world{groupOf: sc.layout, faults: sc.bounds}
	for group := range maxGroups {
		w.queues[group] = string(NewQueue().Append(nil))
	}
	e := explorer{scenario: sc, seen: map[xxh3.Uint128]bool{}}
	e.explore(&w)
	if e.problem == "" {
		return len(e.seen), ""
	}
	return len(e.seen), e.problem + ", after: " + strings.Join(e.schedule, "; ")
}

func scenarios() []scenario {
	pair := [maxKeys]uint8{0, 1, 0, 1}
	chain := [maxKeys]uint8{0, 1, 2, 0}
	short := []scenario{
		{name: "hot keys", layout: pair, operations: []operation{{writes: "01", fastClock: true}, {writes: "01"}, {writes: "0"}}},
		{name: "raised timestamp", layout: pair, operations: []operation{{writes: "12", fastClock: true}, {writes: "01"}, {writes: "0"}}},
		{name: "barrier", layout: pair, operations: []operation{{writes: "01", fastClock: true}, {writes: "01", barrier: true}, {writes: "0"}}},
		{name: "chain", layout: chain, operations: []operation{{writes: "01"}, {writes: "12"}, {writes: "0"}, {reads: "2"}}},
		{name: "watch", layout: pair, operations: []operation{{writes: "01"}, {watches: "0", writes: "1"}, {writes: "0"}}},
		{name: "reads", layout: pair, operations: []operation{{writes: "01"}, {reads: "01"}, {writes: "0"}, {writes: "1"}}},
		{name: "faults", layout: pair, operations: []operation{{writes: "01"}, {writes: "01"}}, bounds: faults{1, 1, 1, 0}},
		{name: "three groups", layout: chain, operations: []operation{{writes: "012", exchanges: true}}, bounds: faults{1, 1, 1, 0}},
		{name: "moves", layout: pair, operations: []operation{{writes: "01"}, {writes: "01"}}, bounds: faults{moves: 1, timeouts: 1}},
	}
	return testsize.Of(short, append(short, []scenario{
		{name: "raised predecessor", layout: chain,
			operations: []operation{{writes: "12", fastClock: true}, {writes: "01"}, {writes: "12"}, {writes: "0"}}},
		{name: "three hot", layout: pair, operations: []operation{{writes: "01"}, {writes: "01", fastClock: true}, {writes: "01"}}},
		{name: "ring", layout: chain, operations: []operation{{writes: "01"}, {writes: "12", fastClock: true}, {writes: "20"}}},
		{name: "long chain", layout: chain, operations: []operation{{writes: "01"}, {writes: "12"}, {writes: "23"}, {writes: "0"}}},
		{name: "shared counter", layout: chain, operations: []operation{{writes: "01", watches: "2"}, {writes: "012"}}},
		{name: "aborted behind another", layout: chain, operations: []operation{{writes: "01"}, {writes: "012"}}, bounds: faults{1, 0, 2, 0}},
		{name: "two exchanges", layout: pair, operations: []operation{{writes: "01", exchanges: true}, {writes: "01", exchanges: true}},
			bounds: faults{1, 1, 2, 1}},
	}...))
}

func TestModel(t *testing.T) {
	t.Parallel()
	for _, sc := range scenarios() {
		t.Run(sc.name, func(t *testing.T) {
			t.Parallel()
			states, problem := explore(&sc)
			t.Logf("%d states", states)
			if problem != "" {
				t.Error(problem)
			}
		})
	}
}

func TestModelFindsFlaws(t *testing.T) {
	t.Parallel()
	for flaw, name := range map[flaw]string{unheldCommands: "hot keys", unheldMoves: "moves", uncheckedReads: "reads", rashClosing: "three groups"} {
		all := scenarios()
		sc := all[slices.IndexFunc(all, func(sc scenario) bool { return sc.name == name })]
		sc.flaw = flaw
		if _, problem := explore(&sc); problem == "" {
			t.Errorf("no schedule goes wrong if %s", flaw)
		}
	}
}
