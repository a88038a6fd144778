package crossgroup

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/components/tickets"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot"
)

// fieldName names the auxiliary field that has the section in a snapshot. docs/internals/formats/cross-group.md describes it.
const fieldName = "redraft-cross-group"

// A section is the component's replicated state.
type section struct {
	queue     *agreement.Queue
	parts     map[ID]*part // of the pending transactions
	partBytes int64        // the size of their items
	overdraft int64        // bytes that bundles have stored beyond maxmemory since they were last readmitted (overdraft.go)

	draining uint64         // the number of an attempt to move slots that waits for their keys to be released, or 0
	broken   uint64         // see Status.Broken
	received map[int]uint64 // by group: the number of the message after its last delivery
	depends  dependencies
	pause    pause

	history     history
	testimonies map[int]*testimony // by abandoned group
}

// A part is the work of a pending transaction in this group, and how far it has come.
type part struct {
	item   []byte // as it was logged; it never changes
	parsed        // from item

	// What the leader allowed when it proposed the item.
	limit, tokenLimit int64
	share             int64
	shortage          headroom.Shortage

	clock     int64  // the group's clock when the transaction was placed
	started   bool   // CrossGroup.Run has been called
	cancelled bool   // see Cancel
	stopped   bool   // it is alone, and a command was refused. So the later ones are too, or they would overtake that command's retry
	budget    int64  // the work that its commands may still do
	next      int    // the index of the next command
	waiting   bool   // that command has sent its messages, and waits for those of other groups
	claim     []byte // while that command waits: this group's claim, or the size of its loan if that is large (turns.go); see also indexes.go
	recorded  []byte // with a token: the replies so far, as once.Recorder encodes them
	tooLong   bool   // with a token: the replies are too long to keep
	refused   bool   // with a token: the only command has failed in a way that leaves the token unused

	rehearsal  rehearsal  // with Head.Rehearsed
	publishing publishing // with Head.Order
	promised   int64      // bytes that the lenders of its commands may have to store for other transactions; see room.go

	replies *tickets.Recorder // with a ticket: records the replies. It is not replicated, and nil if this node has missed some
}

func newSection() *section {
	return &section{queue: agreement.NewQueue(), parts: map[ID]*part{}, received: map[int]uint64{}, testimonies: map[int]*testimony{}}
}

func sectionOf(st *state.State) *section { return state.Of[section](st) }

func (s *section) bytes() int64 { return s.partBytes + s.queue.MessageBytes() }

func (s *section) add(id ID, p *part) {
	s.parts[id] = p
	s.partBytes += int64(len(p.item))
}

func (s *section) remove(id ID) {
	s.partBytes -= int64(len(s.parts[id].item))
	delete(s.parts, id)
}

// publishHolds tells the state which keys are held.
func (s *section) publishHolds(st *state.State) {
	if s.queue.Len() == 0 {
		st.SetHolds(nil)
	} else {
		st.SetHolds(s)
	}
}

// HoldsKey implements state.Holds.
func (s *section) HoldsKey(slot uint16, key []byte, write bool) bool {
	return s.queue.HoldsKey(slot, key, write)
}

// HoldsSlot implements state.Holds.
func (s *section) HoldsSlot(slot uint16) bool { return s.queue.HoldsSlot(slot) }

// Pins implements state.Holds.
func (s *section) Pins(slot uint16, key []byte) bool {
	for t, use := range s.queue.Holders(slot, key) {
		p := s.parts[t.ID]
		if (p.started && !p.head.Bundle) || (use&agreement.Watches != 0 && t.IsPlaced()) {
			return true
		}
	}
	return false
}

// freeze encodes everything but the items at once. Those may be large, and never change.
func freeze(st *state.State) state.Frozen {
	s := sectionOf(st)
	var later [][]byte // the fields after the parts
	if !s.history.isEmpty() {
		later = append(later, s.history.append([]byte{fieldHistory}))
	}
	for _, group := range slices.Sorted(maps.Keys(s.testimonies)) {
		later = append(later, s.testimonies[group].append(appendNumbers([]byte{fieldTestimony}, int64(group))))
	}
	if s.overdraft != 0 {
		later = append(later, appendNumbers([]byte{fieldOverdraft}, s.overdraft))
	}
	isNew := s.queue.IsNew() && len(s.depends) == 0 && len(s.received) == 0 && s.pause == (pause{}) && s.broken == 0 && s.draining == 0
	if isNew && len(later) == 0 {
		return state.Frozen{}
	}
	b := appendNumbers(nil, int64(len(s.depends)))
	for _, p := range s.depends {
		b = appendNumbers(b, int64(p.Group), int64(p.Index), p.Clock)
	}
	b = appendNumbers(wire.AppendBytes(b, s.pause.owner), s.pause.until)
	b = binary.AppendUvarint(b, s.draining)
	b = binary.AppendUvarint(b, s.broken)
	b = wire.AppendBytes(b, s.queue.Append(nil))
	for _, group := range slices.Sorted(maps.Keys(s.received)) {
		b = binary.AppendUvarint(appendNumbers(b, int64(group)), s.received[group])
	}
	var pending []part
	version, level := st.Shared.Version, st.Level
	for t := range s.queue.Pending() {
		p := *s.parts[t.ID]
		p.recorded = slices.Clip(p.recorded)
		p.publishing.records = slices.Clip(p.publishing.records)
		pending = append(pending, p)
	}
	return state.Frozen{Save: func(out *snapshot.Writer) {
		out.Aux(fieldName, append([]byte{fieldQueue}, b...))
		for i := range pending {
			out.Aux(fieldName, pending[i].append([]byte{fieldPart}, version, level))
		}
		for _, field := range later {
			out.Aux(fieldName, field)
		}
	}}
}

