package fsm

import (
	"hash/crc32"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// A summingSink keeps only a checksum of the feed.
type summingSink struct{ sum uint32 }

func (s *summingSink) Append(_, _ uint64, frames []byte) {
	s.sum = crc32.Update(s.sum, crc32.IEEETable, frames)
}
func (*summingSink) Publish(changefeed.Head) {}
func (*summingSink) Sync()                   {}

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
		l, sink := newLog(t), new(summingSink)
		ChangeFeedOf(l.m).SetSink(sink)
		l.apply(nil, SetLevel(LevelOnce), item(c.create...), SetParameters(Setting{paramFeedBytes, "1gb"}))
		l.apply(nil, item("RENAME", "a", "b"), item("EXPIRE", "b", "100"))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l.apply(nil, item("RENAME", "b", "c"))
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
	}{{LevelOnce, "1gb", 2, true}, {LevelProduction, "0", 2, true}, {LevelProduction, "1gb", 2, false}, {LevelProduction, "1gb", 4, true}} {
		l := newLog(t)
		l.apply(nil, SetLevel(c.level), SetParameters(Setting{paramFeedBytes, c.keep}))
		parts, last := Split("id", item("SET", "k", strings.Repeat("x", size)), size/2)
		for part := range parts {
			l.apply(nil, part)
		}
		l.apply(nil, Limited(last, c.room*size, ""))
		if stored := l.m.state.keys() == 1; stored != c.stored {
			t.Errorf("%+v: stored is %v", c, stored)
		}
	}
}

// TestPageIsMeasuredFirst: a page takes no more memory than the caller was asked for, and ends before a key that does not fit. The test is not
// parallel, because it measures allocations.
func TestPageIsMeasuredFirst(t *testing.T) {
	const size = 8 << 20
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel), item("SETRANGE", "large", "8388608", "x"), item("MSET", "a", "1", "b", "2", "c", "3", "d", "4"))
	var asked int64
	page := func(from changefeed.Place, room int64) changefeed.Page {
		asked = 0
		p, _ := ChangeFeedOf(l.m).PageBySize(from, 10, func([]byte) (bool, bool) { return true, true }, func(_ []byte, size int64) bool {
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
	if keys := len(recordsIn(t, first.Frames)) + len(recordsIn(t, second.Frames)) + len(recordsIn(t, third.Frames)); keys != 5 {
		t.Errorf("the pages have %d keys, want 5", keys)
	}
}
