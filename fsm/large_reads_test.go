package fsm_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestManyDraws: from call.LevelSizes on, many draws from a large value cost less, and give the same elements.
func TestManyDraws(t *testing.T) {
	t.Parallel()
	old, now := machinetest.NewLog(t), machinetest.NewLog(t)
	old.Apply(nil, fsm.SetLevel(call.LevelPipelines))
	now.Apply(nil, fsm.SetLevel(call.LevelSizes))
	for _, l := range []*machinetest.Log{old, now} {
		l.Ask("EVAL", "for i = 1, 3000 do redis.call('sadd', 's', i) redis.call('hset', 'h', i, i) redis.call('zadd', 'z', i, i) end", "0")
	}
	for _, it := range [][]byte{machine.Item("SRANDMEMBER", "s", "-31000"), machine.Item("HRANDFIELD", "h", "-31000"),
		machine.Item("ZRANDMEMBER", "z", "-31000")} {
		if machinetest.Replies(old, [][]byte{it}) != machinetest.Replies(now, [][]byte{it}) || now.Work() >= old.Work() {
			t.Errorf("%q: the replies differ, or %d units are not less than %d", it, now.Work(), old.Work())
		}
	}
}

func TestSortResultIsLimited(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask(append([]string{"RPUSH", "l"}, slices.Repeat([]string{"1"}, 1<<13)...)...)
	got := l.Ask(append([]string{"SORT_RO", "l"}, slices.Repeat([]string{"GET", "#"}, 1<<12+1)...)...)
	if !strings.HasSuffix(got, "33562624 elements, and the limit is 33554432\n") {
		t.Errorf("got %.200s", got)
	}
}

// TestKeysBeyondLimitOfWork: the limit of a read grows with the data.
func TestKeysBeyondLimitOfWork(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("EVAL", "for i = 1, 101000 do redis.call('set', i, 1) end", "0")
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	l.LimitWork(1000)
	lines := strings.Fields(l.Ask("KEYS", "*"))
	slices.Sort(lines)
	if len(slices.Compact(lines)) != 1+101_000 {
		t.Errorf("got %d lines: %.20q", len(lines), lines[:min(20, len(lines))])
	}
}
