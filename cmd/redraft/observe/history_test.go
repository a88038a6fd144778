package observe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func historyOf(nodes ...string) *History {
	info := map[string]string{"history_step_ms": "5000"}
	for i, line := range nodes {
		info[fmt.Sprint("history_node", i)] = line
	}
	h := new(History)
	h.Add(&Sample{past: parsePast(info, time.Now())})
	return h
}

// TestHistory: a was the leader and has failed, b has started later, and c has never answered.
func TestHistory(t *testing.T) {
	t.Parallel()
	h := historyOf("addr=b,reads=25 25 50,commits=0 0 4,commit_usec=0 0 8000,commit_max_usec=0 0 5000,memory=1 1 1024,lag=-1 -1 3,"+
		"resident=1 1 2048",
		"addr=a,reads=10 25 -1 -1,commits=1 1 -1 -1,commit_usec=9 9 -1 -1,commit_max_usec=9 9 -1 -1,memory=1 1 -1 -1,lag=0 0 -1 -1", "id=c,memory=")
	var got []string
	for _, chart := range h.Charts()[:4] {
		for _, s := range chart.Series {
			got = append(got, fmt.Sprintf("%s %s in %d", s.Name, s.Now, len(s.Lines)))
		}
	}
	if want := []string{"reads 10 in 1", "writes – in 0", "mean 2 ms in 2", "slowest 5 ms in 2", "slowest follower 3 in 2",
		"a – in 1", "b 1 KiB in 1", "c – in 0", "highest RSS 2 KiB in 1"}; !slices.Equal(got, want) {
		t.Errorf("got the series %q, want %q", got, want)
	}
	if got := fmt.Sprintf("%.2f", h.Charts()[0].Series[0].Lines); got != "[[{0.88 0.20} {0.92 1.00} {0.96 0.50} {1.00 1.00}]]" {
		t.Errorf("got the reads %s", got)
	}
	if got := h.Note(); !strings.HasSuffix(got, " for c.") {
		t.Errorf("got the note %q", got)
	}
}

func TestSpans(t *testing.T) {
	t.Parallel()
	h := historyOf("addr=a,memory=" + strings.Repeat("1 ", 720))
	for want, charts := range map[int][]Chart{720: h.Charts(), 181: h.ChartsOfLast(15 * time.Minute), 25: h.ChartsOfLast(-1)} {
		if line := charts[3].Series[0].Lines[0]; len(line) != want || line[0].X < 0 || line[0].X > 0.01 {
			t.Errorf("%s: got %d points from %v on, want %d from the left edge on", charts[3].Span, len(line), line[0], want)
		}
	}
	if got := new(History).Charts()[0].Series[0].Now; got != unknown {
		t.Errorf("an empty history has the value %q", got)
	}
}
