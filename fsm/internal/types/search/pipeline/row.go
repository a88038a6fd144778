package pipeline

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
)

const (
	maxBytes     = 512 << 20 // maximum size of the rows that a request holds at one time
	rowSize      = 48        // bytes of a Row without its key and values
	bytesPerUnit = 64        // bytes copied or compared per unit of work
)

// A Row is a document, or a group of rows.
type Row struct {
	Key    string       // empty for a group
	Rank   float64      // rows enter the stages in ascending order of Rank, and then of Key
	Values []expr.Value // one for each column
}

// Size returns the memory that is counted for r, in bytes.
func (r Row) Size() int { return rowSize + len(r.Key) + sizeOf(r.Values) }

func sizeOf(values []expr.Value) (size int) {
	for _, v := range values {
		size += v.Size()
	}
	return size
}

// compareRanks orders rows by rank, and then by key.
func compareRanks(a, b Row) int {
	if order := cmp.Compare(a.Rank, b.Rank); order != 0 {
		return order
	}
	return expr.CompareKeys(a.Key, b.Key)
}

// A Table is the input or the result of a stage.
type Table struct {
	Rows  []Row
	Total int // the number of rows, including those that limits have dropped since the last GROUPBY
}

// A Budget counts the work of one request, and limits its memory.
type Budget struct {
	meter  module.Meter
	spent  int64
	bytes  int
	peak   int           // the highest total that Room has requested from the memory limiter
	memory memoryLimiter // meter, if it implements the interface
}

// A memoryLimiter is a meter that may also stop a request for lack of memory. Its methods behave like those of call.Context.
type memoryLimiter interface {
	GrowWorkingMemory(from, to int64)
	KeepReply(bytes int64)
}

// NewBudget returns a budget that passes its work on to m.
func NewBudget(m module.Meter) *Budget {
	memory, _ := m.(memoryLimiter)
	return &Budget{meter: m, memory: memory}
}

// Spend counts units of work. It may panic, like any module.Meter.
func (b *Budget) Spend(units int64) {
	b.meter.Spend(units)
	b.spent += units
}

// Spent returns the work so far.
func (b *Budget) Spent() int64 { return b.spent }

// Reserve counts bytes of memory, and the work of filling them. An error's text is the complete reply to the client.
func (b *Budget) Reserve(bytes int) error {
	if err := b.Room(bytes); err != nil {
		return err
	}
	b.bytes += bytes
	b.Spend(1 + int64(2*bytes/bytesPerUnit))
	return nil
}

// Room returns the error that Reserve would return, but counts nothing. It may panic like Spend.
func (b *Budget) Room(bytes int) error {
	if b.bytes+bytes > maxBytes {
		return errMemory
	}
	if total := b.bytes + bytes; total > b.peak && b.memory != nil {
		b.memory.GrowWorkingMemory(int64(b.peak), int64(total))
		b.peak = total
	}
	return nil
}

// KeepReply asks for room for the given number of bytes of the reply, which outlives the request. It may panic like Spend.
func (b *Budget) KeepReply(bytes int) {
	if b.memory != nil {
		b.memory.KeepReply(int64(bytes))
	}
}

// Set replaces *slot, one of a row's values, with v. It releases the memory of the old value, which must have been reserved, and reserves
// the memory for v.
func (b *Budget) Set(slot *expr.Value, v expr.Value) error {
	b.bytes -= slot.Size()
	*slot = v
	return b.Reserve(v.Size())
}

func (b *Budget) release(rows ...Row) {
	for _, r := range rows {
		b.bytes -= r.Size()
	}
}

// SpendSorting counts the work of sorting n items that total size bytes. The comparisons themselves are not counted, because their
// number may change with the version of Go.
func (b *Budget) SpendSorting(n, size int) {
	b.Spend(int64(n+size/bytesPerUnit) * int64(bits.Len(uint(n))))
}

// Sort sorts rows by some columns, then by rank, and then by key.
func (b *Budget) Sort(rows []Row, keys ...SortKey) {
	size := 0
	for _, r := range rows {
		size += len(r.Key)
		for _, k := range keys {
			size += r.Values[k.Column].Size()
		}
	}
	b.SpendSorting(len(rows), size)
	slices.SortFunc(rows, func(x, y Row) int { return compareRows(keys, x, y) })
}

// A SortKey is a column by which rows are sorted. Rows without a value come last in both directions.
type SortKey struct {
	Column     int
	Descending bool

	nanIsMissing bool // set by the plan
}

func (k SortKey) compare(a, b Row) int {
	x, y := a.Values[k.Column], b.Values[k.Column]
	if k.nanIsMissing && x.IsNaN() {
		x = expr.Value{}
	}
	if k.nanIsMissing && y.IsNaN() {
		y = expr.Value{}
	}
	if k.Descending || x.IsMissing() || y.IsMissing() {
		return expr.Compare(y, x)
	}
	return expr.Compare(x, y)
}

func compareRows(keys []SortKey, a, b Row) int {
	for _, k := range keys {
		if order := k.compare(a, b); order != 0 {
			return order
		}
	}
	return compareRanks(a, b)
}
