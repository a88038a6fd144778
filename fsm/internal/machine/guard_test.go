package machine_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/watch"
)

const (
	errScriptAllKeys  = "ERR Commands on all keys of a spread cluster are not allowed from script"
	errScriptNonLocal = "ERR Script attempted to access a non local key in a cluster node"
	errNonLocal       = "ERR Command attempted to access a non local key in a cluster node"
)

func callWithoutUser(l *machinetest.Log, out reply.Sink, words ...string) fsm.Call {
	spec, _ := l.Commands().Lookup(machinetest.Args(words))
	return fsm.Call{Spec: spec, Args: machinetest.Args(words), Out: out}
}

func TestCommandsOnAllKeys(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a.Says("OK", "MSET x 1 y 1")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze()
	a.Expect(":2", fsm.Transaction(nil, nil, [][]byte{machine.Item("DBSIZE")}), machinetest.ScriptItem("return redis.call('DBSIZE')"))
	v.Give().Finish()
	a.Expect(machinetest.ErrSlotRefused, machine.Item("FLUSHALL"), machine.Item("FLUSHDB"),
		fsm.Transaction(nil, nil, [][]byte{machine.Item("DBSIZE")}))
	for _, l := range []*machinetest.Log{a, b} {
		l.Expect(errScriptAllKeys, machinetest.ScriptItem("return redis.call('FLUSHDB')"),
			machinetest.ScriptItem("return redis.call('KEYS', '*')"))
		l.Expect(":1\n", fsm.ForScript("default", machinetest.PartialItem("EVAL", "return redis.call('DBSIZE')", "0")))
		l.Expect("OK", machinetest.PartialItem("FLUSHALL"))
		l.Expect(":0", machinetest.PartialItem("DBSIZE"))
	}
}

func TestRefusedReads(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	machinetest.MoveSlots(a, b, machinetest.SlotsOf("x"))
	var out reply.Recorder
	calls := []fsm.Call{callWithoutUser(a, &out, "EXISTS", "y"), callWithoutUser(a, &out, "MGET", "y", "x"),
		callWithoutUser(a, &out, "EXISTS", "y")}
	if n := a.M.Read(0, 1, calls); n != 1 || !calls[1].Refused || out.String() != ":0\n" {
		t.Errorf("Read has answered %d commands: %q", n, out.String())
	}
	if !a.M.Consistent(new(watch.Watcher), 0, 1, calls) || !calls[0].Refused || out.String() != ":0\n" {
		t.Errorf("Consistent has answered %q", out.String())
	}
	if tail, _ := a.Follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "x", "$"); !tail.Call.Refused || out.String() != ":0\n" {
		t.Errorf("Follow has answered %q", out.String())
	}
}

func TestRefusedItems(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a.FillSlot("x")
	a.Says("1", "RPUSH list 0")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze()
	a.Expect(":0", machine.Item("SPUBLISH", "x", "m"), fsm.Evict(0, machinetest.Args([]string{"{x}set:0"})))
	a.Expect(machinetest.ErrSlotRefused, fsm.Transaction(nil, nil, [][]byte{machine.Item("SET", "y", "1"), machine.Item("DEL", "x")}),
		machinetest.ScriptItem("return 1", "x"))
	a.Expect(errScriptNonLocal, machinetest.ScriptItem("return redis.call('DEL', 'x')"))
	parts, last := machinetest.InParts("id", machine.Item("SET", "x", machinetest.LongText))
	a.Expect("OK", parts...)
	a.Expect(machinetest.ErrSlotRefused, last)
	a.Expect(machinetest.ErrSlotRefused, machine.Item("XREADGROUP", "COUNT", "1", "GROUP", "streams", "c", "STREAMS", "{x}stream:0", ">"))
	a.Says("secret", "SORT list GET {x}string:*")
	v.Give()
	a.Says(errNonLocal, "SORT list GET {x}string:* STORE y")
	a.Says(":0", "EXISTS y")
	a.Says(call.ErrOtherGroup, "SWAPDB 0 1")
	a.Expect(machinetest.ErrSlotRefused, machine.Item("SPUBLISH", "x", "m"), machinetest.PartialItem("FLUSHALL"),
		fsm.Transaction(nil, nil, [][]byte{machine.Item("FLUSHDB")}),
		fsm.ForScript("default", machinetest.PartialItem("EVAL", "return redis.call('FLUSHALL')", "0")))
	a.DB = 1
	a.Says("OK", "SET x 1")
	a.Says(errNonLocal, "MOVE x 0")
	a.Says("OK", "FLUSHDB")
	v.Finish()
	b.Says(call.ErrOtherGroup, "MOVE {x}set:0 1")
	b.Says(call.ErrOtherGroup, "COPY {x}set:0 x DB 1")
	selects := &command.Spec{Name: "select", Usage: "index", Group: "connection", Since: "1.0.0", Complexity: "O(1)", Summary: "Select",
		Handler: "of the server", InScript: fsm.SelectInScript}
	table, err := command.NewTable(append(fsm.Commands(), selects)...)
	if err != nil {
		t.Fatal(err)
	}
	b.M.SetCommandTable(table)
	b.Expect(call.ErrOtherGroup, machinetest.ScriptItem("return redis.call('SELECT', 1)"))
	b.DB = 1
	b.Says(machinetest.ErrSlotRefused, "SET x 1")
}

