package mover

import (
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A modelGroup is the state of one group's log. It is immutable.
type modelGroup struct {
	*ownership.State
	value uint8 // of the key, even while it is hidden; 0 if there is none

	outgoing message   // Outgoing and Receipt
	pending  []message // that cancel the pending arrivals
}

// parts numbers the groups and maps that the model has seen, and remembers what messages do to them. The real types are large, and few
// of their values occur.
type parts struct {
	flaw    flaw
	groups  []*modelGroup
	maps    []*clustermap.Map
	indexes map[string]uint16
	effects map[cause]effect
}

type cause struct {
	part uint16
	message
}

type effect struct {
	part   uint16
	answer ownership.Answer
}

func newParts(f flaw) *parts {
	return &parts{flaw: f, indexes: map[string]uint16{}, effects: map[cause]effect{}}
}

func (p *parts) group(l logs, g uint8) *modelGroup { return p.groups[l.groups[g]] }

func (p *parts) cm(l logs) *clustermap.Map { return p.maps[l.cm] }

func (p *parts) first() (l logs) {
	cm, err := clustermap.New().Apply(clustermap.Do(clustermap.Step{SetMode: new(clustermap.Spread)},
		clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "a", Founder: 1}},
		clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "b", Founder: 1}}))
	if err != nil {
		panic(err)
	}
	return logs{cm: p.addMap(cm),
		groups: [3]uint16{p.addGroup(ownership.New(0), 1), p.addGroup(ownership.New(1), 0), p.addGroup(ownership.New(2), 0)}}
}

func (p *parts) addMap(cm *clustermap.Map) uint16 {
	cm.Epoch = 0
	return intern(p.indexes, "map"+string(cm.Encode()), &p.maps, cm)
}

func (p *parts) addGroup(o *ownership.State, value uint8) uint16 {
	g := &modelGroup{State: o, value: value, outgoing: messageOf(o.Outgoing, o.Receipt)}
	for i := range o.Arrivals {
		if o.Arrivals[i].Outcome == ownership.Pending {
			g.pending = append(g.pending, messageOf(o.Arrivals[i].Attempt, ownership.Receipt{}).as(cancel))
		}
	}
	return intern(p.indexes, string(append(o.Encode(), value)), &p.groups, g)
}

func intern[T any](indexes map[string]uint16, key string, list *[]T, value T) uint16 {
	if _, ok := indexes[key]; !ok {
		if len(*list) == 1<<16 {
			panic("the model has too many parts")
		}
		indexes[key], *list = uint16(len(*list)), append(*list, value)
	}
	return indexes[key]
}

// apply applies a message to the log that it is for.
func (p *parts) apply(l *logs, m message) ownership.Answer {
	part, compute := &l.groups[m.from], p.applyToGroup
	switch {
	case m.kind == readMap:
		return ownership.OK
	case m.kind == moved || m.kind >= dropGroup:
		part, compute = &l.cm, p.applyToMap
	case arrive <= m.kind && m.kind <= cancel:
		part = &l.groups[m.to]
	}
	e, ok := p.effects[cause{*part, m}]
	if !ok {
		e = compute(*part, m)
		p.effects[cause{*part, m}] = e
	}
	*part = e.part
	return e.answer
}

func (p *parts) applyToMap(part uint16, m message) effect {
	step := clustermap.Step{DropGroup: new(int(m.from))}
	if a := m.attempt(); m.kind == moved {
		step = clustermap.Step{Moved: &clustermap.Moved{Slots: a.Slots, From: a.From, To: a.To, Attempt: a.Number}}
	}
	change := clustermap.Do(step)
	if m.kind == dropSealed {
		change = clustermap.Do(clustermap.Step{Report: &clustermap.Report{Group: int(m.from), Status: clustermap.Status{Sealed: true}}}, step)
	}
	next, err := p.maps[part].Apply(change)
	if err != nil {
		return effect{part, ownership.Refused}
	}
	return effect{p.addMap(next), ownership.OK}
}

// applyToGroup does what the items of package fsm do.
func (p *parts) applyToGroup(part uint16, m message) effect {
	o, value, answer := p.groups[part].Clone(), p.groups[part].value, ownership.OK
	a, r := m.attempt(), ownership.Receipt{Items: uint64(m.items), Digest: uint64(m.digest), Keys: uint64(m.keys)}
	if p.flaw == noNumbers && freeze <= m.kind && m.kind <= give {
		a.Number = o.Outgoing.Number
	}
	plain := map[kind]func(ownership.Attempt) ownership.Answer{leave: o.Leave, freeze: o.Freeze, abort: o.Abort, drop: o.Drop,
		retake: o.Retake, arrive: o.Arrive, cancel: o.CancelArrival}
	switch m.kind {
	case give:
		r.Keys = uint64(min(1, value))
		answer = o.Give(a, r)
	case take:
		answer = o.Take(a, r, uint64(min(1, value)), 1)
	case firstKeys, lastKeys:
		var fresh bool
		answer, fresh = o.Receive(a.From, a.Number, r.Items, uint64(m.before), r.Digest)
		if fresh {
			value = m.value
		}
	case seal:
		answer = o.Seal()
	case write:
		value = m.value
	case flush:
		if o.Flush() {
			value = 0
		}
	case sweep:
		if o.Leftover.Has(0) {
			value = 0
		}
		o.Swept(o.Leftover)
	default:
		answer = plain[m.kind](a)
	}
	return effect{p.addGroup(o, value), answer}
}

func messageOf(a ownership.Attempt, r ownership.Receipt) message {
	return message{from: uint8(a.From), to: uint8(a.To), number: uint8(a.Number),
		items: uint8(r.Items), digest: uint8(r.Digest), keys: uint8(r.Keys)}
}

func (m message) attempt() ownership.Attempt {
	return ownership.Attempt{From: int(m.from), To: int(m.to), Number: uint64(m.number), Slots: slots.Range(0, 0)}
}

// bare returns a message of the same attempt without a receipt.
func (m message) bare(k kind) message {
	return message{kind: k, from: m.from, to: m.to, number: m.number}
}

// as returns a message of the same attempt, with the same receipt if its kind has one.
func (m message) as(k kind) message {
	if k == abort || k == drop {
		return m.bare(k)
	}
	m.kind, m.before, m.value = k, 0, 0
	return m
}

// withKey returns the item that follows m, and has a value. The digest has no collisions: there are two items, and values below 7.
func (m message) withKey(k kind, value uint8) message {
	m.kind = k
	m.items++
	m.before = m.digest
	m.digest = 8*m.digest + value + 1
	m.value = value
	return m
}
