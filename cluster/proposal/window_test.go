package proposal

import (
	"testing"
	"time"
)

func TestWindow(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		window
		want time.Duration
	}{
		"nothing in flight": {window{}, 0},
		"short round trip":  {window{entries: 1, took: ms}, forever},
		"fast disks":        {window{roundTrip: 15 * ms, entries: 1, took: 16 * ms}, 2 * ms},
		"slow disks":        {window{roundTrip: 5 * ms, entries: 1, took: 16 * ms}, 11 * ms},
		"many entries":      {window{roundTrip: 15 * ms, entries: maxEntriesInFlight}, forever},
		"many bytes":        {window{roundTrip: 15 * ms, entries: 1, bytes: entrySoftLimit}, forever},
	} {
		if got := c.remaining(1, c.lastSent); got != c.want {
			t.Errorf("%s: the next entry waits for %v, want %v", name, got, c.want)
		}
	}
}
