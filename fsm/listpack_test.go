package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// randomEncodings returns an item that sets redis-version, and the limits on which the encodings of lists and sets depend.
func randomEncodings(rnd *rand.Rand) []byte {
	oneOf := func(name string, values ...string) Setting { return Setting{name, values[rnd.IntN(len(values))]} }
	return SetParameters(oneOf(ParamRedisVersion, "7.0", "8.6", "8.6"), oneOf(paramListFill, "-1", "-4", "1", "4", "128"),
		oneOf(paramIntset, "0", "3", "512"), oneOf(paramSetEntries, "0", "4", "128", "128"), oneOf(paramSetValue, "2", "64", "999", "999"))
}

// collectionCommand returns a random write to the lists and sets of taggedCommand. They stay near the limits of randomEncodings, and often
// have enough bytes to move as effects.
func collectionCommand(rnd *rand.Rand, tag string) []string {
	forms := []string{
		"RPUSH l e e e", "LPUSH l e", "LPOP l n", "RPOP l", "LSET l n e", "LINSERT l AFTER e e", "LREM l n e", "LTRIM l n -1",
		"LMOVE l l LEFT RIGHT", "SADD s e", "SADD s n", "SADD s e e e e e", "SREM s e e", "SPOP s", "SPOP s n", "SMOVE s s e",
		"SINTERSTORE s s s", "SUNIONSTORE s s s", "SDIFFSTORE s s s s s",
	}
	words := strings.Fields(forms[rnd.IntN(len(forms))])
	for i, word := range words {
		switch word {
		case "l":
			words[i] = fmt.Sprintf("{%s}list:%d", tag, rnd.IntN(2))
		case "s":
			words[i] = fmt.Sprintf("{%s}set:%d", tag, rnd.IntN(2))
		case "n":
			words[i] = strconv.Itoa(rnd.IntN(6))
		case "e":
			words[i] = strings.Repeat("v", []int{0, 1, 700}[rnd.IntN(3)]) + strconv.Itoa(rnd.IntN(5))
		}
	}
	return words
}

func newListpackLog(t *testing.T) partsLog {
	l := newPartsLog(t)
	l.config(ParamRedisVersion, "8.6")
	return l
}

// payloadOf returns what DUMP answers for a key, in a version of RDB.
func (l partsLog) payloadOf(key string, version int) string {
	db := l.m.state.Databases[0]
	ref, _ := db.Find([]byte(key))
	return string(db.AppendPayload(nil, ref, version))
}

// TestListpacksInSnapshotsAndMoves changes lists, sets and their limits at random. A machine that restarts again and again, and the target
// of a move that keeps the default parameters, must have the same bytes as the source. A view must not change.
func TestListpacksInSnapshotsAndMoves(t *testing.T) {
	t.Parallel()
	rnd, a, b := rand.New(rand.NewPCG(5, 6)), newPartsLog(t), newPartsLog(t)
	v := beginMove(a, newDataLog(a, 1), slotsOf("x"))
	defer v.sender.Close()
	keys, seen := []string{"{x}list:0", "{x}list:1", "{x}set:0", "{x}set:1"}, map[string]bool{}
	for range testsize.Of(60, 1000) {
		it := randomEncodings(rnd)
		a.apply(nil, it)
		b.apply(nil, it)
		b.restart()
		before := b.image()
		write, release, _ := b.m.Snapshot()
		for range 30 {
			b.index = a.index
			words := collectionCommand(rnd, "x")
			if x, y := a.ask(words...), b.ask(words...); x != y || !bytes.Equal(a.stored(words[1]), b.stored(words[1])) {
				t.Fatalf("%.20q differs after a restart; the replies are %.100q and %.100q", words, x, y)
			}
			compareSizes(t, a.testLog, b.testLog)
			v.catchUp(words, words[1])
			seen[a.ask("TYPE", words[1])+a.ask("OBJECT", "ENCODING", words[1])] = true
		}
		v.catchUp("a round", keys...)
		var view bytes.Buffer
		if err := write(&view); err != nil || !bytes.Equal(view.Bytes(), before) {
			t.Fatalf("the view has changed; error %v", err)
		}
		release()
	}
	a.check()
	if len(seen) != 6 {
		t.Errorf("got %v, want two encodings of lists, three of sets, and a missing key", seen)
	}
}

