package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/replication"
)

// A replica must arrive at the same data as the cluster, although it has another clock, other random numbers, and perhaps another
// version. So each command that writes declares how it is sent to replicas (command.Spec.Replicate):
//
//   - asIs, if the command has the same effect on every replica
//   - a replicator that rewrites it; EXPIRE, for example, is sent as PEXPIREAT
//   - byHandler, if only the handler knows what to send, such as the members that SPOP has drawn
//   - nil, to send the new values of the keys that it has changed. That is always right, but expensive if a small command
//     changes a large value.
//
// What is sent for a command is a format. All nodes must produce the same bytes, so a change needs a feature level. Sending costs no
// work (work.go): a command has the same result whether the cluster has replicas or not. replication.MaxEntryBytes limits it instead.

// A replicator sends a command to the replicas. It is called after the handler, if that has changed something. It must not change
// anything itself, so it does not use the lookup methods of the context.
type replicator func(ctx *commandContext)

// Versions of Redis that the stream can be made for, as major version × 100 + minor version; see repl-redis-version.
const (
	redis70 = 700
	redis74 = 704
)

// parseRedisVersion returns the number for a value of repl-redis-version.
func parseRedisVersion(text string) int {
	major, minor, _ := strings.Cut(text, ".")
	a, _ := strconv.Atoi(major)
	b, _ := strconv.Atoi(minor)
	return 100*a + b
}

// streamRDBVersion returns the version of the payloads in the stream: rdb-version, or a lower one if repl-redis-version cannot read that.
func (p *parameters) streamRDBVersion() int {
	const ofRedis62, ofRedis70 = 9, 10
	switch {
	case p.replicaVersion < redis70:
		return ofRedis62
	case p.replicaVersion < redis74:
		return min(p.rdbVersion, ofRedis70)
	}
	return p.rdbVersion
}

// unsent holds the changes of the present command that replicas have not been sent yet. It is empty while the stream is off.
type unsent struct {
	keys      []changedKey
	names     []byte // the storage of the keys
	flushed   []int  // databases
	functions bool
}

type changedKey struct {
	db   int
	name []byte
}

func (u *unsent) addKey(db int, key []byte) {
	at := len(u.names)
	u.names = append(u.names, key...)
	u.keys = append(u.keys, changedKey{db, u.names[at:]})
}

func (u *unsent) any() bool { return len(u.keys) > 0 || len(u.flushed) > 0 || u.functions }

func (u *unsent) clear() {
	const keep = 64 << 10
	if len(u.keys) > keep || len(u.names) > keep {
		*u = unsent{}
	}
	clear(u.keys)
	u.keys, u.names, u.flushed, u.functions = u.keys[:0], u.names[:0], u.flushed[:0], false
}

// replicating reports whether changes are sent to replicas.
func (st *state) replicating() bool { return st.replication.Open() }

// changedForReplicas notes that the present command has changed a key.
func (m *Machine) changedForReplicas(db int, key []byte) {
	if m.state.replicating() {
		m.unsent.addKey(db, key)
	}
}

// handleAndReplicate is handle for a command that may write. Afterwards it sends the command to the replicas. If the command was aborted,
// or has changed a key without raising ctx.changes, the new values of the changed keys are sent instead.
func (ctx *commandContext) handleAndReplicate(do handler, size int) (ended bool) {
	if !ctx.writing || !ctx.state.replicating() {
		return ctx.handle(do, size)
	}
	m := ctx.machine
	m.sendChanges() // of the command that runs this one
	ended = ctx.handle(do, size)
	if send, ok := ctx.spec.Replicate.(replicator); ok && ended && ctx.changes > 0 && ctx.state.replicating() {
		send(ctx)
		m.unsent.clear()
	}
	m.sendChanges()
	return ended
}

// sendChanges sends the present state of everything that has changed and has not been sent.
func (m *Machine) sendChanges() {
	u := &m.unsent
	if !u.any() {
		return
	}
	for _, db := range u.flushed {
		m.state.replication.Command(db, "FLUSHDB")
	}
	order := func(a, b changedKey) int { return cmp.Or(cmp.Compare(a.db, b.db), bytes.Compare(a.name, b.name)) }
	slices.SortFunc(u.keys, order)
	for _, k := range slices.CompactFunc(u.keys, func(a, b changedKey) bool { return order(a, b) == 0 }) {
		m.sendKey(k.db, k.name)
	}
	if u.functions {
		m.state.sendFunctions()
	}
	u.clear()
}

// sendKey sends the value of a key with its deadline, or that it does not exist.
func (m *Machine) sendKey(number int, key []byte) {
	st := m.state
	s, db := &st.replication, st.databases[number]
	ref, found := db.Find(key)
	switch {
	case !found:
		s.Command(number, "DEL", key)
	case s.Fits(db.Size(ref)):
		payload := m.appendPayload(nil, db, ref, st.parameters.streamRDBVersion())
		s.Command(number, "RESTORE", key, decimal(ref.Deadline()), payload, []byte("REPLACE"), []byte("ABSTTL"))
	}
}

// sendFunctions sends all libraries of functions.
func (st *state) sendFunctions() {
	if st.parameters.replicaVersion < redis70 {
		return
	}
	st.replication.Command(replication.AnyDB, "FUNCTION", []byte("FLUSH"))
	for _, source := range st.functions.Sources() {
		st.replication.Command(replication.AnyDB, "FUNCTION", []byte("LOAD"), []byte(source))
	}
}

func decimal[T int | int64](n T) []byte { return strconv.AppendInt(nil, int64(n), 10) }

// send sends a command for the selected database to the replicas, if the stream is on.
func (ctx *commandContext) send(name string, args ...[]byte) {
	ctx.state.replication.Command(ctx.number, name, args...)
}

// asIs sends a command with its own arguments.
func asIs(ctx *commandContext) {
	if ctx.state.replicating() {
		spec := cmp.Or(ctx.spec.Parent(), ctx.spec)
		ctx.send(spec.Name, ctx.args[1:]...)
	}
}

// byHandler is for a command whose handler sends its effects.
func byHandler(*commandContext) {}

// asIsSince70 is asIs for a command with options that Redis 6.2 does not know. For that version, the value of its key is sent instead.
func asIsSince70(ctx *commandContext) {
	if ctx.state.parameters.replicaVersion >= redis70 {
		asIs(ctx)
		return
	}
	ctx.sendOwnKey()
}

// onlySince70 is asIs for a command of a feature that Redis 6.2 does not have. For that version, nothing is sent.
func onlySince70(ctx *commandContext) {
	if ctx.state.parameters.replicaVersion >= redis70 {
		asIs(ctx)
	}
}

// sendOwnKey sends the value of the command's first key.
func (ctx *commandContext) sendOwnKey() {
	ctx.machine.sendKey(ctx.number, ctx.args[ctx.spec.FirstKey()])
}
