package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/snapshot"
)

// smallPage is the size of pages in these tests. The keys of fillLarge need several.
const smallPage = 2000

// largeKeys returns the keys of fillLarge: two for each group of commands.
func largeKeys() (keys []string) {
	for _, group := range []string{"string", "hyperloglog", "list", "set", "hash", "sorted-set", "stream"} {
		keys = append(keys, "{x}"+group+":0", "{x}"+group+":1")
	}
	return keys
}

// repeated returns format n times, with a counter in the place of #.
func repeated(format string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(format, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// fillLarge makes those of largeKeys anew that are missing, small, huge, or of another type. The second key of each group gets deadlines.
func (l partsLog) fillLarge() {
	long := strings.Repeat("v", 70)
	for i, key := range largeKeys() {
		db, group := l.m.state.Databases[0], key[3:len(key)-2]
		typ := cmp.Or(map[string]string{"hyperloglog": "string", "sorted-set": "zset"}[group], group)
		if ref, found := db.Find([]byte(key)); found && ref.Type().String() == typ && db.Size(ref) > smallPage && db.Size(ref) < 99*smallPage {
			continue
		}
		run := func(name, args string) { l.ask(strings.Fields(name + " " + key + " " + args)...) }
		run("DEL", "")
		switch group {
		case "string":
			run("SET", strings.Repeat(long, 200+900*(i%2)))
		case "hyperloglog":
			run("PFADD", repeated("#", 1200))
			if i%2 == 1 {
				run("PFDEBUG TODENSE", "")
			}
		case "list":
			run("RPUSH", repeated("# "+long, 200))
		case "set":
			run("SADD", repeated("# m#", 200))
		case "hash":
			run("HSET", repeated("# # f# "+long, 100))
			for field := range 30 * (i % 2) {
				run("HPEXPIRE", fmt.Sprint(100+field*field*50, " FIELDS 1 ", 3*field))
			}
		case "sorted-set":
			run("ZADD", repeated([]string{"# # -#.5 m#", "0 # 0 m#"}[i%2], 150))
		case "stream":
			for range 130 {
				run("XADD", "60-* f0 "+long)
			}
			for _, reader := range []string{"g0 c0", "g0 c1", "g1 c1"} {
				run("XGROUP CREATE", reader[:2]+" 0")
				run("XREADGROUP GROUP "+reader+" COUNT 40 STREAMS", ">")
			}
			run("XDEL", "60-7")
		}
		if i%2 == 1 {
			run("PEXPIRE", "20000")
		}
	}
}

// stored returns all that a snapshot has of a key, even of a hidden one: encoding, nodes, deadlines of fields, groups, consumers and so on.
func (l partsLog) stored(key string) []byte {
	db, b := l.m.state.Databases[0], keyspace.NewBatch()
	if ref, found := db.Find([]byte(key)); found {
		b.Add(db, ref)
	}
	file, _, _ := b.Close()
	return file
}

// catchUp sends all that waits, and compares keys. It returns the bytes that it has sent. cause is for the message of a failure.
func (v *testMove) catchUp(cause any, keys ...string) (sent int) {
	v.from.t.Helper()
	for it := v.next(smallPage); it != nil; it = v.next(smallPage) {
		sent += len(it)
		if v.to.answer(it) != ownership.OK {
			v.from.t.Fatalf("after %.100q the target refuses %.300q", cause, it)
		}
	}
	for _, key := range keys {
		if !bytes.Equal(v.from.stored(key), v.to.stored(key)) {
			v.from.t.Fatalf("after %.100q the target has another %s", cause, key)
		}
	}
	return sent
}

// beginLargeMove begins to move largeKeys. The target has other parameters than the source, and its clock is a day ahead.
func beginLargeMove(t *testing.T) *testMove {
	from := newPartsLog(t)
	to := newDataLog(from, 1)
	to.stamp += 24 * 3600 * 1000
	from.config(paramListFill, "7")
	from.config(paramStreamEntries, "9")
	from.fillLarge()
	return beginMove(from, to, slotsOf("x"))
}

// commandOnLarge returns a random invocation that is likely to change largeKeys, and the keys that it names.
func commandOnLarge(rnd *rand.Rand, spec *command.Spec) (args [][]byte, keys []string) {
	group := strings.NewReplacer("geo", "sorted-set", "bitmap", "string").Replace(spec.Group)
	args = spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		switch {
		case a.Type == usage.Key:
			key := fmt.Sprintf("{x}%s:%d", group, rnd.IntN(2))
			if all := largeKeys(); !slices.Contains(all, key) && !spec.InModule() || rnd.IntN(30) == 0 {
				key = all[rnd.IntN(len(all))]
			}
			keys = append(keys, key)
			return []byte(key)
		case spec.InModule():
			return moduleArgument(rnd.IntN, spec, a)
		case group == "stream", group == "hyperloglog":
		case spec.Name == "zremrangebylex" && rnd.IntN(2) == 0:
			return fmt.Appendf(nil, "[%d", rnd.IntN(99))
		case a.Name == "stop" && group == "list":
			return []byte("-2")
		case slices.Contains([]string{"field", "member", "element", "pivot"}, a.Name):
			return call.Decimal(rnd.IntN(220))
		case slices.Contains([]string{"timeout", "count", "increment", "start", "stop"}, a.Name) && rnd.IntN(4) > 0:
			return call.Decimal(rnd.IntN(9))
		}
		return differentialArgument(rnd, spec, a)
	})
	return args, keys
}

