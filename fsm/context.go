package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/random"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A commandContext gives the handler of a command everything that it needs: the arguments, the data, and the sink for the reply.
// It is valid until the handler returns. A keyspace.Ref that its methods return is valid until the handler changes the database.
type commandContext struct {
	state   *state
	db      *keyspace.Database
	number  int // of the database
	spec    *command.Spec
	args    [][]byte // the command's name first
	out     reply.Sink
	now     int64 // the machine's clock, ms since the epoch
	elapsed int64 // ms that have passed on this node since then; 0 in an entry
	writing bool  // the command is an item of an entry; otherwise it must not change anything
	machine *Machine
	random  random.Source // the same on all nodes

	scripted bool // a script has called the command, so the answer must be the same on all nodes
	partial  bool // see logitem.Header.Partial

	// For blocking commands; see await.
	item   []byte          // the command's item
	origin *logitem.Origin // the client that may wait; nil if the command must not wait
	ready  []byte          // for a command that has waited: the only key to look at
	served bool            // the key had something for the command
	tail   *Tail           // the client that may wait for new entries of streams; nil if the command must not wait

	accessTime keyspace.Access // of keys that the command uses
	lfuRandom  random.Source   // for the LFU counter, on which no answer depends
	noTouch    bool            // the command leaves access times as they are

	changedStreams [][]byte // keys of streams that the command may have changed; see updateStreamSizes

	// For commands that run scripts.
	user        string      // the ACL user
	interrupted func() bool // reports whether to stop the script; nil for never
	abandoned   bool        // see Call.Abandoned

	hits, misses uint64 // keys that were looked up for reading
	changes      uint64 // what INFO calls changes since the last save
	unfinished   bool   // see Call.Unfinished
	reads        bool   // see Call.Reads; begin sets it from the command's flags, and a command that runs others must update it

	digits  [24]byte // room for the digits of an integer
	scratch []byte
	parts   []part // see answerParts
	meter
	scratchDB  *keyspace.Database // see readPayload; nil before the first payload
	prefetcher keyspace.Prefetcher
}

// A handler runs a command. It writes exactly one reply to ctx.out. The handler of a command that only reads changes nothing.
type handler func(ctx *commandContext)

// A checker checks the arguments of a command without looking at the data (command.Spec.Check). It returns the error to answer
// with, or an empty string.
type checker func(ctx *commandContext) (problem string)

// begin prepares the context for a command.
func (ctx *commandContext) begin(st *state, c Call, seed uint64) {
	ctx.state, ctx.spec, ctx.number, ctx.args, ctx.out = st, c.Spec, c.DB, c.Args, c.Out
	ctx.db = st.databases[c.DB]
	ctx.now, ctx.elapsed = st.clock, 0
	ctx.random, ctx.lfuRandom = random.Source(seed), random.Source(^seed)
	ctx.accessTime, ctx.noTouch = st.accessTime, false
	ctx.changes, ctx.unfinished, ctx.scripted = 0, false, false
	ctx.user, ctx.interrupted, ctx.abandoned = c.User, c.Interrupted, false
	ctx.reads, ctx.partial = c.Spec.IsRead(), c.Partial
}

// then calls Call.Then after a command has been answered.
func (ctx *commandContext) then(c *Call) {
	if c.Reads = ctx.reads; c.Then != nil {
		c.Then(c)
	}
}

// end removes references to memory of the caller, so that the context can be reused.
func (ctx *commandContext) end() {
	ctx.out, ctx.hits, ctx.misses = nil, 0, 0
	ctx.item, ctx.origin, ctx.ready, ctx.tail = nil, nil, nil, nil
	ctx.interrupted = nil
	if ctx.writing {
		clear(ctx.args) // this slice belongs to the machine
	} else {
		ctx.args = nil
	}
	const keep, keepParts = 64 << 10, 1 << 10
	if cap(ctx.scratch) > keep {
		ctx.scratch = nil
	}
	if clear(ctx.parts); cap(ctx.parts) > keepParts {
		ctx.parts = nil
	}
}

// name returns the command's full name, as error texts show it.
func (ctx *commandContext) name() string { return ctx.spec.FullName() }

// lookup finds a key for reading, and updates its access time. An expired key is not found, and is deleted if this is an entry.
func (ctx *commandContext) lookup(key []byte) (keyspace.Ref, bool) {
	ref, ok := ctx.lookupNoTouch(key)
	if ok {
		ctx.touch(ref)
	}
	return ref, ok
}

// lookupNoTouch is lookup without updating the access time. It is for commands such as TTL, which ask about a key but do not use
// its value.
func (ctx *commandContext) lookupNoTouch(key []byte) (keyspace.Ref, bool) {
	ref, ok := ctx.db.Find(key)
	if ctx.state.guarded {
		ctx.requireSlot(ctx.db, ref, ctx.writing && mayChange(ctx.spec)) // XREADGROUP changes what it looks up for reading
	}
	if ok && ctx.hasExpired(ref) {
		ctx.deleteExpired(ref)
		ref, ok = keyspace.Ref{}, false
	}
	ctx.countLookup(key, ok)
	return ref, ok
}

