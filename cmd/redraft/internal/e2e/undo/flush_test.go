package undo

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// export runs `redraft export` on the directories of nodes, and returns the file.
func export(t *harness.T, status int, flags string, nodes ...*harness.Node) string {
	t.Helper()
	for _, p := range nodes {
		flags += " --dir " + p.Dir()
	}
	file := filepath.Join(t.TempDir(), "before.rdb")
	t.ExpectRun(status, "export "+flags+" "+file, "checked")
	return file
}

func bringBack(t *harness.T, to *harness.Node, files ...string) {
	t.Helper()
	t.MustRun(append([]string{"import", "--keep-existing", "-p", to.Port()}, files...)...)
}

func awaitEvents(t *harness.T, p *harness.Node, texts ...string) {
	t.Helper()
	redistest.Eventually(t, "the events of "+p.Name, func() error {
		events, err := url.PathUnescape(harness.AsText(p.Must("INFO", "events")))
		if err != nil {
			return err
		}
		return harness.ContainsEach(events, texts...)
	})
}

// TestUndoFlushAll: with the default settings, two commands bring all old keys back, and newer writes stay.
func TestUndoFlushAll(t *testing.T) {
	t.Parallel()
	t.Run("one group", func(t *testing.T) { harness.Simulated(t, func(t *harness.T) { undoFlushAll(t, t.StartUnspread(3)) }) })
	t.Run("spread", func(t *testing.T) {
		harness.Simulated(t, func(t *harness.T) {
			harness.SkipIfShort(t)
			undoFlushAll(t, t.StartSpread(3))
		})
	})
}

func undoFlushAll(t *harness.T, c *harness.SpreadCluster) {
	old := harness.Size(500, 100_000)
	fresh := harness.Size(50, 1000)
	p := c.Nodes[1]
	c.Fill(old)
	pipe := harness.NewPipeline(t, p, "t")
	pipe.Send("SELECT 3", "SET other 1", "SELECT 0", "SET changed old", "SET last 1", "FLUSHALL", "SET changed new")
	for range 7 {
		pipe.Reply()
	}
	c.EachKey(p, fresh, func(key, value string) ([]string, any) { return []string{"SET", "new" + key, value}, "OK" })
	for _, each := range c.Nodes {
		awaitEvents(t, each, "kind=flush", "FLUSHALL from 127.0.0.1:", "was applied in entry")
	}

	bringBack(t, p, export(t, 0, "--before-flush last", c.Nodes[2]))
	c.Verify(p, old)
	c.EachKey(p, fresh, func(key, value string) ([]string, any) { return []string{"GET", "new" + key}, value })
	p.Expect([]string{"changed", "last"}, []string{"new", "1"})
	pipe.Send("SELECT 3", "EXISTS other")
	if !strings.Contains(pipe.Reply()+pipe.Reply(), "1") {
		t.Error("the key of database 3 is missing")
	}
}

// TestUndoOutlivesTheLog: snapshots, the truncation of the log, later flushes and a crash must not destroy what is kept.
func TestUndoOutlivesTheLog(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "boltdb"} {
		t.Run(store, func(t *testing.T) { harness.Simulated(t, func(t *harness.T) { undoOutlivesTheLog(t, store) }) })
	}
}

