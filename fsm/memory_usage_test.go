package fsm_test

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestMemoryUsage checks that MEMORY USAGE depends only on the contents of a value. It compares values that have
// grown and shrunk with the same values on a restored machine.
func TestMemoryUsage(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for i := range 5000 {
		l.Ask("HSET", "hash", strconv.Itoa(i), "v")
	}
	for i := range 3000 {
		l.Ask("HDEL", "hash", strconv.Itoa(i))
	}
	l.Ask("SET", "long", string(bytes.Repeat([]byte("x"), 20000)))
	for range 100 {
		l.Ask("APPEND", "long", string(bytes.Repeat([]byte("x"), 100)))
	}
	for i := range 5000 {
		l.Ask("RPUSH", "list", strconv.Itoa(i))
		l.Ask("LPUSH", "list", strconv.Itoa(i))
		l.Ask("SADD", "set", strconv.Itoa(i))
	}
	for i := range 5000 {
		l.Ask("ZADD", "zset", strconv.Itoa(i*i%1000), strconv.Itoa(i))
	}
	l.Ask("ZREMRANGEBYSCORE", "zset", "100", "700")
	l.Ask("LTRIM", "list", "100", "3000")
	for i := range 200 {
		l.Ask("LINSERT", "list", "BEFORE", strconv.Itoa(4000-i), "some more")
		l.Ask("SREM", "set", strconv.Itoa(20*i))
	}
	restored := &machinetest.Log{T: t, M: fsm.New(), Index: l.Index, Stamp: l.Stamp}
	if err := restored.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"hash", "long", "list", "set", "zset"} {
		if a, b := l.Ask("MEMORY", "USAGE", key), restored.Ask("MEMORY", "USAGE", key); a != b {
			t.Errorf("MEMORY USAGE %s: got %s, and %s after a restore", key, a, b)
		}
	}
}

// TestSizeAfterRename: a value that fits into a record only with its new key has the size that it has on a restored node, even if it was
// renamed before LevelSizes.
func TestSizeAfterRename(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{fsm.LevelPipelines, fsm.LevelSizes} {
		l, long := machinetest.NewLog(t), strings.Repeat("k", 5000)
		l.Apply(nil, fsm.SetLevel(level), machine.Item("SET", "temporary", strings.Repeat("v", 16355), "EX", "99"),
			machine.Item("RENAME", "temporary", "a"),
			machine.Item("HSET", long, "f", "v"), machine.Item("HEXPIRE", long, "99", "FIELDS", "1", "f"), machine.Item("RENAMENX", long, "b"))
		if got := l.Ask("MEMORY", "USAGE", "a"); level < fsm.LevelSizes && got != ":16494\n" {
			t.Errorf("level %d has changed: the key takes %s", level, got)
		}
		l.Apply(nil, fsm.SetLevel(fsm.LevelSizes))
		restored := *l
		restored.Restart()
		machinetest.RequireEqual(t, l, &restored)
		l.Check()
	}
}

// TestSizesOfLevel8 records the sizes that Apply compares with a limit of growth. Do not update a number: nodes of two versions would
// refuse different writes. Another count needs another feature level.
func TestSizesOfLevel8(t *testing.T) {
	t.Parallel()
	const hash, set, zset = "c('hset', k, i, v) ", "c('sadd', k, i) ", "c('zadd', k, i, v) "
	for _, c := range []struct {
		fill, store  string // fill makes a small and a large key, and store is refused
		data, needed int64
	}{
		{"c('set', k .. i, v) c('set', v, i, 'ex', 9)", "SETRANGE d 999 x", 7822166, 1000},
		{"c('setrange', k, i * 9000, 'x')", "BITOP NOT d large", 5481184, 5400001},
		{hash, "COPY large d", 3849386, 3849247},
		{hash + "c('hexpire', k, 9, 'fields', 1, i)", "MOVE large 1", 3888482, 3888167},
		{set, "SUNIONSTORE d small", 16510, 25},
		{zset, "ZUNIONSTORE d 1 small", 3869690, 560},
		{zset, "ZRANGESTORE d large 0 9", 3869690, 64490},
		{"c('rpush', k, v)", "SORT small ALPHA STORE d", 3825735, 56},
		{"c('xadd', k, i, 'f', v) c('xgroup', 'create', k, i, 0) c('xreadgroup', 'group', i, 'c', 'count', 2, 'streams', k, '>')",
			"EVAL redis.call('set','d','v') 0", 4416740, 126},
	} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(fsm.LevelSizes))
		filled := l.Ask("EVAL", `local c = redis.call for k, n in pairs{small = 9, large = 600} do for i = 1, n do
			local v = string.rep('v', i + i * i / 20) `+c.fill+" end end return 1", "0")
		store := machine.Item(strings.Fields(c.store)...)
		if !l.M.NeedsLimit(store) {
			store = fsm.ForScript("default", store)
		}
		got := machinetest.Replies(l, [][]byte{fsm.Limited(store, 1, "")})
		if filled != ":1\n" || l.DataBytes() != c.data || !strings.Contains(got, fmt.Sprintf(" %d bytes", c.data+c.needed)) {
			t.Errorf("%+v: got %q, %d bytes and %q", c, filled, l.DataBytes(), got)
		}
	}
}