func commandsWithKeys(m *Machine) []*command.Spec {
	return slices.DeleteFunc(slices.Clone(m.table.Public()), func(s *command.Spec) bool { return !s.HasKeys() || s.Script != 0 })
}

// TestEffectsOfEachCommand compares source and target after each random command. It also finds the commands that need the whole key.
func TestEffectsOfEachCommand(t *testing.T) {
	t.Parallel()
	// These replace or delete a value, or do nothing to a large one.
	replacing := strings.Fields(`bitop copy decr decrby del georadius georadiusbymember geosearchstore getdel getset incr incrby incrbyfloat
		move mset msetnx pfmerge psetex rename renamenx restore restore-asking sdiffstore set setex setnx sinterstore sort sunionstore unlink
		zdiffstore zinterstore zrangestore zunionstore delex delifeq increx msetex bf.reserve ft.del`)
	rnd := rand.New(rand.NewPCG(3, 4))
	specs := slices.DeleteFunc(commandsWithKeys(New()), func(s *command.Spec) bool { return !call.MayChange(s) })
	for some := range slices.Chunk(specs, testsize.Of(10, 1)) { // beginning a move takes longer than a few commands
		v := beginLargeMove(t)
		for _, spec := range some {
			missing := !slices.Contains(replacing, spec.Name)
			for i := 0; i < testsize.Of(6, 500) || missing && i < 500; i++ {
				if v.runOnLarge(rnd, spec) {
					missing = false
				}
			}
			v.catchUp(spec.FullName(), largeKeys()...)
			if missing {
				t.Errorf("%s was never sent as an effect; see call.Effects", spec.FullName())
			}
		}
		v.sender.Close()
	}
}

// runOnLarge runs a command with random arguments on the source, and compares its keys with the target. It reports whether the command
// was sent as an effect.
func (v *testMove) runOnLarge(rnd *rand.Rand, spec *command.Spec) (asEffect bool) {
	const kindEffects = 3
	v.from.stamp += int64(rnd.IntN(20))
	v.from.apply(nil)
	v.from.fillLarge()
	v.from.fillModule(spec.Group)
	v.catchUp("expiry")
	args, keys := commandOnLarge(rnd, spec)
	v.from.apply(nil, logitem.Append(nil, 0, args))
	if it := v.next(smallPage); it != nil {
		_, parts, _ := logitem.Read(it, nil)
		v.to.step(ownership.OK, it)
		asEffect = len(parts[2]) == 0 && parts[4][0] == kindEffects
	}
	v.catchUp(args, keys...)
	return asEffect
}

