package table

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
)

// TestTinyTablesAreTiny checks the memory of tables with up to four entries.
func TestTinyTablesAreTiny(t *testing.T) {
	t.Parallel()
	var x Table
	if n := reflect.TypeFor[Table]().Size(); n != 40 {
		t.Errorf("a Table has %d bytes, want 40", n)
	}
	if n := reflect.TypeFor[branch]().Size(); n > branchBytes {
		t.Errorf("a branch has %d bytes, more than branchBytes", n)
	}
	if x.Bytes() != 0 || x.Len() != 0 {
		t.Errorf("an empty table uses %d bytes", x.Bytes())
	}
	for n, want := range []int{8, 16, 24, 32} {
		x.Insert(uint32(n)<<30, uint32(n+1), nil, 1)
		if x.Bytes() != want {
			t.Errorf("%d entries use %d bytes, want %d", n+1, x.Bytes(), want)
		}
	}
	check(t, &x)
}

// TestMisusePanics checks that invalid calls cause a panic.
func TestMisusePanics(t *testing.T) {
	t.Parallel()
	var x Table
	x.Insert(5, 1, nil, 0)
	for name, f := range map[string]func(){
		"insert 0":        func() { x.Insert(5, 0, nil, 0) },
		"replace none":    func() { x.Replace(6, 1, 2, 0) },
		"replace other":   func() { x.Replace(5, 2, 3, 0) },
		"replace by none": func() { x.Replace(5, 1, 0, 0) },
		"nth -1":          func() { x.Nth(-1) },
		"nth 1":           func() { x.Nth(1) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			f()
		}()
	}
	if _, ref := new(Table).Random(nil); ref != 0 {
		t.Error("Random returned an entry of an empty table")
	}
	check(t, &x)
}

// TestClusteredFragments checks that clustered fragments do not make the directory grow again and again.
func TestClusteredFragments(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	var x Table
	for ref := range uint32(20000) {
		x.Insert(0x12345600|r.Uint32N(256), ref+1, nil, 0)
	}
	check(t, &x)
	if per := x.Bytes() / x.Len(); per > 24 {
		t.Errorf("got %d bytes for each entry, want at most 24", per)
	}
}

func TestFindDoesNotAllocate(t *testing.T) {
	r := newRand(t)
	var x Table
	for ref := range uint32(5000) {
		x.Insert(r.Uint32(), ref+1, nil, 0)
	}
	sum := uint32(0)
	got := testing.AllocsPerRun(100, func() {
		frag := r.Uint32()
		x.Find(frag, func(ref uint32) bool { return ref == 1 })
		x.Scan(frag, func(_, ref uint32) bool { sum += ref; return false })
		f, ref := x.Nth(int(r.Uint32N(5000)))
		x.Replace(f, ref, ref, 0)
	})
	if got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}

// TestReadersDuringChanges clones a table of cells again and again. Two goroutines read each clone and its cells
// without a lock while the table changes, as when a snapshot is written.
func TestReadersDuringChanges(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	o := &owner{cells: arena.New()}
	for range 12000 {
		o.put(r.Uint32())
	}
	for round := range 12 {
		clone, reader, want := o.table.Clone(), o.cells.Frozen(), o.sum
		o.epoch++
		o.frozen = o.born
		var readers sync.WaitGroup
		readers.Go(func() { readClone(t, clone, reader, want) })
		readers.Go(func() { readClone(t, clone, reader, want) })
		for range 15000 {
			n := o.table.Len()
			k := r.IntN(10)
			switch {
			case k < 3 || n == 0:
				o.put(r.Uint32())
			case k < 7 && round%2 == 0 || k < 4:
				o.drop(r.IntN(n))
			default:
				o.rewrite(r.IntN(n))
			}
		}
		readers.Wait()
		check(t, clone)
		for _, ref := range o.retired {
			o.cells.Free(ref)
		}
		o.retired = o.retired[:0]
	}
	check(t, &o.table)
	if got := o.cells.Stats().Cells; got != int64(o.table.Len()) {
		t.Errorf("got %d cells for %d entries", got, o.table.Len())
	}
}

