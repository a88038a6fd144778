package machine_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/snapshot"
)

// fillDatabase writes keys of about 1 KB until there is no room, and returns their number.
func fillDatabase(l *machinetest.Log, capacity int64) (keys int) {
	l.Core().SetCapacity(capacity)
	for value := strings.Repeat("v", 990); l.M.Room() >= 0; keys++ {
		l.Apply(nil, machine.Item("SET", fmt.Sprint("k", keys), value))
	}
	return keys
}

// TestRoom: the room ends before the arena does, also if only a snapshot keeps the cells. Deletes make room.
func TestRoom(t *testing.T) {
	t.Parallel()
	const capacity = 2 << 20
	l := machinetest.NewLog(t)
	fillDatabase(l, capacity)
	if s := l.M.Stats(); s.Live < capacity/8*7 || s.Mapped > capacity/16*15 {
		t.Errorf("the room has ended at %d bytes in slabs of %d", s.Live, s.Mapped)
	}
	_, release, _ := l.M.Snapshot()
	l.Ask("DEL", "k0", "k1")
	if l.M.Room() >= 0 {
		t.Error("cells that a snapshot keeps count as room")
	}
	release()
	if l.M.Room() < 0 { // the leader proposes no write that would update it
		t.Error("there is no room after the snapshot")
	}
}

// TestLoadIntoFullDatabase: a file that is too large for a database is an error. The snapshot of a full database is not too large.
func TestLoadIntoFullDatabase(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	fillDatabase(l, 2<<20)
	for capacity, fits := range map[int64]bool{2 << 20: true, 1 << 20: false} {
		m := fsm.New()
		machinetest.Core(m).SetCapacity(capacity)
		loader, _ := m.NewLoader(fsm.LoadOptions{Now: 1, Seed: 1, Unsupported: func(error) error { return nil }})
		_, err := loader.ReadRDB(bytes.NewReader(l.Image()))
		if (err == nil) != fits {
			t.Fatalf("with a capacity of %d: %v", capacity, err)
		}
		for i := 0; err == nil && i < 250; i++ {
			err = loader.Run(new(fsm.ForeignStream), machinetest.Args([]string{"SET", fmt.Sprint(i), strings.Repeat("v", 990)}))
		}
		if err == nil || !strings.Contains(err.Error(), fmt.Sprint("the limit is ", capacity/32*31)) {
			t.Errorf("with a capacity of %d: %v", capacity, err)
		}
	}
}

// TestLongStringInSnapshot: no length of a string keeps a node from reading its snapshot. This file only fails because it ends.
func TestLongStringInSnapshot(t *testing.T) {
	t.Parallel()
	file := binary.BigEndian.AppendUint64([]byte("REDIS0010\x00\x01k\x81"), 5<<30)
	if err := fsm.New().Restore(bytes.NewReader(file)); err == nil || errors.Is(err, snapshot.ErrLimit) {
		t.Errorf("got %v", err)
	}
}

// TestTidyCompacts: after most keys were deleted, Tidy goes on until their memory is free. It also ends if it can free nothing.
func TestTidyCompacts(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	keys := fillDatabase(l, 32<<20)
	for _, tenths := range []int{4, 9} {
		deleted := []string{"DEL"}
		for i := range keys {
			if i%10 < tenths {
				deleted = append(deleted, fmt.Sprint("k", i))
			}
		}
		l.Apply(nil, machine.Item(deleted...))
		for calls := 0; l.M.Tidy(2048); calls++ {
			if calls > 1000 {
				t.Fatal("Tidy does not end")
			}
		}
	}
	if s := l.M.Stats(); s.Mapped > 9<<20 {
		t.Errorf("%d bytes are in slabs of %d", s.Live, s.Mapped)
	}
}

// TestMemoryToLoadLongString: a node that had the memory to store a string also has the memory to load it. It is not parallel, because it
// counts allocations.
func TestMemoryToLoadLongString(t *testing.T) {
	const size = 17 << 20
	l := machinetest.NewLog(t)
	l.Apply(nil, machine.Item("MSET", "a", strings.Repeat("a", size), "b", strings.Repeat("b", 2<<20)))
	image := l.Image()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := l.M.Restore(bytes.NewReader(image))
	runtime.ReadMemStats(&after)
	if got := int(after.TotalAlloc - before.TotalAlloc); err != nil || got > len(image)*3/2 || !bytes.Equal(l.Image(), image) {
		t.Errorf("%d bytes were allocated to load %d, or the data differ: %v", got, len(image), err)
	}
}

// TestLimitedGrowth: no way to store much passes the leader's limit. A node with a view and a restored one give the same error.
func TestLimitedGrowth(t *testing.T) {
	t.Parallel()
	l, restored := machinetest.NewLog(t), machinetest.NewLog(t)
	for _, one := range []*machinetest.Log{l, restored} {
		one.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SETRANGE", "k", "200000", "x"))
		one.Ask("EVAL", `for i = 1, 2000 do local e = string.rep('e', 100) .. i
			redis.call('sadd', 's', e) redis.call('geoadd', 'z', 1, 1, e) end`, "0")
	}
	if err := restored.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	db := l.State().Databases[0]
	limit := db.DataBytes() + 100_000
	both := func(it []byte) string {
		db.Freeze()
		if l.M.NeedsLimit(it) {
			it = fsm.Limited(it, limit, "")
		}
		got := machinetest.Replies(l, [][]byte{it})
		if other := machinetest.Replies(restored, [][]byte{it}); other != got {
			t.Errorf("one node answers %q, and another %q", got, other)
		}
		return got
	}
	script := func(source string) []byte { return fsm.ForScript("default", machine.Item("EVAL", source, "0")) }
	parts, last := fsm.Split("id", machine.Item("RPUSH", "d", strings.Repeat("v", 60_000)), 10_000)
	for part := range parts {
		both(part)
	}
	items := [][]byte{last, fsm.Transaction(nil, nil, [][]byte{machine.Item("COPY", "s", "d")}), script("redis.call('copy', 'k', 'd')"),
		script("for i = 1, 1e5 do redis.call('rpush', 'd', string.rep('v', 100)) end")}
	for _, line := range []string{"SETRANGE d 200000 x", "SETBIT d 2000000 1", "BITFIELD d SET u8 2000000 1", "BITOP NOT d k", "COPY z d",
		"MOVE k 1", "SORT s ALPHA STORE d", "SUNIONSTORE d s", "SINTERSTORE d s", "SDIFFSTORE d s", "ZUNIONSTORE d 1 z", "ZINTERSTORE d 1 z",
		"ZDIFFSTORE d 1 z", "ZRANGESTORE d z 0 -1", "GEOSEARCHSTORE d z FROMLONLAT 1 1 BYRADIUS 1 km", "GEORADIUS z 1 1 1 km STORE d"} {
		items = append(items, machine.Item(strings.Fields(line)...))
	}
	for _, it := range items {
		if got := both(it); !strings.Contains(got, fmt.Sprint("have room for ", limit)) || db.DataBytes() > limit+64<<10 {
			t.Errorf("%.60q: got %q, and %d bytes", it, got, db.DataBytes())
		}
		both(machine.Item("DEL", "d"))
		both(machine.Item("SPOP", "s"))
	}
	const reuses = "for i = 1, 99 do redis.call('setrange', 'd', 5e4, 'x') redis.call('del', 'd') end return #redis.call('dump', 'k') > 0"
	if got := both(script(reuses)); got != ":1\n" {
		t.Errorf("a script that frees what it stores got %q", got)
	}
	l.Check()
}