// disturb does something random to the source: mostly a command, alone, in a script, in a transaction or as a client that may wait.
func (v *testMove) disturb(rnd *rand.Rand, specs []*command.Spec) {
	l, spec := v.from, specs[rnd.IntN(len(specs))]
	l.stamp += int64(rnd.IntN(40))
	args, _ := commandOnLarge(rnd, spec)
	it := logitem.Append(nil, 0, args)
	switch n := rnd.IntN(40); {
	case n == 0:
		names := []string{paramListFill, paramStreamEntries, paramHashEntries, paramZSetEntries, paramIntset, ParamListPacked}
		l.config(names[rnd.IntN(len(names))], strconv.Itoa(1+rnd.IntN(99)))
	case n == 1:
		l.config(ParamActiveExpire, strconv.Itoa(rnd.IntN(2)))
	case n == 2:
		l.fillLarge()
	case n == 3:
		l.apply(nil, logitem.Append(nil, 1, args))
	case n == 4:
		evict := Evict(0, bytesOf(largeKeys()[rnd.IntN(len(largeKeys())):][:1]))
		[]partsLog{v.from, v.to}[rnd.IntN(2)].apply(nil, evict)
	case n < 9:
		l.apply(nil, Transaction(nil, nil, [][]byte{it, it}))
	case n < 14:
		script := bytesOf([]string{"EVAL", "redis.pcall(unpack(ARGV)) redis.pcall(unpack(ARGV))", "0"})
		l.apply(nil, logitem.Append(nil, 0, append(script, args...)))
	case spec.Is(command.Blocking) && spec.IsWrite():
		l.apply(nil, Blocking(logitem.Origin{Node: "n", Session: l.index, Request: 1}, 0, args))
	default:
		l.apply(nil, it)
	}
}

// TestLargeKeysMoveUnderRandomCommands runs all commands between the pieces. Items come twice and late, both sides write snapshots,
// and the target is restored from them.
func TestLargeKeysMoveUnderRandomCommands(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Of(4, 300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rnd, v := rand.New(rand.NewPCG(seed, 5)), beginLargeMove(t)
			specs := commandsWithKeys(v.from.m)
			if seed%2 == 1 {
				v.from.apply(nil, StartReplication())
			}
			v.from.config(ParamRedisVersion, []string{"7.0", "8.6"}[seed/2%2])
			v.from.config(ParamPolicy, "allkeys-lfu")
			v.to.copyFrom(v.from)
			var sent [][]byte
			for round := range 24 {
				l := []partsLog{v.from, v.to}[rnd.IntN(2)]
				before, written := l.image(), l.view()
				for range 30 {
					v.disturb(rnd, specs)
					if rnd.IntN(2) == 0 {
						v.disturb(rnd, specs)
					}
					if it := v.next(smallPage); it != nil {
						v.to.step(ownership.OK, it)
						v.to.step(ownership.OK, it)
						sent = append(sent, it)
						v.to.step(ownership.OK, sent[rnd.IntN(len(sent))])
					}
				}
				if !bytes.Equal(written(), before) {
					t.Fatal("a snapshot has changed while it was written")
				}
				v.to.check()
				v.to.reload()
				if round%8 == 7 {
					v.catchUp("random commands", largeKeys()...)
				}
			}
			want := v.freeze().from.exactly(v.Slots)
			v.give().finish()
			if v.to.exactly(v.Slots) != want {
				t.Error("the keys have changed on their way")
			}
			v.from.check()
		})
	}
}

// Pieces are read without the lock. This test is for the race detector.
func TestPiecesAreReadBesideCommands(t *testing.T) {
	t.Parallel()
	rnd, v := rand.New(rand.NewPCG(6, 7)), beginLargeMove(t)
	specs := commandsWithKeys(v.from.m)
	for range testsize.Of(300, 20_000) {
		var it []byte
		var reader sync.WaitGroup
		reader.Go(func() { it, _ = v.sender.Next(smallPage) })
		v.disturb(rnd, specs)
		reader.Wait()
		if it != nil {
			v.to.step(ownership.OK, it)
		}
	}
	v.catchUp("random commands", largeKeys()...)
}

