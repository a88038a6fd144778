package table

import "slices"

const (
	// maxDepth limits the size of the directory to 32 MiB. A segment that cannot be split any further grows
	// instead.
	maxDepth = 22

	// minEntriesPerSlot limits the growth of the directory: it doubles only if the table still has this many entries per directory slot
	// afterwards. A table with evenly distributed fragments has several times as many. Without this minimum, clustered fragments would
	// double the directory for the sake of a few segments.
	minEntriesPerSlot = 64

	// mergeEntries is the largest combined number of entries at which two segments are merged. It is half the number of entries in a fully
	// loaded segment of maxPlaces places.
	mergeEntries = maxPlaces * 7 / 16

	// branchBytes is the size of a branch without its places, as rounded up by the Go heap.
	branchBytes = 48
)

// branch is a segment whose fragments share a number of leading bits, the depth.
type branch struct {
	segment
	depth uint8
}

// directory maps the leading bits of a fragment to its branch. A branch with a smaller depth than the directory is
// in several adjacent slots.
type directory struct {
	slots   []*branch // 1<<depth of them
	depth   uint8
	epoch   uint32               // the epoch in which slots was allocated
	byDepth [maxDepth + 1]uint32 // number of branches of each depth
}

func (d *directory) at(frag uint32) *branch { return d.slots[frag>>(32-d.depth)] }

// set makes b the branch of a fragment, by storing it in all the slots that b covers.
func (d *directory) set(frag uint32, b *branch) {
	shared := d.depth - b.depth
	first := frag >> (32 - b.depth) << shared
	for i := range d.slots[first : first+1<<shared] {
		d.slots[int(first)+i] = b
	}
}

func (d *directory) double() {
	slots := make([]*branch, 2*len(d.slots))
	for i, b := range d.slots {
		slots[2*i], slots[2*i+1] = b, b
	}
	d.slots = slots
	d.depth++
}

func (d *directory) halve() {
	slots := make([]*branch, len(d.slots)/2)
	for i := range slots {
		slots[i] = d.slots[2*i]
	}
	d.slots = slots
	d.depth--
}

func (d *directory) bytes() int { return len(d.slots)*8 + 4*len(d.byDepth) + 40 }

// writableDirectory replaces the directory with a copy if it is older than epoch.
func (t *Table) writableDirectory(epoch uint32) {
	if t.dir.epoch >= epoch {
		return
	}
	d := *t.dir
	d.slots = slices.Clone(d.slots)
	d.epoch = epoch
	t.dir = &d
}

// canSplit reports whether an overloaded segment should be split instead of enlarged.
func (t *Table) canSplit(s *segment, depth uint8) bool {
	if placesFor(int(s.count)+1) <= maxPlaces || depth == maxDepth {
		return false
	}
	fitsDirectory := t.dir != nil && depth < t.dir.depth // otherwise the directory must double
	return fitsDirectory || t.Len()>>(depth+1) >= minEntriesPerSlot
}

// split replaces the segment of a fragment with two branches, each with room for another entry.
func (t *Table) split(frag uint32, epoch uint32) {
	s, depth := t.segment(frag)
	bit := uint32(1) << (31 - depth)
	upper := frag&^(bit<<1-1) | bit // the smallest fragment of the upper half
	lower := upper ^ bit
	p := s.all()
	middle := s.seek(depth, upper)
	depth++
	left := &branch{build(depth, epoch, 1, p[:middle]), depth}
	right := &branch{build(depth, epoch, 1, p[middle:]), depth}
	if t.dir == nil {
		t.dir = &directory{slots: []*branch{left, right}, depth: 1, epoch: epoch}
		t.dir.byDepth[1] = 2
		t.root = segment{count: s.count, epoch: epoch}
		return
	}
	t.writableDirectory(epoch)
	if depth > t.dir.depth {
		t.dir.double()
	}
	t.dir.set(lower, left)
	t.dir.set(upper, right)
	t.dir.byDepth[depth-1]--
	t.dir.byDepth[depth] += 2
}

// shrink merges the segment of a fragment with its neighbours, or makes it smaller. The segment must be underused
// and writable.
func (t *Table) shrink(frag uint32, epoch uint32) {
	merged := false
	for t.dir != nil {
		b := t.dir.at(frag)
		bit := uint32(1) << (32 - b.depth)
		left := t.dir.at(frag &^ bit)
		right := t.dir.at(frag | bit)
		if left.depth != right.depth || left.count+right.count > mergeEntries {
			break
		}
		t.merge(frag, left, right, epoch)
		merged = true
	}
	if !merged {
		s, depth := t.segment(frag)
		*s = build(depth, epoch, 0, s.all())
	}
}

// merge replaces two branches, which share all but the last of their leading bits with the given fragment, with a
// single branch. It removes the part of the directory that is no longer needed.
func (t *Table) merge(frag uint32, left, right *branch, epoch uint32) {
	depth := left.depth - 1
	s := build(depth, epoch, 0, left.all(), right.all())
	if depth == 0 {
		t.root = s
		t.dir = nil
		return
	}
	t.writableDirectory(epoch)
	d := t.dir
	d.set(frag, &branch{s, depth})
	d.byDepth[depth+1] -= 2
	d.byDepth[depth]++
	for d.byDepth[d.depth] == 0 {
		d.halve()
	}
}
