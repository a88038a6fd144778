package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/watch"
)

// twoGroups returns group 0 with all slots, and a data group with none.
func twoGroups(t *testing.T) (a, b partsLog) {
	a = newPartsLog(t)
	return a, newDataLog(a, 1)
}

func (l partsLog) callOf(out reply.Sink, words ...string) Call {
	spec, _ := l.m.table.Lookup(bytesOf(words))
	return Call{Spec: spec, Args: bytesOf(words), Out: out}
}

func scriptItem(source string, keys ...string) []byte {
	return ForScript("default", item(append([]string{"EVAL", source, fmt.Sprint(len(keys))}, keys...)...))
}

// partialItem returns the item of a command that may cover only the keys of its group.
func partialItem(words ...string) []byte {
	return logitem.Header{Partial: true}.Append(nil, bytesOf(words))
}

func TestCommandsOnAllKeys(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a.says("OK", "MSET x 1 y 1")
	v := beginMove(a, b, slotsOf("x")).freeze()
	a.expect(":2", Transaction(nil, nil, [][]byte{item("DBSIZE")}), scriptItem("return redis.call('DBSIZE')"))
	v.give().finish()
	a.expect(errSlotRefused, item("FLUSHALL"), item("FLUSHDB"), Transaction(nil, nil, [][]byte{item("DBSIZE")}))
	for _, l := range []partsLog{a, b} {
		l.expect(errScriptAllKeys, scriptItem("return redis.call('FLUSHDB')"), scriptItem("return redis.call('KEYS', '*')"))
		l.expect(":1\n", ForScript("default", partialItem("EVAL", "return redis.call('DBSIZE')", "0")))
		l.expect("OK", partialItem("FLUSHALL"))
		l.expect(":0", partialItem("DBSIZE"))
	}
}

func TestRefusedReads(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	moveSlots(a, b, slotsOf("x"))
	var out reply.Recorder
	calls := []Call{a.callOf(&out, "EXISTS", "y"), a.callOf(&out, "MGET", "y", "x"), a.callOf(&out, "EXISTS", "y")}
	if n := a.m.Read(0, 1, calls); n != 1 || !calls[1].Refused || out.String() != ":0\n" {
		t.Errorf("Read has answered %d commands: %q", n, out.String())
	}
	if !a.m.Consistent(new(watch.Watcher), 0, 1, calls) || !calls[0].Refused || out.String() != ":0\n" {
		t.Errorf("Consistent has answered %q", out.String())
	}
	if tail, _ := a.follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "x", "$"); !tail.Call.Refused || out.String() != ":0\n" {
		t.Errorf("Follow has answered %q", out.String())
	}
}

func TestRefusedItems(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a.fillSlot("x")
	a.says("1", "RPUSH list 0")
	v := beginMove(a, b, slotsOf("x")).freeze()
	a.expect(":0", item("SPUBLISH", "x", "m"), Evict(0, bytesOf([]string{"{x}set:0"})))
	a.expect(errSlotRefused, Transaction(nil, nil, [][]byte{item("SET", "y", "1"), item("DEL", "x")}), scriptItem("return 1", "x"))
	a.expect(errScriptNonLocal, scriptItem("return redis.call('DEL', 'x')"))
	parts, last := inParts("id", item("SET", "x", longText))
	a.expect("OK", parts...)
	a.expect(errSlotRefused, last)
	a.expect(errSlotRefused, item("XREADGROUP", "COUNT", "1", "GROUP", "streams", "c", "STREAMS", "{x}stream:0", ">"))
	a.says("secret", "SORT list GET {x}string:*")
	v.give()
	a.says(errNonLocal, "SORT list GET {x}string:* STORE y")
	a.says(":0", "EXISTS y")
	a.says(call.ErrOtherGroup, "SWAPDB 0 1")
	a.expect(errSlotRefused, item("SPUBLISH", "x", "m"), partialItem("FLUSHALL"), Transaction(nil, nil, [][]byte{item("FLUSHDB")}),
		ForScript("default", partialItem("EVAL", "return redis.call('FLUSHALL')", "0")))
	a.db = 1
	a.says("OK", "SET x 1")
	a.says(errNonLocal, "MOVE x 0")
	a.says("OK", "FLUSHDB")
	v.finish()
	b.says(call.ErrOtherGroup, "MOVE {x}set:0 1")
	b.says(call.ErrOtherGroup, "COPY {x}set:0 x DB 1")
	selects := &command.Spec{Name: "select", Usage: "index", Group: "connection", Since: "1.0.0", Complexity: "O(1)", Summary: "Select",
		Handler: "of the server", InScript: SelectInScript}
	table, err := command.NewTable(append(Commands(), selects)...)
	if err != nil {
		t.Fatal(err)
	}
	b.m.SetCommandTable(table)
	b.expect(call.ErrOtherGroup, scriptItem("return redis.call('SELECT', 1)"))
	b.db = 1
	b.says(errSlotRefused, "SET x 1")
}

