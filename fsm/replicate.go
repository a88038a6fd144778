package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/replication"
)

// This file sends what commands have changed to replicas, to the change feed, and to the targets of moves. call.Replicator and
// call.Effects say how a command declares that.

// parseRedisVersion returns the number for a value of repl-redis-version.
func parseRedisVersion(text string) int {
	major, minor, _ := strings.Cut(text, ".")
	a, _ := strconv.Atoi(major)
	b, _ := strconv.Atoi(minor)
	return 100*a + b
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
	u.keys = u.keys[:0]
	u.names = u.names[:0]
	u.flushed = u.flushed[:0]
	u.functions = false
}

// handleAndReplicate is handle for a command that may write. Afterwards it sends the command to the replicas. If the command was aborted,
// or has changed a key without raising ctx.Result.Changes, the new values of the changed keys are sent instead.
func (ctx *commandContext) handleAndReplicate(do call.Handler, size int) (ended bool) {
	m := ctx.machine
	if !ctx.Writing || !ctx.state.Replicating() && len(m.senders) == 0 && !m.feed.On() {
		return ctx.handle(do, size)
	}
	m.sendChanges() // of the command that runs this one
	ctx.Result.Effects = call.Effects{}
	m.feed.BeginCommand(&ctx.Context)
	ended = ctx.handleAndRecord(do, size)
	send, replicated := ctx.Spec.Replicate.(call.Replicator)
	replicated = replicated && ended && ctx.Result.Changes > 0 && ctx.State.Sends()
	if replicated {
		send(&ctx.Context)
		m.unsent.clear()
	}
	m.feed.EndCommand(&ctx.Context, replicated)
	ctx.Result.Effects = call.Effects{}
	m.sendChanges()
	return ended
}

// endSentItem ends a group of commands that replicas and consumers must execute together.
func endSentItem(m *Machine) {
	m.worked += m.feed.EndUnit()
	if st := m.state; st.Replicating() && st.parameters.data.Version.Dialect().Scripts.SelectInMulti {
		st.Replication.EndItemWithSelect()
	} else {
		st.Replication.EndItem()
	}
}

// sendChanges sends the present state of everything that has changed and has not been sent.
func (m *Machine) sendChanges() {
	u := &m.unsent
	if !u.any() {
		return
	}
	for _, db := range u.flushed {
		m.state.Replication.Command(db, "FLUSHDB")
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
	s, db := &st.Replication, st.Databases[number]
	ref, found := db.Find(key)
	switch {
	case !found:
		s.Command(number, "DEL", key)
	case s.Fits(db.Size(ref)):
		payload := m.appendPayload(nil, db, ref, st.parameters.data.StreamRDBVersion())
		s.Command(number, "RESTORE", key, call.Decimal(ref.Deadline()), payload, []byte("REPLACE"), []byte("ABSTTL"))
	}
}

// sendFunctions sends all libraries of functions.
func (st *state) sendFunctions() {
	if st.parameters.data.ReplicaVersion < call.Redis70 {
		return
	}
	st.Replication.Command(replication.AnyDB, "FUNCTION", []byte("FLUSH"))
	for _, source := range st.functions.Sources() {
		st.Replication.Command(replication.AnyDB, "FUNCTION", []byte("LOAD"), []byte(source))
	}
}

// fieldsExpired announces that fields have expired. Replicas and moves get HDEL, in place of the whole hash.
func (m *Machine) fieldsExpired(db int, key []byte, fields [][]byte) {
	m.beginEffects()
	m.keyChanged(db, key, call.FieldsExpired)
	if m.feed.On() {
		m.feed.FieldsExpired(db, key, fields)
		m.feed.EndUnit()
	}
	if !m.state.Replicating() && len(m.senders) == 0 {
		return
	}
	hdel := append([][]byte{[]byte("HDEL"), key}, fields...)
	m.endEffects(move.Cause{Command: hdel, Work: call.WorkStore * int64(len(fields))}) // at the time 0, when HDEL still finds the fields
	if m.state.Replicating() {
		m.state.Replication.Command(db, string(hdel[0]), hdel[1:]...)
		m.state.Replication.EndItem()
		m.unsent.clear()
	}
}

// handleAndRecord is handle, and gives the effects of the command to the senders of slots.
func (ctx *commandContext) handleAndRecord(do call.Handler, size int) (ended bool) {
	m := ctx.machine
	if len(m.senders) == 0 || ctx.DBNumber != 0 || ctx.FindsExpired() || !call.HasEffects(ctx.Spec) {
		return ctx.handle(do, size)
	}
	budget, random := ctx.Budget, ctx.Random
	ctx.Result.Effects.Wanted = true
	m.beginEffects()
	ended = ctx.handle(do, size)
	ctx.UpdateSizes() // announces the changes in place
	c := move.Cause{Clock: ctx.Now, Work: budget - ctx.Budget}
	if ended && !ctx.Result.Effects.Incomplete {
		c.Stated = ctx.Result.Effects.Commands
		if ctx.Random == random {
			c.Command = ctx.Args
		}
	}
	m.endEffects(c)
	return ended
}

// beginEffects lets the senders collect the keys that change, until endEffects.
func (m *Machine) beginEffects() {
	for _, s := range m.senders {
		s.recorder.Begin()
	}
}

// endEffects tells the senders what has changed the keys. It adds the state and the parameters to c.
func (m *Machine) endEffects(c move.Cause) {
	c.State, c.Parameters = &m.state.State, &m.state.parameters.data
	for _, s := range m.senders {
		s.recorder.End(&c)
	}
}
