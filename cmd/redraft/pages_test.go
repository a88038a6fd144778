package main

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// pageCommands returns the commands in a section of a page: the indented lines that begin with "redraft", "redis-cli" or "make".
func pageCommands(t *testing.T, page, heading string) []string {
	t.Helper()
	_, section, found := strings.Cut(readRepository(t, page), "\n"+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var commands []string
	for _, line := range strings.Split(section, "\n") {
		command := strings.TrimSpace(line)
		if first, _, _ := strings.Cut(command, " "); command != line && slices.Contains([]string{"redraft", "redis-cli", "make"}, first) {
			commands = append(commands, command)
		}
	}
	return commands
}

// TestHealthPage runs the commands of docs/recovery.md that say whether a node is healthy: on one that is, on one that was removed,
// and on one that is left alone.
func TestHealthPage(t *testing.T) {
	t.Parallel()
	commands := pageCommands(t, "docs/recovery.md", "## Is a node healthy?")
	if len(commands) != 2 {
		t.Fatalf("the section has the commands %q, want 2", commands)
	}
	check := func(p *process, ready bool, says string) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s to be ready: %v", p.name, ready), func() error {
			for i, command := range commands {
				words := strings.Fields(strings.Replace(command, "7001", p.port(), 1))
				out, errs, status := execute(t, nil, program, words[1:]...)
				if ok := i == 0 || ready; ok != (status == 0) || !strings.Contains(out+errs, []string{"PONG", says}[i]) {
					return fmt.Errorf("%s: status %d, output %s%s", command, status, out, errs)
				}
			}
			return nil
		})
	}
	nodes := startCluster(t, 3)
	lead := leader(t, nodes)
	removed, other := nodes[(lead+1)%3], nodes[(lead+2)%3]
	for _, p := range nodes {
		check(p, true, "READY")
	}
	id, err := removed.status("node_id")
	if err != nil {
		t.Fatal(err)
	}
	nodes[lead].must("RAFT", "REMOVE", id)
	check(removed, false, "removed")
	eventually(t, "an error that says that the node was removed", func() error {
		if _, err := removed.ask("GET", "a"); err == nil || !strings.Contains(err.Error(), "removed") {
			return fmt.Errorf("GET returned %v", err) // the node may just disconnect its clients
		}
		return nil
	})
	check(other, true, "READY")
	nodes[lead].kill()
	check(other, false, "no leader")
	nodes[lead].start().ready()
	check(other, true, "READY")
	removed.stop()
	removed.start()
	check(removed, false, "removed")
}

// TestRecoverPage runs the commands of docs/recovery.md for the loss of a majority. Two of four nodes are lost. One of the other two
// lacks a write, so the command must refuse to go on with that one.
func TestRecoverPage(t *testing.T) {
	t.Parallel()
	commands := pageCommands(t, "docs/recovery.md", "## Too few voters are left")
	if len(commands) != 4 {
		t.Fatalf("the section has the commands %q, want 4", commands)
	}
	nodes := startCluster(t, 4)
	best, behind := nodes[0], nodes[3]
	id, err := best.status("cluster_id")
	if err != nil {
		t.Fatal(err)
	}
	behind.stop()
	nodes[leader(t, nodes[:3])].must("SET", "a", "1")
	run := func(i int, p *process) (out, errs string, status int) {
		t.Helper()
		command := strings.Replace(commands[i], "--port 7001 --dir node1", strings.Join(p.args, " "), 1)
		command = strings.Replace(command, "7399413b6d79e298b3deecf3d5a3f7785b0a1664", id, 1)
		return execute(t, nil, program, strings.Fields(command)[1:]...)
	}
	if out, errs, status := run(0, behind); status != 1 || !strings.Contains(errs, "a majority of the voters is left") {
		t.Errorf("with a majority: status %d, %s%s", status, out, errs)
	}
	nodes[1].kill()
	nodes[2].kill()
	for _, i := range []int{0, 1} {
		if out, errs, status := run(i, behind); status != 1 || !strings.Contains(errs, "has more data than this one") || !strings.Contains(errs, best.addr[:9]) {
			t.Errorf("on the node that lacks a write: status %d, %s%s", status, out, errs)
		}
	}
	behind.start()
	eventually(t, "the node to answer", func() error { _, err := behind.ask("PING"); return err })
	best.stop()
	last, _ := behind.status("last_index")
	out, errs, status := run(0, best)
	if status != 0 || !strings.Contains(out, id) || !strings.Contains(out, " "+last+" ") || !strings.Contains(out, "--force-new-cluster "+id) {
		t.Errorf("status %d, %s%s\nwant the index %s of the other node, and what to do", status, out, errs, last)
	}
	if out, errs, status = run(1, best); status != 0 || strings.Contains(out, "is cluster "+id) {
		t.Fatalf("status %d, %s%s", status, out, errs)
	}
	if !strings.Contains(out, "put --join back") {
		t.Errorf("the output does not say to put --join back:\n%s", out)
	}
	if want := "redraft --port 7001 --dir node1"; commands[2] != want {
		t.Fatalf("the third command is %q, want %q", commands[2], want)
	}
	best.start().ready()
	if got := best.must("GET", "a"); got != "1" {
		t.Errorf("a = %v in the new cluster, want 1", got)
	}
	next := newNode(t, "next", strings.Fields(strings.Replace(commands[3], "127.0.0.1:7001", best.addr, 1))[5:]...).start().ready()
	awaitVoters(t, next, 2)
	best.stop()
	best.args = append(best.args, "--join", next.addr)
	best.start().ready()
	behind.stop()
	refused(t, exec.Command(program, append(behind.args, "--join", best.addr)...), "another cluster", "empty directory", "Do not leave out --join")
}

// TestOnlyNodePage follows docs/recovery.md for a single node whose log is damaged in two places: before its snapshot, and after it.
func TestOnlyNodePage(t *testing.T) {
	t.Parallel()
	commands := pageCommands(t, "docs/recovery.md", "## The only node has damaged files")
	if len(commands) != 1 {
		t.Fatalf("the section has the commands %q, want 1", commands)
	}
	p := newNode(t, "node").start().ready()
	p.must("SET", "covered", "damaged before the snapshot")
	p.must("SAVE")
	p.must("SET", "kept", "1")
	p.must("SET", "lost", "damaged after the snapshot")
	p.must("SET", "later", "1")
	p.kill()
	segments, err := filepath.Glob(filepath.Join(p.dir(), "group-0", "log", "*.wal"))
	if err != nil || len(segments) != 1 {
		t.Fatal(segments, err)
	}
	storagetest.Change(t, segments[0], func(b []byte) []byte { return bytes.ReplaceAll(b, []byte("damaged "), []byte("DAMAGED ")) })

	args := strings.Fields(strings.Replace(commands[0], "--port 7001 --dir node1", strings.Join(p.args, " "), 1))[1:]
	out, errs, status := execute(t, nil, program, args...)
	if status != 0 || !strings.Contains(out, "has lost the entries from") {
		t.Fatalf("status %d, %s%s\nwant the entries that are lost", status, out, errs)
	}
	words := strings.Fields(out)
	if out, errs, status = execute(t, nil, program, append(args, words[len(words)-2:]...)...); status != 0 {
		t.Fatalf("with the flag: status %d, %s%s", status, out, errs)
	}
	p.start().ready()
	if got, want := fmt.Sprint(p.must("MGET", "covered", "kept", "lost", "later")), "[damaged before the snapshot 1 <nil> <nil>]"; got != want {
		t.Errorf("the keys are %s, want %s", got, want)
	}
}