func TestRefusalsKeepTheOrder(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	beginMove(a, b, slotsOf("x")).freeze()
	got := replies(a.testLog, [][]byte{item("SET", "x", "1"), item("GET", "x"), item("FLUSHALL")})
	if strings.Count(got, errSlotRefused) != 3 {
		t.Errorf("commands after a refused one have run: %q", got)
	}
	items := append([][]byte{item("SET", "x", "1")}, slices.Repeat([][]byte{item("PUBLISH", "c", "m")}, 2*publicationsPerEntry)...)
	a.index++
	if n := a.m.Apply(a.index, 1, a.stamp, 1, append(items, item("SET", "y", "2")), nil); n != len(items)+1 {
		t.Errorf("the entry has ended after %d items", n)
	}
	a.says(":0", "EXISTS y")
	a.says("OK", "SET y 1")
}

func TestClientsThatWaitDuringAMove(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a.says("5-5", "XADD {x}s 5-5 f v")
	leaving, staying := a.client(1), a.client(2)
	leaving.ask("BLPOP", "y", "x", "0")
	staying.ask("BLPOP", "y", "0")
	pushing := a.client(3)
	pushing.ask("BLMOVE", "y", "x", "LEFT", "LEFT", "0")
	var out reply.Recorder
	tail, woken := a.follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "{x}s", "$")
	v := beginMove(a, b, slotsOf("x")).freeze()
	if leaving.woken != 1 || !strings.Contains(leaving.out.String(), errSlotRefused) || staying.woken != 0 || *woken != 0 {
		t.Errorf("after Freeze the clients were woken %d, %d and %d times", leaving.woken, staying.woken, *woken)
	}
	if pushing.woken != 1 || !strings.Contains(pushing.out.String(), errSlotRefused) {
		t.Errorf("BLMOVE into a frozen slot answers %q", pushing.out.String())
	}
	leaving.ask("BLPOP", "x", "0")
	if !strings.Contains(leaving.out.String(), errSlotRefused) || leaving.woken != 1 {
		t.Errorf("a blocking command on a frozen slot answers %q", leaving.out.String())
	}
	v.give()
	if *woken != 1 || !tail.Call.Refused || string(tail.Call.Args[5]) != "5-5" || !a.m.Unfollow(tail) {
		t.Errorf("after Give the reader has %q and the arguments %q", out.String(), tail.Call.Args)
	}
}

func TestWatchAcrossAMove(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	var before, other, late watch.Watcher
	a.m.Watch(&before, 0, bytesOf([]string{"x"}))
	a.m.Watch(&other, 0, bytesOf([]string{"y"}))
	vouched, _ := a.m.Vouch(&before)
	exec := Transaction(nil, vouched, [][]byte{item("SET", "y", "1")})
	moveSlots(a, b, slotsOf("x"))
	a.m.Watch(&late, 0, bytesOf([]string{"x"}))
	if !a.m.Marked(&before) || a.m.Marked(&other) || !a.m.Marked(&late) {
		t.Errorf("marked: %v, %v, %v", a.m.Marked(&before), a.m.Marked(&other), a.m.Marked(&late))
	}
	a.expect(errSlotRefused, exec)
	b.says("OK", "SET x changed")
	moveSlots(b, a, slotsOf("x"))
	a.apply(nil, exec)
	a.says(":0", "EXISTS y")
}

