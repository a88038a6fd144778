package interop

import (
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestCopyBetweenClusters covers what needs no redis-server: the flags, passwords, and the deadlines of fields.
func TestCopyBetweenClusters(t *testing.T) { harness.Simulated(t, testCopyBetweenClusters) }

func testCopyBetweenClusters(t *harness.T) {
	from, to := t.NewNode("from").Start(), t.NewNode("to").Start()
	from.Ready().MustAll("HSET h a 1 b 2", "HEXPIRE h 100000 FIELDS 1 a", "SELECT 5", "SET s v EX 100000",
		"ACL SETUSER reader on >secret ~* &* +@all")
	to.Ready().MustAll("SELECT 7", "SET own v")
	source, target := " redis://reader:secret@"+from.Addr, " --to "+to.URL()

	t.ExpectRun(1, "import"+target, "--from: write the address as")
	t.ExpectRun(1, "import --changes never --from"+source+target, "--changes takes")
	t.ExpectRun(1, "import --from redis://reader:wrong@"+from.Addr+target, "WRONGPASS")
	t.ExpectRun(1, "import --overwrite --from "+to.URL()+target, "the same cluster")
	t.ExpectRun(1, "import --from"+source+target, "holds 1 keys", "--overwrite")
	t.Setenv("REDRAFT_SOURCE_PASSWORD", "secret")
	t.ExpectRun(0, "import --overwrite --from redis://reader@"+from.Addr+target, "holds 2 keys", "2 keys copied", "1 deleted")
	t.ExpectRun(0, "compare --with"+source+target, "equal: 2 keys")
	to.MustAll("HPERSIST h FIELDS 1 a")
	t.ExpectRun(1, "compare --with"+source+target, `database 0, key "h": the deadlines of fields differ`, "1 difference")
	to.MustAll("CONFIG SET requirepass other")
	t.ExpectRun(1, "compare --with"+source+target, "connecting to redraft", "NOAUTH", "REDRAFT_TARGET_PASSWORD")
}
