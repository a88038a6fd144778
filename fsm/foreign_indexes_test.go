package fsm

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
)

func TestReplicationFormatOfIndexes(t *testing.T) {
	t.Parallel()
	l := newStreamLog(t)
	l.expect("HSET h f v → SELECT 0; hset h f v\n" +
		"FT.CREATE i SCHEMA f TAG → PING redraft-index:\x09ft.create\x01i\x06SCHEMA\x01f\x03TAG\n" +
		"FT.ALIASADD a i → PING redraft-index:\x0bft.aliasadd\x01a\x01i\n" +
		"FT.DROPINDEX a DD → MULTI; PING redraft-index:\x0cft.dropindex\x01i; DEL h; EXEC")
	l.ask("FT.ALIASDEL", "a")
	if l.sent() != "" {
		t.Error("a command that has failed is sent")
	}
}

func TestRedisWithoutModulesFollowsIndexes(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.apply(nil, StartReplication())
	r := startReplica(t, l.testLog)
	l.fillHashes(20)
	l.says("OK", "FT.CREATE i PREFIX 1 doc:1 SCHEMA n NUMERIC")
	l.says("OK", "EVAL redis.call('set','k','v');return(redis.call('ft.create','j','SCHEMA','n','TAG')) 0")
	l.says("OK", "FT.DROPINDEX i DD")
	r.compare()
}

func TestWrappedDefinitions(t *testing.T) {
	t.Parallel()
	m, whole := New(), string(foreign.Wrap("ft.aliasdel", []byte("a")))
	for _, c := range []struct {
		level   uint64
		message string
		items   int
		fails   bool
	}{
		{LevelModules, whole, 1, false}, {LevelRedis8, whole, 0, false}, {LevelModules, "hello", 0, false},
		{LevelModules, whole[:len(whole)-1], 0, true}, {LevelModules, "redraft-index:", 0, true},
		{LevelModules, string(foreign.Wrap("del", []byte("a"))), 0, true},
	} {
		items, err := m.translateAt(c.level, new(ForeignStream), [][]byte{[]byte("PING"), []byte(c.message)})
		if len(items) != c.items || (err != nil) != c.fails {
			t.Errorf("%+v: got %q, %v", c, items, err)
		}
	}
}

// Early versions of RediSearch replicate DD. The index may be complete there and still be built here.
func TestForeignDropOfIncompleteIndex(t *testing.T) {
	t.Parallel()
	for _, drop := range []string{"FT._DROPINDEXIFX i DD", "FT._DROPIFX i"} {
		l := newPartsLog(t)
		l.fillHashes(5000)
		l.says(":1", "HSET other n 1")
		l.says(":1", "HSET doc:invalid n 1e")
		l.says("OK", "SET doc:string 1")
		l.says("OK", "FT.CREATE i PREFIX 1 doc: FILTER @__key!='doc:7' SCHEMA n NUMERIC")
		l.says("TRYAGAIN", "FT.DROPINDEX i DD")
		if err := l.m.RunForeign(new(ForeignStream), l.stamp, bytes.Fields([]byte(drop))); err != nil {
			t.Fatal(err)
		}
		l.says(":4\n", "DBSIZE")
		l.says(":4\n", "EXISTS other doc:invalid doc:string doc:7")
		if l.m.HasIndexes() {
			t.Errorf("%s has left the index", drop)
		}
	}
}
