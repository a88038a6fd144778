package observe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// memberReply returns an element of the reply to RAFT MEMBERS. fields are in the form name=value.
func memberReply(fields string) string {
	words := strings.Fields(strings.ReplaceAll(fields, "=", " "))
	reply := fmt.Sprintf("*%d\r\n", len(words))
	for _, w := range words {
		reply += bulk(w)
	}
	return reply
}

func sampleOf(t *testing.T, ready, info string, members ...string) *Sample {
	t.Helper()
	list := fmt.Sprintf("*%d\r\n", len(members))
	for _, m := range members {
		list += memberReply(m)
	}
	s, err := openScripted(t, map[string]string{"RAFT READY": ready + "\r\n", "RAFT MEMBERS": list,
		"INFO": bulk(strings.ReplaceAll("raft_node_id:b "+info, " ", "\r\n"))}).Sample()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// rowTexts returns each row of a table as a line.
func rowTexts(t Table) (lines []string) {
	for _, row := range t.Rows {
		var texts []string
		for _, c := range row.Cells {
			texts = append(texts, c.Text)
		}
		lines = append(lines, strings.Join(texts, "|"))
	}
	return lines
}

func TestNodes(t *testing.T) {
	t.Parallel()
	s := sampleOf(t, "+OK", "raft_leader_id:a",
		"id=c client_addr=h:3 voter=1 leader=0 down=1 lag=70000 applied=5 heard_ms_ago=61000",
		"id=a client_addr=h:1 voter=1 leader=1 down=0 lag=0 applied=70005 heard_ms_ago=300",
		"id=b client_addr=h:2 voter=1 leader=0 down=0 lag=2000 applied=68005 heard_ms_ago=0",
		"id=old client_addr=h:4 voter=0 leader=0 applied=-1 heard_ms_ago=-1")
	want := []string{"h:1|leader|up|0|0s ago|a", "h:2|follower|behind|2,000|this node|b",
		"h:3|voter|down|70,000|1m 1s ago|c", "h:4|non-voter|unknown|–|–|old"}
	if got := rowTexts(s.Nodes()); !slices.Equal(got, want) {
		t.Errorf("got the nodes %q, want %q", got, want)
	}
	if got := s.Status().Text; got != "Available, with 1 of 4 nodes down" {
		t.Errorf("got the status %q", got)
	}
	if got := s.Others(); !slices.Equal(got, []string{"h:4", "h:1", "h:3"}) {
		t.Errorf("got the other members %q", got)
	}
}

func TestStatus(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ ready, info, want string }{
		{"+OK", "raft_leader_id:b", "Healthy"},
		{"+OK", "raft_leader_id:b disk_writes_refused:1", "Writes are refused"},
		{"-CLUSTERDOWN no leader", "raft_leader_id:", "No leader"},
		{"-CLUSTERDOWN removed", "raft_leader_id:a", "Not ready: CLUSTERDOWN removed"},
		{"-LOADING", "loading:1", "Starting"},
		{"-LOADING stopped", "loading:1 raft_joined:1 raft_leader_id:b", "Not ready: LOADING stopped"},
		{"-LOADING", "loading:1 loading_total_bytes:9 loading_loaded_perc:42.00 loading_eta_seconds:70", "Loading data: 42.00 %, 1m 10s left"},
	} {
		if got := sampleOf(t, c.ready, c.info, "id=b client_addr=h:2 voter=1").Status().Text; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s, %s: got the status %q, want %q", c.ready, c.info, got, c.want)
		}
	}
}

func TestTimeline(t *testing.T) {
	t.Parallel()
	info := "# Events\r\nevent7:time=1000,kind=election,text=a, text=b: c\r\nevent8:time=2000,kind=snapshot,text=\x1b\r\n"
	table, err := timeline(openScripted(t, map[string]string{"INFO": bulk(info)}), Query{})
	want := []string{formatTime(time.Unix(2, 0)) + `|snapshot|\x1b`, formatTime(time.Unix(1, 0)) + "|election|a, text=b: c"}
	if got := rowTexts(table); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func TestHistory(t *testing.T) {
	t.Parallel()
	var h History
	start := time.Now()
	for _, step := range []struct {
		ms, calls      int
		process        string
		rate, executed string
		lines          int // of the rate
	}{
		{0, 100, "a", unknown, unknown, 0},
		{2000, 300, "a", "100", "5 µs", 1},
		{2100, 900, "a", "100", "5 µs", 1},     // too soon
		{3000, 300, "a", "0", unknown, 1},      // idle
		{4000, 10, "a", unknown, unknown, 1},   // CONFIG RESETSTAT
		{60000, 500, "a", unknown, unknown, 1}, // nobody has looked
		{61000, 2500, "a", "2,000", "5 µs", 2},
		{130000, 2500, "a", unknown, unknown, 1}, // the first line has left the window
		{131000, 2600, "b", unknown, unknown, 0},
	} {
		h.Add(&Sample{at: start.Add(time.Duration(step.ms) * time.Millisecond), info: map[string]string{"run_id": step.process,
			"cmdstat_get":  fmt.Sprintf("calls=%d,usec=%d", step.calls, 5*step.calls),
			"cmdstat_info": fmt.Sprintf("calls=%d,usec=%[1]d", step.ms)}})
		charts := h.Charts()
		rate, executed := charts[0].Series[0], charts[1].Series[0]
		if rate.Now != step.rate || executed.Now != step.executed || len(rate.Lines) != step.lines {
			t.Errorf("after %+v: got %s a second in %d lines, and %s each", step, rate.Now, len(rate.Lines), executed.Now)
		}
		for _, p := range slices.Concat(rate.Lines...) {
			if p.X < 0 || p.X > 1 || p.Y < 0 || p.Y > 1 {
				t.Errorf("after %+v: the point %v is outside of the chart", step, p)
			}
		}
	}
}
