package search_test

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
)

func TestReplicationFormatOfIndexes(t *testing.T) {
	t.Parallel()
	l := machinetest.NewReplicationLog(t)
	l.ExpectStream("HSET h f v → SELECT 0; hset h f v\n" +
		"FT.CREATE i TOKENIZER REDIS SCHEMA f TAG → PING redraft-index:\x09ft.create\x01i\x09TOKENIZER\x05REDIS\x06SCHEMA\x01f\x03TAG\n" +
		"FT.CREATE j PREFIX 1 j SCHEMA n GEO → PING redraft-index:\x09ft.create\x01j\x02ON\x04HASH\x06PREFIX\x011\x01j\x08LANGUAGE\x07english" +
		"\x05SCORE\x011\x09TOKENIZER\x07UNICODE\x06SCHEMA\x01n\x02AS\x01n\x03GEO\n" +
		"FT.SYNUPDATE j g word → PING redraft-index:\x0cft.synupdate\x01j\x01g\x04word\n" +
		"FT.ALIASADD a i → PING redraft-index:\x0bft.aliasadd\x01a\x01i\n" +
		"FT.DROPINDEX a DD → MULTI; PING redraft-index:\x0cft.dropindex\x01i; DEL h; EXEC")
	l.Ask("FT.ALIASDEL", "a")
	if l.Sent() != "" {
		t.Error("a command that has failed is sent")
	}
}

func TestWrappedDefinitions(t *testing.T) {
	t.Parallel()
	whole := string(foreign.Wrap("ft.aliasdel", []byte("a")))
	for _, c := range []struct {
		level   uint64
		message string
		items   int
		fails   bool
	}{
		{fsm.LevelModules, whole, 1, false}, {fsm.LevelRedis8, whole, 0, false}, {fsm.LevelModules, "hello", 0, false},
		{fsm.LevelModules, whole[:len(whole)-1], 0, true}, {fsm.LevelModules, "redraft-index:", 0, true},
		{fsm.LevelModules, string(foreign.Wrap("del", []byte("a"))), 0, true},
	} {
		m := machinetest.NewLogAt(t, c.level).M
		items, err := m.Translate(new(fsm.ForeignStream), [][]byte{[]byte("PING"), []byte(c.message)})
		if len(items) != c.items || (err != nil) != c.fails {
			t.Errorf("%+v: got %q, %v", c, items, err)
		}
	}
}

// Early versions of RediSearch replicate DD. The index may be complete there and still be built here.
func TestForeignDropOfIncompleteIndex(t *testing.T) {
	t.Parallel()
	for _, drop := range []string{"FT._DROPINDEXIFX i DD", "FT._DROPIFX i"} {
		l := machinetest.NewLatestLog(t)
		l.FillHashes(5000)
		l.Says(":1", "HSET other n 1")
		l.Says(":1", "HSET doc:invalid n 1e")
		l.Says("OK", "SET doc:string 1")
		l.Says("OK", "FT.CREATE i PREFIX 1 doc: FILTER @__key!='doc:7' SCHEMA n NUMERIC")
		l.Says("TRYAGAIN", "FT.DROPINDEX i DD")
		if err := l.M.RunForeign(new(fsm.ForeignStream), l.Stamp, bytes.Fields([]byte(drop))); err != nil {
			t.Fatal(err)
		}
		l.Says(":4\n", "DBSIZE")
		l.Says(":4\n", "EXISTS other doc:invalid doc:string doc:7")
		if l.M.HasIndexes() {
			t.Errorf("%s has left the index", drop)
		}
	}
}
