package stream

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Encode writes the stream as the value of a key of type snapshot.TypeStreamListpacks2. It may be called on a view.
// RDB version 9 cannot store EntriesAdded, EntriesRead, FirstID or MaxDeletedID, so they are left out in that version.
func (s *Stream) Encode(w *snapshot.Writer) { s.encode(w, snapshot.TypeStreamListpacks2) }

// encode writes the stream up to the end of its groups, for a key of type t.
func (s *Stream) encode(w *snapshot.Writer, t snapshot.Type) {
	w.Length(uint64(s.nodes.Len()))
	ordered.Scan(s.nodes, func(n *node) bool {
		w.StreamNode(n.id, n.pack)
		return true
	})
	w.Length(s.length)
	w.StreamID(s.LastID)
	if w.Version() >= snapshot.Version {
		w.StreamID(s.FirstID)
		w.StreamID(s.MaxDeletedID)
		w.Length(s.EntriesAdded)
	}
	w.Length(uint64(s.groups.Len()))
	s.EachGroup(func(g *Group) { g.encode(w, t) })
}

func (g *Group) encode(w *snapshot.Writer, t snapshot.Type) {
	w.Text(g.name)
	w.StreamID(g.LastID)
	if w.Version() >= snapshot.Version {
		w.Length(uint64(g.EntriesRead))
	}
	w.Length(uint64(g.pending.len))
	g.pending.ascend(Pending{}, func(p Pending) bool {
		w.PendingID(p.ID)
		w.Time(p.DeliveryTime)
		w.Length(p.DeliveryCount)
		return true
	})
	w.Length(uint64(g.consumers.Len()))
	g.EachConsumer(func(c *Consumer) {
		w.Text(*c.name)
		w.Time(c.SeenTime)
		if t >= snapshot.TypeStreamListpacks3 {
			w.Time(c.ActiveTime())
		}
		w.Length(uint64(c.pending.len))
		c.pending.ascend(ID{}, func(id ID) bool {
			w.PendingID(id)
			return true
		})
	})
}

// Decode reads the value of a key of one of the stream types, without its Extras. Errors are the reader's; they wrap
// snapshot.ErrFormat if the parts of the stream contradict each other.
func Decode(r *snapshot.Reader, t snapshot.Type, m *value.Memory) (*Stream, error) {
	b := builder{m: m, s: New(m)}
	if err := r.Stream(t, &b); err != nil {
		return nil, err
	}
	return b.s, nil
}

// builder receives the parts of a stream from a snapshot.Reader and assembles them.
type builder struct {
	m     *value.Memory
	s     *Stream
	old   bool // the RDB type does not contain the numbers of entries added and read
	group *Group
	last  *Consumer // the consumer whose pending entries follow
	owned int       // number of the group's pending entries that have a consumer
}

func (b *builder) Node(id ID, pack []byte) error {
	const maxReusedBytes = 1 << 20 // the reader reuses buffers up to this size; see snapshot.StreamParts
	if len(pack) <= maxReusedBytes {
		pack = bigcopy.Clone(pack)
	}
	n := &node{id: id, pack: pack, elements: uint32(listpack.Listpack(pack).Count()), born: b.m.Epoch}
	b.s.nodes.Load(n)
	b.s.packedBytes += int64(len(pack))
	return nil
}

func (b *builder) Totals(t snapshot.StreamTotals) error {
	b.old = t.Old
	b.s.length = t.Length
	b.s.LastID = t.Last
	b.s.FirstID = t.First
	b.s.MaxDeletedID = t.MaxDeleted
	b.s.EntriesAdded = t.Added
	if t.Old {
		b.s.EntriesAdded = t.Length
		b.s.findFirst()
	}
	return nil
}

func (b *builder) Group(name []byte, lastID ID, entriesRead int64) error {
	if b.old {
		entriesRead = b.s.Position(lastID)
	}
	created := b.s.CreateGroup(b.m, name, lastID, entriesRead)
	if !created {
		return formatError("two groups of the same name")
	}
	b.group = b.s.Group(name)
	b.owned = 0
	return nil
}

func (b *builder) Pending(id ID, delivered int64, count uint64) error {
	b.group.pending.set(b.m, Pending{ID: id, DeliveryTime: delivered, DeliveryCount: count})
	return nil
}

func (b *builder) Consumer(name []byte, seen int64) error {
	c, created := b.group.EnsureConsumer(b.m, name, seen)
	if !created {
		return formatError("two consumers of the same name")
	}
	b.last = c
	return nil
}

func (b *builder) Owned(id ID) error {
	p, ok := b.group.PendingEntry(id)
	if !ok || p.owner != nil {
		return formatError("a consumer's pending entry that is not pending in the group, or belongs to another consumer too")
	}
	p.owner = b.last.name
	b.group.pending.set(b.m, p)
	b.last.pending.set(b.m, id)
	b.owned++
	return nil
}

// Released gives a pending entry that has no consumer (after XNACK) to the consumer with the empty name, because a Group requires every
// pending entry to have a consumer. XCLAIM and XAUTOCLAIM find the entry there.
func (b *builder) Released(id ID) error {
	b.last = b.group.Consumer(nil)
	if b.last == nil {
		b.last, _ = b.group.EnsureConsumer(b.m, nil, 0)
	}
	return b.Owned(id)
}

func (b *builder) EndGroup() error {
	if b.owned != b.group.pending.len {
		return formatError("pending entries without a consumer")
	}
	return nil
}

func formatError(what string) error {
	return fmt.Errorf("%w: a stream with %s", snapshot.ErrFormat, what)
}