func TestRefusalsKeepTheOrder(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze()
	got := machinetest.Replies(a, [][]byte{machine.Item("SET", "x", "1"), machine.Item("GET", "x"), machine.Item("FLUSHALL")})
	if strings.Count(got, machinetest.ErrSlotRefused) != 3 {
		t.Errorf("commands after a refused one have run: %q", got)
	}
	items := append([][]byte{machine.Item("SET", "x", "1")},
		slices.Repeat([][]byte{machine.Item("PUBLISH", "c", "m")}, 2*machinetest.PublicationsPerEntry)...)
	a.Index++
	if n := a.M.Apply(a.Index, 1, a.Stamp, 1, append(items, machine.Item("SET", "y", "2")), nil); n != len(items)+1 {
		t.Errorf("the entry has ended after %d items", n)
	}
	a.Says(":0", "EXISTS y")
	a.Says("OK", "SET y 1")
}

func TestClientsThatWaitDuringAMove(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a.Says("5-5", "XADD {x}s 5-5 f v")
	leaving, staying := a.NewClient(1), a.NewClient(2)
	leaving.Ask("BLPOP", "y", "x", "0")
	staying.Ask("BLPOP", "y", "0")
	pushing := a.NewClient(3)
	pushing.Ask("BLMOVE", "y", "x", "LEFT", "LEFT", "0")
	var out reply.Recorder
	tail, woken := a.Follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "{x}s", "$")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze()
	if leaving.Woken != 1 || !strings.Contains(leaving.Out.String(), machinetest.ErrSlotRefused) || staying.Woken != 0 || *woken != 0 {
		t.Errorf("after Freeze the clients were woken %d, %d and %d times", leaving.Woken, staying.Woken, *woken)
	}
	if pushing.Woken != 1 || !strings.Contains(pushing.Out.String(), machinetest.ErrSlotRefused) {
		t.Errorf("BLMOVE into a frozen slot answers %q", pushing.Out.String())
	}
	leaving.Ask("BLPOP", "x", "0")
	if !strings.Contains(leaving.Out.String(), machinetest.ErrSlotRefused) || leaving.Woken != 1 {
		t.Errorf("a blocking command on a frozen slot answers %q", leaving.Out.String())
	}
	v.Give()
	if *woken != 1 || !tail.Call.Refused || string(tail.Call.Args[5]) != "5-5" || !a.M.Unfollow(tail) {
		t.Errorf("after Give the reader has %q and the arguments %q", out.String(), tail.Call.Args)
	}
}

func TestWatchAcrossAMove(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	var before, other, late watch.Watcher
	a.M.Watch(&before, 0, machinetest.Args([]string{"x"}))
	a.M.Watch(&other, 0, machinetest.Args([]string{"y"}))
	vouched, _ := a.M.Vouch(&before)
	exec := fsm.Transaction(nil, vouched, [][]byte{machine.Item("SET", "y", "1")})
	machinetest.MoveSlots(a, b, machinetest.SlotsOf("x"))
	a.M.Watch(&late, 0, machinetest.Args([]string{"x"}))
	if !a.M.Marked(&before) || a.M.Marked(&other) || !a.M.Marked(&late) {
		t.Errorf("marked: %v, %v, %v", a.M.Marked(&before), a.M.Marked(&other), a.M.Marked(&late))
	}
	a.Expect(machinetest.ErrSlotRefused, exec)
	b.Says("OK", "SET x changed")
	machinetest.MoveSlots(b, a, machinetest.SlotsOf("x"))
	a.Apply(nil, exec)
	a.Says(":0", "EXISTS y")
}

