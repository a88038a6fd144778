package observe

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestClockTimes(t *testing.T) {
	t.Parallel()
	end := time.Date(2026, 1, 1, 12, 0, 15, 0, time.UTC)
	for minutes, want := range map[time.Duration]string{
		2:  "0.12 11:58:30, 0.38 11:59:00, 0.62 11:59:30, 0.88 12:00:00, ",
		15: "0.32 11:50, 0.65 11:55, ",
		60: "0.25 11:15, 0.50 11:30, 0.75 11:45, ",
	} {
		axis := timeAxis{minutes * time.Minute, 5 * time.Second, end}
		got := ""
		for _, tick := range axis.ticks() {
			got += fmt.Sprintf("%.2f %s, ", tick.X, tick.Text)
		}
		if times := axis.times(); got != want || len(times) != int(minutes)*12+1 || times[len(times)-1] != "12:00:15 UTC" {
			t.Errorf("%d minutes: got the ticks %q, want %q, and the times %q", minutes, got, want, times)
		}
	}
	if got := historyOf("addr=a,clients=7 -1 1000").Charts()[4].Series[0].Values; strings.Join(got, "|") != "7|–|1,000" {
		t.Errorf("got the values %q", got)
	}
}

// TestElectionMarks: elections in one step share a mark. The leaders that a node finds at its start, and old elections, have none.
func TestElectionMarks(t *testing.T) {
	t.Parallel()
	info := ""
	for i, e := range []struct {
		second int
		text   string
	}{{1, "a is the leader in term 2"}, {2, "b is the leader in term 3"}, {130, "a is the leader of group 1 in term 2"},
		{141, "c is the leader in term 4"}, {142, "c is the leader of group 1 in term 3"}, {201, "a is the leader in term 5"}} {
		info += fmt.Sprintf("event%d:time=%d000,kind=election,text=%s\r\n", i, e.second, e.text)
	}
	marks := timeAxis{2 * time.Minute, 5 * time.Second, time.Unix(200, 0)}.marks(elections(parseEvents(info)))
	if len(marks) != 2 || fmt.Sprintf("%.2f %.2f", marks[0].X, marks[1].X) != "0.51 1.00" || strings.Count(marks[0].Text, "c is the") != 2 {
		t.Errorf("got the marks %v", marks)
	}
}
