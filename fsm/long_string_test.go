package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// TestLongStringForms: a machine whose string is in pages answers and counts work like one whose string is in one piece.
func TestLongStringForms(t *testing.T) {
	t.Parallel()
	paged, flat := machinetest.NewLog(t), machinetest.NewLog(t)
	for _, l := range []*machinetest.Log{paged, flat} {
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SET", "k", strings.Repeat("ab", value.LongString/2+3)),
			machine.Item("RPUSH", "l", "k", "k"))
	}
	for _, words := range []string{
		"SETBIT k 9 0", "APPEND k xyz", "SETRANGE k 4300000 end", "STRLEN k", "GETRANGE k 32760 32780", "GETRANGE k 4194300 4194320",
		"GETRANGE k 5 1", "GETBIT k 34000000", "GETBIT k 99999999", "BITCOUNT k", "BITCOUNT k 262141 34400003 BIT", "BITPOS k 1 4194400",
		"BITFIELD k INCRBY i40 262130 77 GET u9 262140 SET u8 #4400000 1", "INCR k", "INCRBYFLOAT k 1", "PFCOUNT k", "LCS k none",
		"MEMORY USAGE k", "OBJECT ENCODING k", "EXPIRE k 100", "COPY k c", "RENAME c d", "BITOP XOR d k d", "BITCOUNT d", "SORT l BY * ALPHA",
		"EVAL return(redis.sha1hex(redis.call('dump','k')..redis.call('get','k')..redis.call('mget','x','k')[2])) 0",
	} {
		db := flat.State().Databases[0]
		ref, _ := db.Find([]byte("k"))
		db.PutRaw([]byte("k"), db.StringAt(ref, nil), ref.Deadline())
		paged.State().Databases[0].Freeze()
		items := [][]byte{machine.Item(strings.Fields(words)...)}
		if strings.HasPrefix(words, "EVAL") {
			items[0] = fsm.ForScript("default", items[0])
		}
		if got, want := machinetest.Replies(paged, items), machinetest.Replies(flat, items); got != want || paged.Work() != flat.Work() {
			t.Errorf("%s: got %q with %d units, want %q with %d", words, got, paged.Work(), want, flat.Work())
		}
	}
	paged.Check()
	if !bytes.Equal(paged.Image(), flat.Image()) || paged.M.DebugDigest() != flat.M.DebugDigest() {
		t.Error("the snapshots or the digests differ")
	}
}

// TestLongStringViews compares a long string, and views that begin and end at random, with plain slices.
func TestLongStringViews(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	db := keyspace.New(1)
	key := []byte("k")
	want := make([]byte, value.LongString+5)
	compare := func(db *keyspace.Database, want []byte) {
		if ref, _ := db.Find(key); !bytes.Equal(db.StringAt(ref, nil), want) {
			t.Fatal("the string differs")
		}
	}
	db.PutRaw(key, want, 0)
	var ends [2]func()
	for round := range 60 {
		if i := rnd.IntN(len(ends)); ends[i] != nil {
			ends[i]()
			ends[i] = nil
		} else {
			view, frozen := db.FreezeReadable()
			then := bytes.Clone(want)
			ends[i] = func() {
				for compare(frozen, then); view.Release(1); {
				}
			}
		}
		for range rnd.IntN(4) {
			ref, _ := db.Find(key)
			if rnd.IntN(4) == 0 {
				db.SetDeadline(ref, int64(round%2))
				continue
			}
			at, v := value.LongString-200_000+rnd.IntN(100_000+5000*round), bytes.Repeat([]byte{byte(round)}, rnd.IntN(50_000))
			db.WriteAt(key, ref, at, v)
			want = value.Splice(want, at, v)
		}
		compare(db, want)
	}
}

// TestLongStringIsNotCopied measures allocations, so it does not run in parallel.
func TestLongStringIsNotCopied(t *testing.T) {
	l := machinetest.NewLog(t)
	for _, key := range []string{"a", "b", "c", "d"} {
		l.Ask("SET", key, strings.Repeat("x", value.LongString))
	}
	for _, words := range []string{"SETBIT a 7 1", "APPEND b x", "EXPIRE c 100", "RENAME d e", "SETRANGE a 536870910 x", "APPEND a y",
		fmt.Sprint("SETBIT new ", 1<<32-1, " 1"), "STRLEN a", "GETRANGE a -5 -1", "PFADD a x", "BITFIELD a INCRBY u8 0 1"} {
		_, release, _ := l.M.Snapshot()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l.Ask(strings.Fields(words)...)
		runtime.ReadMemStats(&after)
		release()
		if after.TotalAlloc-before.TotalAlloc > 1<<20 {
			t.Errorf("%s allocates %d bytes during a snapshot", words, after.TotalAlloc-before.TotalAlloc)
		}
	}
}
