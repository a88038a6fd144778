package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// taggedCommand returns a random invocation. tag returns the hash tag of each key.
func taggedCommand(rnd *rand.Rand, spec *command.Spec, tag func() string) [][]byte {
	return spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		var arg []byte
		if spec.Group == "stream" {
			arg = streamArgument(rnd, spec, a)
		}
		if a.Type == usage.Key {
			group := strings.NewReplacer("geo", "sorted-set", "bitmap", "string").Replace(spec.Group)
			if group == "generic" {
				group = []string{"string", "hash", "list", "set", "sorted-set", "stream"}[rnd.IntN(6)]
			}
			return fmt.Appendf(nil, "{%s}%s:%d", tag(), group, rnd.IntN(2))
		}
		if arg == nil {
			arg = randomArgument(rnd, spec, a)
		}
		return arg
	})
}

// exactly describes the keys of a slot with all that a snapshot has of them.
func (l partsLog) exactly(set slots.Set) string {
	db, b := l.m.state.Databases[0], keyspace.NewBatch()
	for slot := range set.Slots() {
		db.ScanSlot(uint16(slot), 0, 1<<30, func(ref keyspace.Ref) { b.Add(db, ref) })
	}
	file, _, err := b.Close()
	if err != nil {
		l.t.Fatal(err)
	}
	return string(file)
}

// A moveWorld is three groups, and a plain machine that gets the same writes.
type moveWorld struct {
	t      *testing.T
	rnd    *rand.Rand
	plain  partsLog
	groups []partsLog
	specs  []*command.Spec
	tags   []string
}

// write sends random writes to all groups. At most one may run each, and it must answer as the plain machine does.
func (w *moveWorld) write(n int) {
	for range n {
		tag := w.tags[w.rnd.IntN(len(w.tags))]
		args := taggedCommand(w.rnd, w.specs[w.rnd.IntN(len(w.specs))], func() string { return tag })
		w.run(int(command.Slot([]byte(tag))), logitem.Append(nil, 0, args))
	}
}

func (w *moveWorld) run(slot int, it []byte) {
	w.plain.stamp += int64(w.rnd.IntN(20))
	for _, g := range w.groups {
		w.plain.index = max(w.plain.index, g.index)
	}
	index := w.plain.index // the same in all logs, because the random numbers depend on it
	for _, g := range w.groups {
		g.index, g.stamp = index, w.plain.stamp
		if !g.m.Ownership().Serves(slot, true) {
			g.apply(nil)
			continue
		}
		if got, want := replies(g.testLog, [][]byte{it}), replies(w.plain.testLog, [][]byte{it}); got != want {
			w.t.Fatalf("%.200q: got %.200q, want %.200q", it, got, want)
		}
	}
}

// changeEncodings gives all machines another redis-version and other limits, and writes lists and sets with them.
func (w *moveWorld) changeEncodings() {
	it, root := randomEncodings(w.rnd), w.groups[0]
	w.plain.apply(nil, it)
	root.apply(nil, it)
	for _, g := range w.groups[1:] {
		g.copyFrom(root)
	}
	for _, tag := range w.tags {
		w.run(int(command.Slot([]byte(tag))), logitem.Append(nil, 0, bytesOf(collectionCommand(w.rnd, tag))))
	}
}

// move makes an attempt with writes between its steps. It may abort it, or let the target refuse it.
func (w *moveWorld) move() {
	set := slotsOf(w.tags[w.rnd.IntN(len(w.tags))])
	i := slices.IndexFunc(w.groups, func(g partsLog) bool { return set.Minus(g.m.Ownership().Owned).IsEmpty() })
	from, to := w.groups[i], w.groups[(i+1+w.rnd.IntN(2))%3]
	v := beginMove(from, to, set.Union(slotsOf(w.tags[0]).Intersect(from.m.Ownership().Owned)))
	defer v.sender.Close()
	for range 12 {
		if it := v.next(300); it != nil {
			to.step(ownership.OK, it)
			to.step(ownership.OK, it)
		}
		w.write(8)
		w.changeEncodings()
	}
	v.freeze()
	w.write(20)
	if w.rnd.IntN(6) == 0 {
		from.step(ownership.OK, Abort(v.Attempt))
		to.step(ownership.Refused, CancelArrival(v.Attempt))
		return
	}
	sent := from.exactly(v.Slots)
	v.give()
	w.write(10)
	from.reload()
	to.reload()
	if w.rnd.IntN(6) == 0 {
		to.step(ownership.Refused, CancelArrival(v.Attempt))
		to.step(ownership.Refused, v.take())
		from.step(ownership.OK, Retake(v.Attempt))
		return
	}
	v.finish()
	if to.exactly(v.Slots) != sent {
		w.t.Fatalf("attempt %d of group %d: the keys have changed on their way", v.Number, v.From)
	}
}

