package fsm

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// TestMemoryUsage checks that MEMORY USAGE depends only on the contents of a value. It compares values that have
// grown and shrunk with the same values on a restored machine.
func TestMemoryUsage(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for i := range 5000 {
		l.ask("HSET", "hash", strconv.Itoa(i), "v")
	}
	for i := range 3000 {
		l.ask("HDEL", "hash", strconv.Itoa(i))
	}
	l.ask("SET", "long", string(bytes.Repeat([]byte("x"), 20000)))
	for range 100 {
		l.ask("APPEND", "long", string(bytes.Repeat([]byte("x"), 100)))
	}
	for i := range 5000 {
		l.ask("RPUSH", "list", strconv.Itoa(i))
		l.ask("LPUSH", "list", strconv.Itoa(i))
		l.ask("SADD", "set", strconv.Itoa(i))
	}
	for i := range 5000 {
		l.ask("ZADD", "zset", strconv.Itoa(i*i%1000), strconv.Itoa(i))
	}
	l.ask("ZREMRANGEBYSCORE", "zset", "100", "700")
	l.ask("LTRIM", "list", "100", "3000")
	for i := range 200 {
		l.ask("LINSERT", "list", "BEFORE", strconv.Itoa(4000-i), "some more")
		l.ask("SREM", "set", strconv.Itoa(20*i))
	}
	restored := &testLog{t: t, m: New(), index: l.index, stamp: l.stamp}
	if err := restored.m.Restore(bytes.NewReader(l.image())); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"hash", "long", "list", "set", "zset"} {
		if a, b := l.ask("MEMORY", "USAGE", key), restored.ask("MEMORY", "USAGE", key); a != b {
			t.Errorf("MEMORY USAGE %s: got %s, and %s after a restore", key, a, b)
		}
	}
}

// TestSizeAfterRename: a value that fits into a record only with its new key has the size that it has on a restored node, even if it was
// renamed before LevelSizes.
func TestSizeAfterRename(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{LevelPipelines, LevelSizes} {
		l, long := newLog(t), strings.Repeat("k", 5000)
		l.apply(nil, SetLevel(level), item("SET", "temporary", strings.Repeat("v", 16355), "EX", "99"), item("RENAME", "temporary", "a"),
			item("HSET", long, "f", "v"), item("HEXPIRE", long, "99", "FIELDS", "1", "f"), item("RENAMENX", long, "b"))
		if got := l.ask("MEMORY", "USAGE", "a"); level < LevelSizes && got != ":16494\n" {
			t.Errorf("level %d has changed: the key takes %s", level, got)
		}
		l.apply(nil, SetLevel(LevelSizes))
		restored := *l
		restored.restart()
		compare(t, l, &restored)
		l.check()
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
		l := newLog(t)
		l.apply(nil, SetLevel(LevelSizes))
		filled := l.ask("EVAL", `local c = redis.call for k, n in pairs{small = 9, large = 600} do for i = 1, n do
			local v = string.rep('v', i + i * i / 20) `+c.fill+" end end return 1", "0")
		store := item(strings.Fields(c.store)...)
		if !l.m.NeedsLimit(store) {
			store = ForScript("default", store)
		}
		got := replies(l, [][]byte{Limited(store, 1, "")})
		if filled != ":1\n" || l.dataBytes() != c.data || !strings.Contains(got, fmt.Sprintf(" %d bytes", c.data+c.needed)) {
			t.Errorf("%+v: got %q, %d bytes and %q", c, filled, l.dataBytes(), got)
		}
	}
}
