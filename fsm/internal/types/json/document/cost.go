package document

import (
	"bytes"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Meter counts work.
type Meter = module.Meter

// The costs of operations, in the units of work that package call defines.
const (
	workValue     = 3    // reading or writing one value
	workMember    = 20   // sorting a member by its name
	workFloat     = 8    // converting a Float from or to digits
	workSlowFloat = 2000 // the same, when strconv may need long arithmetic
	workPages     = 100  // copying the pages on the way to a leaf

	// The number of bytes that cost one unit of work.
	scannedPerUnit = 32 // bytes that are compared, or skipped in a run
	writtenPerUnit = 8  // bytes of new memory
	visitedPerUnit = 4  // bytes of a container, whose values may be as small as two bytes
)

// Estimates of the memory that large values take beyond their Size, in bytes.
const (
	treeOverhead   = 224
	memberOverhead = 4 // for entry.order
	stringOverhead = 48
)

// Bytes estimates the memory that the value uses. It adds a quarter to Size for page headers and for rounding by the allocator.
func (n Node) Bytes() int64 { return int64(n.Size()) + int64(n.Size()/4) + n.overhead() }

func (n Node) overhead() int64 {
	switch {
	case n.tree != nil:
		return n.tree.overhead
	case n.isLarge():
		return stringOverhead
	}
	return 0
}

// Work returns the work of visiting, printing or copying the whole value.
func (n Node) Work() int64 {
	if n.IsContainer() {
		return workValue + int64(n.Size()/visitedPerUnit) + n.overhead()/2 // the overhead grows with the number of members to sort
	}
	return workValue + int64(n.Size()/writtenPerUnit)
}

// StringCost returns the Size and the Work of a String that is length bytes long.
func StringCost(length int) (size int, work int64) {
	size = 1 + length
	return size, workValue + int64(size/writtenPerUnit)
}

// WorkLen returns the work of a call to Len.
func (n Node) WorkLen() int64 { return workValue + int64(min(n.Size(), maxPacked)/scannedPerUnit) }

// WorkChild returns the work of a call to Child.
func (n Node) WorkChild(s Step) int64 { return n.WorkLen() + int64(len(s.Name)/scannedPerUnit) }

// WorkDecoding returns the work of visiting all values within n, and of calling Int, Float or Text for each. WorkDecoding
// itself costs n.Work() to call.
func (n Node) WorkDecoding() int64 {
	switch {
	case n.Kind() == Float && bytes.HasPrefix(n.packed[max(0, len(n.packed)-len("e-308")):], []byte("e-3")): // perhaps subnormal
		return workSlowFloat
	case n.Kind() == Float:
		return workFloat
	case !n.IsContainer():
		return n.Work()
	}
	work := int64(workValue)
	for e := range n.stored {
		work += e.name.Work() + e.value.WorkDecoding()
	}
	return work
}

// isTiny reports whether f is zero, subnormal, or the smallest normal number. strconv has no fast path for parsing a subnormal number.
func isTiny(f float64) bool { return math.Abs(f) <= 0x1p-1022 }
