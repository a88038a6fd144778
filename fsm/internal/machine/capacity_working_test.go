package machine_test

import (
	"encoding/binary"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// TestCommandsNeedWorkingMemory: a command that builds a large temporary result asks for room, as a read and in an entry.
func TestCommandsNeedWorkingMemory(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	members, scored := []string{"SADD", "set"}, []string{"ZADD", "zset"}
	for i := range 35_000 {
		members = append(members, strconv.Itoa(i))
		scored = append(scored, "0", strconv.Itoa(i))
	}
	l.Ask(members...)
	l.Ask(scored...)
	l.Ask("SET", "text", strings.Repeat("x", 1000))
	l.RunLine("SETRANGE long 3000000 x")
	memory := &machinetest.FreeBytes{Free: 1 << 20}
	l.M.LimitReadMemory(memory)
	for _, line := range []string{"SORT_RO set LIMIT 0 1", "SUNION set set", "SRANDMEMBER set 34000", "ZUNION 1 zset", "ZDIFF 1 zset",
		"GEOSEARCH zset FROMMEMBER 0 BYRADIUS 1 km", "LCS text text", "DUMP long"} {
		if got := l.ReadAt(0, strings.Fields(line)...); !strings.Contains(got, machinetest.ErrReadMemory) || memory.Reserved != 0 {
			t.Errorf("%s: got %.50s, and %d bytes stay reserved", line, got, memory.Reserved)
		}
	}
	sort := l.ItemOf("SORT", "set", "LIMIT", "0", "1", "STORE", "first")
	l.Expect("OOM", fsm.Limited(sort, l.DataBytes()+1<<20, ""))
	l.Expect(":1", fsm.Limited(sort, l.DataBytes()+8<<20, ""))
}

// compressedPayload returns the DUMP payload of a string of about size bytes, which LZF has compressed.
func compressedPayload(size int) string {
	const run = 264 // bytes that one back reference repeats
	packed := []byte("\x00x" + strings.Repeat("\xe0\xff\x00", size/run))
	b := binary.BigEndian.AppendUint32([]byte("\x00\xc3\x80"), uint32(len(packed)))
	b = binary.BigEndian.AppendUint32(append(b, 0x80), uint32(1+size/run*run))
	b = append(append(b, packed...), 10, 0)
	return string(binary.LittleEndian.AppendUint64(b, snapshot.Checksum(0, b)))
}

// TestRestoreAsksBeforeItExpands is not parallel, because it measures the heap.
func TestRestoreAsksBeforeItExpands(t *testing.T) {
	l := machinetest.NewLatestLog(t)
	l.M.LimitReadMemory(&machinetest.FreeBytes{Free: 1 << 20})
	l.Expect("OK", l.ItemOf("RESTORE", "short", "0", compressedPayload(1000)))
	restore := l.ItemOf("RESTORE", "k", "0", compressedPayload(20<<20))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if err := l.M.CheckItem(restore); err != nil {
		t.Error(err)
	}
	l.Expect("OOM", fsm.Limited(restore, l.DataBytes()+1<<20, ""))
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 10<<20 {
		t.Errorf("RESTORE has allocated %d bytes", allocated)
	}
}

// TestMovedElementsNeedRoom: from level 13 on, SMOVE and a BLMOVE that has waited ask for room for their copies.
func TestMovedElementsNeedRoom(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 2<<20)
	for level, want := range map[uint64]string{call.LevelDefaults - 1: ":2", call.LevelDefaults: ":0"} {
		l := machinetest.NewLogAt(t, level)
		l.Ask("SADD", "set", long)
		l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Request: 1}, 0, machinetest.Args(strings.Fields("BLMOVE list moved LEFT LEFT 0"))))
		l.Apply(nil, fsm.Limited(l.ItemOf("RPUSH", "list", long), l.DataBytes()+3<<20, ""))
		l.Apply(nil, fsm.Limited(l.ItemOf("SMOVE", "set", "other", long), l.DataBytes()+1<<20, ""))
		l.Says(want, "EXISTS moved other")
		l.Says(":2", "DBSIZE")
	}
}

// littleRoom is a node whose memory may not grow.
type littleRoom struct{ machinetest.FreeBytes }

func (*littleRoom) LastRoom() int64 { return 0 }

func TestScriptsThatReadNeedRoom(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.M.LimitReadMemory(new(littleRoom))
	var out reply.Recorder
	c := callWithoutUser(l, &out, "EVAL_RO", "return #string.rep('x', 20000000)", "0")
	c.User = "default"
	l.M.Read(0, 1, []fsm.Call{c})
	if got := out.String(); !strings.Contains(got, "OOM") {
		t.Errorf("got %.100s", got)
	}
}

// TestIndexOfClaimIsCounted: the index counts towards maxmemory, but not towards the size on which all nodes must agree.
func TestIndexOfClaimIsCounted(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.RunLine("XGROUP CREATE s g 0 MKSTREAM")
	l.Ask("EVAL", "for i = 1, 1000 do redis.call('XADD', 's', '*', 'f', 'v') end", "0")
	l.RunLine("XREADGROUP GROUP g c STREAMS s >")
	used, data := l.M.Used(), l.DataBytes()
	l.RunLine("XREADGROUP GROUP g c CLAIM 100000 STREAMS s >")
	if l.M.Used() < used+24*1000 || l.DataBytes() != data {
		t.Errorf("the used memory has grown by %d bytes, and the data by %d", l.M.Used()-used, l.DataBytes()-data)
	}
}
