//go:build linux

package operations

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// pageCommands returns the commands in a section of a page: the indented lines that begin with "redraft", "redis-cli" or "make".
func pageCommands(t *harness.T, page, heading string) []string {
	t.Helper()
	_, section, found := strings.Cut(t.ReadRepository(page), "\n"+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for line := range strings.SplitSeq(section, "\n") {
		command := strings.TrimSpace(line)
		first, _, _ := strings.Cut(strings.TrimPrefix(command, "bin/"), " ")
		if command != line && slices.Contains([]string{"redraft", "redis-cli", "make"}, first) {
			commands = append(commands, command)
		}
	}
	return commands
}

// TestHealthPage runs the commands of docs/monitoring.md that say whether a node is healthy: on one that is, on one that was removed,
// and on one that is left alone.
func TestHealthPage(t *testing.T) { harness.Simulated(t, testHealthPage) }

func testHealthPage(t *harness.T) {
	commands := pageCommands(t, "docs/monitoring.md", "## Is a node healthy?")
	if len(commands) != 2 {
		t.Fatalf("the section has the commands %q, want 2", commands)
	}
	check := func(p *harness.Node, ready bool, says string) {
		t.Helper()
		redistest.Eventually(t, fmt.Sprintf("%s to be ready: %v", p.Name, ready), func() error {
			for i, command := range commands {
				words := strings.Fields(strings.Replace(command, "7001", p.Port(), 1))
				out, errs, status := t.Redraft(words[1:]...)
				if ok := i == 0 || ready; ok != (status == 0) || !strings.Contains(out+errs, []string{"PONG", says}[i]) {
					return fmt.Errorf("%s: status %d, output %s%s", command, status, out, errs)
				}
			}
			return nil
		})
	}
	nodes := t.StartCluster(3)
	lead := harness.Leader(t, nodes)
	removed, other := nodes[(lead+1)%3], nodes[(lead+2)%3]
	for _, p := range nodes {
		check(p, true, "READY")
	}
	id, err := removed.Status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	nodes[lead].Must("RAFT", "REMOVE", id)
	check(removed, false, "removed")
	redistest.Eventually(t, "an error that says that the node was removed", func() error {
		if _, err := removed.Ask("GET", "a"); err == nil || !strings.Contains(err.Error(), "removed") {
			return fmt.Errorf("GET returned %v", err) // the node may simply disconnect its clients
		}
		return nil
	})
	check(other, true, "READY")
	nodes[lead].Kill()
	check(other, false, "no leader")
	nodes[lead].Start().Ready()
	check(other, true, "READY")
	removed.Stop()
	removed.Start()
	check(removed, false, "removed")
}

// TestRecoverPage runs the commands of docs/recovery.md for the loss of a majority. Two of four nodes are lost. One of the other two lacks
// a write, so the command must refuse to continue with that one.
func TestRecoverPage(t *testing.T) { harness.Simulated(t, testRecoverPage) }

func testRecoverPage(t *harness.T) {
	const file = "/etc/redraft/6379.conf"
	commands := regexp.MustCompile("redraft recover "+file+".*").FindAllString(t.ReadRepository("docs/recovery.md"), -1)
	if len(commands) != 2 {
		t.Fatalf("the page has the commands %q, want 2", commands)
	}
	nodes := t.StartCluster(4)
	best, behind := nodes[0], nodes[3]
	id, err := best.Status("cluster_id")
	if err != nil {
		t.Fatal(err)
	}
	behind.Stop()
	nodes[harness.Leader(t, nodes[:3])].Must("SET", "a", "1")
	run := func(i int, p *harness.Node) (out, errs string, status int) {
		t.Helper()
		command := strings.Replace(commands[i], file, strings.Join(p.Args, " "), 1)
		command = strings.Replace(command, "CLUSTER-ID", id, 1)
		return t.Redraft(strings.Fields(command)[1:]...)
	}
	if out, errs, status := run(0, behind); status != 1 || !strings.Contains(errs, "a majority of the voters is left") {
		t.Errorf("with a majority: status %d, %s%s", status, out, errs)
	}
	nodes[1].Kill()
	nodes[2].Kill()
	for _, i := range []int{0, 1} {
		if out, errs, status := run(i, behind); status != 1 || !strings.Contains(errs, "has more data than this one") ||
			!strings.Contains(errs, best.Addr[:9]) {
			t.Errorf("on the node that lacks a write: status %d, %s%s", status, out, errs)
		}
	}
	behind.Start()
	redistest.Eventually(t, "the node to answer", func() error { _, err := behind.Ask("PING"); return err })
	best.Stop()
	last, _ := behind.Status("last_index")
	out, errs, status := run(0, best)
	if status != 0 || !strings.Contains(out, id) || !strings.Contains(out, " "+last+" ") || !strings.Contains(out, "--force-new-cluster "+id) {
		t.Errorf("status %d, %s%s\nwant the index %s of the other node, and what to do", status, out, errs, last)
	}
	out, errs, status = run(1, best)
	if status != 0 || strings.Contains(out, "is cluster "+id) {
		t.Fatalf("status %d, %s%s", status, out, errs)
	}
	if !strings.Contains(out, "put --join back") {
		t.Errorf("the output does not say to put --join back:\n%s", out)
	}
	best.Start().Ready()
	if got := best.Must("GET", "a"); got != "1" {
		t.Errorf("a = %v in the new cluster, want 1", got)
	}
	next := t.NewNode("next", "--join", best.Addr).Start().Ready()
	harness.AwaitVoters(t, next, 2)
	best.Stop()
	best.Args = append(best.Args, "--join", next.Addr)
	best.Start().Ready()
	behind.Stop()
	harness.Refused(t, append(behind.Args, "--join", best.Addr), "another cluster", "empty directory",
		"Do not leave out --join")
}

// TestOnlyNodePage follows docs/recovery.md for a single node whose log is damaged in two places: before its snapshot, and after it.
func TestOnlyNodePage(t *testing.T) { harness.Simulated(t, testOnlyNodePage) }

func testOnlyNodePage(t *harness.T) {
	commands := pageCommands(t, "docs/recovery.md", "## The only node has damaged files")
	if len(commands) != 1 {
		t.Fatalf("the section has the commands %q, want 1", commands)
	}
	p := t.NewNode("node").Start().Ready()
	p.Must("SET", "covered", "damaged before the snapshot")
	p.Must("SAVE")
	p.Must("SET", "kept", "1")
	p.Must("SET", "lost", "damaged after the snapshot")
	p.Must("SET", "later", "1")
	p.Kill()
	segments, err := filepath.Glob(filepath.Join(p.Dir(), "group-0", "log", "*.wal"))
	if err != nil || len(segments) != 1 {
		t.Fatal(segments, err)
	}
	storagetest.Change(t, segments[0], func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("damaged "), []byte("DAMAGED ")) })

	args := strings.Fields(strings.Replace(commands[0], "--port 7001 --dir node1", strings.Join(p.Args, " "), 1))[1:]
	out, errs, status := t.Redraft(args...)
	if status != 0 || !strings.Contains(out, "has lost the entries from") {
		t.Fatalf("status %d, %s%s\nwant the entries that are lost", status, out, errs)
	}
	words := strings.Fields(out)
	out, errs, status = t.Redraft(append(args, words[len(words)-2:]...)...)
	if status != 0 {
		t.Fatalf("with the flag: status %d, %s%s", status, out, errs)
	}
	p.Start().Ready()
	if got, want := fmt.Sprint(p.Must("MGET", "covered", "kept", "lost", "later")),
		"[damaged before the snapshot 1 <nil> <nil>]"; got != want {
		t.Errorf("the keys are %s, want %s", got, want)
	}
}

