package suggestions

// A ranking keeps the results with the highest scores.
//
// It is a binary heap with the lowest score on top. It does not use package container/heap, because the way in which equal scores move
// decides the order of the reply. As in Redis, a new result rises past equal ones, and a sinking result stops above them.
type ranking struct {
	limit int // at least 1
	heap  []suggestion
}

func (r *ranking) isFull() bool { return len(r.heap) == r.limit }

// accepts reports whether a result with this score would be among the best.
func (r *ranking) accepts(score float32) bool { return !r.isFull() || score > r.heap[0].score }

// add adds a result that the ranking accepts.
func (r *ranking) add(s suggestion) {
	if r.isFull() {
		r.removeLowest()
	}
	r.heap = append(r.heap, s)
	h := r.heap
	for i := len(h) - 1; i > 0 && h[i].score <= h[(i-1)/2].score; i = (i - 1) / 2 {
		h[i], h[(i-1)/2] = h[(i-1)/2], h[i]
	}
}

// removeLowest shortens the heap by one, and leaves the lowest result just beyond its end.
func (r *ranking) removeLowest() {
	h := r.heap
	last := len(h) - 1
	h[0], h[last] = h[last], h[0]
	r.heap = h[:last]
	for i, child := 0, 1; child < last; i, child = child, 2*child+1 {
		if child+1 < last && h[child+1].score < h[child].score {
			child++
		}
		if h[i].score <= h[child].score {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}

// drain empties the ranking, and returns its results, best first.
func (r *ranking) drain() []suggestion {
	sorted := r.heap
	for len(r.heap) > 0 {
		r.removeLowest()
	}
	return sorted
}
