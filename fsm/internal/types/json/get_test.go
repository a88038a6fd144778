package json_test

import (
	"runtime"
	"strings"
	"testing"
)

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestLongReplyIsMeasuredFirst: a reply that is too long, or that nobody receives, is never built.
func TestLongReplyIsMeasuredFirst(t *testing.T) {
	const most = 8 << 20
	m := newMachine()
	m.ask("JSON.SET d $ '" + strings.Repeat(`{"a":`, 120) + `"` + strings.Repeat("x", 5_000_000) + `"` + strings.Repeat("}", 120) + "'")
	for line, want := range map[string]string{
		"JSON.GET d $..*":      "longer than 512 MB",
		"JSON.GET d $..a $..*": "longer than 512 MB",
		"JSON.GET d INDENT " + strings.Repeat("x", 50_000): "longer than 512 MB",
		"JSON.MGET" + strings.Repeat(" d", 120) + " $":     "longer than 512 MB",
		"JSON.GET d FORMAT EXPAND1 $..*":                   "max-command-work",
	} {
		var got string
		bytes := allocatedBy(func() { got = m.ask(line) })
		if bytes > most || !strings.Contains(got, want) {
			t.Errorf("%.30s: allocated %d bytes, and got %.50s", line, bytes, got)
		}
	}
	bytes := allocatedBy(func() { m.apply(items("JSON.MGET d d d d $")) })
	if bytes > most {
		t.Errorf("a discarded reply has allocated %d bytes", bytes)
	}
}

// TestLongReply: a reply that was measured first is complete, and counts its work once.
func TestLongReply(t *testing.T) {
	m, value := newMachine(), `{"a\n":[1,"`+strings.Repeat("x", 2<<20)+`"]}`
	m.ask("JSON.SET d $ '" + value + "'")
	m.limitWork(1_200_000)
	for line, want := range map[string]string{
		"JSON.GET d":           value,
		"JSON.GET d SPACE _":   strings.Replace(value, ":", ":_", 1),
		"JSON.GET d $ .":       `{"$":[` + value + `],".":[` + value + `]}`,
		"JSON.MGET d none d .": value,
	} {
		if got := m.ask(line); got != want {
			t.Errorf("%s: got %d bytes, want %d: %.80s", line, len(got), len(want), got)
		}
	}
}
