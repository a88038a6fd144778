package monitoring

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// expectOutages waits for events to spread, and then expects each node to have exactly these events about outages.
func expectOutages(nodes []*harness.Node, want ...string) {
	time.Sleep(12 * time.Second)
	for _, p := range nodes {
		p.T.Helper()
		var got []string
		for _, match := range regexp.MustCompile(`kind=outage,text=([^%\r]*)`).FindAllStringSubmatch(fmt.Sprint(p.Must("INFO", "events")), -1) {
			got = append(got, match[1])
		}
		if !slices.Equal(got, want) {
			p.T.Fatalf("%s has the events %q, want %q", p.Name, got, want)
		}
	}
}

// TestOutageEvents: each node must record once that a node has gone down or is back, even across elections and without a leader.
func TestOutageEvents(t *testing.T) { harness.AlwaysSimulated(t, testOutageEvents) }

func testOutageEvents(t *harness.T) {
	nodes := t.MonitoredCluster()
	replica := t.MonitoredNode("replica", "--join", nodes[0].Addr, "--replica", "yes").Start().Ready()
	a, b, c := nodes[0], nodes[1], nodes[2]
	expectOutages([]*harness.Node{a, b, c, replica})

	replica.Kill()
	events := []string{replica.Addr + " is down"}
	expectOutages(nodes, events...)
	a.Kill() // the leader
	events = append(events, a.Addr+" is down")
	expectOutages([]*harness.Node{b, c}, events...)
	label := fmt.Sprintf(`in term %d, after %s"/>`, c.Figure("raft", "raft_term"), a.Addr) // a split vote takes another term
	page := viewerOf(c, "").expect("", nil, 200, `class="election"`, label, `<text x="`, `data-values="`)
	if marks := strings.Count(page, `class="election"`); marks != 6 {
		t.Errorf("the six charts have %d marks, want one each: the leader that a node finds at its start is not an election", marks)
	}
	viewerOf(c, "").expect("timeline", nil, 200, a.Addr+" is down", "only the events that this node",
		`href="http://`+b.MonitoredAt()+`/timeline"`)

	b.Kill()
	events = append(events, b.Addr+" is down")
	expectOutages([]*harness.Node{c}, events...)
	a.Start().Ready()
	expectOutages([]*harness.Node{c}, append(events, a.Addr+" is back")...)
	replica.Start().Ready()
	expectOutages([]*harness.Node{c}, append(events, a.Addr+" is back", replica.Addr+" is back")...)
	expectOutages([]*harness.Node{replica}, replica.Addr+" (this node) has started again", b.Addr+" is down")
}

// TestConsoleBackups: every node must show the backups that any node has made.
func TestConsoleBackups(t *testing.T) { harness.AlwaysSimulated(t, testConsoleBackups) }

func testConsoleBackups(t *harness.T) {
	first := t.MonitoredNode("node1").Start().Ready()
	v := viewerOf(first, "")
	v.expect("", nil, 200, "<dt>Last backup</dt><dd>none</dd>", "No backup is known")

	second := t.NewNode("node2", "--join", first.Addr, "--replica", "yes", "--backup-dir", t.TempDir(), "--backup-schedule", "1h",
		"--archive-dir", t.TempDir()).Start().Ready()
	t.MustRun("backup", "--from", second.Addr, filepath.Join(t.TempDir(), "backup.rdb"))
	page := tableText(harness.ExpectConsolePage(t, v.home, 200, "newest file in backup-dir", "newest base backup", "s ago</dd>"))
	for _, kind := range []string{"scheduled", "archive", "manual"} {
		if !regexp.MustCompile(kind + `\|[^|]*\d\d:\d\d[^|]*\|\d+s\|` + second.Addr).MatchString(page) {
			t.Errorf("the page has no %s backup by %s:\n%s", kind, second.Addr, page)
		}
	}
	second.Kill()
	v.expect("", nil, 200, "<dd>none known</dd>", "no report from "+second.Addr)

	uploading := t.MonitoredNode("alone", "--backup-url", t.StartBucket().URL("db")).Start().Ready()
	harness.ExpectConsolePage(t, viewerOf(uploading, "").home, 200, "restored from backup-url", ">the cluster<", "s ago</dd>")
}

// followUndoSteps runs the commands on the undo page.
func followUndoSteps(t *harness.T, page string) {
	t.Helper()
	dir := t.TempDir()
	for _, match := range regexp.MustCompile(`>redraft ([^<]* )(before[-\d]*\.rdb)</td>`).FindAllStringSubmatch(page, -1) {
		args := append(strings.Fields(strings.ReplaceAll(match[1], "'", "")), filepath.Join(dir, match[2]))
		stdout, stderr, status := t.Redraft(args...)
		isPartialExport := status == 2 && args[0] == "export" && strings.Contains(page, "exits with status 2")
		if status != 0 && !isPartialExport {
			t.Fatalf("%q: status %d: %s%s", args, status, stdout, stderr)
		}
	}
}

// TestConsoleUndo: the steps that a flush event links to must bring back exactly the keys of that flush.
func TestConsoleUndo(t *testing.T) { harness.Simulated(t, testConsoleUndo) }

func testConsoleUndo(t *harness.T) {
	nodes := t.MonitoredCluster(harness.AvoidElections()...)
	p, v := nodes[0], viewerOf(nodes[2], "")
	v.expect("undo", nil, 200, "There is no FLUSHALL")
	p.MustAll("FLUSHALL", "MSET a 1 b 2", "SELECT 3", "SET c 3", "FLUSHDB", "SELECT 0", "DEL b", "SWAPDB 0 1")
	harness.ExpectConsolePage(t, v.home+"undo", 200, "How to undo the SWAPDB 0 1", ">SWAPDB 0 1</td>", "several flushes in entry")
	link := func(event string) string {
		page := harness.ExpectConsolePage(t, v.home+"timeline", 200, event)
		return regexp.MustCompile(regexp.QuoteMeta(event) + `[^<]*<a class="undo" href="([^"]*)"|$`).FindStringSubmatch(page)[1]
	}
	v.expect(link("FLUSHALL from"), nil, 200, "is not listed", "found no keys")
	v.expect("undo?flush=", nil, 200, "Choose a flush") // from an event that names no entry
	flushDB := link("FLUSHDB from")
	if applied := link("FLUSHDB of database 3 (keys: 1)"); applied != flushDB {
		t.Errorf("the two events of a flush link to %q and %q", applied, flushDB)
	}

	nodes[2].Must("CONFIG", "SET", "undo-keep", "0")
	nodes[1].Kill()
	page := harness.ExpectConsolePage(t, v.home+flushDB, 200, "How to undo the FLUSHDB of database 3", "on the host of "+p.Addr,
		"undo-keep is 0", nodes[1].Addr+" is down", "leave out <code>--db</code>")
	followUndoSteps(t, page)
	got := fmt.Sprint(p.Must("INFO", "keyspace"))
	if harness.ContainsEach(got, "db1:keys=1,", "db3:keys=1,") != nil || strings.Contains(got, "db0") {
		t.Errorf("after the steps, the keyspace is %q", got)
	}
}