// readClone reads the cells of a clone. Each contains its fragment and its number, and want is the sum of the
// numbers.
func readClone(t *testing.T, clone *Table, reader arena.Reader, want uint64) {
	sum, n := uint64(0), 0
	clone.Scan(0, func(frag, ref uint32) bool {
		cell := reader.Bytes(arena.Ref(ref))
		if binary.LittleEndian.Uint32(cell) != frag {
			t.Errorf("cell %d does not contain its fragment %08x", ref, frag)
		}
		sum += binary.LittleEndian.Uint64(cell[8:])
		n++
		return true
	})
	if sum != want || n != clone.Len() {
		t.Errorf("got %d entries with the sum %d, want %d and %d", n, sum, clone.Len(), want)
	}
	for i := 0; i < n; i += 997 {
		frag, ref := clone.Nth(i)
		if got, ok := clone.Find(frag, func(other uint32) bool { return other == ref }); !ok || got != ref {
			t.Errorf("Find did not return entry %d", i)
		}
	}
}

// owner manages cells as a keyspace does. It does not write or free cells that existed at the last Clone, but puts
// them into retired. They are freed when the readers of the clone have ended.
type owner struct {
	table   Table
	cells   *arena.Arena
	epoch   uint32
	born    uint64 // the number of the newest cell
	frozen  uint64 // the number of the newest cell in a clone
	sum     uint64 // the sum of the numbers of all cells in the table
	retired []arena.Ref
}

func (o *owner) make(frag uint32) uint32 {
	ref := o.cells.Alloc(16 + int(frag%200))
	cell := o.cells.Bytes(ref)
	o.born++
	binary.LittleEndian.PutUint32(cell, frag)
	binary.LittleEndian.PutUint64(cell[8:], o.born)
	o.sum += o.born
	return uint32(ref)
}

func (o *owner) put(frag uint32) {
	ref := o.make(frag)
	cell := bytes.Clone(o.cells.Bytes(arena.Ref(ref)))
	o.table.Insert(frag, ref, func(other uint32) bool {
		return bytes.Compare(cell[:16], o.cells.Bytes(arena.Ref(other))[:16]) < 0
	}, o.epoch)
}

func (o *owner) drop(n int) {
	frag, ref := o.table.Nth(n)
	if !o.table.Delete(frag, ref, o.epoch) {
		panic("Delete did not find an entry of the table")
	}
	o.discard(ref)
}

func (o *owner) rewrite(n int) {
	frag, old := o.table.Nth(n)
	o.table.Replace(frag, old, o.make(frag), o.epoch)
	o.discard(old)
}

func (o *owner) discard(ref uint32) {
	number := binary.LittleEndian.Uint64(o.cells.Bytes(arena.Ref(ref))[8:])
	o.sum -= number
	if number <= o.frozen {
		o.retired = append(o.retired, arena.Ref(ref))
		return
	}
	o.cells.Free(arena.Ref(ref))
}

// TestRandomIsEven checks that Random returns all entries with the same probability, although their fragments are
// distributed unevenly.
func TestRandomIsEven(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	var x Table
	for ref := range uint32(100) {
		x.Insert(1<<(ref%32), ref+1, nil, 0)
	}
	selected := make([]int, 101)
	const draws = 100000
	for range draws {
		_, ref := x.Random(r.Uint64N)
		selected[ref]++
	}
	square := 0.0
	for _, n := range selected[1:] {
		d := float64(n) - draws/100
		square += d * d / (draws / 100)
	}
	if square > 160 { // chi-squared, 99 degrees of freedom: exceeded once in 10,000
		t.Errorf("chi-squared is %.0f", square)
	}
}
