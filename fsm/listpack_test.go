package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

func newListpackLog(t *testing.T) *machinetest.Log {
	l := machinetest.NewLatestLog(t)
	l.Config(fsm.ParamRedisVersion, "8.6")
	return l
}

// payloadOfKey returns what DUMP answers for a key, in a version of RDB.
func payloadOfKey(l *machinetest.Log, key string, version int) string {
	db := l.State().Databases[0]
	ref, _ := db.Find([]byte(key))
	return string(db.AppendPayload(nil, ref, version))
}

// TestListpacksInSnapshotsAndMoves changes lists, sets and their limits at random. A machine that restarts again and again, and the target
// of a move that keeps the default parameters, must have the same bytes as the source. A view must not change.
func TestListpacksInSnapshotsAndMoves(t *testing.T) {
	t.Parallel()
	rnd, a, b := rand.New(rand.NewPCG(5, 6)), machinetest.NewLatestLog(t), machinetest.NewLatestLog(t)
	v := machinetest.BeginMove(a, machinetest.NewDataLog(a, 1), machinetest.SlotsOf("x"))
	defer v.Sender.Close()
	keys, seen := []string{"{x}list:0", "{x}list:1", "{x}set:0", "{x}set:1"}, map[string]bool{}
	for range testsize.Of(60, 1000) {
		it := machinetest.RandomEncodings(rnd)
		a.Apply(nil, it)
		b.Apply(nil, it)
		b.Restart()
		before := b.Image()
		write, release, _ := b.M.Snapshot()
		for range 30 {
			b.Index = a.Index
			words := machinetest.CollectionCommand(rnd, "x")
			if x, y := a.Ask(words...), b.Ask(words...); x != y || !bytes.Equal(a.Stored(words[1]), b.Stored(words[1])) {
				t.Fatalf("%.20q differs after a restart; the replies are %.100q and %.100q", words, x, y)
			}
			machinetest.RequireEqualSizes(t, a, b)
			v.CatchUp(words, words[1])
			seen[a.Ask("TYPE", words[1])+a.Ask("OBJECT", "ENCODING", words[1])] = true
		}
		v.CatchUp("a round", keys...)
		var view bytes.Buffer
		if err := write(&view); err != nil || !bytes.Equal(view.Bytes(), before) {
			t.Fatalf("the view has changed; error %v", err)
		}
		release()
	}
	a.Check()
	if len(seen) != 6 {
		t.Errorf("got %v, want two encodings of lists, three of sets, and a missing key", seen)
	}
}

func TestRedisVersionConvertsNoValue(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.Says(":3", "SADD set c 2 a")
	l.Says(":1", "RPUSH list a")
	l.Config(fsm.ParamRedisVersion, "7.0")
	l.Restart()
	l.Says("listpack", "OBJECT ENCODING set")
	l.Says(":1", "COPY set grown")
	l.Says(":1", "SADD grown 1")
	l.Says("hashtable", "OBJECT ENCODING grown") // the limits are 0 again, until they are set
	l.Config("set-max-listpack-entries", "128")
	l.Config("set-max-listpack-value", "64")
	l.Says(":1", "SADD set 1")
	l.Says(":1", "SADD old a")
	l.Says("listpack", "OBJECT ENCODING set")
	l.Says("quicklist", "OBJECT ENCODING list")
	l.Config(fsm.ParamRedisVersion, "8.6")
	l.Restart()
	l.Says("\"c\"\n  \"2\"\n  \"a\"\n  \"1\"", "SMEMBERS set")
	l.Says("listpack", "OBJECT ENCODING list")
	l.Says("hashtable", "OBJECT ENCODING old")
}