func TestNothingExpiresInAMovingSlot(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	for i := range 2 * machinetest.ExpirePerEntry {
		a.Apply(nil, machine.Item("SET", fmt.Sprint("{x}", i), "v", "PX", "10"))
	}
	a.Says("2", "HSET {x}h f v g v")
	a.Says("1", "HPEXPIRE {x}h 10 FIELDS 1 f")
	a.Says("OK", "SET y v PX 20")
	v := machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze()
	want := a.M.DigestSlots(v.Slots)
	a.Stamp += 1000
	a.Apply(nil, machine.Item("GET", "{x}0"), machine.Item("SCAN", "0"))
	if a.M.Due() != 0 || a.M.DigestSlots(v.Slots) != want || a.M.Stats().Expired != 1 {
		t.Errorf("due at %d, with %d expired keys", a.M.Due(), a.M.Stats().Expired)
	}
	a.Check()
	v.Give().Finish() // the target's clock is behind
	b.Says(":0", "EXISTS {x}0")
	b.Says(":0", "HEXISTS {x}h f")
	for b.M.Due() != 0 {
		b.Apply(nil)
	}
	b.Says(":1", "DBSIZE")
	b.Says(":1", "HLEN {x}h")

	b.Says("OK", "SET x v PX 10")
	v = machinetest.BeginMove(b, a, v.Slots).Freeze()
	b.Stamp += 2000
	b.Apply(nil)
	b.MoveStep(ownership.OK, fsm.Abort(v.Attempt))
	b.Apply(nil)
	b.Says(":1", "DBSIZE")
	b.Check()
}

func TestHiddenKeys(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	b.M.Observe(func(string, bool) fsm.Observer {
		return func(_ fsm.EventClass, event string, _ int, _ []byte) { t.Errorf("the target reports %s", event) }
	})
	a.FillSlot("x")
	a.Says("OK", "SET {x}t v EX 100")
	machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze().Give()
	for _, l := range []*machinetest.Log{a, b} {
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "maxmemory-policy", Value: "allkeys-random"}))
		e, err := l.M.Export()
		var file bytes.Buffer
		if err != nil || e.Write(&file, fsm.ExportOptions{}) != nil {
			t.Fatal(err)
		}
		e.Release()
		seen := l.Ask("KEYS", "*") + l.Ask("RANDOMKEY") + l.Ask("EVAL", "return redis.call('SCAN', 0)", "0") + file.String()
		if strings.Contains(seen, "{x}") || len(l.M.Stats().Databases) > 0 || l.M.DebugDigest() != fsm.New().DebugDigest() ||
			l.M.CountKeysInSlot(command.Slot([]byte("x"))) > 0 || len(l.M.Choose(new(fsm.Eviction), 0, 1, 1000)) > 0 {
			t.Errorf("hidden keys are visible: %q", seen)
		}
		if !bytes.Contains(l.Image(), []byte("{x}t")) {
			t.Error("the snapshot lacks hidden keys")
		}
	}
}

func TestEvictionBesideHiddenKeys(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"allkeys-lru", "allkeys-random", "volatile-lru", "volatile-random", "volatile-ttl"} {
		a, b := machinetest.TwoGroups(t)
		a.Expect("OK", fsm.SetParameters(fsm.Setting{Name: "maxmemory-policy", Value: policy}), machine.Item("SET", "y", "v", "EX", "200"))
		for i := range 100 {
			a.Apply(nil, machine.Item("SET", fmt.Sprint("{x}", i), "v", "EX", "100"))
		}
		machinetest.BeginMove(a, b, machinetest.SlotsOf("x")).Freeze().Give()
		if victims := a.M.Choose(new(fsm.Eviction), 0, 1, 1<<20); len(victims) != 1 || string(victims[0].Key) != "y" {
			t.Errorf("%s chooses %v", policy, victims)
		}
	}
}

func TestScanStopsAtAnotherGroup(t *testing.T) {
	t.Parallel()
	a, b := machinetest.TwoGroups(t)
	a.Says("OK", "MSET b 1 c 1 a 1") // slots 3300, 7365 and 15495
	machinetest.MoveSlots(a, b, slots.Range(5000, 9999))
	first, second := fmt.Sprint(uint64(5000)<<32), fmt.Sprint(uint64(10000)<<32)
	a.Says(first, "SCAN 0")
	a.Expect(machinetest.ErrSlotRefused, machine.Item("SCAN", first))
	b.Says(second, "SCAN "+first)
	if got := a.Ask("SCAN", "0") + b.Ask("SCAN", first) + a.Ask("SCAN", second); strings.Count(got, "*1") != 3 {
		t.Errorf("got %q, want one key three times", got)
	}
}
