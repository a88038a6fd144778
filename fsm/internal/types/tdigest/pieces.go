package tdigest

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A cutter divides a digest into pieces for a slot move. Each piece has the compression, the number of compressions and the number of
// unmerged centroids. Then it has the next centroids, each as the bits of its mean and its weight.
type cutter struct {
	digest       *digest
	chunk, index int // of the next centroid
}

// Cut implements module.Value.
func (d *digest) Cut() module.Cutter { return &cutter{digest: d} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool) {
	d, start := c.digest, len(dst)
	dst = binary.AppendUvarint(dst, uint64(d.compression))
	dst = binary.AppendUvarint(dst, uint64(d.compressions))
	dst = binary.AppendUvarint(dst, uint64(d.unmerged))
	for c.chunk < len(d.centroids.chunks) {
		if work > 0 && work+int64(len(dst)-start) >= maxCost {
			return dst, work, true
		}
		centroids := d.centroids.chunks[c.chunk].centroids
		dst = binary.LittleEndian.AppendUint64(dst, math.Float64bits(centroids[c.index].mean))
		dst = binary.AppendUvarint(dst, uint64(centroids[c.index].weight))
		work += call.WorkVisit
		c.index++
		if c.index == len(centroids) {
			c.chunk++
			c.index = 0
		}
	}
	return dst, work, false
}

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	r := wire.NewReader(piece)
	compression := int64(r.Uvarint())
	compressions := r.Uvarint()
	unmerged := r.Uvarint()
	d, ok := v.(*digest)
	if v == nil {
		d, ok = newDigest(compression)
	}
	if !ok || r.Failed() || compression != d.compression || compressions >= compressionsModulus {
		return nil, false
	}
	d.dropSummary()
	for r.Len() > 0 {
		work.Spend(call.WorkVisit)
		c := centroid{mean: math.Float64frombits(r.Uint64()), weight: int64(r.Uvarint())}
		inOrder := d.Len() == 0 || c.mean >= d.max()
		if r.Failed() || !isFinite(c.mean) || !inOrder || c.weight <= 0 || !d.canHold(c.weight) {
			return nil, false
		}
		d.centroids.append(m, c)
	}
	d.compressions = int64(compressions)
	d.unmerged = int(min(unmerged, uint64(d.Len()))) // the others have not arrived yet
	return d, true
}
