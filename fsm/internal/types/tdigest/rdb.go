package tdigest

import (
	"errors"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

var errInvalid = errors.New("the numbers of the t-digest contradict each other, or exceed the limits")

func codec() module.Codec {
	return module.Codec{Name: "TDIS-TYPE", Version: 0, Load: load, AddPiece: addPiece}
}

// Codec implements module.Value.
func (d *digest) Codec() module.Codec { return codec() }

// A header is the part of the RDB encoding that precedes the means and the weights of the merged centroids.
//
// The encoding has no place for unmerged centroids, because Redis compresses a digest before it saves it. A snapshot must not do that, or a
// node that restores it would differ from the others. So Save writes all centroids as merged, which Redis can use because they are sorted.
// If some are unmerged, it writes an unmergedWeight of -0, and adds their number, times compressionsModulus, to compressions. That is
// the only field that Redis neither checks nor calculates with.
type header struct {
	compression, min, max                    float64
	capacity, merged, unmerged, compressions int64
	mergedWeight, unmergedWeight             float64
}

func (d *digest) header() header {
	h := header{
		compression:  float64(d.compression),
		min:          math.MaxFloat64,
		max:          -math.MaxFloat64,
		capacity:     int64(d.capacity()),
		merged:       int64(d.Len()),
		compressions: d.compressions,
		mergedWeight: float64(d.observations()),
	}
	if d.Len() > 0 {
		h.min = d.min()
		h.max = d.max()
	}
	if d.unmerged > 0 {
		h.compressions += int64(d.unmerged) * compressionsModulus
		h.unmergedWeight = math.Copysign(0, -1)
	}
	return h
}

func (h header) write(w *snapshot.ModuleWriter) {
	w.Double(h.compression)
	w.Double(h.min)
	w.Double(h.max)
	w.Signed(h.capacity)
	w.Signed(h.merged)
	w.Signed(h.unmerged)
	w.Signed(h.compressions)
	w.Double(h.mergedWeight)
	w.Double(h.unmergedWeight)
}

func readHeader(r *snapshot.ModuleReader) header {
	return header{
		compression:    r.Double(),
		min:            r.Double(),
		max:            r.Double(),
		capacity:       r.Signed(),
		merged:         r.Signed(),
		unmerged:       r.Signed(),
		compressions:   r.Signed(),
		mergedWeight:   r.Double(),
		unmergedWeight: r.Double(),
	}
}

// Save implements module.Value.
func (d *digest) Save(w *snapshot.ModuleWriter) {
	d.header().write(w)
	for c := range d.centroids.all() {
		w.Double(c.mean)
	}
	for c := range d.centroids.all() {
		w.Double(float64(c.weight))
	}
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	h := readHeader(r)
	d, observations, ok := h.emptyDigest()
	if !ok {
		return nil, errInvalid
	}
	var means []float64
	for int64(len(means)) < h.merged && r.Err() == nil {
		means = append(means, r.Double())
	}
	floor := h.min
	for _, mean := range means {
		weight, ok := toCount(r.Double())
		if !ok || weight > observations-d.observations() {
			return nil, errInvalid
		}
		if weight > 0 { // see restoreLost
			floor = clamp(mean, floor, h.max) // Redis' means can overflow
			d.centroids.append(m, centroid{floor, weight})
		}
	}
	if d.observations() == observations-1 && d.canHold(1) {
		d.restoreLost(m, h)
	}
	if d.observations() != observations || d.unmerged > d.Len() {
		return nil, errInvalid
	}
	return d, nil
}

// emptyDigest checks the header, and returns a digest that lacks only the centroids, and the number of observations that they must have.
func (h header) emptyDigest() (d *digest, observations int64, ok bool) {
	compression, compressionOK := toCount(h.compression)
	d, ok = newDigest(compression)
	if !ok || !compressionOK || h.capacity != int64(d.capacity()) || h.compressions < 0 {
		return nil, 0, false
	}
	d.compressions = h.compressions % compressionsModulus
	if math.Signbit(h.unmergedWeight) {
		d.unmerged = int(h.compressions / compressionsModulus)
	}
	observations, ok = toCount(h.mergedWeight + h.unmergedWeight)
	validCounts := 0 <= h.merged && h.merged <= h.capacity && 0 <= h.unmerged && h.unmerged <= 1
	validRange := isFinite(h.min) && isFinite(h.max) && h.min <= h.max
	return d, observations, ok && validCounts && (validRange || observations == 0)
}

// restoreLost adds an observation that the header counts, but that no centroid has.
//
// Redis 8.6 does not compress a digest that has a single observation, so it saves no centroid for it. Loading that file gives Redis a
// centroid of weight 0, which may appear in later files. The lost value is known if it is the smallest or the largest observation.
// Otherwise the median is the guess that distorts the quantiles least.
func (d *digest) restoreLost(m *value.Memory, h header) {
	lost := h.min
	switch {
	case d.Len() == 0:
		d.unmerged = 1
	case d.max() < h.max:
		lost = h.max
	case d.min() == h.min:
		lost = newSummary(d.centroids.all()).quantile(0.5)
	}
	d.centroids.insert(m, centroid{lost, 1})
}

// toCount converts a double that must be an integer from 0 to maxWeight.
func toCount(f float64) (n int64, ok bool) {
	if 0 <= f && f <= maxWeight && f == math.Trunc(f) {
		return int64(f), true
	}
	return 0, false
}
