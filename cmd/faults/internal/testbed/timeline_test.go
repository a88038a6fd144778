package testbed

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestTimeline: faults and log lines must be sorted by time, and a stack trace must remain after the line before it.
func TestTimeline(t *testing.T) {
	began := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	lines := []Line{{At: began.Add(1100 * time.Millisecond), What: "kill n2"}}
	for id, text := range map[string]string{
		"n1": "time=2030-01-02T03:04:06.250Z level=notice msg=one\npanic: two\n",
		"n2": "time=2030-01-02T03:04:06.000Z level=notice msg=three",
	} {
		path := filepath.Join(t.TempDir(), id)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		logged, err := ReadLog(id, path)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, logged...)
	}
	const want = "    1.0000 n2   level=notice msg=three\n    1.1000 ==   kill n2\n    1.2500 n1   level=notice msg=one\n    1.2500 n1   panic: two\n"
	if got := Timeline(began, lines); got != want {
		t.Errorf("the timeline is wrong:\n%s", got)
	}
}
