package moves_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// taggedCommand returns a random invocation. tag returns the hash tag of each key.
func taggedCommand(rnd *rand.Rand, spec *command.Spec, tag func() string) [][]byte {
	args := machinetest.RandomCall(rnd.IntN, spec, func(a *usage.Argument) []byte {
		var arg []byte
		if spec.Group == "stream" {
			arg = machinetest.StreamArgument(rnd, spec, a)
		}
		if a.Type == usage.Key {
			group := strings.NewReplacer("geo", "sorted-set", "bitmap", "string").Replace(spec.Group)
			if group == "generic" {
				group = []string{"string", "hash", "list", "set", "sorted-set", "stream"}[rnd.IntN(6)]
			}
			return fmt.Appendf(nil, "{%s}%s:%d", tag(), group, rnd.IntN(2))
		}
		if arg == nil {
			arg = machinetest.RandomArgument(rnd, spec, a)
		}
		return arg
	})
	const newKey = "destination" // the examples of the types name this key themselves
	if i := slices.IndexFunc(args, func(arg []byte) bool { return string(arg) == newKey }); i >= 0 {
		args[i] = fmt.Appendf(nil, "{%s}%s", tag(), newKey)
	}
	return args
}

// exactly describes the keys of a slot with all that a snapshot has of them.
func exactly(l *machinetest.Log, set slots.Set) string {
	db, b := l.State().Databases[0], keyspace.NewBatch()
	for slot := range set.Slots() {
		db.ScanSlot(uint16(slot), 0, 1<<30, func(ref keyspace.Ref) { b.Add(db, ref) })
	}
	file, _, err := b.Close()
	if err != nil {
		l.T.Fatal(err)
	}
	return string(file)
}

// A moveWorld is three groups, and a plain machine that gets the same writes.
type moveWorld struct {
	t      *testing.T
	rnd    *rand.Rand
	plain  *machinetest.Log
	groups []*machinetest.Log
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
	w.plain.Stamp += int64(w.rnd.IntN(20))
	for _, g := range w.groups {
		w.plain.Index = max(w.plain.Index, g.Index)
	}
	index := w.plain.Index // the same in all logs, because the random numbers depend on it
	for _, g := range w.groups {
		g.Index, g.Stamp = index, w.plain.Stamp
		if !g.M.Ownership().Serves(slot, true) {
			g.Apply(nil)
			continue
		}
		if got, want := machinetest.Replies(g, [][]byte{it}), machinetest.Replies(w.plain, [][]byte{it}); got != want {
			w.t.Fatalf("%.200q: got %.200q, want %.200q", it, got, want)
		}
	}
}

// changeEncodings gives all machines another redis-version and other limits, and writes lists and sets with them.
func (w *moveWorld) changeEncodings() {
	it, root := machinetest.RandomEncodings(w.rnd), w.groups[0]
	w.plain.Apply(nil, it)
	root.Apply(nil, it)
	for _, g := range w.groups[1:] {
		g.CopySharedFrom(root)
	}
	for _, tag := range w.tags {
		w.run(int(command.Slot([]byte(tag))), logitem.Append(nil, 0, machinetest.Args(machinetest.CollectionCommand(w.rnd, tag))))
	}
}

// move makes an attempt with writes between its steps. It may abort it, or let the target refuse it.
func (w *moveWorld) move() {
	set := machinetest.SlotsOf(w.tags[w.rnd.IntN(len(w.tags))])
	i := slices.IndexFunc(w.groups, func(g *machinetest.Log) bool { return set.Minus(g.M.Ownership().Owned).IsEmpty() })
	from, to := w.groups[i], w.groups[(i+1+w.rnd.IntN(2))%3]
	v := machinetest.BeginMove(from, to, set.Union(machinetest.SlotsOf(w.tags[0]).Intersect(from.M.Ownership().Owned)))
	defer v.Sender.Close()
	for range 12 {
		if it := v.Next(300); it != nil {
			to.MoveStep(ownership.OK, it)
			to.MoveStep(ownership.OK, it)
		}
		w.write(8)
		w.changeEncodings()
	}
	v.Freeze()
	w.write(20)
	if w.rnd.IntN(6) == 0 {
		from.MoveStep(ownership.OK, fsm.Abort(v.Attempt))
		to.MoveStep(ownership.Refused, fsm.CancelArrival(v.Attempt))
		return
	}
	sent := exactly(from, v.Slots)
	v.Give()
	w.write(10)
	from.Reload()
	to.Reload()
	if w.rnd.IntN(6) == 0 {
		to.MoveStep(ownership.Refused, fsm.CancelArrival(v.Attempt))
		to.MoveStep(ownership.Refused, v.Take())
		from.MoveStep(ownership.OK, fsm.Retake(v.Attempt))
		return
	}
	v.Finish()
	if exactly(to, v.Slots) != sent {
		w.t.Fatalf("attempt %d of group %d: the keys have changed on their way", v.Number, v.From)
	}
}

