package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// TestManyDraws: from call.LevelSizes on, many draws from a large value cost less, and give the same elements.
func TestManyDraws(t *testing.T) {
	t.Parallel()
	old, now := newLog(t), newLog(t)
	old.apply(nil, SetLevel(call.LevelPipelines))
	now.apply(nil, SetLevel(call.LevelSizes))
	for _, l := range []*testLog{old, now} {
		l.ask("EVAL", "for i = 1, 3000 do redis.call('sadd', 's', i) redis.call('hset', 'h', i, i) redis.call('zadd', 'z', i, i) end", "0")
	}
	for _, it := range [][]byte{item("SRANDMEMBER", "s", "-31000"), item("HRANDFIELD", "h", "-31000"), item("ZRANDMEMBER", "z", "-31000")} {
		if replies(old, [][]byte{it}) != replies(now, [][]byte{it}) || now.m.worked >= old.m.worked {
			t.Errorf("%q: the replies differ, or %d units are not less than %d", it, now.m.worked, old.m.worked)
		}
	}
}

func TestSortResultIsLimited(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask(append([]string{"RPUSH", "l"}, slices.Repeat([]string{"1"}, 1<<13)...)...)
	got := l.ask(append([]string{"SORT_RO", "l"}, slices.Repeat([]string{"GET", "#"}, 1<<12+1)...)...)
	if !strings.HasSuffix(got, "33562624 elements, and the limit is 33554432\n") {
		t.Errorf("got %.200s", got)
	}
}

// TestKeysBeyondLimitOfWork: the limit of a read grows with the data.
func TestKeysBeyondLimitOfWork(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask("EVAL", "for i = 1, 101000 do redis.call('set', i, 1) end", "0")
	l.apply(nil, SetLevel(NewestLevel))
	l.limitWork(1000)
	lines := strings.Fields(l.ask("KEYS", "*"))
	slices.Sort(lines)
	if len(slices.Compact(lines)) != 1+101_000 {
		t.Errorf("got %d lines: %.20q", len(lines), lines[:min(20, len(lines))])
	}
}
