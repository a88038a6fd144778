package moves_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/snapshot"
)

// TestEffectsOfEachCommand compares source and target after each random command. It also finds the commands that need the whole key.
func TestEffectsOfEachCommand(t *testing.T) {
	t.Parallel()
	// These replace or delete a value, or do nothing to a large one.
	replacing := strings.Fields(`bitop copy decr decrby del georadius georadiusbymember geosearchstore getdel getset incr incrby incrbyfloat
		move mset msetnx pfmerge psetex rename renamenx restore restore-asking sdiffstore set setex setnx sinterstore sort sunionstore unlink
		zdiffstore zinterstore zrangestore zunionstore delex delifeq increx msetex bf.reserve ft.del cf.reserve
		cms.initbydim cms.initbyprob cms.merge topk.reserve tdigest.create tdigest.merge ts.create ts.createrule ts.deleterule`)
	rnd := rand.New(rand.NewPCG(3, 4))
	specs := slices.DeleteFunc(machinetest.CommandsWithKeys(fsm.New()), func(s *command.Spec) bool { return !call.MayChange(s) })
	for some := range slices.Chunk(specs, testsize.Of(10, 1)) { // beginning a move takes longer than a few commands
		v := machinetest.BeginLargeMove(t)
		for _, spec := range some {
			missing := !slices.Contains(replacing, spec.Name)
			for i := 0; i < testsize.Of(6, 500) || missing && i < 500; i++ {
				if runOnLarge(v, rnd, spec) {
					missing = false
				}
			}
			v.CatchUp(spec.FullName(), machinetest.LargeKeys()...)
			if missing {
				t.Errorf("%s was never sent as an effect; see call.Effects", spec.FullName())
			}
		}
		v.Sender.Close()
	}
}

// TestEffectsWhileFeedIsOn: the change feed needs no stated effects of a command with one key, but a move still gets them.
func TestEffectsWhileFeedIsOn(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	defer v.Sender.Close()
	v.Source.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "1048576"}))
	rnd := rand.New(rand.NewPCG(3, 4))
	spop := v.Source.Core().Commands().Named("spop")
	for range 500 {
		if runOnLarge(v, rnd, spop) {
			return
		}
	}
	t.Error("SPOP was never sent as an effect")
}

// runOnLarge runs a command with random arguments on the source, and compares its keys with the target. It reports whether the command
// was sent as an effect.
func runOnLarge(v *machinetest.Move, rnd *rand.Rand, spec *command.Spec) (asEffect bool) {
	const kindEffects = 3
	v.Source.Stamp += int64(rnd.IntN(20))
	v.Source.Apply(nil)
	v.Source.FillLarge()
	fillModule(v.Source, spec)
	v.CatchUp("expiry")
	args, keys := machinetest.CommandOnLarge(rnd, spec)
	v.Source.Apply(nil, logitem.Append(nil, 0, args))
	if it := v.Next(machinetest.SmallPage); it != nil {
		_, parts, _ := logitem.Read(it, nil)
		v.Target.MoveStep(ownership.OK, it)
		asEffect = len(parts[2]) == 0 && parts[4][0] == kindEffects
	}
	v.CatchUp(args, keys...)
	return asEffect
}

