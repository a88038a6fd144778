package interop

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

func TestBackupFromURL(t *testing.T) { harness.Simulated(t, testBackupFromURL) }

func testBackupFromURL(t *harness.T) {
	n := t.NewNode("node").Start()
	file := filepath.Join(t.TempDir(), "b.rdb")
	n.Ready().MustAll("ACL SETUSER backups on >secret +raft|backup", "CONFIG SET requirepass other")
	t.ExpectRun(0, "backup --from redis://backups:secret@"+n.Addr+" "+file, "checked")
	for _, from := range []string{"redis://:secret@", ":secret@", "http://:secret@", "secret:"} {
		if out := t.ExpectRun(1, "backup --from "+from+n.Addr+" "+file); strings.Contains(out, "secret") {
			t.Errorf("%s: the password is printed: %s", from, out)
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	t.ExpectRun(1, "backup --from "+n.Addr+" "+missing+"/b.rdb", "the directory "+missing+" does not exist")
}

func TestAdviceAboutBackups(t *testing.T) { harness.Simulated(t, testAdviceAboutBackups) }

func testAdviceAboutBackups(t *harness.T) {
	t.ExpectRun(1, "restore b.rdb", "redraft --restore FILE")
	for flags, warns := range map[string]bool{"": false, "--backup-schedule 6h": true, "--backup-schedule 6h --backup-dir b": false} {
		if out := t.ExpectRun(0, "--check-config "+flags); strings.Contains(out, "set backup-dir") != warns {
			t.Errorf("%q: %s", flags, out)
		}
	}
}

func TestFlushIsLogged(t *testing.T) { harness.Simulated(t, testFlushIsLogged) }

func testFlushIsLogged(t *harness.T) {
	n := t.NewNode("node").Start()
	n.Ready().MustAll("SET k v", "FLUSHALL", "MULTI", "SET k v", "SWAPDB 0 1", "EXEC", "FLUSHDB")
	n.AwaitOutput("command=flushdb", 1)
	found := regexp.MustCompile(`databases" command=(\w+) client=127\S+ user=default index=(\d+)`).FindAllStringSubmatch(n.LogText(), -1)
	if len(found) != 3 || found[0][1] != "flushall" || found[1][1] != "swapdb" || found[0][2] == found[1][2] || found[1][2] == found[2][2] {
		t.Errorf("got %q in the log:\n%s", found, n.LogText())
	}
}

// TestHostIsNoRequestForHelp: -h names the host in redis-cli. Where it cannot, a script must fail, instead of printing help and succeeding.
func TestHostIsNoRequestForHelp(t *testing.T) { harness.Simulated(t, testHostIsNoRequestForHelp) }

func testHostIsNoRequestForHelp(t *harness.T) {
	for _, args := range []string{"-h 127.0.0.2 ping", "check -h127.0.0.2", "recover -h 127.0.0.2", "restore --to-latest -h 127.0.0.2"} {
		t.ExpectRun(1, args, "-h does not name a host")
	}
	port := strconv.Itoa(t.FreePorts(1)[0])
	for _, args := range []string{"backup -h 127.0.0.2 b.rdb", "ping -h 127.0.0.2", "ping -h127.0.0.2"} {
		t.ExpectRun(1, args+" -p "+port, "127.0.0.2:"+port)
	}
	t.ExpectRun(1, "ping -host 127.0.0.2", "did you mean --host?")
	for _, args := range []string{"check -h", "check --help x", "help check"} {
		if out := t.ExpectRun(0, args, "redraft check FILE|URL…", "undamaged"); strings.Contains(out, "redraft import") {
			t.Errorf("%s prints the help of other subcommands:\n%s", args, out)
		}
	}
}

func TestAdviceAboutWrongFiles(t *testing.T) { harness.Simulated(t, testAdviceAboutWrongFiles) }

func testAdviceAboutWrongFiles(t *harness.T) {
	dir := t.TempDir()
	const entries = "00000000000000000001-5701b86430f6cc22ba03fecca4a6da9d960f8aff.partial"
	for name, content := range map[string]string{"dump.rdb": "REDIS0010\xfe\x00\x00\x01k\x09abcdefg", entries: "REDRAFT-ARCHIVE1"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	dump := filepath.Join(dir, "dump.rdb")
	t.ExpectRun(1, dump, "--restore "+dump)
	t.ExpectRun(1, "check "+dump, "cut off")
	t.ExpectRun(1, "check "+filepath.Join(dir, entries), "redraft restore --to-latest")
	t.ExpectRun(1, "restore --to-latest --from "+dump, "redraft --restore FILE")
	t.ExpectRun(1, "restore --to-latest --from "+dir+" "+dir, "its own --from")
}

// TestStepsAfterRestore: a node with bootstrap-expect does not start without --join, so restore must not advise that.
func TestStepsAfterRestore(t *testing.T) { harness.Simulated(t, testStepsAfterRestore) }

func testStepsAfterRestore(t *harness.T) {
	n := t.NewNode("node").Start().Ready()
	file := filepath.Join(t.TempDir(), "b.rdb")
	t.ExpectRun(0, "backup --from "+n.Addr+" "+file)
	restore := "restore --to-latest --from " + file + " --join 127.0.0.1:1 --dir "
	t.ExpectRun(0, restore+t.TempDir(), "without --join this time")
	if out := t.ExpectRun(0, restore+t.TempDir()+" --bootstrap-expect 3", "usual flags"); strings.Contains(out, "without --join") {
		t.Errorf("with bootstrap-expect, restore prints:\n%s", out)
	}
}