func TestNothingExpiresInAMovingSlot(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	for i := range 2 * expirePerEntry {
		a.apply(nil, item("SET", fmt.Sprint("{x}", i), "v", "PX", "10"))
	}
	a.says("2", "HSET {x}h f v g v")
	a.says("1", "HPEXPIRE {x}h 10 FIELDS 1 f")
	a.says("OK", "SET y v PX 20")
	v := beginMove(a, b, slotsOf("x")).freeze()
	want := a.m.DigestSlots(v.Slots)
	a.stamp += 1000
	a.apply(nil, item("GET", "{x}0"), item("SCAN", "0"))
	if a.m.Due() != 0 || a.m.DigestSlots(v.Slots) != want || a.m.Stats().Expired != 1 {
		t.Errorf("due at %d, with %d expired keys", a.m.Due(), a.m.Stats().Expired)
	}
	a.check()
	v.give().finish() // the target's clock is behind
	b.says(":0", "EXISTS {x}0")
	b.says(":0", "HEXISTS {x}h f")
	for b.m.Due() != 0 {
		b.apply(nil)
	}
	b.says(":1", "DBSIZE")
	b.says(":1", "HLEN {x}h")

	b.says("OK", "SET x v PX 10")
	v = beginMove(b, a, v.Slots).freeze()
	b.stamp += 2000
	b.apply(nil)
	b.step(ownership.OK, Abort(v.Attempt))
	b.apply(nil)
	b.says(":1", "DBSIZE")
	b.check()
}

func TestHiddenKeys(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	b.m.Observe(func(string, bool) Observer {
		return func(_ EventClass, event string, _ int, _ []byte) { t.Errorf("the target reports %s", event) }
	})
	a.fillSlot("x")
	a.says("OK", "SET {x}t v EX 100")
	beginMove(a, b, slotsOf("x")).freeze().give()
	for _, l := range []partsLog{a, b} {
		l.apply(nil, SetParameters(Setting{"maxmemory-policy", "allkeys-random"}))
		e, err := l.m.Export()
		var file bytes.Buffer
		if err != nil || e.Write(&file, ExportOptions{}) != nil {
			t.Fatal(err)
		}
		e.Release()
		seen := l.ask("KEYS", "*") + l.ask("RANDOMKEY") + l.ask("EVAL", "return redis.call('SCAN', 0)", "0") + file.String()
		if strings.Contains(seen, "{x}") || len(l.m.Stats().Databases) > 0 || l.m.DebugDigest() != New().DebugDigest() ||
			l.m.CountKeysInSlot(command.Slot([]byte("x"))) > 0 || len(l.m.Choose(new(Eviction), 0, 1, 1000)) > 0 {
			t.Errorf("hidden keys are visible: %q", seen)
		}
		if !bytes.Contains(l.image(), []byte("{x}t")) {
			t.Error("the snapshot lacks hidden keys")
		}
	}
}

func TestEvictionBesideHiddenKeys(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "volatile-lru", "volatile-random", "volatile-ttl"} {
		a, b := twoGroups(t)
		a.expect("OK", SetParameters(Setting{"maxmemory-policy", policy}), item("SET", "y", "v", "EX", "200"))
		for i := range 100 {
			a.apply(nil, item("SET", fmt.Sprint("{x}", i), "v", "EX", "100"))
		}
		beginMove(a, b, slotsOf("x")).freeze().give()
		if victims := a.m.Choose(new(Eviction), 0, 1, 1<<20); len(victims) != 1 || string(victims[0].Key) != "y" {
			t.Errorf("%s chooses %v", policy, victims)
		}
	}
}

func TestScanStopsAtAnotherGroup(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a.says("OK", "MSET b 1 c 1 a 1") // slots 3300, 7365 and 15495
	moveSlots(a, b, slots.Range(5000, 9999))
	first, second := fmt.Sprint(uint64(5000)<<32), fmt.Sprint(uint64(10000)<<32)
	a.says(first, "SCAN 0")
	a.expect(errSlotRefused, item("SCAN", first))
	b.says(second, "SCAN "+first)
	if got := a.ask("SCAN", "0") + b.ask("SCAN", first) + a.ask("SCAN", second); strings.Count(got, "*1") != 3 {
		t.Errorf("got %q, want one key three times", got)
	}
}

