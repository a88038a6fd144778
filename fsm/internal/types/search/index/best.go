package index

import (
	"math"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
)

// slack is the relative amount by which a score may fall short of the best ones, and its document still be kept. It covers the rounding
// errors of bounds, and scores that become equal when they are normalized.
const slack = 1e-9

// bestHits returns the n hits with the highest scores, all that tie with them, and some others. It scores a document only if its bound
// reaches the lowest of the n best scores so far.
func (s *search) bestHits(root *match, docs *roaring.Bitmap, n int, b *bounds) (hits []Hit) {
	var scores []float64 // include the n highest so far
	threshold := math.Inf(-1)
	for id, bound := range b.of(docs) {
		if bound < threshold {
			continue
		}
		hit := s.hit(id)
		hit.Score = b.score(root, candidate{s.view, id, hit.record})
		if hit.Score < threshold {
			continue
		}
		hits = append(hits, hit)
		scores = append(scores, hit.Score)
		if len(scores) == 2*n {
			s.meter.SpendSorting(len(scores), 0)
			slices.Sort(scores)
			scores = slices.Delete(scores, 0, n)
			threshold = scores[0] - float64(math.Abs(scores[0])*slack)
		}
	}
	return hits
}
