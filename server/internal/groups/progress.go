package groups

import "sync"

// Progress says that a group had committed the entry at Index before any Moment after By was taken.
type Progress struct {
	Index uint64
	By    Moment
}

// ProgressAfter returns the Progress of a group at a Moment that is not earlier than arrived. If this node has a copy of the group, requests
// that have arrived together get the same result. So their reads can share a Query, which a new Moment for each request would prevent.
func (s *Set) ProgressAfter(number int, arrived Moment) Progress {
	g := s.Hosted(number)
	if g == nil {
		index := s.Committed(number)
		return Progress{Index: index, By: s.Now()}
	}
	progress := g.progress.load()
	if progress.By <= arrived {
		progress.Index = s.Committed(number)
		progress.By = s.Next()
		g.progress.store(progress)
	}
	return progress
}

// lastProgress is the last result of Set.ProgressAfter for a copy. An atomic pointer would make reads allocate.
type lastProgress struct {
	mu    sync.Mutex
	value Progress
}

func (l *lastProgress) load() Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.value
}

func (l *lastProgress) store(p Progress) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.value = p
}
