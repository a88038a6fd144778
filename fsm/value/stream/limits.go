package stream

import "math"

// Limits says when an entry begins a new node: the parameters stream-node-max-bytes and stream-node-max-entries.
// 0 means no limit. All members of the cluster have the same limits.
type Limits struct {
	Bytes   int
	Entries int64
}

// TrimWork returns the maximum number of entries that an approximate trim removes if the client gives no LIMIT: as many as a hundred nodes
// can hold, up to a million.
func (l Limits) TrimWork() int64 {
	const (
		nodes          = 100
		defaultEntries = 10_000 // used if the entries per node are not limited
		maxEntries     = 1_000_000
	)
	if l.Entries > math.MaxInt64/nodes {
		return maxEntries
	}
	if n := nodes * l.Entries; n > 0 {
		return min(n, maxEntries)
	}
	return defaultEntries
}