func TestFlushEndsAttempts(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	for i := range 3 * sweepPerEntry {
		a.apply(nil, item("SET", fmt.Sprint("{x}", i), "v"))
	}
	v := beginMove(a, b, slotsOf("x")).freeze().give()
	b.says("OK", "FLUSHALL")
	b.step(ownership.Refused, v.take())
	if b.m.Due() == 0 || b.m.state.Databases[0].Stored() != 2*sweepPerEntry {
		t.Errorf("%d leftover keys are due at %d", b.m.state.Databases[0].Stored(), b.m.Due())
	}
	for b.m.Due() != 0 {
		b.apply(nil)
	}
	a.step(ownership.OK, Retake(v.Attempt))
	v = beginMove(a, b, v.Slots).freeze()
	a.says("OK", "FLUSHDB")
	if _, err := v.sender.Next(1); err == nil || !a.m.Ownership().Whole() {
		t.Error("the attempt has survived a flush")
	}
}

func TestKeysOutOfSequence(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a.fillSlot("x")
	v := beginMove(a, b, slotsOf("x"))
	first, second := v.next(1), v.next(1)
	damaged := bytes.Replace(first, []byte("{x}"), []byte("{y}"), 1)
	b.step(ownership.Refused, second)
	b.step(ownership.Invalid, damaged)
	if b.m.AdmitShort(first, false) != nil || b.m.AdmitShort(v.take(), true) == nil || b.m.NeedsSpace(v.take()) {
		t.Error("only the keys must be refused in a shortage")
	}
	b.step(ownership.OK, first)
	v.freeze()
	for v.next(1000) != nil {
	}
	b.step(ownership.Refused, v.give().take())
	NewDataMachine(2).Apply(1, 1, 1, 1, [][]byte{first}, nil)
}

func TestLargeKeyMovesDespiteTheWorkLimit(t *testing.T) {
	t.Parallel()
	a := newPartsLog(t)
	a.says(":", "SETRANGE x 8000000 v")
	a.expect("OK", SetParameters(Setting{"max-command-work", "100000"}, Setting{"lua-max-steps", "100000"}))
	b := newDataLog(a, 1)
	v := beginMove(a, b, slotsOf("x"))
	parts, last := Split("id", v.next(1000), 1<<20)
	b.expect("OK", append(slices.Collect(parts), last)...)
	v.freeze().give().finish()
	b.says("8000001", "STRLEN x")
}

// TestSnapshotsAtEachStage repeats the items of a move, and restores a second pair of machines from their snapshots after each.
func TestSnapshotsAtEachStage(t *testing.T) {
	t.Parallel()
	a, b := twoGroups(t)
	a2, b2 := twoGroups(t)
	if bytes.Contains(a.image(), []byte(auxOwnership)) {
		t.Error("a machine that has never moved a slot writes its ownership")
	}
	both := func(l, copied partsLog, it []byte) {
		t.Helper()
		l.stamp += 10
		copied.stamp = l.stamp
		if got, want := replies(copied.testLog, [][]byte{it}), replies(l.testLog, [][]byte{it}); got != want {
			t.Fatalf("%.40q: got %q, want %q", it, got, want)
		}
		compare(t, l.testLog, copied.testLog)
		copied.restart()
		copied.check()
	}
	for i := range 10 {
		both(a, a2, item("SET", fmt.Sprint("{x}", i), "v", "PX", fmt.Sprint(100+3*i)))
	}
	v := &testMove{Attempt: Attempt{From: 0, To: 1, Number: 1, Slots: slotsOf("x")}, from: a, to: b}
	both(a, a2, Leave(v.Attempt))
	both(b, b2, Arrive(v.Attempt))
	v.sender, _ = a.m.Send(v.Attempt)
	both(a, a2, Freeze(v.Attempt))
	b.stamp += 1000
	for it := v.next(200); it != nil; it = v.next(200) {
		both(b, b2, it)
		both(a, a2, item("DBSIZE"))
	}
	a.reload()
	if !v.sender.ended() {
		t.Error("the sender has survived a snapshot")
	}
	both(a, a2, Give(v.Attempt, v.sender.Receipt()))
	both(b, b2, v.take())
	both(b, b2, item("DBSIZE"))
	both(a, a2, Drop(v.Attempt))
	if NewDataMachine(2).Restore(bytes.NewReader(b.image())) == nil {
		t.Error("a group has restored the snapshot of another")
	}
	if o := b2.m.Ownership(); o.Group != 1 || o.Owned != v.Slots {
		t.Errorf("group %d owns %v", o.Group, o.Owned)
	}
}