// A payload of any version keeps the order of a listpack. At level 8 it gives the encodings of Redis 7.0.
func TestPayloadsOfListpacks(t *testing.T) {
	t.Parallel()
	l, old := newListpackLog(t), machinetest.NewLog(t)
	old.Apply(nil, fsm.SetLevel(call.LevelSizes))
	l.Says(":4", "SADD short x 9 1 a")
	l.Says(":1", "SREM short x")
	l.Says(":100", "SADD long"+machinetest.Repeated("m# 9999999999#", 50))
	l.Says(":2", "RPUSH list a 1")
	for _, version := range []int{9, 10, 11, 12, 80} {
		for key, earlier := range map[string]string{"short": "hashtable", "long": "hashtable", "list": "quicklist"} {
			payload := payloadOfKey(l, key, version)
			for _, to := range []*machinetest.Log{l, old} {
				to.Expect("OK", machine.Item("RESTORE", "copy", "0", payload, "REPLACE"))
			}
			l.Says("listpack", "OBJECT ENCODING copy")
			old.Says(earlier, "OBJECT ENCODING copy")
			if payloadOfKey(l, "copy", version) != payload {
				t.Errorf("%s has changed in a payload of version %d", key, version)
			}
		}
	}
}

func TestListpackSetWithDuplicates(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.Config("set-max-listpack-entries", "3")
	for _, members := range [][]string{{}, {"1", "1"}, {"1", "a", "1"}, {"a", "b", "c", "d", "a"}} {
		for _, wide := range []bool{false, true} {
			payload := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
				w.Key(snapshot.TypeSet, nil)
				if wide {
					w.WideLength(uint16(len(members)))
				} else {
					w.Length(uint64(len(members)))
				}
				for _, member := range members {
					w.Text(member)
				}
			})
			l.Expect("Bad data format", machine.Item("RESTORE", "set", "0", string(payload)))
		}
	}
}

// Each member costs a search of the whole listpack, however high the limit is. A command that is stopped changes nothing.
func TestWorkOfLargeListpackSets(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.Config("set-max-listpack-entries", "1000000")
	members := machinetest.Repeated("m#", 2000)
	l.Says(":2000", "SADD set"+members)
	l.LimitWork(300_000)
	before := l.M.DebugDigest()
	for _, line := range []string{"SADD new" + members, "SREM set" + members, "SMISMEMBER set" + members, "SPOP set 1000",
		"SINTER set set", "SDIFF set set", "SUNIONSTORE new set"} {
		l.Expect("max-command-work", l.ItemOf(strings.Fields(line)...))
	}
	l.Check()
	if l.M.DebugDigest() != before {
		t.Error("the data have changed")
	}
}

func TestBlockedPopLooksAtAllKeysAgain(t *testing.T) {
	t.Parallel()
	for version, key := range map[string]string{"7.0": "second", "8.6": "first"} {
		l := newListpackLog(t)
		c := l.NewClient(1)
		c.Ask("BLPOP", "first", "second", "-1e-400") // only 8.6 can read this timeout
		l.Config(fsm.ParamRedisVersion, version)
		l.Apply(nil, fsm.Transaction(nil, nil, [][]byte{machine.Item("RPUSH", "second", "x"), machine.Item("RPUSH", "first", "x")}))
		c.Want(fmt.Sprintf("*2\n  %q\n  \"x\"\n", key))
	}
}

func TestExpiredReadyKeyFollowsRedisVersion(t *testing.T) {
	t.Parallel()
	for version, deleted := range map[string]uint64{"7.0": 1, "8.6": 0} {
		l := machinetest.NewLatestLog(t)
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: version},
			fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}))
		c := l.NewClient(1)
		c.Ask("BLPOP", "list", "0")
		l.DB = 1
		l.Says(":1", "RPUSH list a")
		l.Says(":1", "PEXPIRE list 10")
		l.Stamp += 20
		l.Says("OK", "SWAPDB 0 1")
		c.Want("")
		if l.M.Stats().Expired != deleted {
			t.Errorf("%s has deleted %d keys, want %d", version, l.M.Stats().Expired, deleted)
		}
	}
}
