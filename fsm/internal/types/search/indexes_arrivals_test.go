package search_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
)

// partBytes is the largest size of an item that carries a part.
const partBytes = 1 << 20

// admitInParts is admit for an item that goes through the log in parts of at most partSize bytes.
func admitInParts(l *machinetest.Log, it []byte, partSize int, limit int64) string {
	l.T.Helper()
	parts, last := fsm.Split("id", it, partSize)
	for part := range parts {
		l.Expect("OK", part)
	}
	return l.Admit(last, limit)
}

// expectLeftOut checks that the key doc is stored, and that the index i gets it only when there is room.
func expectLeftOut(l *machinetest.Log, limit int64) {
	l.T.Helper()
	l.Says(":1", "EXISTS doc")
	if l.DataBytes() > limit || !l.M.BuildsIndexes() {
		l.T.Fatalf("the data takes %d of %d bytes, and building is %t", l.DataBytes(), limit, l.M.BuildsIndexes())
	}
	for l.M.BuildsIndexes() {
		l.Expect("OK", fsm.Limited(fsm.BuildIndexes(), 1<<30, ""))
	}
	l.Says("doc", "FT.SEARCH i 0r7 NOCONTENT")
}

// TestMovedKeysWaitForIndexRoom: a move stores all keys, but leaves those that don't fit out of the indexes.
func TestMovedKeysWaitForIndexRoom(t *testing.T) {
	t.Parallel()
	for _, partSize := range []int{partBytes, 60_000} {
		from := machinetest.NewLatestLog(t)
		from.Says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
		to := machinetest.NewDataLog(from, 1)
		from.Ask("HSET", "doc", "text", uniqueWords(0, 12_000))
		v, limit := machinetest.BeginMove(from, to, machinetest.SlotsOf("doc")), to.DataBytes()+200_000
		for it := v.Next(partBytes); it != nil; it = v.Next(partBytes) {
			if got := admitInParts(to, it, partSize, limit); !strings.HasPrefix(got, "+OK") {
				t.Fatalf("got %s", got)
			}
		}
		v.Freeze().Give().Finish()
		if to.DataBytes() > limit || !to.M.BuildsIndexes() {
			t.Fatalf("the data takes %d of %d bytes, and building is %t", to.DataBytes(), limit, to.M.BuildsIndexes())
		}
		to.Says(":1", "EXISTS doc")
		to.Expect("OK", fsm.Limited(fsm.BuildIndexes(), 1<<30, ""))
		if !search.Indexes(to.State()).Named("i").Has([]byte("doc")) {
			t.Error("the index lacks the key although there is room")
		}
	}
}

// TestMigratedKeysWaitForIndexRoom: the same for a migration, whose step may also define the index.
func TestMigratedKeysWaitForIndexRoom(t *testing.T) {
	t.Parallel()
	create, store := machine.Item("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "NOSTEM"),
		machine.Item("HSET", "doc", "text", uniqueWords(0, 12_000))
	for _, partSize := range []int{partBytes, 60_000} {
		for _, items := range [][][]byte{{create, store}, {store, create}} {
			source := machinetest.NewStreaming(t)
			l := source.Log
			limit := l.DataBytes() + 200_000
			admitInParts(l, source.Position().Apply(101, 0, items), partSize, limit)
			expectLeftOut(l, limit)
		}
	}
}

// TestMigrationIsNeverRefused: the limit of a step concerns only the indexes.
func TestMigrationIsNeverRefused(t *testing.T) {
	t.Parallel()
	source := machinetest.NewStreaming(t)
	l := source.Log
	l.Admit(source.Step("FT.CREATE i SCHEMA text TEXT", "SETRANGE a 2000000 x", "COPY a b", "HSET doc text word", "JSON.SET j $ 1",
		"EVAL redis.call('set','c',#('x'):rep(1e7)) 0"), 1)
	if stopped := l.M.Source().Stopped; stopped != "" {
		t.Fatal(stopped)
	}
	l.Says(":5", "DBSIZE")
}

// TestLeftOutKeyStaysOut: a new TTL makes the indexes look at a key again.
func TestLeftOutKeyStaysOut(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i FILTER @public==1 SCHEMA text TEXT NOSTEM public NUMERIC")
	l.Ask("HSET", "doc", "text", uniqueWords(0, 12_000), "public", "0")
	limit := l.DataBytes() + 100_000
	for _, line := range []string{"HSET doc public 1", "EXPIRE doc 1000", "PERSIST doc"} {
		l.Admit(machine.Item(strings.Fields(line)...), limit)
	}
	expectLeftOut(l, limit)
}

// An entry removes expired fields before its items, so no limit of the leader applies.
func TestExpiringFieldLeavesKeyOut(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Ask("HSET", "doc", "text", uniqueWords(0, 40_000), "other", "1")
	l.Ask("HPEXPIRE", "doc", "1000", "FIELDS", "1", "other")
	limit := l.DataBytes() + 100_000
	l.Admit(machine.Item("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "NOSTEM"), limit)
	l.Stamp += 2000
	l.Apply(nil)
	l.Says(":1", "HLEN doc")
	expectLeftOut(l, limit)
}