// After each of these events between two pieces, the attempt must fail, and the next one must bring exactly the keys of the source.
func TestInterruptedPieces(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*testMove){
		"source is flushed":  func(v *testMove) { v.from.says("OK", "FLUSHALL"); v.from.fillLarge() },
		"target is flushed":  func(v *testMove) { v.to.says("OK", "FLUSHALL") },
		"source is restored": func(v *testMove) { v.from.reload() },
	} {
		t.Run(name, func(t *testing.T) {
			v := beginLargeMove(t)
			v.to.step(ownership.OK, v.next(smallPage))
			late := v.next(smallPage)
			event(v)
			if _, err := v.sender.Next(smallPage); err == nil && v.to.answer(late) == ownership.OK {
				t.Fatal("the attempt goes on")
			}
			v.sender.Close()
			v.from.apply(nil, Abort(v.Attempt))
			v.to.apply(nil, CancelArrival(v.Attempt))
			v = beginMove(v.from, v.to, v.Slots)
			v.to.step(ownership.OK, v.next(smallPage))
			v.to.step(ownership.Outdated, late)
			v.catchUp(name, largeKeys()...)
			v.from.check()
		})
	}
}

// In the long form the value has the default of proto-max-bulk-len, so the listpack around it has more.
func TestLongestValueMovesAndIsRestored(t *testing.T) {
	from := newPartsLog(t)
	to := newDataLog(from, 1)
	from.apply(nil, logitem.Append(nil, 0, append(bytesOf([]string{"XADD", "x", "1-1", "f"}), make([]byte, testsize.Of(1<<20, 512<<20)))))
	moveSlots(from, to, slotsOf("x"))
	db := to.m.state.Databases[0]
	ref, _ := db.Find([]byte("x"))
	restore := append(bytesOf([]string{"RESTORE", "{x}copy", "0"}), to.m.appendPayload(nil, db, ref, snapshot.Version))
	to.says(":1", "DEL x")
	to.expect("OK", logitem.Append(nil, 0, restore))
}

func TestWaitingEffectsAreShownAsMemory(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t).send()
	v.from.says(":", "SETRANGE {x}string:1 0 "+strings.Repeat("x", 3*smallPage))
	waiting := v.from.m.Stats().Memory.Pending
	v.catchUp("SETRANGE", largeKeys()...)
	if after := v.from.m.Stats().Memory.Pending; waiting < 3*smallPage || after != 0 {
		t.Errorf("%d bytes are pending, and then %d", waiting, after)
	}
}

func TestTargetIsRestoredAfterEachPiece(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t)
	for i := range 100 {
		v.from.says("1", fmt.Sprint("XGROUP CREATECONSUMER {x}stream:0 g1 idle", i))
	}
	v.from.says(":", "XTRIM {x}stream:1 MAXLEN 0") // only pending entries are left
	for it := v.next(smallPage); it != nil; it = v.next(smallPage) {
		if len(it) > 2*smallPage {
			t.Fatalf("an item has %d bytes", len(it))
		}
		v.to.step(ownership.OK, it)
		v.to.reload()
	}
	v.catchUp("the pieces", largeKeys()...)
}

func TestIndirectChangesAreEffects(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t)
	l := v.from
	l.says("OK", "XGROUP SETID {x}stream:0 g0 $")
	v.catchUp("the pieces")
	for _, line := range []string{"XREADGROUP GROUP g0 new BLOCK 0 STREAMS {x}stream:0 >", "BLMOVE {x}empty {x}list:0 LEFT LEFT 0"} {
		args := bytesOf(strings.Fields(line))
		l.apply(nil, Blocking(logitem.Origin{Node: "n", Session: l.index, Request: 1}, 0, args))
	}
	l.stamp += 1000
	l.says("-", "XADD {x}stream:0 MAXLEN ~ 100 * f v")
	l.says(":1", "RPUSH {x}empty job")
	l.says("job", "LMOVE {x}list:0 {x}list:0 LEFT RIGHT")
	l.says(":1", "EVAL return(redis.call('SADD',KEYS[1],'new')) 1 {x}set:0")
	l.expect(":1", Transaction(nil, nil, [][]byte{item("SADD", "{x}set:1", "new")}))
	l.says("new", "XPENDING {x}stream:0 g0")
	l.says(":195", "HLEN {x}hash:1")
	if sent := v.catchUp("served commands", largeKeys()...); sent > smallPage {
		t.Errorf("%d bytes were sent", sent)
	}
}

