package value

import (
	"cmp"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/arena"
)

// A Pin protects what one view sees: everything that existed when Memory.Pin was called. Pins may end in any order.
//
// A cell or object that is freed while a view sees it is handed to the newest Pin. When that Pin ends, the cell or object passes to the
// next older Pin if that view sees it too, and is freed otherwise. So memory is never kept for a view that does not see it, and it does no
// harm if there is always some view open.
type Pin struct {
	epoch uint32      // the view sees what was created in an earlier epoch
	kept  [][]retired // in blocks, so that adding never copies much; no block is empty
}

// retired is a cell, or an object passed to RetireObject, that has been deleted but that a view still sees.
type retired struct {
	id, born uint32
	isObject bool
}

func (p *Pin) push(r retired) {
	const blockLen = 4096
	if n := len(p.kept); n == 0 || len(p.kept[n-1]) == blockLen {
		p.kept = append(p.kept, nil)
	}
	lastBlock := &p.kept[len(p.kept)-1]
	*lastBlock = append(*lastBlock, r)
}

func (p *Pin) pop() retired {
	lastBlock := &p.kept[len(p.kept)-1]
	r := (*lastBlock)[len(*lastBlock)-1]
	*lastBlock = (*lastBlock)[:len(*lastBlock)-1]
	if len(*lastBlock) == 0 {
		*lastBlock = nil
		p.kept = p.kept[:len(p.kept)-1]
	}
	return r
}

// Pin begins a view. It takes constant time. Other goroutines may read values during the call, but must not call Pin or Private.
//
// Pin panics after four billion views. If the epoch wrapped around, everything would count as Private, and views would see changes.
func (m *Memory) Pin() *Pin {
	if m.Epoch == math.MaxUint32 {
		panic("value: a database has used up its epochs; restart the node")
	}
	m.Epoch++
	m.Generation++
	p := &Pin{epoch: m.Epoch}
	m.pins = append(m.pins, p)
	m.privateFrom = p.epoch
	m.Frozen = true
	return p
}

// RetireObject records that the caller keeps an object only for the views that see it. Unpin calls its free function when no such view is
// left. born is the epoch in which the object was created, and must not be Private.
func (m *Memory) RetireObject(id, born uint32) { m.pins[len(m.pins)-1].push(retired{id, born, true}) }

// Unpin ends a view, and goes through up to limit of the cells and objects that were kept for it. It frees those that no other view sees:
// cells in the arena, and objects by calling free. The caller repeats Unpin until it returns false.
func (m *Memory) Unpin(p *Pin, limit int, free func(object uint32)) (more bool) {
	// m.pins[:older] are the pins that are older than p.
	older, found := slices.BinarySearchFunc(m.pins, p, func(a, b *Pin) int { return cmp.Compare(a.epoch, b.epoch) })
	if found {
		m.pins = slices.Delete(m.pins, older, older+1)
		m.privateFrom = 0
		m.Frozen = len(m.pins) > 0
		if m.Frozen {
			m.privateFrom = m.pins[len(m.pins)-1].epoch
		}
	}
	for ; limit > 0 && len(p.kept) > 0; limit-- {
		r := p.pop()
		switch {
		case older > 0 && r.born < m.pins[older-1].epoch:
			m.pins[older-1].push(r)
		case r.isObject:
			free(r.id)
		default:
			m.RetiredBytes -= int64(len(m.Arena.Bytes(arena.Ref(r.id))))
			m.Arena.Free(arena.Ref(r.id))
		}
	}
	return len(p.kept) > 0
}

// Freeze is like Pin, but for a caller that has one view at a time, and no objects. It returns the reader of the view's cells. The next
// view may begin only after Release has returned false.
func (m *Memory) Freeze() arena.Reader {
	if m.only != nil {
		panic("value: a view begins before the last one is released")
	}
	m.only = m.Pin()
	return m.Arena.Frozen()
}

// Release is like Unpin, but for the view that Freeze has begun.
func (m *Memory) Release(limit int) (more bool) {
	if m.only != nil && m.Unpin(m.only, limit, nil) {
		m.Retired = m.Retired[:max(0, len(m.Retired)-max(0, limit))]
		return true
	}
	m.only = nil
	m.Retired = nil
	return false
}
