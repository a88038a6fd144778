package migrator

import "time"

// Lag returns for how long this node has not been level with the source: its link has been down, it has been loading a snapshot, or the
// stream has arrived faster than the cluster applies it. Lag is 0 unless this node follows the source.
//
// A source does not tell its own offset. So Lag does not notice a backlog that a slow network keeps at the source.
func (m *Migrator) Lag() time.Duration {
	if since := m.behind.Load(); since != nil {
		return time.Since(*since)
	}
	return 0
}

// fallBehind lets Lag grow from now on, unless it grows already.
func (m *Migrator) fallBehind() { m.behind.CompareAndSwap(nil, new(time.Now())) }

// resetLag sets Lag to 0.
func (m *Migrator) resetLag() { m.behind.Store(nil) }
