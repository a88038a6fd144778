package tdigest

import (
	"iter"
	"math"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a digest.
const (
	maxCompression = 10_000_000
	maxWeight      = 1 << 53 // the RDB encoding stores weights as doubles, which cannot count further
	// compressionsModulus is where the count of compressions wraps around, so that the RDB encoding has room beside it.
	compressionsModulus = 1 << 36
)

// The bytes that a digest and each centroid of its capacity account for. With these numbers, TDIGEST.INFO reports the same size as Redis.
const digestBytes, centroidBytes = 80, 16

// A digest is the value of a key. It is always valid, so that a snapshot of it can be loaded.
//
// Compression never combines the first or the last centroid with a neighbour, so their means are the smallest and the largest observation.
type digest struct {
	module.Heap
	compression int64 // the larger, the more centroids remain after compressing
	centroids   centroidList
	// unmerged counts the centroids that were added since the last compression. Between commands, each of them has a weight of 1.
	unmerged     int
	compressions int64

	// cache has the summary, once a read has needed it. It is not part of the state: it changes neither replies nor counted work. It is
	// atomic because reads run in parallel.
	cache atomic.Pointer[summary]
}

// newDigest returns an empty digest. ok is false if the compression is out of range.
func newDigest(compression int64) (d *digest, ok bool) {
	return &digest{compression: compression}, 1 <= compression && compression <= maxCompression
}

// capacity returns the maximum number of centroids.
func (d *digest) capacity() int { return 6*int(d.compression) + 10 }

// room returns how many centroids can be added before the digest has to be compressed. As in Redis, one place usually stays free.
func (d *digest) room() int { return max(0, d.capacity()-1-d.Len()) }

// observations returns the total weight.
func (d *digest) observations() int64 { return d.centroids.weight }

// canHold reports whether a centroid of the given weight is within the limits.
func (d *digest) canHold(weight int64) bool {
	return d.Len() < d.capacity() && weight <= maxWeight-d.observations()
}

// min returns the smallest observation, or NaN if the digest is empty.
func (d *digest) min() float64 {
	if d.Len() == 0 {
		return math.NaN()
	}
	return d.centroids.first().mean
}

// max returns the largest observation, or NaN if the digest is empty.
func (d *digest) max() float64 {
	if d.Len() == 0 {
		return math.NaN()
	}
	return d.centroids.last().mean
}

// add adds a centroid, and compresses the digest first if it is full. It returns false if there are too many observations: more than
// maxWeight, or so many that a tiny compression cannot free a place.
func (d *digest) add(m *value.Memory, c centroid) bool {
	if d.room() == 0 {
		d.compress(m)
	}
	if !d.canHold(c.weight) {
		return false
	}
	d.centroids.insert(m, c)
	d.unmerged++
	d.dropSummary()
	return true
}

// addAll adds observations. If they do not all fit, it returns false and changes nothing.
func (d *digest) addAll(m *value.Memory, values []float64) bool {
	if int64(len(values)) > maxWeight-d.observations() {
		return false
	}
	target := d
	if len(values) > d.room() {
		target = d.copyTo(m) // because a compression may fail to free a place
	}
	for _, v := range values {
		ok := target.add(m, centroid{v, 1})
		if !ok {
			return false
		}
	}
	d.centroids = target.centroids
	d.unmerged = target.unmerged
	d.compressions = target.compressions
	d.dropSummary()
	return true
}

// merge adds the centroids of a summary, and compresses the digest. If it returns false, as add does, the digest must be discarded.
func (d *digest) merge(m *value.Memory, s summary) bool {
	for _, c := range s {
		ok := d.add(m, c.centroid)
		if !ok {
			return false
		}
	}
	d.compress(m)
	return true
}

// needsCompression reports whether centroids were added since the last compression, and have anything to be combined with.
func (d *digest) needsCompression() bool { return d.unmerged > 0 && d.observations() > 1 }

func (d *digest) compress(m *value.Memory) {
	if !d.needsCompression() {
		return
	}
	var list centroidList
	for c := range d.compressed() {
		list.append(m, c)
	}
	d.centroids = list
	d.unmerged = 0
	d.compressions = (d.compressions + 1) % compressionsModulus
}

// compressed yields the centroids that the digest would have after compress.
//
// It goes through the list once, and lets a centroid absorb its successors while it stays small enough. A centroid that ranges from
// quantile q1 to q2 may have a weight in proportion to q(1-q), at both q1 and q2. That is the scale function k2 of Dunning and Ertl.
func (d *digest) compressed() iter.Seq[centroid] {
	if !d.needsCompression() {
		return d.centroids.all()
	}
	return func(yield func(centroid) bool) {
		total := float64(d.observations())
		scale := float64(d.compression) / (2 * math.Pi * total * elementary.Log(total))
		fitsAt := func(position, weight int64) bool {
			q := float64(position) / total
			return float64(weight)*scale <= q*(1-q)
		}
		var current centroid
		var start int64 // the weight before current
		for next := range d.centroids.all() {
			weight := current.weight + next.weight
			switch {
			case current.weight == 0:
				current = next
			case fitsAt(start, weight) && fitsAt(start+weight, weight):
				current.absorb(next)
			default:
				if !yield(current) {
					return
				}
				start += current.weight
				current = next
			}
		}
		yield(current)
	}
}

// summary returns the compressed centroids, without changing the digest. The caller must not change them.
func (d *digest) summary() summary {
	if cached := d.cache.Load(); cached != nil {
		return *cached
	}
	s := newSummary(d.compressed())
	d.cache.Store(&s)
	return s
}

func (d *digest) dropSummary() {
	if d.cache.Load() != nil { // an atomic load is much cheaper than a store
		d.cache.Store(nil)
	}
}

// Len returns the number of centroids.
func (d *digest) Len() int { return d.centroids.len }

// Bytes returns the size that the digest has when it is full.
func (d *digest) Bytes() int64 { return digestBytes + centroidBytes*int64(d.capacity()) }

// Unallocated implements value.Sparse.
func (d *digest) Unallocated() int64 { return centroidBytes * int64(d.capacity()-d.Len()) }

// Fork implements value.Large.
func (d *digest) Fork(*value.Memory) value.Large { return d.with(d.centroids.fork()) }

// CopyTo implements value.Large.
func (d *digest) CopyTo(m *value.Memory, _ value.Cells) value.Large { return d.copyTo(m) }

func (d *digest) copyTo(m *value.Memory) *digest { return d.with(d.centroids.copyTo(m)) }

// with returns a digest like d, which has the given copy of its centroids.
func (d *digest) with(centroids centroidList) *digest {
	return &digest{compression: d.compression, centroids: centroids, unmerged: d.unmerged, compressions: d.compressions}
}