// TestLargeKeysMoveUnderRandomCommands runs all commands between the pieces. Items come twice and late, both sides write snapshots,
// and the target is restored from them.
func TestLargeKeysMoveUnderRandomCommands(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Of(4, 300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rnd, v := rand.New(rand.NewPCG(seed, 5)), machinetest.BeginLargeMove(t)
			specs := machinetest.CommandsWithKeys(v.Source.M)
			if seed%2 == 1 {
				v.Source.Apply(nil, fsm.StartReplication())
			}
			v.Source.Config(fsm.ParamRedisVersion, []string{"7.0", "8.6"}[seed/2%2])
			v.Source.Config(fsm.ParamPolicy, "allkeys-lfu")
			v.Target.CopySharedFrom(v.Source)
			var sent [][]byte
			for round := range 24 {
				l := []*machinetest.Log{v.Source, v.Target}[rnd.IntN(2)]
				before, written := l.Image(), l.BeginSnapshot()
				for range 30 {
					v.Disturb(rnd, specs)
					if rnd.IntN(2) == 0 {
						v.Disturb(rnd, specs)
					}
					if it := v.Next(machinetest.SmallPage); it != nil {
						v.Target.MoveStep(ownership.OK, it)
						v.Target.MoveStep(ownership.OK, it)
						sent = append(sent, it)
						v.Target.MoveStep(ownership.OK, sent[rnd.IntN(len(sent))])
					}
				}
				if !bytes.Equal(written(), before) {
					t.Fatal("a snapshot has changed while it was written")
				}
				v.Target.Check()
				v.Target.Reload()
				if round%8 == 7 {
					v.CatchUp("random commands", machinetest.LargeKeys()...)
				}
			}
			want := exactly(v.Freeze().Source, v.Slots)
			v.Give().Finish()
			if exactly(v.Target, v.Slots) != want {
				t.Error("the keys have changed on their way")
			}
			v.Source.Check()
		})
	}
}

// Pieces are read without the lock. This test is for the race detector.
func TestPiecesAreReadBesideCommands(t *testing.T) {
	t.Parallel()
	rnd, v := rand.New(rand.NewPCG(6, 7)), machinetest.BeginLargeMove(t)
	specs := machinetest.CommandsWithKeys(v.Source.M)
	for range testsize.Of(300, 20_000) {
		var it []byte
		var reader sync.WaitGroup
		reader.Go(func() { it, _ = v.Sender.Next(machinetest.SmallPage) })
		v.Disturb(rnd, specs)
		reader.Wait()
		if it != nil {
			v.Target.MoveStep(ownership.OK, it)
		}
	}
	v.CatchUp("random commands", machinetest.LargeKeys()...)
}

// After each of these events between two pieces, the attempt must fail, and the next one must bring exactly the keys of the source.
func TestInterruptedPieces(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(*machinetest.Move){
		"source is flushed":  func(v *machinetest.Move) { v.Source.Says("OK", "FLUSHALL"); v.Source.FillLarge() },
		"target is flushed":  func(v *machinetest.Move) { v.Target.Says("OK", "FLUSHALL") },
		"source is restored": func(v *machinetest.Move) { v.Source.Reload() },
	} {
		t.Run(name, func(t *testing.T) {
			v := machinetest.BeginLargeMove(t)
			v.Target.MoveStep(ownership.OK, v.Next(machinetest.SmallPage))
			late := v.Next(machinetest.SmallPage)
			event(v)
			if _, err := v.Sender.Next(machinetest.SmallPage); err == nil && v.Target.MoveAnswer(late) == ownership.OK {
				t.Fatal("the attempt goes on")
			}
			v.Sender.Close()
			v.Source.Apply(nil, fsm.Abort(v.Attempt))
			v.Target.Apply(nil, fsm.CancelArrival(v.Attempt))
			v = machinetest.BeginMove(v.Source, v.Target, v.Slots)
			v.Target.MoveStep(ownership.OK, v.Next(machinetest.SmallPage))
			v.Target.MoveStep(ownership.Outdated, late)
			v.CatchUp(name, machinetest.LargeKeys()...)
			v.Source.Check()
		})
	}
}