func TestRedisVersionConvertsNoValue(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.says(":3", "SADD set c 2 a")
	l.says(":1", "RPUSH list a")
	l.config(ParamRedisVersion, "7.0")
	l.restart()
	l.says("listpack", "OBJECT ENCODING set")
	l.says(":1", "COPY set grown")
	l.says(":1", "SADD grown 1")
	l.says("hashtable", "OBJECT ENCODING grown") // the limits are 0 again, until they are set
	l.config(paramSetEntries, "128")
	l.config(paramSetValue, "64")
	l.says(":1", "SADD set 1")
	l.says(":1", "SADD old a")
	l.says("listpack", "OBJECT ENCODING set")
	l.says("quicklist", "OBJECT ENCODING list")
	l.config(ParamRedisVersion, "8.6")
	l.restart()
	l.says("\"c\"\n  \"2\"\n  \"a\"\n  \"1\"", "SMEMBERS set")
	l.says("listpack", "OBJECT ENCODING list")
	l.says("hashtable", "OBJECT ENCODING old")
}

// A payload of any version keeps the order of a listpack. At level 8 it gives the encodings of Redis 7.0.
func TestPayloadsOfListpacks(t *testing.T) {
	t.Parallel()
	l, old := newListpackLog(t), partsLog{newLog(t)}
	old.apply(nil, SetLevel(call.LevelSizes))
	l.says(":4", "SADD short x 9 1 a")
	l.says(":1", "SREM short x")
	l.says(":100", "SADD long"+repeated("m# 9999999999#", 50))
	l.says(":2", "RPUSH list a 1")
	for _, version := range []int{9, 10, 11, 12, 80} {
		for key, earlier := range map[string]string{"short": "hashtable", "long": "hashtable", "list": "quicklist"} {
			payload := l.payloadOf(key, version)
			for _, to := range []partsLog{l, old} {
				to.expect("OK", item("RESTORE", "copy", "0", payload, "REPLACE"))
			}
			l.says("listpack", "OBJECT ENCODING copy")
			old.says(earlier, "OBJECT ENCODING copy")
			if l.payloadOf("copy", version) != payload {
				t.Errorf("%s has changed in a payload of version %d", key, version)
			}
		}
	}
}

func TestListpackSetWithDuplicates(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.config(paramSetEntries, "3")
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
			l.expect("Bad data format", item("RESTORE", "set", "0", string(payload)))
		}
	}
}

// Each member costs a search of the whole listpack, however high the limit is. A command that is stopped changes nothing.
func TestWorkOfLargeListpackSets(t *testing.T) {
	t.Parallel()
	l := newListpackLog(t)
	l.config(paramSetEntries, "1000000")
	members := repeated("m#", 2000)
	l.says(":2000", "SADD set"+members)
	l.limitWork(300_000)
	before := l.m.DebugDigest()
	for _, line := range []string{"SADD new" + members, "SREM set" + members, "SMISMEMBER set" + members, "SPOP set 1000",
		"SINTER set set", "SDIFF set set", "SUNIONSTORE new set"} {
		l.expect(paramWork, l.itemOf(strings.Fields(line)...))
	}
	l.check()
	if l.m.DebugDigest() != before {
		t.Error("the data have changed")
	}
}

func TestBlockedPopLooksAtAllKeysAgain(t *testing.T) {
	t.Parallel()
	for version, key := range map[string]string{"7.0": "second", "8.6": "first"} {
		l := newListpackLog(t)
		c := l.client(1)
		c.ask("BLPOP", "first", "second", "-1e-400") // only 8.6 can read this timeout
		l.config(ParamRedisVersion, version)
		l.apply(nil, Transaction(nil, nil, [][]byte{item("RPUSH", "second", "x"), item("RPUSH", "first", "x")}))
		c.want(fmt.Sprintf("*2\n  %q\n  \"x\"\n", key))
	}
}

func TestExpiredReadyKeyFollowsRedisVersion(t *testing.T) {
	t.Parallel()
	for version, deleted := range map[string]uint64{"7.0": 1, "8.6": 0} {
		l := newPartsLog(t)
		l.apply(nil, SetParameters(Setting{ParamRedisVersion, version}, Setting{ParamActiveExpire, "0"}))
		c := l.client(1)
		c.ask("BLPOP", "list", "0")
		l.db = 1
		l.says(":1", "RPUSH list a")
		l.says(":1", "PEXPIRE list 10")
		l.stamp += 20
		l.says("OK", "SWAPDB 0 1")
		c.want("")
		if l.m.Stats().Expired != deleted {
			t.Errorf("%s has deleted %d keys, want %d", version, l.m.Stats().Expired, deleted)
		}
	}
}
