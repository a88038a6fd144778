package migrator

import "time"

// Lag returns how long this node has been behind the source: because its link has been down, it has been loading a snapshot, or the stream
// has been arriving faster than the cluster applies it. Lag is always 0 on a node that is not following the source.
//
// A source does not report its own offset, so Lag does not notice a backlog that builds up at the source because the network is slow.
func (m *Migrator) Lag() time.Duration {
	if since := m.behind.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// fallBehind makes Lag grow from now on, unless it is already growing.
func (m *Migrator) fallBehind() { m.behind.CompareAndSwap(nil, new(time.Now())) }

// resetLag sets Lag to 0.
func (m *Migrator) resetLag() { m.behind.Store(nil) }
