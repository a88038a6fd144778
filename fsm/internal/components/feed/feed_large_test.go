package feed_test

import (
	"hash/crc32"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// A summingSink keeps only a checksum of the feed.
type summingSink struct{ sum uint32 }

func (s *summingSink) Append(_, _ uint64, frames []byte) {
	s.sum = crc32.Update(s.sum, crc32.IEEETable, frames)
}

func (*summingSink) Publish(changefeed.Head) {}

func (*summingSink) Sync() {}

// TestFeedStreamsLargeValues: recording a whole value does not copy it. The checksums are those of version 0.2.0, because all nodes must
// record the same bytes. The test is not parallel, because it measures allocations.
func TestFeedStreamsLargeValues(t *testing.T) {
	const size = 4 << 20
	large := strings.Repeat("0123456789abcdef", size/16)
	for _, c := range []struct {
		create []string
		sum    uint32
	}{
		{[]string{"SET", "a", large}, 0xcd24d17a},
		{[]string{"SETRANGE", "a", "4000000", "x"}, 0x63978ade},
		{[]string{"RPUSH", "a", "1", large, "2"}, 0xad499b6e},
		{[]string{"SADD", "a", "1", large}, 0xb4076a19},
		{[]string{"ZADD", "a", "1", "m", "2", large}, 0xda390772},
		{[]string{"HSET", "a", large, "1", "2", large}, 0xd31d3cb},
		{[]string{"XADD", "a", "1-1", "f", large}, 0x5a29ba33},
		{[]string{"BF.INSERT", "a", "CAPACITY", "3000000", "ITEMS", "x", "y"}, 0x7b640fa7},
		{[]string{"JSON.SET", "a", "$", `{"` + large + `":"\n` + large + `\"","b":[` + strings.Repeat(`{"c":[1.5,"é"]},`, 5000) + `[]]}`}, 0x513436ee},
	} {
		l, sink := machinetest.NewLog(t), new(summingSink)
		fsm.ChangeFeedOf(l.M).SetSink(sink)
		l.Apply(nil, fsm.SetLevel(fsm.LevelOnce), machine.Item(c.create...),
			fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "1gb"}))
		l.Apply(nil, machine.Item("RENAME", "a", "b"), machine.Item("EXPIRE", "b", "100"))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l.Apply(nil, machine.Item("RENAME", "b", "c"))
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > size/4 || sink.sum != c.sum {
			t.Errorf("%s: RENAME allocates %d bytes, and the feed has the checksum %#x, want %#x", c.create[0], allocated, sink.sum, c.sum)
		}
	}
}

// TestLargeWriteNeedsRoomForTheFeed: the feed copies the arguments of a command.
func TestLargeWriteNeedsRoomForTheFeed(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	for _, c := range []struct {
		level  uint64
		keep   string
		room   int64
		stored bool
	}{{fsm.LevelOnce, "1gb", 2, true}, {fsm.LevelProduction, "0", 2, true}, {fsm.LevelProduction, "1gb", 2, false},
		{fsm.LevelProduction, "1gb", 4, true}} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(c.level), fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: c.keep}))
		parts, last := fsm.Split("id", machine.Item("SET", "k", strings.Repeat("x", size)), size/2)
		for part := range parts {
			l.Apply(nil, part)
		}
		l.Apply(nil, fsm.Limited(last, c.room*size, ""))
		if stored := l.State().Keys() == 1; stored != c.stored {
			t.Errorf("%+v: stored is %v", c, stored)
		}
	}
}

// TestPageIsMeasuredFirst: a page takes no more memory than the caller was asked for, and ends before a key that does not fit. The test is not
// parallel, because it measures allocations.
func TestPageIsMeasuredFirst(t *testing.T) {
	const size = 8 << 20
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SETRANGE", "large", "8388608", "x"),
		machine.Item("MSET", "a", "1", "b", "2", "c", "3", "d", "4"))
	var asked int64
	page := func(from changefeed.Place, room int64) changefeed.Page {
		asked = 0
		p, _ := fsm.ChangeFeedOf(l.M).PageBySize(from, 10, func([]byte) (bool, bool) { return true, true }, func(_ []byte, size int64) bool {
			asked += size
			return asked <= room
		})
		return p
	}
	first := page(changefeed.Place{}, size)
	if again := page(first.Next, size); len(again.Frames) > 0 || again.Next != first.Next {
		t.Fatalf("a page without room has %d bytes, and leads from %v to %v", len(again.Frames), first.Next, again.Next)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	second := page(first.Next, 2*size)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; asked != int64(len(second.Frames)) || asked < size || allocated > size*5/4 {
		t.Errorf("a page of %d bytes has asked for %d, and allocated %d", len(second.Frames), asked, allocated)
	}
	third := page(second.Next, size)
	if keys := len(machinetest.RecordsIn(t, first.Frames)) + len(machinetest.RecordsIn(t, second.Frames)) +
		len(machinetest.RecordsIn(t, third.Frames)); keys != 5 {
		t.Errorf("the pages have %d keys, want 5", keys)
	}
}
