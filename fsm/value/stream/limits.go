package stream

import "math"

// Limits says when an entry begins a new node: the parameters stream-node-max-bytes and stream-node-max-entries.
// 0 means no limit. All nodes of the cluster have the same limits.
type Limits struct {
	Bytes   int
	Entries int64
}

// TrimWork returns how many entries an approximate trim removes at most unless the client gives a LIMIT: the entries of
// a hundred nodes.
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