func undoOutlivesTheLog(t *harness.T, store string) {
	p := t.NewNode("a", "--log-store", store, "--max-log-bytes", "8mb").Start().Ready()
	p.MustAll("SET saved 1", "SAVE", "SET logged 2")
	p.Must("EVAL", "return redis.call('FLUSHDB')", "0")
	flush := p.AppliedIndex()
	awaitEvents(t, p, "(keys: 2) in a script of user default was applied in entry "+flush)
	p.AwaitInfo("undo_flushes", "1")
	p.MustAll("FLUSHALL", "SET swapped 3", "SWAPDB 0 1") // the first flush deletes nothing
	p.AwaitInfo("undo_flushes", "2")
	p.Kill()
	p.Start().Ready()
	for range 12 {
		p.MustAll("SET filler "+strings.Repeat("x", 1<<20), "SAVE")
	}
	p.AwaitInfo("undo_flushes", "2")
	if err := p.LogsTimes("was applied", 0)(); err != nil {
		t.Errorf("old flushes are events again after the start: %v", err)
	}
	redistest.Eventually(t, "the kept files to take space", func() error { return harness.AtLeast(p.Figure("persistence", "undo_bytes"), 1<<20) })

	t.ExpectRun(0, "export --list --dir "+p.Dir(), "FLUSHDB of database 0  2     "+flush, "SWAPDB 0 1")
	bringBack(t, p, export(t, 0, "--before-flush "+flush, p), export(t, 0, "--before-flush last", p))
	p.Expect([]string{"saved", "logged", "swapped"}, []string{"1", "2", "3"})

	p.Must("CONFIG", "SET", "undo-keep", "0")
	awaitEvents(t, p, "can no longer undo")
	t.ExpectRun(1, "export --before-flush last --dir "+p.Dir()+" "+filepath.Join(t.TempDir(), "none.rdb"), "no FLUSHALL")
	if left, _ := os.ReadDir(filepath.Join(p.Dir(), "undo")); len(left) > 0 {
		t.Errorf("files are left: %v", left)
	}
}

// TestUndoOnSeveralHosts: no node of a large cluster has all groups. Their files together must have all keys, even if slots were moving,
// and if the groups are gone by now.
func TestUndoOnSeveralHosts(t *testing.T) { harness.Simulated(t, testUndoOnSeveralHosts) }

func testUndoOnSeveralHosts(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 600
	c := t.StartSpread(4)
	p := c.Nodes[0]
	c.Fill(keys)
	p.Must("FLUSHDB")
	var files []string
	for _, each := range c.Nodes[:2] {
		files = append(files, export(t, 2, "--before-flush last", each))
	}
	t.MustRefuse("incomplete export", "--port", t.FreePort(), "--dir", t.TempDir(), "--restore", files[0])
	bringBack(t, p, files...)
	c.Verify(p, keys)

	c.Admin("RAFT", "GATHER")
	redistest.Eventually(t, "slots to move", func() bool { return !c.Groups()[0].Slots.IsEmpty() })
	p.Must("FLUSHALL")
	c.Gather()
	bringBack(t, p, export(t, 0, "--before-flush last", c.Nodes...))
	c.Verify(p, keys)
}

func TestExportRefusesBadFlags(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		foreign := t.WriteFile("notes.rdb", "text")
		for flags, want := range map[string]string{
			"out.rdb":                                "give one of",
			"--list --to-latest":                     "give one of",
			"--before-flush out.rdb":                 "name the file",
			"--to-index 2/x out.rdb":                 "such as 2/4711",
			"--to-time 10:00 out.rdb":                "with its zone",
			"--to-time 2999-01-01T00:00:00Z out.rdb": "in the future",
			"--to-latest " + foreign:                 "choose another name",
			"--list":                                 "no files of a node",
		} {
			t.ExpectRun(1, fmt.Sprintf("export --dir %s %s", t.TempDir(), flags), want)
		}
	})
}

// TestFlushInScriptNamesClient: every node learns whose script it was, although only the leader has run it for the client.
func TestFlushInScriptNamesClient(t *testing.T) { harness.Simulated(t, testFlushInScriptNamesClient) }

func testFlushInScriptNamesClient(t *harness.T) {
	c := t.StartUnspread(3)
	for _, p := range c.Nodes {
		pipe := harness.NewPipeline(t, p, "t")
		pipe.Send("CLIENT INFO", "MULTI", "SET k 1", "EVAL redis.call(ARGV[1]) 0 FLUSHDB", "EVAL redis.call(ARGV[1]) 0 FLUSHALL", "EXEC")
		addr := regexp.MustCompile(` addr=(\S+)`).FindStringSubmatch(pipe.Reply())[1]
		for _, each := range c.Nodes {
			awaitEvents(t, each, "FLUSHDB of database 0 in a script from "+addr, "FLUSHALL in a script from "+addr+" as user default, in entry ")
		}
	}
}
