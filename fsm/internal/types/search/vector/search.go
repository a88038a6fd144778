package vector

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Query says what to search for.
type Query struct {
	Vector  Vector
	Filter  *roaring.Bitmap // the documents that may be found; nil allows all
	EF      int             // replaces Options.EFRuntime, unless it is 0
	Epsilon float64         // replaces Options.Epsilon, unless it is 0
	Exact   bool            // do not use the graph

	// Layers makes up for the layers that Index.AddLayers has not added yet. It changes results and work, so it needs the same feature level.
	Layers bool

	// Adaptive lets the search choose the length of its walk, if EF is 0 and Options.EFRuntime has its default (thorough.go). It changes
	// results and work, so it needs feature level 13.
	Adaptive bool

	// Compare orders documents with equal distances. If it is nil or returns 0, they are ordered by id.
	Compare func(a, b uint32) int
}

// A Neighbor is a document that a search has found.
type Neighbor struct {
	Doc      uint32
	Distance float64 // never NaN, but +Inf if a vector has a NaN or an infinity
}

// alwaysExact is the number of vectors up to which a search does not use the graph.
const alwaysExact = 1000

// Nearest returns the k nearest documents, the nearest first. It returns fewer only if the index has fewer that the filter allows.
func (x *Index) Nearest(q Query, k int, m module.Meter) []Neighbor {
	k = min(k, x.length)
	if k <= 0 {
		return nil
	}
	// A walk finds nodes, and several may belong to one document. So it may have to be repeated with more candidates.
	w := x.newWalk(q, m)
	w.filter = q.Filter
	for ef := max(k, x.ef(q)); x.worthWalking(q, ef); ef *= 4 {
		nodes, complete := w.nearest(ef, x.adapts(q))
		if !complete {
			break
		}
		if docs, count := w.documents(nodes, k); count >= k {
			q.Filter = docs
			break
		}
	}
	return x.scan(q, k, math.Inf(1), m)
}

// Within returns the documents whose distance is at most radius, the nearest first.
func (x *Index) Within(q Query, radius float64, m module.Meter) []Neighbor {
	radius = x.space.round(radius)
	if ef := x.ef(q); radius < math.Inf(1) && x.worthWalking(q, ef) {
		w := x.newWalk(q, m)
		widened := radius + float64(math.Abs(radius)*max(0, cmp.Or(q.Epsilon, x.options.Epsilon)))
		nodes, complete := w.within(widened, ef, x.adapts(q))
		if complete {
			w.filter = q.Filter
			q.Filter, _ = w.documents(nodes, math.MaxInt)
		}
	}
	return x.scan(q, x.length, radius, m)
}

func (x *Index) ef(q Query) int { return max(1, cmp.Or(q.EF, x.options.EFRuntime)) }

// adapts reports whether a search chooses the length of its walk. A stored definition spells out the defaults, and so do Redis and some
// client libraries. So an index with the default EFRuntime counts as one for which nobody has chosen a value.
func (x *Index) adapts(q Query) bool {
	return q.Adaptive && q.EF == 0 && x.options.EFRuntime == DefaultEFRuntime
}

// newWalk returns a walk that gives up when it has cost as much as the scan that it is meant to avoid.
func (x *Index) newWalk(q Query, m module.Meter) *walk {
	work := x.allowedVectors(q) * x.space.work
	if x.adapts(q) {
		work /= scanToWalk
	}
	return &walk{graph: x.graph, target: q.Vector, samples: q.Layers, budget: budget{m, work}}
}

// allowedVectors estimates how many vectors the query's filter allows.
func (x *Index) allowedVectors(q Query) int64 {
	if q.Filter == nil || x.length == 0 {
		return int64(x.vectors)
	}
	return min(int64(q.Filter.GetCardinality()), int64(x.length)) * int64(x.vectors) / int64(x.length)
}

// worthWalking reports whether a walk for ef candidates is likely to be cheaper than a scan. The walk measures about m nodes for
// each candidate, and n times as many if the filter allows one vector in n.
func (x *Index) worthWalking(q Query, ef int) bool {
	if x.graph == nil || q.Exact || !q.Vector.finite() || ef >= x.graph.size {
		return false
	}
	if x.adapts(q) {
		ef = equivalentEF(ef)
	}
	allowed := x.allowedVectors(q)
	return allowed > alwaysExact && int64(ef)*int64(x.vectors)/allowed*int64(x.graph.m) < allowed
}

// scan measures all documents that the filter allows, and returns the k nearest of those within radius.
func (x *Index) scan(q Query, k int, radius float64, m module.Meter) []Neighbor {
	// Count the work in advance, so that a long scan releases the machine's lock and moves to a view of the state before it begins.
	ids, count := x.allowedIDs(q.Filter)
	paid := x.allowedVectors(q)
	m.Spend(count + paid*x.space.work)

	best := ranking{k: k, radius: radius, compare: q.Compare, meter: m}
	// Each document is measured one step late, so that the vector of the next document is prefetched meanwhile.
	var doc uint32
	var vectors []Vector
	for id := range ids {
		following := x.documents.Get(id)
		if len(following) == 0 {
			continue
		}
		paid -= int64(len(following))
		if paid < 0 { // these documents have more vectors than the average
			m.Spend(-paid * x.space.work)
			paid = 0
		}
		if vectors != nil {
			best.add(Neighbor{doc, x.shortest(q.Vector, vectors, following[0].blob)})
		}
		doc = id
		vectors = following
	}
	if vectors != nil {
		best.add(Neighbor{doc, x.shortest(q.Vector, vectors, "")})
	}
	best.trim()
	return best.neighbors
}

// allowedIDs returns the ids that a scan has to look at, and their number.
func (x *Index) allowedIDs(filter *roaring.Bitmap) (iter.Seq[uint32], int64) {
	if filter != nil {
		return filter.Iterate, int64(filter.GetCardinality())
	}
	return func(yield func(uint32) bool) {
		for id := range uint32(x.documents.Len()) {
			if !yield(id) {
				return
			}
		}
	}, int64(x.documents.Len())
}

// shortest returns the distance between target and the nearest of vectors, and prefetches nextBlob.
func (x *Index) shortest(target Vector, vectors []Vector, nextBlob string) float64 {
	distance := math.Inf(1)
	for _, v := range vectors {
		distance = min(distance, x.space.distance(target, v, nextBlob))
	}
	return distance
}

// A ranking keeps the k nearest of the neighbors that are added. It collects up to twice as many, and then drops the farther half.
type ranking struct {
	k         int
	radius    float64 // anything farther cannot be among the k nearest
	compare   func(a, b uint32) int
	meter     module.Meter
	neighbors []Neighbor
}

func (r *ranking) add(n Neighbor) {
	if n.Distance <= r.radius {
		r.neighbors = append(r.neighbors, n)
		if len(r.neighbors) >= 2*r.k {
			r.trim()
		}
	}
}

// trim sorts the neighbors, and keeps at most k.
func (r *ranking) trim() {
	count := len(r.neighbors)
	r.meter.Spend(int64(count) * int64(bits.Len(uint(count))))
	slices.SortFunc(r.neighbors, func(a, b Neighbor) int {
		order := cmp.Compare(a.Distance, b.Distance)
		if order == 0 && r.compare != nil {
			order = r.compare(a.Doc, b.Doc)
		}
		return cmp.Or(order, cmp.Compare(a.Doc, b.Doc))
	})
	if count > r.k {
		r.radius = r.neighbors[r.k-1].Distance
		r.neighbors = r.neighbors[:r.k]
	}
}
