package link

import "time"

// RoundTrip returns the duration of the fastest recent call on the priority connection to a node. That approximates the network's delay,
// without time spent in queues and handlers. It returns 0 if there is no connection, or no call was answered on it.
func (l *Link) RoundTrip(to string) time.Duration {
	c := l.connector(target{to, true}).working()
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fastest.get()
}

// measurementPeriod is the minimum time for which a recentMinimum remembers a measurement.
const measurementPeriod = 10 * time.Second

// recentMinimum is the shortest of the times that were measured in the current period and in the one before.
type recentMinimum struct {
	began             time.Time // when the current period began; zero before the first measurement
	current, previous time.Duration
}

// add records the measurement d. now is the current time.
func (m *recentMinimum) add(d time.Duration, now time.Time) {
	switch {
	case m.began.IsZero():
		*m = recentMinimum{now, d, d}
	case now.Sub(m.began) >= measurementPeriod:
		*m = recentMinimum{now, d, m.current}
	default:
		m.current = min(m.current, d)
	}
}

func (m *recentMinimum) get() time.Duration { return min(m.current, m.previous) }
