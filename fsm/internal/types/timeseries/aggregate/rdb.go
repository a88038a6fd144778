package aggregate

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/snapshot"
)

// The versions of the encoding of a series that have changed the accumulators, named for what they did.
const (
	versionEmptyFlags   = 3 // added a flag to First, Last, Sum and Count
	versionOverflow     = 4 // added a flag to Avg
	versionPlainExtreme = 6 // removed a string from Min, Max and Range
	versionPlainSum     = 7 // removed the flag from Last, Sum and Count
	versionFilled       = 9 // added Accumulator.filled
)

// Save writes a legacy accumulator as RedisTimeSeries does, without its kind. Its samples must have come from the oldest on.
func (acc *Accumulator) Save(w *snapshot.ModuleWriter) {
	number := func(v float64) { w.Double(math.Float64frombits(chunk.Bits(v))) }
	flag := func(set bool) {
		if set {
			w.Unsigned(1)
		} else {
			w.Unsigned(0)
		}
	}
	flag(acc.filled)
	number(acc.a)
	switch acc.kind {
	case Min, Max, Range:
		number(acc.b)
	case First:
		flag(acc.count == 0)
	case Avg:
		number(float64(acc.count))
		flag(acc.flag)
	case StdP, StdS, VarP, VarS:
		number(acc.b)
		w.Unsigned(acc.count)
	case TWA:
		w.Signed(acc.previous.Time)
		number(acc.previous.Value)
		for _, time := range [...]int64{acc.near, acc.far, acc.first, acc.last} {
			w.Signed(time)
		}
		flag(!acc.flag)
		w.Unsigned(acc.count)
		flag(false) // the direction
	}
}

// maxCount is the highest count of Avg, which is stored as a float64. The count stops there, so that what is saved can always be loaded.
const maxCount = 1 << 53

// Load reads a legacy accumulator in any version. begun says whether its rule has seen a sample. ok is false if the accumulator is invalid.
func Load(r *snapshot.ModuleReader, kind uint64, begun bool) (acc Accumulator, ok bool) {
	if kind == uint64(None) || kind > uint64(CountAll) {
		return acc, false
	}
	version := r.ID().Version
	acc = Accumulator{kind: Kind(kind), legacy: true, filled: begun, scale: 1}
	if version >= versionFilled {
		acc.filled = r.Unsigned() != 0
	}
	acc.a = r.Double()
	switch acc.kind {
	case Min, Max, Range:
		acc.b = r.Double()
		if version < versionPlainExtreme {
			r.String()
		}
	case First:
		isEmpty := !begun
		if version >= versionEmptyFlags {
			isEmpty = r.Unsigned() != 0
		}
		if !isEmpty {
			acc.count = 1
		}
	case Avg:
		count := r.Double()
		if !(0 <= count && count <= maxCount) {
			return acc, false
		}
		acc.count = uint64(count)
		acc.flag = version >= versionOverflow && r.Unsigned() != 0
	case StdP, StdS, VarP, VarS:
		acc.b, acc.count = r.Double(), r.Unsigned()
	case TWA:
		acc.previous = chunk.Sample{Time: r.Signed(), Value: r.Double()}
		acc.near, acc.far, acc.first, acc.last = r.Signed(), r.Signed(), r.Signed(), r.Signed()
		acc.flag = r.Unsigned() == 0
		acc.count = r.Unsigned()
		r.Unsigned() // the direction
	default:
		if versionEmptyFlags <= version && version < versionPlainSum {
			r.Unsigned()
		}
	}
	return acc, true
}