// In the long form the value has the default of proto-max-bulk-len, so the listpack around it has more.
func TestLongestValueMovesAndIsRestored(t *testing.T) {
	from := machinetest.NewLatestLog(t)
	to := machinetest.NewDataLog(from, 1)
	from.Apply(nil, logitem.Append(nil, 0,
		append(machinetest.Args([]string{"XADD", "x", "1-1", "f"}), make([]byte, testsize.Of(1<<20, 512<<20)))))
	machinetest.MoveSlots(from, to, machinetest.SlotsOf("x"))
	db := to.State().Databases[0]
	ref, _ := db.Find([]byte("x"))
	restore := append(machinetest.Args([]string{"RESTORE", "{x}copy", "0"}), to.Core().AppendPayload(nil, db, ref, snapshot.Version))
	to.Says(":1", "DEL x")
	to.Expect("OK", logitem.Append(nil, 0, restore))
}

func TestWaitingEffectsAreShownAsMemory(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t).Send()
	v.Source.Says(":", "SETRANGE {x}string:1 0 "+strings.Repeat("x", 3*machinetest.SmallPage))
	waiting := v.Source.M.Stats().Memory.Pending
	v.CatchUp("SETRANGE", machinetest.LargeKeys()...)
	if after := v.Source.M.Stats().Memory.Pending; waiting < 3*machinetest.SmallPage || after != 0 {
		t.Errorf("%d bytes are pending, and then %d", waiting, after)
	}
}

func TestTargetIsRestoredAfterEachPiece(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	for i := range 100 {
		v.Source.Says("1", fmt.Sprint("XGROUP CREATECONSUMER {x}stream:0 g1 idle", i))
	}
	v.Source.Says(":", "XTRIM {x}stream:1 MAXLEN 0") // only pending entries are left
	for it := v.Next(machinetest.SmallPage); it != nil; it = v.Next(machinetest.SmallPage) {
		if len(it) > 2*machinetest.SmallPage {
			t.Fatalf("an item has %d bytes", len(it))
		}
		v.Target.MoveStep(ownership.OK, it)
		v.Target.Reload()
	}
	v.CatchUp("the pieces", machinetest.LargeKeys()...)
}

func TestIndirectChangesAreEffects(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	l := v.Source
	l.Says("OK", "XGROUP SETID {x}stream:0 g0 $")
	v.CatchUp("the pieces")
	for _, line := range []string{"XREADGROUP GROUP g0 new BLOCK 0 STREAMS {x}stream:0 >", "BLMOVE {x}empty {x}list:0 LEFT LEFT 0"} {
		args := machinetest.Args(strings.Fields(line))
		l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Session: l.Index, Request: 1}, 0, args))
	}
	l.Stamp += 1000
	l.Says("-", "XADD {x}stream:0 MAXLEN ~ 100 * f v")
	l.Says(":1", "RPUSH {x}empty job")
	l.Says("job", "LMOVE {x}list:0 {x}list:0 LEFT RIGHT")
	l.Says(":1", "EVAL return(redis.call('SADD',KEYS[1],'new')) 1 {x}set:0")
	l.Expect(":1", fsm.Transaction(nil, nil, [][]byte{machine.Item("SADD", "{x}set:1", "new")}))
	l.Says("new", "XPENDING {x}stream:0 g0")
	l.Says(":195", "HLEN {x}hash:1")
	if sent := v.CatchUp("served commands", machinetest.LargeKeys()...); sent > machinetest.SmallPage {
		t.Errorf("%d bytes were sent", sent)
	}
}

func TestNewEncodingOfTheSameStringIsSent(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	for _, line := range []string{"SETBIT {x}k 0 0", "BITFIELD {x}k SET u1 0 0"} {
		v.Source.Says("OK", "SET {x}k 1")
		v.Send().Source.Says(":0", line)
		v.CatchUp(line, "{x}k")
	}
}

func TestTargetRefusesEffectsWithAnotherResult(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t).Send()
	v.Target.State().Databases[0].PutRaw([]byte("{x}string:0"), []byte("other"), 0)
	v.Source.Says(":", "APPEND {x}string:0 more")
	v.Target.MoveStep(ownership.Refused, v.Next(machinetest.SmallPage))
}

