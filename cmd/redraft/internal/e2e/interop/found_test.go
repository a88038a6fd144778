package interop

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

func TestRestoreFlag(t *testing.T) { harness.Simulated(t, testRestoreFlag) }

func testRestoreFlag(t *harness.T) {
	file := t.WriteFile("old.rdb", harness.RDBWith("from the file"))
	other := t.WriteFile("other.rdb", harness.RDBWith("other"))
	p := t.NewNode("node1", "--restore", file)
	p.RefusedWith([]string{"--join", "127.0.0.1:1"}, "--restore", "--join")
	p.RefusedWith([]string{"--restore", file + ".missing"}, "no such file", "--restore")
	p.RefusedWith([]string{"--restore", t.WriteFile("cut.rdb", harness.RDBWith("cut")[:15])}, "cut.rdb", "at byte 15")
	p.RefusedWith([]string{"--restore", t.WriteFile("a.aof", "*1\r\n$6\r\nNOSUCH\r\n")}, "NOSUCH", "--restore-skip-unsupported")
	if left, _ := os.ReadDir(p.Dir()); len(left) != 1 {
		t.Fatalf("the directory has %v, want only its lock", left)
	}

	p.WantStart("from the file", "keys=1").Must("SET", "k", "newer")
	p.Kill()
	p.WantStart("newer", "--restore has no effect").Kill()
	p.RefusedWith([]string{"--restore", other}, "never replaces data")
	if err := os.Rename(other, file); err != nil {
		t.Fatal(err)
	}
	p.RefusedWith(nil, "never replaces data")
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	p.WantStart("newer", "--restore has no effect")
}

func TestRestoreSkips(t *testing.T) { harness.Simulated(t, testRestoreSkips) }

func testRestoreSkips(t *harness.T) {
	file := t.WriteFile("appendonly.aof", harness.RDBWith("v")+"*1\r\n$6\r\nNOSUCH\r\n")
	p := t.NewNode("node1", "--restore", file, "--restore-skip-unsupported", "--maxmemory-samples", "7").WantStart("v", "skipped=1")
	if got := client.Field(p.Must("CONFIG", "GET", "maxmemory-samples"), "maxmemory-samples"); got != "7" {
		t.Errorf("a replicated parameter of the flags is %v in the cluster", got)
	}
}

// TestRestorePassesOver: data that no key needs does not stop the load. A key of a module still does.
func TestRestorePassesOver(t *testing.T) { harness.Simulated(t, testRestorePassesOver) }

func testRestorePassesOver(t *harness.T) {
	const (
		module     = "\x81\x00\x00\x00\x00\x00\x00\x00\x00" // its id
		moduleData = "\xf7" + module + "\x02\x02\x05\x03abc\x00"
		slot, use  = "\x79\x41\x00", "\x6b\x32" // of Redis Enterprise
		key, end   = "\x00\x01k\x01v", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	)
	p := t.NewNode("node1", "--restore", t.WriteFile("sound.rdb", "REDIS0009"+moduleData+slot+use+key+slot+end))
	p.RefusedWith([]string{"--restore", t.WriteFile("needed.rdb", "REDIS0009"+moduleData+"\x07\x01m"+module+"\x00"+end)}, `key "m"`)
	p.WantStart("v", "module=AAAAAAAAA")
}

func TestDumpInDirectory(t *testing.T) { harness.Simulated(t, testDumpInDirectory) }

func testDumpInDirectory(t *harness.T) {
	first := t.NewNode("node1")
	dump := first.PutFile("dump.rdb", harness.RDBWith("first"))
	aof := first.PutFile("appendonly.aof", "")
	first.RefusedWith(nil, "appendonly.aof", "--restore")
	if err := os.Remove(aof); err != nil {
		t.Fatal(err)
	}
	first.WantStart("first", "creates a new cluster from the RDB file").Must("SET", "k", "newer")
	first.Must("SAVE")
	first.Kill()
	first.WantStart("newer", "is not loaded, because this node has data")
	if got, err := os.ReadFile(dump); err != nil || string(got) != harness.RDBWith("first") {
		t.Errorf("the file of another server was changed, error %v", err)
	}

	second := t.NewNode("node2", "--join", first.Addr)
	second.PutFile("dump.rdb", harness.RDBWith("second"))
	second.WantStart("newer", "is not loaded, because this node joins").Kill()
	second.RefusedWith([]string{"--restore", dump}, "never replaces data")
}

// TestOwnDump: a node that has lost everything but its own dump.rdb does not become a new cluster unless it is told to.
func TestOwnDump(t *testing.T) { harness.Simulated(t, testOwnDump) }

func testOwnDump(t *harness.T) {
	p := t.NewNode("node1", "--requirepass", "secret").Start().Ready()
	run := func(words ...string) any {
		c, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Do(words...); err == nil || !strings.HasPrefix(err.Error(), "NOAUTH") {
			t.Fatalf("%q without the password: error %v", words, err)
		}
		_, _ = c.Do("AUTH", "secret")
		answer, err := c.Do(words...)
		if err != nil {
			t.Fatalf("%q: %v", words, err)
		}
		return answer
	}
	run("INCR", "n")
	run("SAVE")
	p.Kill()
	p.Args = p.Args[:len(p.Args)-2] // from now on the password comes from the file
	if err := errors.Join(os.RemoveAll(filepath.Join(p.Dir(), "group-0")), os.Remove(filepath.Join(p.Dir(), "node.json"))); err != nil {
		t.Fatal(err)
	}
	p.RefusedWith(nil, "has lost the log", "--join", "--restore")

	p.Args = append(p.Args, "--restore", filepath.Join(p.Dir(), "dump.rdb"))
	for _, want := range []int64{2, 3} { // before the second start, SAVE has replaced the file
		p.Start().Ready()
		if got := run("INCR", "n"); got != want {
			t.Errorf("n is %v, want %d", got, want)
		}
		run("SAVE")
		p.Kill()
	}
}
