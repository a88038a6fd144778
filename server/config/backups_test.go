package config

import (
	"testing"
	"time"
)

func TestSchedule(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 17, 11, 20, 30, 0, time.FixedZone("", 3600))
	for value, want := range map[string]string{
		"":            "0001-01-01 00:00:00",
		"15m":         "2026-12-17 10:15:00",
		"24h":         "2026-12-17 00:00:00",
		"10:20":       "2026-12-17 10:20:00",
		"10:21":       "2026-12-16 10:21:00",
		"15:00 03:00": "2026-12-17 03:00:00",
	} {
		s, err := ParseSchedule(value)
		if got := s.Last(now).UTC().Format(time.DateTime); err != nil || got != want {
			t.Errorf("%q was last due at %s, want %s; error %v", value, got, want, err)
		}
	}
	for _, value := range []string{"0", "-1h", "10ms", "1500ms", "60", "24:00", "1h 03:00", "0 3 * * *"} {
		if err := New().Set("backup-schedule", value); err == nil {
			t.Errorf("%q is accepted", value)
		}
	}
}

func TestFileName(t *testing.T) {
	t.Parallel()
	for value, ok := range map[string]bool{"a.rdb": true, "": true, "../a.rdb": false, "..": false, "node.json": false, "group-0": false} {
		if err := New().Set("dbfilename", value); (err == nil) != ok {
			t.Errorf("%q: %v", value, err)
		}
	}
}
