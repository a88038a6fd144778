package messages

import (
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Counts are the numbers of receivers with which PUBLISH has answered some commands, in their encoded form: for each channel, its digest in
// 8 bytes and the number as a varint. Changes never touch the bytes of an earlier copy.
type Counts []byte

// KeepCounts calls run. Meanwhile PUBLISH takes the number for a channel from counts, and adds it if it is missing. So commands that
// run again in a later entry get the same replies, whatever has become of the census.
func (ms *Messages) KeepCounts(counts *Counts, run func()) {
	*counts = slices.Clip(*counts)
	ms.kept = counts
	run()
	ms.kept = nil
}

// count returns the number of receivers of a message, which is the same on all nodes.
func (ms *Messages) count(ctx *machine.Context, p *Publication) (receivers int) {
	if ms.kept == nil {
		return censusOf(ctx.State).receivers(p, &ctx.Meter)
	}
	const bytesPerUnit = 16
	ctx.Spend(int64((len(*ms.kept) + len(p.Channel)) / bytesPerUnit))
	digest := uint64(digestOf(p.Channel, p.Shard))
	for r := wire.NewReader(*ms.kept); r.Len() > 0; {
		if known, n := r.Uint64(), r.Uvarint(); known == digest {
			return int(n)
		}
	}
	receivers = censusOf(ctx.State).receivers(p, &ctx.Meter)
	*ms.kept = binary.AppendUvarint(binary.LittleEndian.AppendUint64(*ms.kept, digest), uint64(receivers))
	return receivers
}