// countLookup counts a hit or a miss for a key that was looked up for reading.
func (ctx *commandContext) countLookup(key []byte, found bool) {
	if found {
		ctx.hits++
		return
	}
	ctx.misses++
	ctx.machine.event(EventMiss, "keymiss", ctx.number, key)
}

// peek finds a key in any database. Unlike lookup it has no side effects.
func (ctx *commandContext) peek(db *keyspace.Database, key []byte) (keyspace.Ref, bool) {
	ref, ok := db.Find(key)
	if ctx.state.guarded {
		ctx.requireSlot(db, ref, false)
	}
	return ref, ok && !ctx.hasExpired(ref)
}

// deleteExpired deletes an expired key. A read must not do that. Instead it sets Call.Unfinished, so that an entry is proposed,
// unless active expiry proposes one anyway. In a migration the key stays until the source deletes it. In a frozen slot it
// stays, too.
func (ctx *commandContext) deleteExpired(ref keyspace.Ref) {
	if ctx.state.onlySourceMayWrite() || ctx.db.Paused(ref) {
		return
	}
	if ctx.writing {
		ctx.machine.expiring(ctx.number, ctx.db.Key(ref))
		ctx.db.Delete(ref)
		return
	}
	ctx.unfinished = ctx.unfinished || !ctx.state.parameters.activeExpire
}

// lookupWrite finds a key for writing. An expired key is deleted first.
func (ctx *commandContext) lookupWrite(key []byte) (keyspace.Ref, bool) {
	return ctx.lookupWriteIn(ctx.number, key)
}

// lookupWriteIn is lookupWrite in any database.
func (ctx *commandContext) lookupWriteIn(number int, key []byte) (keyspace.Ref, bool) {
	db := ctx.state.databases[number]
	ref, ok := db.Find(key)
	if ctx.state.guarded {
		ctx.requireSlot(db, ref, true)
	}
	if ok && ctx.hasExpired(ref) {
		ctx.machine.expiring(number, key)
		db.Delete(ref)
		return keyspace.Ref{}, false
	}
	if ok {
		ctx.touch(ref)
	}
	return ref, ok
}

// hasExpired reports whether a key has expired. Commands treat it as absent.
func (ctx *commandContext) hasExpired(ref keyspace.Ref) bool { return ctx.state.hasExpired(ref) }

func (st *state) hasExpired(ref keyspace.Ref) bool {
	at := ref.Deadline()
	return at != 0 && at <= st.clock && !st.foreign
}

// lookupTyped finds a key for reading or writing, depending on the command. If the key has another type, lookupTyped answers with
// an error and returns false for ok.
func (ctx *commandContext) lookupTyped(key []byte, typ keyspace.Type) (ref keyspace.Ref, found, ok bool) {
	if ctx.spec.IsRead() {
		return ctx.lookupTypedForRead(key, typ)
	}
	ref, found = ctx.lookupWrite(key)
	return ref, found, ctx.hasType(ref, found, typ)
}

// lookupTypedForRead is lookupTyped for a key that the command only reads, although it may write others.
func (ctx *commandContext) lookupTypedForRead(key []byte, typ keyspace.Type) (ref keyspace.Ref, found, ok bool) {
	ref, found = ctx.lookup(key)
	return ref, found, ctx.hasType(ref, found, typ)
}

// hasType reports whether a key has the given type or does not exist. Otherwise it answers with an error.
func (ctx *commandContext) hasType(ref keyspace.Ref, found bool, typ keyspace.Type) bool {
	if found && ref.Type() != typ {
		ctx.out.Error(errWrongType)
		return false
	}
	return true
}

// touched informs everything that depends on a key. A handler calls it once for each key, after it has changed the key. If Redis
// counts several changes of the key, as SADD does for several members, the handler calls touchedN instead.
func (ctx *commandContext) touched(key []byte) {
	ctx.changes++
	ctx.touchedIn(ctx.number, key)
}

// touchedN is touched for a command whose changes of a key Redis counts as n. If n is 0, the key has been written
// nevertheless.
func (ctx *commandContext) touchedN(key []byte, n int) {
	ctx.touched(key)
	ctx.changes += uint64(n) - 1
}

// touchedNCompat is touchedN for commands that called touched for each of their n changes in earlier versions. At an earlier
// feature level it remembers the key n times as they did, because what is remembered is replicated state.
func (ctx *commandContext) touchedNCompat(key []byte, n int) {
	ctx.touchedN(key, n)
	if ctx.state.level < levelAllWork {
		ctx.state.recent.Repeat(n - 1)
	}
}

// emptied publishes the event of a deleted key if its value has no elements left.
func (ctx *commandContext) emptied(key []byte, length int) {
	if length == 0 {
		ctx.event(EventGeneric, "del", key)
	}
}

// touchedIn is touched for a key of any database. INFO does not count the change.
func (ctx *commandContext) touchedIn(number int, key []byte) { ctx.machine.changed(number, key) }

// text returns the string at ref. It is valid until the next call of text or change of the database.
func (ctx *commandContext) text(ref keyspace.Ref) []byte { return ctx.db.StringAt(ref, ctx.digits[:0]) }

// itemSeed returns the seed for the i-th item of an entry, given the seed of the entry.
func itemSeed(seed uint64, i int) uint64 {
	x := random.Source(seed ^ uint64(i)*0xd6e8feb86659fd93)
	return x.Uint64()
}
