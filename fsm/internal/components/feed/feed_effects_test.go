package feed_test

import (
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// A largeEffect is a command that sends about largeEffectSize bytes to the feed.
type largeEffect struct {
	name    string
	create  [][]string
	command []string
	sum     uint32 // of the feed at level 11, which is final
	copied  bool   // below level 12, the feed copies the effect
}

const largeEffectSize = 4 << 20

func largeEffects() []largeEffect {
	large, kilobyte := strings.Repeat("x", largeEffectSize), strings.Repeat("y", 1<<10)
	members, entries := []string{"SADD", "a"}, [][]string{{"XGROUP", "CREATE", "a", "g", "0", "MKSTREAM"}, {"XGROUP", "CREATE", "b", "g", "0", "MKSTREAM"}}
	fields, names := []string{"HSET", "a"}, []string{"HEXPIRE", "a", "100", "FIELDS", "1024"}
	for i := range largeEffectSize >> 10 {
		members = append(members, strconv.Itoa(i)+kilobyte)
	}
	for i := range 1024 {
		entries = append(entries, []string{"XADD", string("ab"[i%2]), strconv.Itoa(i + 1), "f", "v"})
		fields = append(fields, strconv.Itoa(i), large[:4<<10])
		names = append(names, strconv.Itoa(i))
	}
	return []largeEffect{
		{"LMOVE", [][]string{{"RPUSH", "a", large, "2"}}, []string{"LMOVE", "a", "b", "LEFT", "RIGHT"}, 0x854a86a7, false},
		{"SMOVE", [][]string{{"SADD", "a", large, "2"}}, []string{"SMOVE", "a", "b", large}, 0x733b01cd, false},
		{"SPOP", [][]string{{"SADD", "a", large, large + "2"}}, []string{"SPOP", "a"}, 0x697684b8, false},
		{"SPOP of long members", [][]string{{"SADD", "a", large, large + "2"}}, []string{"SPOP", "a", "1"}, 0x697684b8, false},
		{"SPOP of all members", [][]string{members}, []string{"SPOP", "a", "5000"}, 0x4efaa26d, false},
		{"SPOP of many members", [][]string{members}, []string{"SPOP", "a", "4000"}, 0x5b58cd62, true},
		{"SET with a TTL", nil, []string{"SET", "a", large, "EX", "100"}, 0x6eee40f7, false},
		{"MSETEX", nil, []string{"MSETEX", "2", "a", large, "b", "1", "EX", "100"}, 0xe63aa5da, false},
		{"HEXPIRE of a long value", [][]string{{"HSET", "a", "f", large}}, []string{"HEXPIRE", "a", "100", "FIELDS", "1", "f"}, 0x3c681bba, false},
		{"HEXPIRE of many fields", [][]string{fields}, names, 0xb5fb7dfd, true},
		{"XREADGROUP", entries, []string{"XREADGROUP", "GROUP", "g", large[:4<<10], "STREAMS", "a", "b", ">", ">"}, 0xf5b429c3, true},
	}
}

// run returns how many bytes the command allocates. keep is the value of changes-keep-bytes.
func (e *largeEffect) run(t *testing.T, level uint64, keep string, sink changefeed.Sink) (l *machinetest.Log, allocated int64) {
	l = machinetest.NewLog(t)
	fsm.ChangeFeedOf(l.M).SetSink(sink)
	l.Apply(nil, fsm.SetLevel(level), fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: keep}))
	for _, words := range e.create {
		l.Apply(nil, machine.Item(words...))
	}
	command := machine.Item(e.command...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l.Apply(nil, command)
	runtime.ReadMemStats(&after)
	return l, int64(after.TotalAlloc - before.TotalAlloc)
}

// TestFeedStreamsLargeEffects: a command allocates hardly more with the feed than without it, and level 11 keeps its bytes. The test is not
// parallel, because it measures allocations.
func TestFeedStreamsLargeEffects(t *testing.T) {
	for _, e := range largeEffects() {
		old := new(summingSink)
		_, without := e.run(t, fsm.LevelProduction, "0", new(summingSink))
		_, with := e.run(t, fsm.LevelProduction, "1gb", new(summingSink))
		_, withOld := e.run(t, fsm.LevelOnce, "1gb", old)
		t.Logf("%s: %d KiB without the feed, %d KiB with it, %d KiB at level 11", e.name, without>>10, with>>10, withOld>>10)
		if with-without > largeEffectSize/2 || !e.copied && withOld-without > largeEffectSize/2 {
			t.Errorf("%s: the feed copies the effect", e.name)
		}
		if old.sum != e.sum {
			t.Errorf("%s: at level 11 the feed has the checksum %#x, want %#x", e.name, old.sum, e.sum)
		}
	}
}

// TestFeedOfLargeEffects: an effect that is recorded in several changes gives the same data, without the whole value.
func TestFeedOfLargeEffects(t *testing.T) {
	t.Parallel()
	for _, e := range largeEffects() {
		if !e.copied {
			continue
		}
		feed, follower := &machinetest.FeedLog{Log: machinetest.NewLog(t)}, newMirror(t)
		l, _ := e.run(t, fsm.LevelProduction, "1gb", feed)
		records := feed.Take()
		for _, r := range records {
			if words, _ := r.Commands.Next(nil); string(words[0]) == "DEL" {
				t.Errorf("%s: the feed has the whole value of %s", e.name, r.Key)
			}
		}
		follower.follow(records)
		compareMirror(t, l.M, follower.M)
	}
}

// TestFeedOfLargeExpiredWrite: the first key of the command is recorded before the command ends, and is gone afterwards.
func TestFeedOfLargeExpiredWrite(t *testing.T) {
	t.Parallel()
	l, follower := newFeedLog(t), newMirror(t)
	l.Apply(nil, machine.Item("MSET", "a", "1", "b", "2"), machine.Item("MSETEX", "2", "a", strings.Repeat("x", 1<<20), "b", "1", "PXAT", "1"))
	follower.follow(l.Take())
	if got, want := follower.State().Keys(), l.State().Keys(); got != want {
		t.Errorf("the consumer has %d keys, want %d", got, want)
	}
}

// TestMovesAndPopsNeedRoom: a short command that copies much is refused before it changes anything, but only from level 12 on.
func TestMovesAndPopsNeedRoom(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	push, add := []string{"RPUSH", "a", strings.Repeat("x", size)}, []string{"SADD", "a"}
	for i := range 200 {
		add = append(add, strconv.Itoa(i)+push[2][:size/100])
	}
	for _, c := range []struct {
		create  []string
		command string
	}{{push, "LMOVE a b LEFT LEFT"}, {push, "RPOPLPUSH a b"}, {push, "BLMOVE a b LEFT LEFT 0"}, {push, "BRPOPLPUSH a b 0"}, {add, "SPOP a 200"}} {
		run := func(level uint64, room int64) (refused bool) {
			l, command := machinetest.NewLog(t), machine.Item(strings.Fields(c.command)...)
			l.Apply(nil, fsm.SetLevel(level), machine.Item(c.create...))
			if l.M.NeedsLimit(command) {
				command = fsm.Limited(command, l.State().DataBytes()+room, "")
			}
			l.Apply(nil, command)
			_, refused = l.State().Databases[0].Find([]byte("a"))
			return refused
		}
		if !run(fsm.LevelProduction, 2*size) || run(fsm.LevelProduction, 5*size) || run(fsm.LevelOnce, 0) {
			t.Errorf("%s: want a refusal only at level 12 without room", c.command)
		}
	}
}
