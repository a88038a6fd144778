package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The arena of a database has a fixed capacity, and a node stops if an entry needs more. How full an arena is differs between nodes,
// because of snapshots and fragmentation. So Apply cannot refuse a command for this reason. The leader does that well before, as it does
// when memory is short. The rest of the capacity is for the writes that it has admitted already; see growth.
const databaseCapacity = arena.Capacity

// roomIn returns how many more bytes of cells an arena with a capacity should take. The cells may fill 7/8 of it, and their slabs 15/16.
func roomIn(db *keyspace.Database, capacity int64) int64 {
	s := db.Memory().Arena.Stats()
	return min(capacity/8*7-s.Live, capacity/16*15-s.Mapped)
}

// checkRoom returns an error if a database that is being loaded is full.
func checkRoom(db *keyspace.Database, capacity int64) error {
	if s := db.Memory().Arena.Stats(); s.Mapped > capacity/32*31 { // more than roomIn allows, so that a backup of a full cluster loads
		return fmt.Errorf("a database has %d bytes of keys and small values, and the limit is %d", s.Mapped, capacity/32*31)
	}
	return nil
}

// Room returns by how many bytes the fullest database may grow. If that is negative, the leader must refuse commands that need memory; see
// AdmitShort. It does not lock the machine.
func (m *Machine) Room() int64 { return m.room.Load() }

// limitedHead begins an item that has a limit, an error text and another item as its arguments. Only the leader makes it.
const limitedHead = "\x00\x04\x0fredraft-limited"

// growth limits how large an item makes the data.
//
// The leader cannot know what a script or a command such as COPY will store, and admits many before the first is applied. So it wraps them
// in an item that says how large the data may get. Apply compares that with a size that all nodes count alike:
//
//  1. A command with the flag Amplifies asks before it stores anything (call.Context.NeedMemory).
//  2. The other writes of a script are checked from time to time (allowsCall).
//  3. An upload needs room for its copy (runUpload).
//  4. From level 12 on, commands ask for their working memory, and for what they add to search indexes (call.NeedRoom).
//  5. From level 12 on, keys that a move or a migration brings are indexed only within the limit (indexRoom). They are always stored.
//  6. From level 12 on, the replies to JSON reads and queries count until the entry ends (call.KeepReply). In a script they become values of
//     Lua on every node, so the memory of a script is limited too (scriptRoom).
//
// Nor can the leader know the length of the reply that a token keeps; see tokenRefusal.
type growth struct {
	tokens    int64  // the limit for TokenBytes; 0 for none
	limit     int64  // bytes; 0 for none
	refusal   string // the error of the leader's shortage of memory; empty for Redis' text
	size      int64  // of the data when the command began, and of what it has added
	unchecked int64  // about how many bytes scripts may write before the next check

	upload        int64 // bytes of the item if it came in parts; they stay in memory while it runs
	indexesBefore int64 // bytes of the search indexes when the item began
}

// NeedsLimit reports whether the leader should propose an item, or what AdmitShort makes of it, in the form that Limited returns.
func (m *Machine) NeedsLimit(item []byte) bool {
	name := logitem.Name(item)
	if string(name) == nameOnce {
		if m.HasLevel(call.LevelProduction) {
			return true
		}
		name = logitem.Name(unwrapOnce(item))
	}
	spec, found := m.table.Lookup([][]byte{name})
	switch {
	case found != command.Found:
		return false
	case spec.Is(command.Amplifies) || hooksOf(spec).carriesShortage:
		return m.HasLevel(call.LevelSizes)
	}
	needsRoom := spec.InModule() && spec.IsWrite() || m.mayGrowIndexes(spec)
	return needsRoom && m.HasLevel(call.LevelProduction)
}

// mayGrowIndexes reports whether a command may add to the search indexes. It does not lock the machine.
func (m *Machine) mayGrowIndexes(spec *command.Spec) bool {
	switch {
	case spec.Is(command.Internal):
		return hooksOf(spec).bringsKeys // an index may be defined before the item is applied, or by it
	case m.building.Load() && search.WritesAnyKey(spec):
		return true // even a new TTL makes an incomplete index try a key that it has left out
	}
	return m.indexed.Load() && search.WritesDocuments(spec)
}

// Limited wraps an item, so that its commands get OOM if they would make the data larger than limit bytes, as Used counts them. refusal,
// unless it is empty, replaces the error of scripts that AdmitShort has wrapped.
func Limited(item []byte, limit int64, refusal string) []byte {
	return LimitedWithTokens(item, limit, 0, refusal)
}

// LimitedWithTokens is Limited with a second limit: a new token of RAFT ONCE gets OOM if TokenBytes exceeds tokenLimit. 0 means no such
// limit. Any other value needs LevelProduction.
func LimitedWithTokens(item []byte, limit, tokenLimit int64, refusal string) []byte {
	limits := binary.BigEndian.AppendUint64(make([]byte, 0, 16), uint64(limit))
	if tokenLimit != 0 {
		limits = binary.BigEndian.AppendUint64(limits, uint64(tokenLimit))
	}
	b := append(make([]byte, 0, len(limitedHead)+len(refusal)+len(item)+4*binary.MaxVarintLen64), limitedHead...)
	b = wire.AppendBytes(b, limits)
	return wire.AppendBytes(wire.AppendBytes(b, refusal), item)
}

