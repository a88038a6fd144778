package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestUndoInUpgrade: under a leader of version 0.1, a follower can undo a flush. It cannot know that no write is missing after its
// last entry, so it refuses to export the present.
func TestUndoInUpgrade(t *testing.T) { harness.Processes(t, testUndoInUpgrade) }

func testUndoInUpgrade(t *harness.T) {
	harness.SkipIfShort(t)
	leader := t.NewNode("earlier", harness.AvoidElections()...)
	leader.Bin = t.OldProgram(harness.Version01()) // does not tell its followers how far it has applied
	leader.Start().Ready()
	follower := t.NewNode("present", harness.AvoidElections("--join", leader.Addr)...).Start().Ready()
	export := func(target string, status int, text string) string {
		file := filepath.Join(t.TempDir(), "state.rdb")
		t.ExpectRun(status, fmt.Sprintf("export --dir %s %s %s", follower.Dir(), target, file), text)
		return file
	}

	leader.MustAll("MSET lost old kept old", "FLUSHALL", "SET kept new")
	follower.AwaitInfo("undo_flushes", "1")
	t.MustRun("import", "--keep-existing", "-p", leader.Port(), export("--before-flush last", 0, "checked"))
	follower.Expect([]string{"lost", "kept"}, []string{"old", "new"})

	time.Sleep(200 * time.Millisecond) // so that the time is after the last entry
	export("--to-time "+time.Now().UTC().Format(backup.TimeLayout), 1, "a node that is up to date")
}
