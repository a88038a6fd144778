package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/snapshot"
)

// rdbWith returns an RDB file of another server, in which the key k has a value.
func rdbWith(value string) string {
	var b strings.Builder
	out := snapshot.NewWriter(&b)
	out.Header()
	out.Key(snapshot.TypeString, []byte("k"))
	out.Text(value)
	_ = out.Close()
	return b.String()
}

// putFile writes a file into the data directory of a node, and returns its path.
func (p *process) putFile(name, content string) string {
	p.t.Helper()
	path := filepath.Join(p.dir(), name)
	if err := os.MkdirAll(p.dir(), 0o700); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

// refusedWith checks that the node does not start with more flags, and that its error has the words.
func (p *process) refusedWith(flags []string, words ...string) {
	p.t.Helper()
	refused(p.t, exec.Command(program, slices.Concat(p.args, flags)...), words...)
}

// wantStart starts a node, and checks the value of the key k and a text in the log.
func (p *process) wantStart(value any, logged string) *process {
	p.t.Helper()
	if got := p.start().ready().must("GET", "k"); got != value || !strings.Contains(p.logText(), logged) {
		p.t.Fatalf("k is %v, want %v, and %q in the log", got, value, logged)
	}
	return p
}

func TestRestoreFlag(t *testing.T) {
	t.Parallel()
	file, other := writeFile(t, "old.rdb", rdbWith("from the file")), writeFile(t, "other.rdb", rdbWith("other"))
	p := newNode(t, "node1", "--restore", file)
	p.refusedWith([]string{"--join", "127.0.0.1:1"}, "--restore", "--join")
	p.refusedWith([]string{"--restore", file + ".missing"}, "no such file", "--restore")
	p.refusedWith([]string{"--restore", writeFile(t, "cut.rdb", rdbWith("cut")[:15])}, "cut.rdb", "at byte 15")
	p.refusedWith([]string{"--restore", writeFile(t, "a.aof", "*1\r\n$6\r\nNOSUCH\r\n")}, "NOSUCH", "--restore-skip-unsupported")
	if left, _ := os.ReadDir(p.dir()); len(left) != 1 {
		t.Fatalf("the directory has %v, want only its lock", left)
	}

	p.wantStart("from the file", "keys=1").must("SET", "k", "newer")
	p.kill()
	p.wantStart("newer", "--restore has no effect").kill()
	p.refusedWith([]string{"--restore", other}, "never replaces data")
	if err := os.Rename(other, file); err != nil {
		t.Fatal(err)
	}
	p.refusedWith(nil, "never replaces data")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	p.wantStart("newer", "--restore has no effect")
}

func TestRestoreSkips(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "appendonly.aof", rdbWith("v")+"*1\r\n$6\r\nNOSUCH\r\n")
	p := newNode(t, "node1", "--restore", file, "--restore-skip-unsupported", "--maxmemory-samples", "7").wantStart("v", "skipped=1")
	if got := field(p.must("CONFIG", "GET", "maxmemory-samples"), "maxmemory-samples"); got != "7" {
		t.Errorf("a replicated parameter of the flags is %v in the cluster", got)
	}
}

func TestDumpInDirectory(t *testing.T) {
	t.Parallel()
	first := newNode(t, "node1")
	dump, aof := first.putFile("dump.rdb", rdbWith("first")), first.putFile("appendonly.aof", "")
	first.refusedWith(nil, "appendonly.aof", "--restore")
	if err := os.Remove(aof); err != nil {
		t.Fatal(err)
	}
	first.wantStart("first", "creates a new cluster from the RDB file").must("SET", "k", "newer")
	first.must("SAVE")
	first.kill()
	first.wantStart("newer", "is not loaded, because this node has data")
	if got, err := os.ReadFile(dump); err != nil || string(got) != rdbWith("first") {
		t.Errorf("the file of another server was changed, error %v", err)
	}

	second := newNode(t, "node2", "--join", first.addr)
	second.putFile("dump.rdb", rdbWith("second"))
	second.wantStart("newer", "is not loaded, because this node joins").kill()
	second.refusedWith([]string{"--restore", dump}, "never replaces data")
}

// TestOwnDump: a node that has lost everything but its own dump.rdb does not become a new cluster unless it is told to.
func TestOwnDump(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node1", "--requirepass", "secret").start().ready()
	run := func(words ...string) any {
		c, err := p.connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		if _, err := c.do(words...); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
			t.Fatalf("%q without the password: error %v", words, err)
		}
		_, _ = c.do("AUTH", "secret")
		answer, err := c.do(words...)
		if err != nil {
			t.Fatalf("%q: %v", words, err)
		}
		return answer
	}
	run("INCR", "n")
	run("SAVE")
	p.kill()
	p.args = p.args[:len(p.args)-2] // from now on the password comes from the file
	if err := errors.Join(os.RemoveAll(filepath.Join(p.dir(), "group-0")), os.Remove(filepath.Join(p.dir(), "node.json"))); err != nil {
		t.Fatal(err)
	}
	p.refusedWith(nil, "has lost the log", "--join", "--restore")

	p.args = append(p.args, "--restore", filepath.Join(p.dir(), "dump.rdb"))
	for _, want := range []int64{2, 3} { // before the second start, SAVE has replaced the file
		p.start().ready()
		if got := run("INCR", "n"); got != want {
			t.Errorf("n is %v, want %d", got, want)
		}
		run("SAVE")
		p.kill()
	}
}
