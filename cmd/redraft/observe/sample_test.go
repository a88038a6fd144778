package observe

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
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

func expectRows(t *testing.T, rows []Row, want ...string) {
	t.Helper()
	if got := rowTexts(Table{Rows: rows}); !slices.Equal(got, want) {
		t.Errorf("got the rows %q, want %q", got, want)
	}
}

// TestNodes: the tables show the assessment of package overview, which has its own tests.
func TestNodes(t *testing.T) {
	t.Parallel()
	s := &Sample{cluster: overview.Cluster{Headline: "No leader", Severity: overview.Critical,
		Nodes: []overview.Node{
			{ID: "a", Addr: "h:1", Up: true, Role: overview.NonVoter, Health: "up", Lag: overview.Unknown},
			{ID: "b", Addr: "h:2", Up: true, Self: true, Role: overview.Follower, Health: "behind", Lag: 2000, Detailed: true, Memory: 1024,
				MaxMemory: 2048, DiskFree: 5, Clients: 6, ClockOffsetMillis: -7, UptimeSeconds: 61, Version: "1.2"},
			{ID: "c", Addr: "h:3", Role: overview.Voter, Health: "down"}},
		Work: []overview.Work{{Kind: overview.Moves, Text: "Moving", Done: 1000, Total: 4000, Unit: "slots", Waiting: "no room"},
			{Kind: overview.Migration, Text: "Loading", Done: 2048, Unit: "bytes"}}}}
	expectRows(t, s.Nodes().Rows, "h:1|non-voter|up|–|–|–|–|–|–|–|a", "h:2|follower|behind|2,000|1 KiB of 2 KiB|5 B|6|-7 ms|1m 1s|1.2|b",
		"h:3|voter|down|0|–|–|–|–|–|–|c")
	expectRows(t, s.Work().Rows, "moves|Moving (waiting: no room)|1,000 of 4,000 slots", "migration|Loading|2 KiB")
	if got := s.Status(); got != (Cell{"No leader", Bad}) {
		t.Errorf("got the status %q", got)
	}
	if got := s.Others(); !slices.Equal(got, []string{"h:1", "h:3"}) {
		t.Errorf("got the other members %q", got)
	}
}

// TestEarlierVersion: a node without INFO overview can be watched, over one connection.
func TestEarlierVersion(t *testing.T) {
	t.Parallel()
	c := openScripted(t, map[string]string{
		"INFO": bulk("redraft_version:0.1.0\r\nraft_node_id:a\r\nraft_leader_id:a\r\nraft_state:leader\r\nraft_joined:1\r\nraft_term:2"),
		"RAFT MEMBERS": "*3\r\n" + memberReply("id=a client_addr=h:1 voter=1") + memberReply("id=b client_addr=h:2 voter=1") +
			memberReply("id=c client_addr=h:3 voter=1 down=1")})
	for range 2 {
		if s, err := c.Sample(); err != nil || s.Name() != "h:1" || s.Status().Text != "Available, with 1 of 3 nodes down" {
			t.Fatalf("got %+v, %v", s, err)
		}
	}
}

func TestTimeline(t *testing.T) {
	t.Parallel()
	info := "# Events\r\nevent7:time=1000,kind=election,text=a, text=b: c\r\nevent8:time=2000,kind=snapshot,text=\x1b%2C%3D%0A\r\n"
	table, err := timeline(openScripted(t, map[string]string{"INFO": bulk(info)}), Query{})
	want := []string{formatTime(time.Unix(2, 0)) + `|snapshot|\x1b,=\n`, formatTime(time.Unix(1, 0)) + "|election|a, text=b: c"}
	if got := rowTexts(table); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
