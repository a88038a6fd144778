package meter

import (
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestReadingText(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]Reading{
		"25% (1.0 MB of 4.0 MB), about 30s left":        {Done: 1e6, Total: 4e6, Unit: Bytes},
		"10% (100 keys of 1000 keys), about 1m30s left": {Done: 100, Total: 1000, Unit: "keys"},
		"99% (999 bytes of 1.0 kB), about 1s left":      {Done: 999, Total: 1000, Unit: Bytes},
		"0 keys after 10s":                              {Total: 1000, Unit: "keys"},
		"1200 keys after 10s":                           {Done: 1200, Total: 1000, Unit: "keys"},
		"1.0 GB after 10s":                              {Done: 999_999_999, Unit: Bytes},
	} {
		r.Elapsed = 10 * time.Second
		if r.String() != want {
			t.Errorf("got %q, want %q", r, want)
		}
	}
	if left, _ := (Reading{Done: 1, Total: math.MaxInt64, Elapsed: time.Hour}).Left(); left <= 0 {
		t.Errorf("the time left has overflowed: %v", left)
	}
}

// TestReport: work is reported after each interval, even while it stands still, but not when it is complete.
func TestReport(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := New(100, Bytes)
		var mu sync.Mutex
		var lines []string
		stop := m.Report(func(r Reading) {
			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, r.String())
		})
		from := m.Reader(strings.NewReader(strings.Repeat("x", 100)))
		_, _ = io.CopyN(io.Discard, from, 50)
		time.Sleep(2*Interval + time.Second)
		if idle := m.At(time.Now()).Idle; idle != 5*time.Second {
			t.Errorf("the work has stood still for %v, want 5s", idle)
		}
		_, _ = io.Copy(io.Discard, from)
		time.Sleep(2 * Interval)
		stop()
		stop()
		want := []string{"50% (50 bytes of 100 bytes), about 2s left", "50% (50 bytes of 100 bytes), about 4s left"}
		if !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
	})
}

func TestExtrapolate(t *testing.T) {
	t.Parallel()
	m := New(0, Bytes)
	m.Set(300)
	m.Extrapolate(3, 10)
	m.Extrapolate(0, 10)
	m.Extrapolate(11, 10)
	if total := m.At(time.Now()).Total; total != 1000 {
		t.Errorf("the total is %d, want 1000", total)
	}
}
