package groups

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
	if last := g.progress.Load(); last != nil && last.By > arrived {
		return *last
	}
	index := s.Committed(number)
	progress := &Progress{Index: index, By: s.Next()}
	g.progress.Store(progress)
	return *progress
}
