package aggregate

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/wire"
)

// StateSize is the number of bytes that AppendState appends.
const StateSize = 12 * 8

// The bits in the first number of a state.
const stateFilled, stateFlag = 1, 2

// AppendState appends everything but the kind of an accumulator that is not legacy. Unlike Save, it loses no accuracy.
func (acc *Accumulator) AppendState(b []byte) []byte {
	var flags uint64
	if acc.filled {
		flags |= stateFilled
	}
	if acc.flag {
		flags |= stateFlag
	}
	b = binary.LittleEndian.AppendUint64(b, flags)
	b = binary.LittleEndian.AppendUint64(b, acc.count)
	for _, v := range [...]float64{acc.a, acc.b, acc.origin, acc.scale, acc.previous.Value} {
		b = binary.LittleEndian.AppendUint64(b, chunk.Bits(v))
	}
	for _, time := range [...]int64{acc.previous.Time, acc.near, acc.far, acc.first, acc.last} {
		b = binary.LittleEndian.AppendUint64(b, uint64(time))
	}
	return b
}

// ReadState reads what AppendState has written. ok is false if the accumulator is invalid.
func ReadState(r *wire.Reader, kind Kind) (acc Accumulator, ok bool) {
	flags := r.Uint64()
	acc = Accumulator{kind: kind, filled: flags&stateFilled != 0, flag: flags&stateFlag != 0, count: r.Uint64()}
	for _, v := range [...]*float64{&acc.a, &acc.b, &acc.origin, &acc.scale, &acc.previous.Value} {
		*v = math.Float64frombits(r.Uint64())
	}
	for _, time := range [...]*int64{&acc.previous.Time, &acc.near, &acc.far, &acc.first, &acc.last} {
		*time = int64(r.Uint64())
	}
	isScale := acc.scale == 1 || acc.scale == minScale || acc.scale == maxScale
	return acc, isScale && (kind != Avg || acc.count <= maxCount)
}