// TestConsoleViewer: the user that docs/console.md proposes must see every view without one refused command.
func TestConsoleViewer(t *testing.T) { harness.Simulated(t, testConsoleViewer) }

func testConsoleViewer(t *harness.T) {
	doc, err := os.ReadFile(filepath.Join(harness.Repository, "docs/console.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(strings.NewReplacer("\\\n", "", "'", "").Replace(string(doc)), "    redis-cli ")
	line, _, _ = strings.Cut(line, "\n")
	p := t.MonitoredNode("node").Start().Ready()
	p.Must(strings.Fields(line)...)
	home := "http://viewer:PASSWORD@" + p.MonitoredAt() + "/"
	for _, view := range observe.Views() {
		harness.ExpectConsolePage(t, home+view.Name+"?db=1", 200, "Healthy")
	}
	for _, write := range []string{"SET a v", "RPUSH b v", "SADD c v", "HSET d f v", "ZADD e 1 v", "XADD f 1 v v"} {
		words := strings.Fields(write)
		p.Must(words...)
		harness.ExpectConsolePage(t, home+"keys?key="+words[1], 200, ">v")
	}
	p.Must("RAFT", "SPREAD")
	harness.ExpectConsolePage(t, home, 200, `id="groups"`)
	if refused := p.Must("ACL", "LOG"); fmt.Sprint(refused) != "[]" {
		t.Errorf("the node has refused commands: %v", refused)
	}
}

// TestSampleStarts: docs/deploy/redraft.conf must start a node, and have no directive without effect.
func TestSampleStarts(t *testing.T) { harness.Simulated(t, testSampleStarts) }

func testSampleStarts(t *harness.T) {
	p := t.NewNode("sample", "--sentinel-port", t.FreePort())
	p.Args = append([]string{filepath.Join(harness.Repository, "docs/deploy/redraft.conf")}, p.Args...)
	p.Start().Ready().Must("SET", "k", "v")
	if strings.Contains(p.LogText(), "no effect") {
		t.Errorf("the log has a warning:\n%s", p.LogText())
	}
}

// TestPagesAskBeforeStops: the commands of the pages stop a node only after it has said that this is safe.
func TestPagesAskBeforeStops(t *testing.T) { harness.Simulated(t, testPagesAskBeforeStops) }

func testPagesAskBeforeStops(t *harness.T) {
	// In these sections there is no majority to keep: all nodes stop, the node is alone, or the majority is lost.
	exempt := []string{"Restore a backup", "Too few voters are left", "4. Restart"}
	stop := regexp.MustCompile(`(?m)^.*(systemctl (stop|restart|kill)|docker-compose rm --stop|kubectl delete|SHUTDOWN).*$`)
	check := func(page, script string) {
		if line := stop.FindString(script); line != "" && !regexp.MustCompile(`ping .*--safe-to-stop.* && `).MatchString(line) {
			t.Errorf("%s does not wait for --safe-to-stop: %s", page, line)
		}
	}
	for _, s := range append(handbookSteps(t), pageSteps(t, "docs/tutorial.md", "")...) {
		if !slices.Contains(exempt, s.heading) {
			check(s.page, s.script)
		}
	}
	for _, page := range []string{"docs/sharding.md", "docs/containers.md", "docs/kubernetes.md"} {
		blocks := regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(t.ReadRepository(page), -1)
		for _, block := range blocks {
			check(page, block)
		}
		if !slices.ContainsFunc(blocks, func(block string) bool { return strings.Contains(block, "--safe-to-stop") }) {
			t.Errorf("%s has no command with --safe-to-stop", page)
		}
	}
}