func TestNewEncodingOfTheSameStringIsSent(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t)
	for _, line := range []string{"SETBIT {x}k 0 0", "BITFIELD {x}k SET u1 0 0"} {
		v.from.says("OK", "SET {x}k 1")
		v.send().from.says(":0", line)
		v.catchUp(line, "{x}k")
	}
}

func TestTargetRefusesEffectsWithAnotherResult(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t).send()
	v.to.m.state.Databases[0].PutRaw([]byte("{x}string:0"), []byte("other"), 0)
	v.from.says(":", "APPEND {x}string:0 more")
	v.to.step(ownership.Refused, v.next(smallPage))
}

func TestPiecesNeedTheLevelOnBothSides(t *testing.T) {
	t.Parallel()
	from := partsLog{newLog(t)}
	from.apply(nil, SetLevel(call.LevelSizes-1))
	to := newDataLog(from, 1)
	from.fillLarge()
	v := beginMove(from, to, slotsOf("x")).send()
	from.says(":", "APPEND {x}string:0 more")
	if sent := v.catchUp("APPEND", largeKeys()...); sent < 3*smallPage {
		t.Errorf("only %d bytes were sent", sent)
	}
	from.apply(nil, SetLevel(call.LevelSizes))
	from.says(":", "APPEND {x}string:0 more")
	v.catchUp("a new level within the attempt", largeKeys()...)
	to.step(ownership.Refused, CancelArrival(v.Attempt))
	v = beginMove(from, to, slotsOf("x"))
	first := v.next(smallPage)
	to.step(ownership.Busy, first)
	to.copyFrom(from)
	to.step(ownership.OK, first)
	v.catchUp("the new level", largeKeys()...)
}

func TestClosedSenderKeepsNoView(t *testing.T) {
	t.Parallel()
	v := beginLargeMove(t)
	v.next(smallPage)
	v.from.ask(append([]string{"DEL"}, largeKeys()...)...)
	v.sender.Close()
	db := v.from.m.state.Databases[0]
	db.FreeAll()
	if db.MemoryUse().Pending != 0 {
		t.Errorf("%d bytes wait to be freed", db.MemoryUse().Pending)
	}
}

// recordsOfKey returns the records that move one of largeKeys, and an effect on it.
func recordsOfKey(t *testing.T, i int) (records []byte) {
	v, key := beginLargeMove(t), largeKeys()[i]
	v.from.ask(append([]string{"DEL"}, slices.Delete(largeKeys(), i, i+1)...)...)
	for range 2 {
		for it := v.next(smallPage); it != nil; it = v.next(smallPage) {
			_, args, _ := logitem.Read(it, nil)
			records = append(records, args[4]...)
		}
		v.from.ask("EXPIRE", key, "100")
	}
	return records
}

// FuzzMoveRecords damages the records of a key. The target's database must stay valid, and fit for a snapshot.
func FuzzMoveRecords(f *testing.F) {
	all, set, table := make([][]byte, len(largeKeys())), slotsOf("x"), New().table
	for i := range all {
		f.Add(uint8(i), uint16(7*i), byte(1<<(i%8)))
	}
	f.Fuzz(func(t *testing.T, key uint8, fromEnd uint16, flip byte) {
		i := int(key) % len(all)
		if all[i] == nil {
			all[i] = recordsOfKey(t, i)
		}
		records, db, b := bytes.Clone(all[i]), keyspace.New(1), keyspace.NewBatch()
		records[len(records)-1-int(fromEnd)%len(records)] ^= flip
		target := move.Target{DB: db, Slots: &set, Commands: table, Level: NewestLevel}
		if _, ok := target.Load(records); !ok && flip == 0 {
			t.Error("intact records are refused")
		}
		db.Each(func(ref keyspace.Ref) { b.Add(db, ref) })
		file, access, _ := b.Close()
		if _, err := keyspace.New(1).ReadBatch(file, access, &set, keyspace.Limits{}); err != nil || db.Check() != nil {
			t.Error(err, db.Check())
		}
	})
}