func TestMovesWithRandomWrites(t *testing.T) {
	t.Parallel()
	w := &moveWorld{t: t, rnd: rand.New(rand.NewPCG(1, 2)), plain: newPartsLog(t), tags: []string{"a", "b", "c", "d"}}
	root := newPartsLog(t)
	w.groups = []partsLog{root, newDataLog(root, 1), newDataLog(root, 2)}
	w.specs = slices.DeleteFunc(writes(root.m.table), func(s *command.Spec) bool {
		return !s.HasKeys() || s.Group == "scripting" || s.Name == "move" || s.Name == "copy" || s.Name == "sort"
	})
	for range testsize.Of(15, 40) {
		w.move()
		w.write(30)
		w.run(0, item("PUBLISH", "all machines", "get the same time"))
		for i, g := range w.groups {
			owned := g.m.Ownership().Owned.Intersect(slotsOf(w.tags...))
			g.check()
			if g.exactly(owned) != w.plain.exactly(owned) || g.m.DigestSlots(owned) != w.plain.m.DigestSlots(owned) {
				t.Fatalf("group %d has other keys than the plain machine", i)
			}
			if db := g.m.state.Databases[0]; db.Stored() != db.Len() {
				t.Fatalf("group %d has %d leftover keys", i, db.Stored()-db.Len())
			}
		}
	}
}

// fillSlot adds the keys that taggedCommand uses.
func (l partsLog) fillSlot(tag string) {
	for i := range 2 {
		for _, line := range []string{"SET @string:# secret", "HSET @hash:# secret 1", "RPUSH @list:# secret", "SADD @set:# secret",
			"ZADD @sorted-set:# 1 secret", "XADD @stream:# 1-1 secret 1", "XGROUP CREATE @stream:# streams 0", "PFADD @hyperloglog:# secret"} {
			l.ask(strings.Fields(strings.NewReplacer("@", "{"+tag+"}", "#", fmt.Sprint(i)).Replace(line))...)
		}
	}
}

// TestNoCommandReachesOtherSlots runs every command on two machines that differ only in the keys of a slot that they do not own. The
// replies must be equal, and those keys must not change. A third machine has the slot frozen.
func TestNoCommandReachesOtherSlots(t *testing.T) {
	t.Parallel()
	rnd, set := rand.New(rand.NewPCG(3, 4)), slotsOf("away")
	full, empty, frozen := newPartsLog(t), newPartsLog(t), newPartsLog(t)
	full.fillSlot("away")
	frozen.fillSlot("away")
	for _, l := range []partsLog{full, empty, frozen} {
		l.index = 1000
		if v := beginMove(l, newDataLog(l, 1), set).freeze(); l != frozen {
			v.give()
		}
		l.index = 2000
	}
	want, refused := full.m.DigestSlots(set), 0
	for _, spec := range full.m.table.Public() {
		if spec.Container() || spec.Group == "scripting" && !spec.HasKeys() || spec.Is(command.WholeDatabase) && spec.IsWrite() {
			continue
		}
		for i := range testsize.Of(9, 30) {
			args := taggedCommand(rnd, spec, func() string { return []string{"away", "here"}[rnd.IntN(2)] })
			a, b := full.everyWay(spec, i%3/2, args), empty.everyWay(spec, i%3/2, args)
			frozen.everyWay(spec, i%3/2, args)
			if a != b || full.m.DigestSlots(set) != want || frozen.m.DigestSlots(set) != want {
				t.Fatalf("%.200q has read or changed the slot: %.200q, %.200q", args, a, b)
			}
			refused += strings.Count(a, errSlotRefused)
		}
	}
	if refused < 1000 {
		t.Errorf("only %d commands were refused", refused)
	}
}

// everyWay runs a command as an item, in a transaction, in a script and, if it only reads, as a read. It returns the replies.
func (l partsLog) everyWay(spec *command.Spec, db int, args [][]byte) string {
	it := logitem.Append(nil, db, args)
	script := logitem.Append(nil, db, append(bytesOf([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}), args...))
	if spec.Group == "scripting" {
		it = ForScript("default", it)
	}
	var out reply.Recorder
	for _, it := range [][]byte{it, Transaction(nil, nil, [][]byte{it}), ForScript("default", script)} {
		l.apply([]reply.Sink{&out}, it)
	}
	if spec.IsRead() {
		l.m.Read(0, 1, []Call{{Spec: spec, DB: db, Args: args, Out: &out, User: "default"}})
	}
	return out.String()
}

// FuzzMoveItems applies damaged steps, and damaged keys with a right digest, to both groups of an attempt.
func FuzzMoveItems(f *testing.F) {
	f.Add(ownership.EncodeStep(Attempt{From: 0, To: 1, Number: 1, Slots: slotsOf("x")}, Receipt{}), uint16(0), byte(0))
	f.Add([]byte("step"), uint16(40), byte(0x80))
	f.Fuzz(func(t *testing.T, step []byte, at uint16, flip byte) {
		a := newPartsLog(t)
		b := newDataLog(a, 1)
		a.fillSlot("x")
		a.ask("HEXPIRE", "{x}hash:0", "100", "FIELDS", "1", "secret")
		v := beginMove(a, b, slotsOf("x"))
		_, args, _ := logitem.Read(v.next(1<<20), nil)
		file := args[2]
		file[int(at)%len(file)] ^= flip
		clear(file[len(file)-8:]) // no checksum
		it, _ := keysItem(&v.Attempt, Receipt{}, file, args[3], nil, nil)
		b.answer(it)
		b.says(":0", "DBSIZE")
		for _, l := range []partsLog{a, b} {
			l.answer(item(nameMoveKeys, string(step), string(step), ""))
			for _, name := range []string{nameArrive, nameLeave, nameFreeze, nameGive, nameTake, nameDropSlots, nameRetake, nameCancelArrival} {
				l.answer(item(name, string(step)))
			}
			l.reload()
		}
	})
}
