package machine_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// timeSource is a script that returns its time in µs after machinetest's first timestamp. It asks twice, and gets the same time.
const timeSource = "redis.call('TIME') local t = redis.call('TIME') return (t[1] - 1700000000) * 1000000 + t[2]"

const firstStamp = 1_700_000_000_000

func timeItem() []byte { return fsm.ForScript("default", machine.Item("EVAL", timeSource, "0")) }

// timedLog returns a log whose scripts can call TIME.
func timedLog(t *testing.T, level uint64) *machinetest.Log {
	l := machinetest.NewLogAt(t, level)
	table, err := command.NewTable(append(fsm.Commands(), &command.Spec{Name: "time", Summary: "Stand in for the server", Since: "1.0.0",
		Group: "server", Complexity: "O(1)", Handler: func() {}, InScript: fsm.TimeInScript})...)
	if err != nil {
		t.Fatal(err)
	}
	l.M.SetCommandTable(table)
	return l
}

// applyAt applies an entry whose timestamp is ms after the first one. offsets are the times of the items, in µs after the first timestamp.
// It returns the replies without their type prefixes, separated by spaces.
func applyAt(l *machinetest.Log, ms int64, offsets []int64, items ...[]byte) string {
	var times []int64
	for _, offset := range offsets {
		times = append(times, firstStamp*call.MicrosPerMilli+offset)
	}
	var out reply.Recorder
	l.Index++
	l.Stamp = firstStamp + ms
	l.M.ApplyAt(l.Index, 1, l.Stamp, times, 1, items, slices.Repeat([]any{&out}, len(items)))
	return strings.Join(strings.Fields(strings.ReplaceAll(out.String(), ":", " ")), " ")
}

func expectReplies(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestScriptTimes: each script gets the time of its arrival, or the next free microsecond. That holds across snapshots, too.
func TestScriptTimes(t *testing.T) {
	t.Parallel()
	l := timedLog(t, call.LevelDefaults)
	expectReplies(t, applyAt(l, 9, []int64{1500, 1500, 1400, 9200}, timeItem(), timeItem(), timeItem(), timeItem()), "1500 1501 1502 9200")
	if err := l.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	expectReplies(t, applyAt(l, 9, []int64{3000, 3000}, timeItem(), timeItem()), "9201 9202")
	waited := logitem.AppendArrived(nil, timeItem(), logitem.Arrival{Waited: 30})
	expectReplies(t, applyAt(l, 50, []int64{50_100, 50_100}, waited, timeItem()), "20100 50100")
}

// TestTimesOfReadOnlyTransaction: the scripts of a transaction that only reads have their own times, even if a later script has run.
func TestTimesOfReadOnlyTransaction(t *testing.T) {
	t.Parallel()
	l := timedLog(t, call.LevelDefaults)
	read := func() string {
		var out reply.Recorder
		spec, args := l.Parse([]string{"EVAL_RO", "return tonumber(redis.call('TIME')[2])", "0"})
		calls := slices.Repeat([]machine.Call{{Spec: spec, Args: args, Out: &out, User: "default", Time: firstStamp*1000 + 1500}}, 3)
		l.Core().ReadTogether(0, 1, calls, func() bool { return true })
		return out.String()
	}
	applyAt(l, 1, []int64{1500}, machine.ReserveTime(3))
	if got := read(); got != ":1500\n:1501\n:1502\n" {
		t.Errorf("got %q", got)
	}
	expectReplies(t, applyAt(l, 1, []int64{1500}, timeItem()), "1503")
	if got := read(); got != ":1503\n:1504\n:1505\n" {
		t.Errorf("after a later script: got %q", got)
	}
}

// TestScriptTimesOfEarlierLevel: old logs must give the results that they gave before.
func TestScriptTimesOfEarlierLevel(t *testing.T) {
	t.Parallel()
	l := timedLog(t, call.LevelDefaults-1)
	expectReplies(t, applyAt(l, 9, nil, timeItem(), timeItem()), "9000 9000")
	if bytes.Contains(l.Image(), []byte("redraft-last-time")) {
		t.Error("the snapshot has a field that the previous release does not write")
	}
	if l.M.CheckItem(logitem.AppendArrived(nil, timeItem(), logitem.Arrival{Waited: 1})) == nil {
		t.Error("an item with an arrival may be proposed")
	}
}

// TestTimeAfterMove: the target of a move continues after the source's times, even if its own clock is behind.
func TestTimeAfterMove(t *testing.T) {
	t.Parallel()
	source := timedLog(t, call.LevelDefaults)
	expectReplies(t, applyAt(source, 9, []int64{9700}, timeItem()), "9700")
	move := machinetest.BeginMove(source, machinetest.NewDataLog(source, 1), machinetest.SlotsOf("k"))
	move.Send().Freeze().Give()
	if clock := source.M.Ownership().Receipt.Clock; clock != firstStamp+10 {
		t.Errorf("the receipt has the clock %d", clock)
	}
}

// TestKeyExpiresWithinEntry: a command finds a key if it has arrived before the key's expiry time, whenever its entry was sent.
func TestKeyExpiresWithinEntry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	applyAt(l, 0, nil, machine.Item("SET", "k", "1", "PX", "5"))
	increment := machine.Item("INCR", "k")
	expectReplies(t, applyAt(l, 9, []int64{4999, 5000}, increment, increment), "2 1")
	if l.M.Clock() != l.Stamp {
		t.Errorf("the clock is %d after an entry with the timestamp %d", l.M.Clock(), l.Stamp)
	}
}

// TestLateSamples: samples keep the times of their arrivals after the clock has passed them, as far as their series allows.
func TestLateSamples(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	applyAt(l, 100_000, nil)
	add := func(a logitem.Arrival) []byte {
		return logitem.AppendArrived(nil, machine.Item("TS.ADD", "s", "*", "1"), a)
	}
	got := applyAt(l, 100_000, nil, add(logitem.Arrival{Waited: 900, Estimate: 1}), add(logitem.Arrival{Waited: 900}),
		add(logitem.Arrival{Waited: 10, Estimate: firstStamp + 99_500}), add(logitem.Arrival{Estimate: firstStamp + 200_000}))
	expectReplies(t, got, "1700000099100 1700000099101 1700000099500 1700000100000")
}
