package interop

import (
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestBackupFromStdin: import and restore read a file from a pipe, verify it first, and leave no copy behind. backup and export write to one.
func TestBackupFromStdin(t *testing.T) { harness.AlwaysSimulated(t, testBackupFromStdin) }

func testBackupFromStdin(t *harness.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	pipe := func(input string, wantStatus int, want string, args ...string) {
		t.Helper()
		var out strings.Builder
		program := t.SimulatedProgram(&out, &out)
		program.Stdin = strings.NewReader(input)
		if status := program.Main(args); status != wantStatus || !strings.Contains(out.String(), want) {
			t.Fatalf("%q: status %d, want %d and %q:\n%s", args, status, wantStatus, want, &out)
		}
		if left, _ := os.ReadDir(temporary); len(left) > 0 {
			t.Fatalf("%q has left %v", args, left)
		}
	}
	p := t.NewNode("node").Start().Ready()
	p.Must("SET", "key", "value")
	backup := t.MustRun("backup", "-p", p.Port(), "-")
	p.Must("FLUSHALL")

	pipe(backup, 0, "-: OK", "check", "-")
	pipe("", 1, "add -i", "import", "-p", p.Port(), "-")
	pipe(backup, 1, "only once", "import", "-p", p.Port(), "-", "-")
	pipe(backup[:len(backup)-4], 1, "stdin", "import", "-p", p.Port(), "-")
	pipe(backup, 0, "1 keys restored", "import", "-p", p.Port(), "-")

	p.Must("FLUSHALL")
	exported := t.MustRun("export", "--dir", p.Dir(), "--before-flush", "last", "-")
	pipe(exported, 0, "1 keys restored", "import", "-p", p.Port(), "-")

	restored := t.NewNode("restored")
	pipe(backup, 0, "Restored cluster", restored.RestoreArgs("--from", "-")...)
	restored.Start().Ready().Expect([]string{"key"}, []string{"value"})
}
