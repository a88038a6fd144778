package search_test

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// expire applies one step of the expiry of temporary indexes, and returns its reply.
func expire(l *machinetest.Log) string {
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, fsm.ExpireIndexes(math.MaxInt64))
	return strings.TrimSpace(out.String())
}

func TestUseRenewsTemporaryIndex(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i TEMPORARY 10 PREFIX 1 doc: SCHEMA n NUMERIC")
	for _, use := range []string{"HSET doc:1 n 1", "FT.SEARCH i *", "FT.AGGREGATE i *"} {
		l.Stamp += 9000
		l.Ask(strings.Fields(use)...)
		l.Apply(nil, l.M.TemporaryIndexes().TakeUses())
		l.Restart()
		if got := expire(l); got != ":0" {
			t.Fatalf("after %s: got %s", use, got)
		}
	}
	l.Says(":1", "HSET other n 1")
	if uses := l.M.TemporaryIndexes().TakeUses(); uses != nil {
		t.Errorf("a key of no index has caused %q", uses)
	}
	deadline, _ := l.M.TemporaryIndexes().NextExpiry()
	l.Stamp = deadline + 5
	l.Apply(nil, fsm.ExpireIndexes(deadline-1))
	l.Says(":2", "DBSIZE")
	expire(l)
	l.Says("*1\n  \"other\"", "KEYS *")
	l.Says("No such index", "FT.SEARCH i *")
}

func TestLargeTemporaryIndexExpiresInSteps(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i TEMPORARY 1 SCHEMA n NUMERIC")
	l.FillHashes(1200)
	late := l.M.TemporaryIndexes().TakeUses()
	l.Stamp += 1000
	for _, want := range []string{":500", ":500", ":200"} {
		if got := expire(l); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		l.Apply(nil, late)
		l.Restart()
	}
	l.Says(":0", "DBSIZE")
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC")
}

// TestTemporaryIndexWaitsForAllGroups also repeats a group's report, after another index has taken the name.
func TestTemporaryIndexWaitsForAllGroups(t *testing.T) {
	t.Parallel()
	root := machinetest.NewLatestLog(t)
	data := machinetest.NewDataLog(root, 1)
	machinetest.BeginMove(root, data, machinetest.SlotsOf("x")).Send().Freeze().Give().Finish()
	var report string
	for range 2 {
		root.Says("OK", "FT.CREATE i TEMPORARY 1 SCHEMA n NUMERIC")
		data.CopySharedFrom(root)
		root.Says(":1", "HSET {y}a n 1")
		data.Says(":1", "HSET {x}a n 1")
		root.Stamp += 1000
		data.Stamp += 5000
		if got := expire(data) + expire(root); got != ":0:1" {
			t.Fatalf("the groups have deleted %s keys", got)
		}
		if report != "" {
			root.Apply(nil, []byte(report))
		}
		root.Says(`"i"`, "FT._LIST")
		data.CopySharedFrom(root)
		report, _ = strconv.Unquote(expire(data))
		data.Says(":0", "EXISTS {x}a")
		root.Apply(nil, []byte(report))
		if root.M.HasIndexes() {
			t.Fatalf("the index is still there after %q", report)
		}
	}
}

func TestTemporaryIndexStaysWhileKeysDoNotExpire(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i TEMPORARY 1 SCHEMA n NUMERIC")
	l.Config("import-mode", "yes")
	l.Stamp += 5000
	expire(l)
	l.Config("import-mode", "no")
	expire(l)
	l.Says(`"i"`, "FT._LIST")
}

func TestTemporaryIndexNeedsWriteAccess(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	create := machinetest.Args(strings.Fields("FT.CREATE i PREFIX 1 doc: TEMPORARY 1 SCHEMA t TEXT"))
	for _, c := range [][2]string{{"%R~doc:*", "NOPERM"}, {"~doc:*", "OK"}} {
		l.Apply(nil, fsm.SetUser("u", []string{"on", "+@search", c[0]}))
		l.Expect(c[1], logitem.Header{User: "u"}.Append(nil, create))
	}
}
