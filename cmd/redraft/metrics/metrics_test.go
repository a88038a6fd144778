package metrics

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
)

var rewrite = flag.Bool("rewrite", false, "write docs/reference/metrics.md")

// TestMetricsPage: docs/reference/metrics.md must be what the table of metrics generates.
func TestMetricsPage(t *testing.T) {
	const path = "../../../docs/reference/metrics.md"
	if *rewrite {
		if err := os.WriteFile(path, []byte(metricsPage()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != metricsPage() {
		t.Errorf("%s is out of date: run this test with -rewrite (%v)", path, err)
	}
}

func metricsPage() string {
	page := "# Metrics\n\n" +
		"A node with `http-port` serves these metrics at `/metrics`. [Monitoring](../monitoring.md) says how to collect and read them.\n\n" +
		"This page is generated from the table in the program: `go test ./cmd/redraft/metrics -run MetricsPage -rewrite`.\n"
	for _, section := range table(&observed{}) {
		page += "\n## " + section.title + "\n\n| metric | type | labels | meaning |\n|---|---|---|---|\n"
		for _, m := range section.metrics {
			page += fmt.Sprintf("| `%s` | %s | %s | %s |\n", prefix+m.name, m.kind, strings.Join(m.labels, ", "), m.help)
		}
	}
	return page
}

// TestSlowValue: while the reading blocks, callers must get the last value, and must not start more readings.
func TestSlowValue(t *testing.T) {
	var readings atomic.Int32
	values := make(chan int, 1)
	v := slowValue[int]{read: func() int { readings.Add(1); return <-values }}
	values <- 1
	if got, stale := v.get(time.Hour); got != 1 || stale {
		t.Fatalf("get = %d, %v, want 1 and not stale", got, stale)
	}
	for range 10 {
		if got, stale := v.get(time.Millisecond); got != 1 || !stale {
			t.Fatalf("while the reading blocks, get = %d, %v, want 1 and stale", got, stale)
		}
	}
	done := v.startReading()
	values <- 2
	<-done
	if n := readings.Load(); n != 2 {
		t.Errorf("there were %d readings, want 2", n)
	}
	values <- 3
	if got, stale := v.get(time.Hour); got != 3 || stale {
		t.Errorf("after the reading has ended, get = %d, %v, want 3 and not stale", got, stale)
	}
}

// TestPeers: each member must have a label of its own, and only voters count as voters.
func TestPeers(t *testing.T) {
	s := &sample{raft: cluster.Status{Voter: true, Peers: []cluster.Peer{
		{ID: "dead", Addr: "a:16379", Voter: true, Down: true},
		{ID: "new", Addr: "a:16380", Client: "a:6379"},
		{ID: "unknown", Addr: "b:16379", Voter: true},
	}}}
	s.machine.Nodes = []fsm.NodeAddr{{ID: "dead", Addr: "a:6379"}}
	if got, want := s.peerAddresses(), []string{"a:6379", "a:6379/new", "b:16379"}; !slices.Equal(got, want) {
		t.Errorf("the labels are %q, want %q", got, want)
	}
	if all, reachable := s.voters(); all != 3 || reachable != 2 {
		t.Errorf("%d of %d voters are reachable, want 2 of 3", reachable, all)
	}
}
