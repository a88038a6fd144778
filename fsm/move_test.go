package fsm

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// newDataLog returns the log of a data group that has the shared state of root.
func newDataLog(root partsLog, group int) partsLog {
	l := partsLog{newLog(root.t)}
	l.m = NewDataMachine(group)
	l.m.SetCommandTable(root.m.callable)
	l.apply(nil)
	l.copyFrom(root)
	return l
}

// A testMove drives an attempt by hand.
type testMove struct {
	Attempt
	from, to partsLog
	sender   *Sender
}

func slotsOf(keys ...string) (set slots.Set) {
	for _, key := range keys {
		set.Add(int(command.Slot([]byte(key))))
	}
	return set
}

// answer applies an item of a move.
func (l partsLog) answer(it []byte) ownership.Answer {
	var out reply.Recorder
	l.apply([]reply.Sink{&out}, it)
	a, _ := ownership.ParseStatus(strings.Trim(out.String(), "+\n"))
	return a
}

func (l partsLog) step(want ownership.Answer, it []byte) {
	l.t.Helper()
	if err := l.m.CheckItem(it); err != nil {
		l.t.Fatal(err)
	}
	if got := l.answer(it); got != want {
		l.t.Fatalf("%.40q: got %v, want %v", it, got, want)
	}
}

// beginMove applies Leave and Arrive.
func beginMove(from, to partsLog, set slots.Set) *testMove {
	from.t.Helper()
	o := from.m.Ownership()
	v := &testMove{Attempt: Attempt{From: o.Group, To: to.m.Ownership().Group, Number: o.LastAttempt + 1, Slots: set}, from: from, to: to}
	from.step(ownership.OK, Leave(v.Attempt))
	to.step(ownership.OK, Arrive(v.Attempt))
	var err error
	v.sender, err = from.m.Send(v.Attempt)
	if err != nil {
		from.t.Fatal(err)
	}
	from.t.Cleanup(v.sender.Close)
	return v
}

func (v *testMove) next(maxBytes int) []byte {
	v.from.t.Helper()
	it, err := v.sender.Next(maxBytes)
	if err != nil {
		v.from.t.Fatal(err)
	}
	return it
}

// send sends all keys that are waiting.
func (v *testMove) send() *testMove {
	v.from.t.Helper()
	for it := v.next(4096); it != nil; it = v.next(4096) {
		v.to.step(ownership.OK, it)
	}
	return v
}

func (v *testMove) freeze() *testMove {
	v.from.t.Helper()
	v.from.step(ownership.OK, Freeze(v.Attempt))
	return v
}

func (v *testMove) give() *testMove {
	v.from.t.Helper()
	v.send().from.step(ownership.OK, Give(v.Attempt, v.sender.Receipt()))
	return v
}

func (v *testMove) take() []byte { return Take(v.Attempt, v.from.m.Ownership().Receipt) }

// finish applies Take and Drop.
func (v *testMove) finish() {
	v.from.t.Helper()
	v.to.step(ownership.Taken, v.take())
	for v.from.answer(Drop(v.Attempt)) == ownership.Pending {
	}
}

func moveSlots(from, to partsLog, set slots.Set) {
	from.t.Helper()
	beginMove(from, to, set).send().freeze().give().finish()
}

// says runs a command, whose words are separated by spaces. The reply must contain want.
func (l partsLog) says(want, line string) {
	l.t.Helper()
	if got := l.ask(strings.Fields(line)...); !strings.Contains(got, want) {
		l.t.Fatalf("%s: got %q, want %q", line, got, want)
	}
}

// PFADD keeps the elements before the one at which it finds a sketch damaged. That change must reach the target too.
func TestMoveOfADamagedSketch(t *testing.T) {
	t.Parallel()
	const half = "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x5f\xff" // has only 8192 registers
	a, set := newPartsLog(t), slotsOf("x")
	b := newDataLog(a, 1)
	letters := strings.Split("abcdefghijklmnopqrstuvwxyz", "")
	for _, first := range letters {
		a.ask("SET", "{x}"+first, half)
	}
	v, before := beginMove(a, b, set).send(), a.m.DigestSlots(set)
	for _, first := range letters {
		a.says("INVALIDOBJ", "PFADD {x}"+first+" "+first+" "+strings.Join(letters, " "))
	}
	want := a.m.DigestSlots(set)
	if want == before {
		t.Fatal("PFADD has changed no sketch")
	}
	v.freeze().give().finish()
	if b.m.DigestSlots(set) != want {
		t.Error("the target has old sketches")
	}
}

func TestMoveOfOneSlot(t *testing.T) {
	t.Parallel()
	a := newPartsLog(t)
	b := newDataLog(a, 1)
	a.says("OK", "MSET {x}1 one {x}2 two other three")
	b.says(errSlotRefused, "SET {x}1 v")
	v := beginMove(a, b, slotsOf("x")).send()
	a.says("1", "DEL {x}1")
	a.says("4", "APPEND {x}2 !")
	if keys, bytes, largest := v.sender.Pending(); keys != 2 || bytes == 0 || largest == "" {
		t.Errorf("pending: %d keys, %d bytes, %q", keys, bytes, largest)
	}
	b.says(":0", "DBSIZE")
	v.freeze()
	a.says(errSlotRefused, "SET {x}2 v")
	a.says("two!", "GET {x}2")
	a.says("OK", "SET other v")
	v.give()
	a.says(":1", "DBSIZE")
	v.finish()
	b.says(":1", "DBSIZE")
	b.says("two!", "GET {x}2")
	if o := a.m.Ownership(); o.Stage != ownership.None || o.Owned.Len() != slots.Count-1 || a.m.state.Databases[0].Stored() != 1 {
		t.Errorf("the source is %v with %d slots", o.Stage, o.Owned.Len())
	}
	a.check()
	b.check()
}
