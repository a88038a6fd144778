package fsm

import (
	"strings"
	"testing"
)

// admitInParts is admit for an item that goes through the log in parts of at most partSize bytes.
func (l partsLog) admitInParts(it []byte, partSize int, limit int64) string {
	l.t.Helper()
	parts, last := Split("id", it, partSize)
	for part := range parts {
		l.expect("OK", part)
	}
	return l.admit(last, limit)
}

// expectLeftOut checks that the key doc is stored, and that the index i gets it only when there is room.
func (l partsLog) expectLeftOut(limit int64) {
	l.t.Helper()
	l.says(":1", "EXISTS doc")
	if l.dataBytes() > limit || !l.m.BuildsIndexes() {
		l.t.Fatalf("the data takes %d of %d bytes, and building is %t", l.dataBytes(), limit, l.m.BuildsIndexes())
	}
	for l.m.BuildsIndexes() {
		l.expect("OK", Limited(BuildIndexes(), 1<<30, ""))
	}
	l.says("doc", "FT.SEARCH i 0r7 NOCONTENT")
}

// TestMovedKeysWaitForIndexRoom: a move stores all keys, but leaves those that don't fit out of the indexes.
func TestMovedKeysWaitForIndexRoom(t *testing.T) {
	t.Parallel()
	for _, partSize := range []int{partBytes, 60_000} {
		from := newPartsLog(t)
		from.says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
		to := newDataLog(from, 1)
		from.ask("HSET", "doc", "text", uniqueWords(0, 12_000))
		v, limit := beginMove(from, to, slotsOf("doc")), to.dataBytes()+200_000
		for it := v.next(partBytes); it != nil; it = v.next(partBytes) {
			if got := to.admitInParts(it, partSize, limit); !strings.HasPrefix(got, "+OK") {
				t.Fatalf("got %s", got)
			}
		}
		v.freeze().give().finish()
		if to.dataBytes() > limit || !to.m.BuildsIndexes() {
			t.Fatalf("the data takes %d of %d bytes, and building is %t", to.dataBytes(), limit, to.m.BuildsIndexes())
		}
		to.says(":1", "EXISTS doc")
		to.expect("OK", Limited(BuildIndexes(), 1<<30, ""))
		if !to.m.state.indexes.Named("i").Has([]byte("doc")) {
			t.Error("the index lacks the key although there is room")
		}
	}
}

// TestMigratedKeysWaitForIndexRoom: the same for a migration, whose step may also define the index.
func TestMigratedKeysWaitForIndexRoom(t *testing.T) {
	t.Parallel()
	create, store := item("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "NOSTEM"), item("HSET", "doc", "text", uniqueWords(0, 12_000))
	for _, partSize := range []int{partBytes, 60_000} {
		for _, items := range [][][]byte{{create, store}, {store, create}} {
			source := newStreaming(t)
			l := partsLog{source.testLog}
			limit := l.dataBytes() + 200_000
			l.admitInParts(source.position().Apply(101, 0, items), partSize, limit)
			l.expectLeftOut(limit)
		}
	}
}

// TestMigrationIsNeverRefused: the limit of a step concerns only the indexes.
func TestMigrationIsNeverRefused(t *testing.T) {
	t.Parallel()
	source := newStreaming(t)
	l := partsLog{source.testLog}
	l.admit(source.step("FT.CREATE i SCHEMA text TEXT", "SETRANGE a 2000000 x", "COPY a b", "HSET doc text word", "JSON.SET j $ 1",
		"EVAL redis.call('set','c',#('x'):rep(1e7)) 0"), 1)
	if stopped := l.m.Source().Stopped; stopped != "" {
		t.Fatal(stopped)
	}
	l.says(":5", "DBSIZE")
}

// TestLeftOutKeyStaysOut: a new TTL makes the indexes look at a key again.
func TestLeftOutKeyStaysOut(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.says("OK", "FT.CREATE i FILTER @public==1 SCHEMA text TEXT NOSTEM public NUMERIC")
	l.ask("HSET", "doc", "text", uniqueWords(0, 12_000), "public", "0")
	limit := l.dataBytes() + 100_000
	for _, line := range []string{"HSET doc public 1", "EXPIRE doc 1000", "PERSIST doc"} {
		l.admit(item(strings.Fields(line)...), limit)
	}
	l.expectLeftOut(limit)
}

// An entry removes expired fields before its items, so no limit of the leader applies.
func TestExpiringFieldLeavesKeyOut(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.ask("HSET", "doc", "text", uniqueWords(0, 40_000), "other", "1")
	l.ask("HPEXPIRE", "doc", "1000", "FIELDS", "1", "other")
	limit := l.dataBytes() + 100_000
	l.admit(item("FT.CREATE", "i", "SCHEMA", "text", "TEXT", "NOSTEM"), limit)
	l.stamp += 2000
	l.apply(nil)
	l.says(":1", "HLEN doc")
	l.expectLeftOut(limit)
}
