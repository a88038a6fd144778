package moves_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// sweepPerEntry is the maximum number of leftover keys that an entry deletes.
const sweepPerEntry = 1000

// PFADD keeps the elements before the one at which it finds a sketch damaged. That change must reach the target too.
func TestMoveOfADamagedSketch(t *testing.T) {
	t.Parallel()
	const half = "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x5f\xff" // has only 8192 registers
	a, set := machinetest.NewLatestLog(t), machinetest.SlotsOf("x")
	b := machinetest.NewDataLog(a, 1)
	letters := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	for _, first := range letters {
		a.Ask("SET", "{x}"+first, half)
	}
	v, before := machinetest.BeginMove(a, b, set).Send(), a.M.DigestSlots(set)
	for _, first := range letters {
		a.Says("INVALIDOBJ", "PFADD {x}"+first+" "+first+" "+strings.Join(letters, " "))
	}
	want := a.M.DigestSlots(set)
	if want == before {
		t.Fatal("PFADD has changed no sketch")
	}
	v.Freeze().Give().Finish()
	if b.M.DigestSlots(set) != want {
		t.Error("the target has old sketches")
	}
}

func TestMoveOfOneSlot(t *testing.T) {
	t.Parallel()
	a := machinetest.NewLatestLog(t)
	b := machinetest.NewDataLog(a, 1)
	a.Says("OK", "MSET {x}1 one {x}2 two other three")
	b.Says(machinetest.ErrSlotRefused, "SET {x}1 v")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Send()
	a.Says("1", "DEL {x}1")
	a.Says("4", "APPEND {x}2 !")
	if keys, bytes, largest := v.Sender.Pending(); keys != 2 || bytes == 0 || largest == "" {
		t.Errorf("pending: %d keys, %d bytes, %q", keys, bytes, largest)
	}
	b.Says(":0", "DBSIZE")
	if !a.M.MovingOut() || b.M.MovingOut() {
		t.Errorf("MovingOut is %t in the source, and %t in the target", a.M.MovingOut(), b.M.MovingOut())
	}
	v.Freeze()
	a.Says(machinetest.ErrSlotRefused, "SET {x}2 v")
	a.Says("two!", "GET {x}2")
	a.Says("OK", "SET other v")
	v.Give()
	a.Says(":1", "DBSIZE")
	v.Finish()
	b.Says(":1", "DBSIZE")
	b.Says("two!", "GET {x}2")
	if o := a.M.Ownership(); a.M.MovingOut() || o.Owned.Len() != slots.Count-1 || a.State().Databases[0].Stored() != 1 {
		t.Errorf("the source is %v with %d slots", o.Stage, o.Owned.Len())
	}
	a.Check()
	b.Check()
}

func TestFlushEndsAttempts(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	for i := range 3 * sweepPerEntry {
		a.Apply(nil, machine.Item("SET", fmt.Sprint("{x}", i), "v"))
	}
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze().Give()
	b.Says("OK", "FLUSHALL")
	b.MoveStep(ownership.Refused, v.Take())
	if b.M.Due() == 0 || b.State().Databases[0].Stored() != 2*sweepPerEntry {
		t.Errorf("%d leftover keys are due at %d", b.State().Databases[0].Stored(), b.M.Due())
	}
	for b.M.Due() != 0 {
		b.Apply(nil)
	}
	a.MoveStep(ownership.OK, fsm.Retake(v.Attempt))
	v = machinetest.BeginMove(a, b, v.Slots).Freeze()
	a.Says("OK", "FLUSHDB")
	if _, err := v.Sender.Next(1); err == nil || !a.M.Ownership().Whole() {
		t.Error("the attempt has survived a flush")
	}
}

func TestKeysOutOfSequence(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a.FillSlot("x")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x"))
	first, second := v.Next(1), v.Next(1)
	damaged := bytes.Replace(first, []byte("{x}"), []byte("{y}"), 1)
	b.MoveStep(ownership.Refused, second)
	b.MoveStep(ownership.Invalid, damaged)
	if b.M.AdmitShort(first, false) != nil || b.M.AdmitShort(v.Take(), true) == nil || b.M.NeedsSpace(v.Take()) {
		t.Error("only the keys must be refused in a shortage")
	}
	b.MoveStep(ownership.OK, first)
	v.Freeze()
	for v.Next(1000) != nil {
	}
	b.MoveStep(ownership.Refused, v.Give().Take())
	fsm.NewDataMachine(2).Apply(1, 1, 1, 1, [][]byte{first}, nil)
}

func TestLargeKeyMovesDespiteTheWorkLimit(t *testing.T) {
	t.Parallel()
	a := machinetest.NewLatestLog(t)
	a.Says(":", "SETRANGE x 8000000 v")
	a.Expect("OK", fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "100000"},
		fsm.Setting{Name: "lua-max-steps", Value: "100000"}))
	b := machinetest.NewDataLog(a, 1)
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x"))
	parts, last := fsm.Split("id", v.Next(1000), 1<<20)
	b.Expect("OK", append(slices.Collect(parts), last)...)
	v.Freeze().Give().Finish()
	b.Says("8000001", "STRLEN x")
}

// TestSnapshotsAtEachStage repeats the items of a move, and restores a second pair of machines from their snapshots after each.
func TestSnapshotsAtEachStage(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a2, b2 := machinetest.TwoGroups(t)
	if bytes.Contains(a.Image(), []byte("redraft-ownership")) {
		t.Error("a machine that has never moved a slot writes its ownership")
	}
	both := func(l, copied *machinetest.Log, it []byte) {
		t.Helper()
		l.Stamp += 10
		copied.Stamp = l.Stamp
		if got, want := machinetest.Replies(copied, [][]byte{it}), machinetest.Replies(l, [][]byte{it}); got != want {
			t.Fatalf("%.40q: got %q, want %q", it, got, want)
		}
		machinetest.RequireEqual(t, l, copied)
		copied.Restart()
		copied.Check()
	}
	for i := range 10 {
		both(a, a2, machine.Item("SET", fmt.Sprint("{x}", i), "v", "PX", fmt.Sprint(100+3*i)))
	}
	v := &machinetest.Move{From: 0, To: 1, Number: 1, Slots: machinetest.SlotsOf("x"), Source: a, Target: b}
	both(a, a2, fsm.Leave(v.Attempt))
	both(b, b2, fsm.Arrive(v.Attempt))
	v.Sender, _ = a.M.Send(v.Attempt)
	both(a, a2, fsm.Freeze(v.Attempt))
	b.Stamp += 1000
	for it := v.Next(200); it != nil; it = v.Next(200) {
		both(b, b2, it)
		both(a, a2, machine.Item("DBSIZE"))
	}
	a.Reload()
	if !v.Sender.Ended() {
		t.Error("the sender has survived a snapshot")
	}
	both(a, a2, fsm.Give(v.Attempt, v.Sender.Receipt()))
	both(b, b2, v.Take())
	both(b, b2, machine.Item("DBSIZE"))
	both(a, a2, fsm.Drop(v.Attempt))
	if fsm.NewDataMachine(2).Restore(bytes.NewReader(b.Image())) == nil {
		t.Error("a group has restored the snapshot of another")
	}
	if o := b2.M.Ownership(); o.Group != 1 || o.Owned != v.Slots {
		t.Errorf("group %d owns %v", o.Group, o.Owned)
	}
}