// unwrapGrowth reverses Limited. Any other item is returned as it is.
func unwrapGrowth(item []byte) ([]byte, growth) {
	rest, wrapped := bytes.CutPrefix(item, []byte(limitedHead))
	if !wrapped {
		return item, growth{}
	}
	r := wire.NewReader(rest)
	limit := r.Bytes()
	refusal := r.Bytes()
	inner := r.Bytes()
	if !r.Done() || len(limit) != 8 && len(limit) != 16 {
		return item, growth{} // Apply reports that it cannot run it
	}
	g := growth{limit: int64(binary.BigEndian.Uint64(limit)), refusal: string(refusal)}
	if len(limit) == 16 {
		g.tokens = int64(binary.BigEndian.Uint64(limit[8:]))
	}
	return inner, g
}

// tokenRefusal returns the error for a new token if there is no room for more, or "". A command that has run must keep its reply, so the
// check comes first, and one reply may exceed the limits.
func (g *growth) tokenRefusal(st *state) string {
	if st.Level < call.LevelProduction {
		return ""
	}
	if size := st.tokens.Bytes(); g.tokens != 0 && size > g.tokens {
		return fmt.Sprintf("%s Reason: the tokens of RAFT ONCE take %d bytes of memory, and there is room for %d", errOOM, size, g.tokens)
	}
	g.measure(st)
	if g.limit != 0 && g.size > g.limit {
		return g.text()
	}
	return ""
}

// measure sets size. No handler may be in the middle of a change.
func (g *growth) measure(st *state) {
	if g.limit != 0 {
		g.size = st.dataBytes()
	}
}

// dataBytes returns the size of the data. Between two commands it is the same on all nodes.
func (st *state) dataBytes() int64 {
	size := st.uploads.Bytes() + st.indexes.Bytes() + st.tokens.Bytes()
	if st.Level >= call.LevelProduction {
		size += st.indexes.DefinitionBytes()
	}
	for _, db := range st.Databases {
		if db.Stored() > 0 {
			size += db.DataBytes()
		}
	}
	return size
}

// add counts bytes, and reports whether the size is within the limit.
func (g *growth) add(bytes int64) bool {
	g.size += bytes
	return g.limit == 0 || g.size <= g.limit
}

// unlimitedRoom is the room without a limit. A size can be added to it without overflow.
const unlimitedRoom = 1 << 61

// room returns by how many bytes the data may grow under rule 4. It may be negative.
func (g *growth) room(st *state) int64 {
	if g.limit == 0 || st.Level < call.LevelProduction {
		return unlimitedRoom
	}
	return min(g.limit-g.needed(st), unlimitedRoom)
}

// needed returns the size of the data and of the running item. What the item has added to indexes counts twice: their size is an estimate,
// and indexing leaves garbage. The leader measures both before it admits the next item.
func (g *growth) needed(st *state) int64 {
	return st.dataBytes() + g.upload + max(0, st.indexes.Bytes()-g.indexesBefore)
}

// fits reports whether there is room for bytes.
func (g *growth) fits(st *state, bytes int64) bool {
	if bytes <= g.room(st) {
		return true
	}
	g.size = g.needed(st) + bytes
	return false
}

// scriptRoom returns how many bytes of memory the leader's limit leaves for a script. That is half of the room, because the script may also
// store as much. A script always gets a minimum, so that it can still delete keys when memory is full.
func scriptRoom(ctx *commandContext) int64 {
	const least = 8 << 20 // bytes
	if !ctx.Writing {
		return math.MaxInt64
	}
	room := ctx.machine.growth.room(ctx.state)
	if room == unlimitedRoom {
		return math.MaxInt64
	}
	return max(room/2, least)
}

// MemoryError returns the error for a script that has run out of memory. It is empty if the limit was lua-max-memory.
func (h *scripting) MemoryError() string {
	if h.room == 0 {
		return ""
	}
	return fmt.Sprintf("%s Reason: the script needs too much memory, and the nodes have room for %d bytes", errOOM, h.room)
}

// allowsCall reports whether a script may call a command that needs memory. It checks the first call, and then one in 64 KiB.
func (g *growth) allowsCall(st *state, args [][]byte) bool {
	const overhead, checkEvery = 32, 64 << 10 // bytes
	n := int64(logitem.Size(args) + overhead*len(args))
	g.unchecked -= n
	if g.unchecked >= 0 {
		return true
	}
	g.measure(st)
	if !g.add(n) {
		return false
	}
	g.unchecked = checkEvery
	return true
}

// text returns the error after add, fits or allowsCall has returned false.
func (g *growth) text() string {
	return fmt.Sprintf("%s Reason: the data would take at least %d bytes of memory, and the nodes have room for %d", errOOM, g.size, g.limit)
}
