package cuckoo

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
)

// A reach says which layers a compaction drains. It always begins with the last one.
type reach uint8

const (
	allLayers    reach = iota
	whileFreeing       // it stops after the first layer that it cannot free
)

// remove deletes one occurrence of an item, and reports whether there was one. Once the deletions exceed a tenth of the items, it also
// compacts the filter. If b stops it, the filter is unchanged.
func (f *filter) remove(m *value.Memory, b budget, k mark) bool {
	b.Spend(f.workOfLookup())
	l, slot := f.find(k)
	if l == nil {
		return false
	}
	items, deletes := f.items-1, f.deletes+1
	compacts := len(f.layers) > 1 && float64(deletes) > float64(items)*0.1
	if compacts {
		f.spendCompaction(b, whileFreeing)
	}
	l.slots.SetByte(m, slot, empty)
	f.items = items
	f.deletes = deletes
	if compacts {
		f.compact(m, whileFreeing)
	}
	return true
}

// spendCompaction counts an upper bound on the work of compact. The bound also holds if one fingerprint is deleted in between.
func (f *filter) spendCompaction(b budget, r reach) {
	b.Spend(f.Bytes() / call.BytesPerUnit)
	occupied := make([]uint64, len(f.layers))
	var total uint64
	for i := range f.layers {
		occupied[i] = f.layers[i].occupied()
		total += occupied[i]
	}
	var movable uint64 // the fingerprints that may be in a layer when its turn comes: its own, and those of the later layers
	for i := len(f.layers) - 1; i > 0; i-- {
		l := &f.layers[i]
		movable += occupied[i]
		b.Spend(int64(l.slots.Len()/slotsPerUnit) + int64(min(movable, l.slots.Len()))*int64(i)*f.workOfLayer())
		cannotFree := total > l.start+1
		if r == whileFreeing && cannotFree {
			return
		}
	}
}

// compact moves fingerprints to earlier layers, and frees the layers at the end that become empty.
func (f *filter) compact(m *value.Memory, r reach) {
	for i := len(f.layers) - 1; i > 0; i-- {
		emptied := f.drain(m, i)
		if emptied && i == len(f.layers)-1 {
			f.truncate(i)
		} else if r == whileFreeing {
			break
		}
	}
	f.deletes = 0
}

// drain moves each fingerprint of the i-th layer to the first of the earlier layers that has room for it. It reports whether all have moved.
func (f *filter) drain(m *value.Memory, i int) (emptied bool) {
	from := &f.layers[i]
	emptied = true
	for slot := range from.slots.Len() {
		if from.slots.Byte(slot) == empty {
			continue
		}
		moved := storeInFirst(m, f.layers[:i], from.markAt(slot))
		if moved {
			from.slots.SetByte(m, slot, empty)
		} else {
			emptied = false
		}
	}
	return emptied
}

// storeInFirst stores a fingerprint in the first layer that has room for it, and reports whether there was one.
func storeInFirst(m *value.Memory, layers []layer, k mark) bool {
	for i := range layers {
		if slot, ok := layers[i].find(k, empty); ok {
			layers[i].slots.SetByte(m, slot, k.fingerprint)
			return true
		}
	}
	return false
}
