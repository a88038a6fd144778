package crossgroup

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/wire"
)

// If several parts of a transaction may publish (Head.Order), one of their groups publishes for all, in the order of the commands:
//
//  1. Each group gathers the messages and keyspace events of its part, and notes the place of each in the transaction.
//  2. After its last command, it sends them to the publisher, and keeps its keys held.
//  3. The publisher sorts and publishes them, and tells the others.
//
// Both kinds of data name the sender's entry, whose messages then precede the receiver's next ones (machine.Machine.FollowEntry). So the
// transaction's events follow the earlier ones of the same keys, and precede the later ones.

// An Order is what a part needs to know if its transaction may publish in several groups.
type Order struct {
	Groups   []int // those groups. The first one is the publisher
	Commands []int // for each command of the part, its index in the transaction
	Events   bool  // keyspace events are on
}

func (o *Order) append(dst []byte) []byte {
	return appendNumbers(appendInts(appendInts(dst, o.Groups), o.Commands), numberOf(o.Events))
}

func readOrder(r *wire.Reader) *Order {
	return &Order{Groups: readInts(r), Commands: readInts(r), Events: readInt(r) != 0}
}

// hasValidOrder reports whether Head.Order fits the part, if it is set.
func (p *parsed) hasValidOrder(group int) bool {
	o := p.head.Order
	if o == nil {
		return true
	}
	isStranger := func(g int) bool { return !slices.Contains(p.head.Groups, g) }
	return len(o.Groups) > 1 && isSet(o.Groups) && slices.Contains(o.Groups, group) && !slices.ContainsFunc(o.Groups, isStranger) &&
		len(o.Commands) == len(p.commands)
}

// publishing is how far a part with Head.Order has got. It is replicated.
type publishing struct {
	stage   publishingStage
	lost    bool   // the part has had too many messages
	records []byte // see placedRecord.append
}

type publishingStage uint8

const (
	gathering publishingStage = iota
	handedOver
	published
)

// hasUnpublished reports whether messages would be missed if the part ended now.
func (pu *publishing) hasUnpublished() bool {
	return pu.stage == handedOver || pu.lost || len(pu.records) > 0
}

func (pu *publishing) append(dst []byte) []byte {
	return wire.AppendBytes(appendNumbers(dst, int64(pu.stage), numberOf(pu.lost)), pu.records)
}

func readPublishing(r *wire.Reader) publishing {
	return publishing{stage: publishingStage(readInt(r)), lost: readInt(r) != 0, records: slices.Clip(r.Bytes())}
}

// A placedRecord is a message with its place in the transaction.
type placedRecord struct {
	command int
	key     int // in a command that was split: the position of the key among those of the whole command
	messages.Record
}

func (r *placedRecord) append(dst []byte) []byte {
	return r.Append(appendNumbers(dst, int64(r.command), int64(r.key)))
}

// readPlacedRecords appends the records that remain in r to dst.
func readPlacedRecords(dst []placedRecord, r *wire.Reader) []placedRecord {
	for r.Len() > 0 && !r.Failed() {
		dst = append(dst, placedRecord{int(readInt(r)), int(readInt(r)), messages.ReadRecord(r)})
	}
	return dst
}

// gather is step 1. run runs the next command, or the next phase of it.
func (r *runner) gather(run func()) {
	p, at := r.part, r.part.next
	order, pu := p.head.Order, &p.publishing
	if order == nil || r.isRehearsing() {
		run()
		return
	}
	gathered := messages.Of(r.machine).Gather(order.Events, run)
	if pu.lost || len(pu.records)+len(gathered) > messages.MaxHeldBytes {
		*pu = publishing{lost: true}
		return
	}
	var records []placedRecord
	for in := wire.NewReader(gathered); in.Len() > 0; {
		records = append(records, placedRecord{command: order.Commands[at], Record: messages.ReadRecord(&in)})
	}
	if s := p.head.step(at); s != nil && s.Kind != Borrowed && len(records) > 0 {
		spec, args, _ := commandIn(r.machine, p.commands[at])
		keys, _ := spec.AppendKeys(nil, args)
		placeEvents(spec, records, keys, s.Keys)
	}
	for i := range records {
		pu.records = records[i].append(pu.records)
	}
}

// placeEvents sets the key of each event of a piece. positions has the position of each of the piece's keys in the whole command.
//
// A command goes through its keys in order, and may name a key twice. An event of any other key belongs to the key before it.
func placeEvents(spec *command.Spec, events []placedRecord, keys [][]byte, positions []int) {
	if len(keys) != len(positions) || len(keys) == 0 {
		return
	}
	indexes := make(map[string][]int, len(keys))
	for i, key := range keys {
		indexes[string(key)] = append(indexes[string(key)], i)
	}
	current, next := 0, 0
	for i := range events {
		class, key := events[i].Event()
		named := indexes[string(key)]
		if at, _ := slices.BinarySearch(named, next); at < len(named) {
			current = named[at]
			next = current
			if !precedesOwnEvent(spec, class) {
				next++
			}
		}
		events[i].key = positions[current]
	}
}

// precedesOwnEvent reports whether an event of a command on several keys comes before the command's own event for the same key.
func precedesOwnEvent(spec *command.Spec, class call.EventClass) bool {
	switch class {
	case call.EventExpired, call.EventNew, call.EventOverwritten, call.EventTypeChanged:
		return true
	}
	return class == call.EventGeneric && spec.Group == "string" // it has set a TTL
}

// publish does steps 2 and 3 as far as it can, and reports whether they are done. It must be called after the last command of a part.
//
// If one of the groups is lost, the subscribers are disconnected. The part still finishes, because all its commands have run.
func (r *runner) publish() (done bool) {
	order, pu := r.part.head.Order, &r.part.publishing
	if order == nil || pu.stage == published {
		return true
	}
	isPublisher := order.Groups[0] == r.machine.Group()
	partners := order.Groups[:1]
	if isPublisher {
		partners = order.Groups[1:]
	}
	entry := appendNumbers(nil, int64(r.machine.State().Index))
	if !isPublisher && pu.stage == gathering {
		r.send(partners[0], append(appendNumbers(entry, numberOf(pu.lost)), pu.records...))
		*pu = publishing{stage: handedOver}
	}
	switch {
	case r.transaction.HasAll(partners):
		r.publishWith(partners)
	case r.transaction.IsStarved():
		messages.Of(r.machine).Lose()
	default:
		return false
	}
	if isPublisher {
		for _, group := range partners {
			r.send(group, entry)
		}
	}
	*pu = publishing{stage: published}
	return true
}

// publishWith takes the data of some groups, and publishes their messages together with those that the part still has.
func (r *runner) publishWith(partners []int) {
	pu, ms := &r.part.publishing, messages.Of(r.machine)
	own := wire.NewReader(pu.records)
	records, lost := readPlacedRecords(nil, &own), pu.lost
	for _, group := range partners {
		in := wire.NewReader(r.take(group))
		r.machine.FollowEntry(group, in.Uvarint())
		if in.Len() > 0 && readInt(&in) != 0 {
			lost = true
		}
		records = readPlacedRecords(records, &in)
	}
	if lost {
		ms.Lose()
		return
	}
	slices.SortStableFunc(records, func(a, b placedRecord) int {
		return cmp.Or(cmp.Compare(a.command, b.command), cmp.Compare(a.key, b.key))
	})
	for _, record := range records {
		ms.PublishGathered(record.Record)
	}
}