// The first byte of a field says what it has. The queue comes first, and then a part for each pending transaction, in order.
const (
	fieldQueue     = 'q'
	fieldPart      = 'p'
	fieldHistory   = 'h'
	fieldTestimony = 't'
	fieldOverdraft = 'o'
)

// append is like rules.append.
func (p *part) append(dst []byte, version, level uint64) []byte {
	dst = appendNumbers(dst, p.limit, p.tokenLimit, int64(p.shortage), p.clock, numberOf(p.started), max(0, p.budget), int64(p.next),
		numberOf(p.waiting), numberOf(p.tooLong), numberOf(p.refused), numberOf(p.cancelled), numberOf(p.stopped))
	dst = wire.AppendBytes(dst, p.claim)
	dst = wire.AppendBytes(dst, p.recorded)
	dst = wire.AppendBytes(dst, p.item)
	if p.head.Rehearsed {
		dst = p.rehearsal.append(dst, version, level)
	}
	if p.head.Order != nil {
		dst = p.publishing.append(dst)
	}
	if p.promised != 0 || p.share != 0 {
		dst = appendNumbers(dst, p.promised, p.share)
	}
	return dst
}

func load(st *state.State, value []byte) error {
	s, r := sectionOf(st), wire.NewReader(slices.Clone(value))
	var err error
	switch kind := r.Byte(); {
	case kind == fieldQueue && s.queue.IsNew():
		err = s.readQueue(&r)
	case kind == fieldPart:
		err = s.readPart(&r)
	case kind == fieldHistory:
		s.history = readHistory(&r)
	case kind == fieldOverdraft:
		s.overdraft = readInt(&r)
	case kind == fieldTestimony:
		group := int(readInt(&r))
		s.testimonies[group], err = readTestimony(&r)
	default:
		err = agreement.ErrFormat
	}
	if err == nil && !r.Done() {
		err = agreement.ErrFormat
	}
	if err == nil {
		s.publishHolds(st)
	}
	return err
}

func (s *section) readQueue(r *wire.Reader) error {
	for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
		s.depends.add(Position{Group: int(readInt(r)), Index: r.Uvarint(), Clock: readInt(r)})
	}
	s.pause = pause{owner: string(r.Bytes()), until: readInt(r)}
	s.draining = r.Uvarint()
	s.broken = r.Uvarint()
	queue, err := agreement.ReadQueue(r.Bytes())
	if err == nil {
		s.queue = queue
	}
	for r.Len() > 0 && !r.Failed() {
		group := int(readInt(r))
		s.received[group] = r.Uvarint()
	}
	return err
}

func (s *section) readPart(r *wire.Reader) error {
	p := &part{limit: readInt(r), tokenLimit: readInt(r), shortage: headroom.Shortage(readInt(r)), clock: readInt(r), started: readInt(r) != 0,
		budget: readInt(r), next: int(readInt(r)), waiting: readInt(r) != 0, tooLong: readInt(r) != 0, refused: readInt(r) != 0,
		cancelled: readInt(r) != 0, stopped: readInt(r) != 0,
		claim: r.Bytes(), recorded: r.Bytes(), item: r.Bytes()}
	if err := p.parse(p.item); err != nil {
		return err
	}
	valid := true
	if p.head.Rehearsed {
		p.rehearsal, valid = readRehearsal(r, len(p.head.Groups))
	}
	if p.head.Order != nil {
		p.publishing = readPublishing(r)
	}
	if r.Len() > 0 {
		p.promised = readInt(r)
		p.share = readInt(r)
	}
	t := s.queue.Find(p.head.ID)
	if !valid || t == nil || s.parts[t.ID] != nil || !slices.Equal(t.Groups, p.head.Groups) || p.next > len(p.commands) {
		return agreement.ErrFormat
	}
	s.add(t.ID, p)
	return nil
}

// checkState checks the parts of a snapshot. A command that cannot be run would stop the node when its turn comes.
func (c *CrossGroup) checkState(next *state.State) error {
	s := sectionOf(next)
	if len(s.parts) != s.queue.Len() {
		return agreement.ErrFormat
	}
	for t := range s.queue.Pending() {
		p := s.parts[t.ID]
		err := p.check(c.machine, next.Ownership.Group)
		if err == nil {
			err = p.rehearsal.rules.decode(c.machine, next)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