func TestMovesWithRandomWrites(t *testing.T) {
	t.Parallel()
	w := &moveWorld{t: t, rnd: rand.New(rand.NewPCG(1, 2)), plain: machinetest.NewLatestLog(t), tags: []string{"a", "b", "c", "d"}}
	root := machinetest.NewLatestLog(t)
	w.groups = []*machinetest.Log{root, machinetest.NewDataLog(root, 1), machinetest.NewDataLog(root, 2)}
	w.specs = slices.DeleteFunc(machinetest.WriteCommands(root.Commands()), func(s *command.Spec) bool {
		return !s.HasKeys() || s.Group == "scripting" || s.Name == "move" || s.Name == "copy" || s.Name == "sort"
	})
	for range testsize.Of(15, 40) {
		w.move()
		w.write(30)
		w.run(0, machine.Item("PUBLISH", "all machines", "get the same time"))
		for i, g := range w.groups {
			owned := g.M.Ownership().Owned.Intersect(machinetest.SlotsOf(w.tags...))
			g.Check()
			if exactly(g, owned) != exactly(w.plain, owned) || g.M.DigestSlots(owned) != w.plain.M.DigestSlots(owned) {
				t.Fatalf("group %d has other keys than the plain machine", i)
			}
			if db := g.State().Databases[0]; db.Stored() != db.Len() {
				t.Fatalf("group %d has %d leftover keys", i, db.Stored()-db.Len())
			}
		}
	}
}

// TestNoCommandReachesOtherSlots runs every command on two machines that differ only in the keys of a slot that they do not own. The
// replies must be equal, and those keys must not change. A third machine has the slot frozen.
func TestNoCommandReachesOtherSlots(t *testing.T) {
	t.Parallel()
	rnd, set := rand.New(rand.NewPCG(3, 4)), machinetest.SlotsOf("away")
	full, empty, frozen := machinetest.NewLatestLog(t), machinetest.NewLatestLog(t), machinetest.NewLatestLog(t)
	full.FillSlot("away")
	frozen.FillSlot("away")
	for _, l := range []*machinetest.Log{full, empty, frozen} {
		l.Index = 1000
		if v := machinetest.BeginMove(l, machinetest.NewDataLog(l, 1), set).Freeze(); l != frozen {
			v.Give()
		}
		l.Index = 2000
	}
	want, refused := full.M.DigestSlots(set), 0
	for _, spec := range full.Commands().Public() {
		if spec.Container() || spec.Group == "scripting" && !spec.HasKeys() || spec.Is(command.WholeDatabase) && spec.IsWrite() {
			continue
		}
		for i := range testsize.Of(9, 30) {
			args := taggedCommand(rnd, spec, func() string { return []string{"away", "here"}[rnd.IntN(2)] })
			a, b := everyWay(full, spec, i%3/2, args), everyWay(empty, spec, i%3/2, args)
			everyWay(frozen, spec, i%3/2, args)
			if a != b || full.M.DigestSlots(set) != want || frozen.M.DigestSlots(set) != want {
				t.Fatalf("%.200q has read or changed the slot: %.200q, %.200q", args, a, b)
			}
			refused += strings.Count(a, machinetest.ErrSlotRefused)
		}
	}
	if refused < 1000 {
		t.Errorf("only %d commands were refused", refused)
	}
}

// everyWay runs a command as an item, in a transaction, in a script and, if it only reads, as a read. It returns the replies.
func everyWay(l *machinetest.Log, spec *command.Spec, db int, args [][]byte) string {
	it := logitem.Append(nil, db, args)
	script := logitem.Append(nil, db, append(machinetest.Args([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}), args...))
	if spec.Group == "scripting" {
		it = fsm.ForScript("default", it)
	}
	var out reply.Recorder
	for _, it := range [][]byte{it, fsm.Transaction(nil, nil, [][]byte{it}), fsm.ForScript("default", script)} {
		l.Apply([]reply.Sink{&out}, it)
	}
	if spec.IsRead() {
		l.M.Read(0, 1, []fsm.Call{{Spec: spec, DB: db, Args: args, Out: &out, User: "default"}})
	}
	return out.String()
}

// FuzzMoveItems applies damaged steps, and damaged keys with a right digest, to both groups of an attempt.
func FuzzMoveItems(f *testing.F) {
	f.Add(ownership.EncodeStep(fsm.Attempt{From: 0, To: 1, Number: 1, Slots: machinetest.SlotsOf("x")}, fsm.Receipt{}), uint16(0), byte(0))
	f.Add([]byte("step"), uint16(40), byte(0x80))
	f.Fuzz(func(t *testing.T, step []byte, at uint16, flip byte) {
		a := machinetest.NewLatestLog(t)
		b := machinetest.NewDataLog(a, 1)
		a.FillSlot("x")
		a.Ask("HEXPIRE", "{x}hash:0", "100", "FIELDS", "1", "secret")
		v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x"))
		_, args, _ := logitem.Read(v.Next(1<<20), nil)
		file := args[2]
		file[int(at)%len(file)] ^= flip
		clear(file[len(file)-8:]) // no checksum
		it, _ := moves.KeysItem(&v.Attempt, fsm.Receipt{}, file, args[3], nil, nil)
		b.MoveAnswer(it)
		b.Says(":0", "DBSIZE")
		for _, l := range []*machinetest.Log{a, b} {
			l.MoveAnswer(machine.Item("redraft-move-keys", string(step), string(step), ""))
			for _, name := range []string{"redraft-move-arrive", "redraft-move-leave", "redraft-move-freeze", "redraft-move-give",
				"redraft-move-take", "redraft-move-drop", "redraft-move-retake", "redraft-move-cancel"} {
				l.MoveAnswer(machine.Item(name, string(step)))
			}
			l.Reload()
		}
	})
}