func TestPiecesNeedTheLevelOnBothSides(t *testing.T) {
	t.Parallel()
	from := machinetest.NewLog(t)
	from.Apply(nil, fsm.SetLevel(call.LevelSizes-1))
	to := machinetest.NewDataLog(from, 1)
	from.FillLarge()
	v := machinetest.BeginMove(from, to, machinetest.SlotsOf("x")).Send()
	from.Says(":", "APPEND {x}string:0 more")
	if sent := v.CatchUp("APPEND", machinetest.LargeKeys()...); sent < 3*machinetest.SmallPage {
		t.Errorf("only %d bytes were sent", sent)
	}
	from.Apply(nil, fsm.SetLevel(call.LevelSizes))
	from.Says(":", "APPEND {x}string:0 more")
	v.CatchUp("a new level within the attempt", machinetest.LargeKeys()...)
	to.MoveStep(ownership.Refused, fsm.CancelArrival(v.Attempt))
	v = machinetest.BeginMove(from, to, machinetest.SlotsOf("x"))
	first := v.Next(machinetest.SmallPage)
	to.MoveStep(ownership.Busy, first)
	to.CopySharedFrom(from)
	to.MoveStep(ownership.OK, first)
	v.CatchUp("the new level", machinetest.LargeKeys()...)
}

func TestClosedSenderKeepsNoView(t *testing.T) {
	t.Parallel()
	v := machinetest.BeginLargeMove(t)
	v.Next(machinetest.SmallPage)
	v.Source.Ask(append([]string{"DEL"}, machinetest.LargeKeys()...)...)
	v.Sender.Close()
	db := v.Source.State().Databases[0]
	db.FreeAll()
	if db.MemoryUse().Pending != 0 {
		t.Errorf("%d bytes wait to be freed", db.MemoryUse().Pending)
	}
}

// recordsOfKey returns the records that move one of LargeKeys, and an effect on it.
func recordsOfKey(t *testing.T, i int) (records []byte) {
	v, key := machinetest.BeginLargeMove(t), machinetest.LargeKeys()[i]
	v.Source.Ask(append([]string{"DEL"}, slices.Delete(machinetest.LargeKeys(), i, i+1)...)...)
	for range 2 {
		for it := v.Next(machinetest.SmallPage); it != nil; it = v.Next(machinetest.SmallPage) {
			_, args, _ := logitem.Read(it, nil)
			records = append(records, args[4]...)
		}
		v.Source.Ask("EXPIRE", key, "100")
	}
	return records
}

// FuzzMoveRecords damages the records of a key. The target's database must stay valid, and fit for a snapshot.
func FuzzMoveRecords(f *testing.F) {
	all, set, table := make([][]byte, len(machinetest.LargeKeys())), machinetest.SlotsOf("x"), machinetest.Core(fsm.New()).Commands()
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
		target := move.Target{DB: db, Slots: &set, Commands: table, Level: fsm.NewestLevel}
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

// fillModule is FillLarge for the keys of a command, if it belongs to a module's data type. The values move in several pieces.
func fillModule(l *machinetest.Log, spec *command.Spec) {
	examples := machinetest.ExamplesOf(spec)
	for i := range 2 {
		switch key := fmt.Sprintf("{x}%s:%d", spec.Group, i); {
		case spec.Group == "json":
			l.Ask("JSON.SET", key, "$", machinetest.DocumentOf(200))
		case spec.Group == "bloom":
			l.Ask("BF.RESERVE", key, "0.01", "3000")
		case examples.Add != "" && !isLarge(l, key):
			l.Ask("DEL", key)
			l.CreateExample(examples, key, 200)
		}
	}
}

// isLarge reports whether a key exists, and needs several pages.
func isLarge(l *machinetest.Log, key string) bool {
	db := l.State().Databases[0]
	ref, found := db.Find([]byte(key))
	return found && db.Size(ref) > machinetest.SmallPage
}
