package fsm

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/watch"
)

const (
	freePerEntry   = 512  // cells of deleted values that each entry frees, at least
	defragPerEntry = 64   // cells that each entry looks at while memory is fragmented
	releaseAtOnce  = 4096 // cells that are freed at a time, under the lock, when a view is released
)

// A Machine is the replicated state machine. Apply and Restore change it; Read may run in parallel with other reads. One mutex,
// mu, guards everything that is not atomic: like Redis, the machine runs one writing command at a time.
type Machine struct {
	group    int            // the number of the machine's group
	table    *command.Table // the commands of this package
	callable *command.Table // the commands that scripts may call; see SetCommandTable
	capacity int64          // of each database's arena, in bytes; tests lower it

	mu         sync.RWMutex
	large      *turns.Queue // the places of large reads (reading.go); taken before mu
	viewing    sync.RWMutex // each readView holds a read lock, so that Unload can wait for them
	follows    sync.Mutex   // serializes Follow; locked before mu
	freezing   sync.Mutex   // serializes the readers that take a view; locked after mu
	entryWaits atomic.Int32 // callers of lock that wait until mu is free

	state   *state
	frozen  *view     // the view that a snapshot is written from, nil for none
	readers sync.Pool // of *commandContext, for Read
	engines sync.Pool // of *lua.Engine

	// The entry that is applied.
	applying atomic.Bool     // there is one
	worked   int64           // its work so far, in units
	replies  int64           // bytes; see call.KeepReply
	writer   *commandContext // for its items; reused because of its buffers
	inner    *commandContext // for items that are arguments of other items, and for blocking commands that are served
	foreign  *commandContext // for commands of another server
	firstRun firstRun        // see cmd_once.go
	shortage shortage        // what the leader was short of when it proposed the present item
	growth   growth          // how large the present item may make the data
	indexing growth          // growth as the item began, whose limit is never lifted; see indexRoom
	unsent   unsent          // what the present command has changed, for replicas
	refusals refusals        // see guard.go
	pipeline pipeline        // see pipeline.go
	flushed  flushNote       // see flushed.go
	author   *logitem.Origin // the client whose command runs, nil if the tracker need not know

	// Hooks and clients of this node. They are not replicated.
	scripts        ScriptHooks
	timing         stopwatch
	observer       Observer
	chooseObserver func(value string, ok bool) Observer // see Observe
	added          []func(key []byte)                   // for each database, a function that reports new keys to the observer
	access         func(earlier, now *Access)
	tracker        Tracker
	readMemory     ReadMemory // nil for no limit
	deliver        func(p Publication) int
	replaced       func() // called when a snapshot has replaced the state
	onMap          func(*clustermap.Map)
	onShared       func()
	onOwnership    func(*Ownership)
	senders        []*Sender
	publishAfter   uint64 // see TellAfter
	watchers       watch.Watchers
	waiters        waiters
	tails          tails
	replicas       replicas
	feed           capture.Recorder
	onLeftOut      atomic.Pointer[func(version int, what LeftOut)]

	// Copies of the state, which are read without the lock. See publish.
	index      atomic.Uint64
	clock      atomic.Int64
	due        atomic.Int64
	level      atomic.Uint64
	skipped    atomic.Pointer[[]string]
	parameters atomic.Pointer[parameters]
	users      atomic.Pointer[Access]
	functions  atomic.Pointer[scripts.Libraries]
	source     atomic.Pointer[Source]
	nodes      atomic.Pointer[[]NodeAddr]
	clusterMap atomic.Pointer[clustermap.Map]
	ownership  atomic.Pointer[Ownership]
	used       atomic.Int64 // bytes; see Used
	tokenBytes atomic.Int64 // see TokenBytes
	uploaded   atomic.Int64 // see UploadedBytes
	room       atomic.Int64 // bytes; see Room
	spare      atomic.Int64 // bytes; see SetSpareMemory
	building   atomic.Bool  // see BuildsIndexes
	indexed    atomic.Bool  // there are search indexes
	untidy     atomic.Bool  // there is work for Tidy
	unloads    atomic.Int64 // counts when the keys are dropped, and when they are back; see Unload

	// Copies of the shared state's counters, for readers without the lock; see publishShared.
	sharedVersion, scriptFlushes atomic.Uint64

	deletedLibraries deletedLibraries // for AnswerRepeated

	// Statistics for INFO.
	hits          atomic.Uint64
	misses        atomic.Uint64
	changes       atomic.Uint64 // writes since the last snapshot
	loaded        atomic.Uint64 // keys of the snapshot restored last
	keysSaved     atomic.Int64  // keys of the view in frozen that were written so far
	payloadChecks atomic.Uint64 // payloads that RESTORE has validated
	activeExpired atomic.Uint64 // keys that were deleted before a command met them
	expiredFields fieldCounts   // guarded by mu
	capped        atomic.Uint64 // entries that did not delete everything that had expired
	expireNanos   atomic.Uint64
	lazyFreed     uint64 // large values freed after they were deleted

	evictedScripts uint64 // scripts of EVAL that have made room for others
}

// commandTable returns the table of Commands. It never changes, so all machines share it. Making it takes far longer than making the
// rest of a machine.
var commandTable = sync.OnceValue(func() *command.Table {
	table, err := command.NewTable(Commands()...)
	if err != nil {
		panic(err) // a command is declared wrongly; every test finds it
	}
	return table
})

// New returns an empty machine.
func New() *Machine {
	table := commandTable()
	m := &Machine{table: table, capacity: databaseCapacity, state: newState(), large: turns.New(new(sync.Mutex))}
	m.writer, m.inner, m.foreign = newContext(m), newContext(m), newContext(m)
	m.inner.Access.Nested = true
	m.readers.New = func() any { return newContext(m) }
	m.engines.New = func() any { return lua.NewEngine() }
	m.callable, m.feed.Table = table, table
	m.users.Store(&Access{Users: m.state.users})
	m.publishMap()
	m.publish()
	return m
}

// NewDataMachine returns an empty machine for the data group with a number. It owns no slot until slots move to it.
func NewDataMachine(group int) *Machine {
	m := New()
	m.group, m.state.Level = group, call.LevelGroups
	m.state.setOwnership(ownership.New(group))
	m.publish()
	return m
}

// NewSibling returns an empty machine for a group, whose scripts can call the same commands as those of m.
func (m *Machine) NewSibling(group int) (sibling *Machine) {
	if group == 0 {
		sibling = New()
	} else {
		sibling = NewDataMachine(group)
	}
	sibling.SetCommandTable(m.callable)
	return sibling
}

// SetCommandTable sets the table of all commands that clients can send, including those of the server. Scripts find the commands
// that they call in it. It must be the same on all nodes, and be set before anything is applied.
func (m *Machine) SetCommandTable(table *command.Table) { m.callable = table }

// ScriptHooks are functions that the machine calls for scripts, under its lock. A script that reads a view calls them without it.
//
// Called, Denied and Repeated are called on only one node: the one that answers the client or, for a write that a follower has
// forwarded, the leader.
type ScriptHooks struct {
	Log func(level int, text string) // is called by redis.log, with a level from 0 (debug) to 3 (warning)
	// Began is called when a script of an entry begins, with the arguments of its command. function is set for a function of a
	// library.
	Began func(function bool, args [][]byte)
	Ended func() // is called when that script has ended
	// Called is called after a script whose reply this node makes has called a command.
	// spec is nil if there is no such command. rejected is set if the
	// command was refused before it ran. failed is the error with which it was answered, or empty. If a script starts as a read
	// and is repeated as an item because it writes (Call.Abandoned), the commands of the first run are reported as well.
	Called func(spec *command.Spec, rejected bool, failed string)
	// Executed is called for each command that a script has executed, whichever node its client is connected to.
	Executed func(spec *command.Spec, db int, args [][]byte)
	// Denied is called when a script calls a command that the ACL rules of its user do not allow.
	Denied func(user string, v acl.Decision, spec *command.Spec, args [][]byte)
	// Repeated is called when a script answers with an error that Called has reported.
	Repeated func(text string)
}

// ServeScripts sets the hooks. It must be called before anything is applied.
func (m *Machine) ServeScripts(h ScriptHooks) { m.scripts = h }

// Apply runs the items of one committed entry in order. stamp is the leader's clock, in ms since the epoch, and seed the source
// of all random numbers. The answer to items[i] goes to local[i], which is a reply.Sink. Without a local[i], or if it is nil, the
// answer is discarded.
//
// Entries must be applied in the order of their indexes. Apply panics if this version cannot run an item. Otherwise the node's
// data would differ from that of the others.
//
// Apply returns how many items it has run. When they have reached the limit for the work of an entry (entryWork), it does not run
// the others. These must be proposed again. An entry that has refused an item does not end early; see refusals.
func (m *Machine) Apply(index, term uint64, stamp int64, seed uint64, items [][]byte, local []any) (applied int) {
	m.lock()
	defer m.mu.Unlock()
	if index <= m.state.index {
		panic(fmt.Sprintf("fsm: entry %d applied after entry %d", index, m.state.index))
	}
	m.setTerm(term)
	m.index.Store(index)
	m.applying.Store(true)
	m.state.begin(index, stamp, seed)
	m.state.indexes.BeginEntry()
	m.feed.BeginEntry(&m.state.State, &m.state.feed, m.state.parameters.feed)
	expireBeforeItems(m)
	if m.state.sweeping {
		m.sweep()
	}
	m.worked = m.state.updateIndexes(roomWithoutLimit)
	m.watchers.Budget = watchesPerEntry
	m.tails.budget = m.state.readWork()
	m.serveReady()
	m.timing.stale = true
	m.flushed = flushNote{}
	m.replies = 0
	applied = len(items)
	for i, item := range items {
		overBudget := m.pipeline.next()
		if i > 0 && m.worked >= m.state.entryWork() && !overBudget {
			if !m.refusals.any {
				applied = i
				break
			}
			m.refusals.all = true
		}
		if i%keyspace.PrefetchBatch == 0 && len(items)-i >= prefetchLeast {
			prefetchItems(&m.writer.prefetcher, m.state.Databases[0], items[i:min(len(items), i+keyspace.PrefetchBatch)])
		}
		var out reply.Sink = reply.Discard
		if i < len(local) && local[i] != nil {
			out = local[i].(reply.Sink)
		}
		item, m.growth = unwrapGrowth(item)
		m.growth.indexesBefore = m.state.indexes.Bytes()
		m.indexing = m.growth
		item, m.shortage = unwrapShortage(item)
		m.flushed.running, m.flushed.sink = i, out
		m.timing.start(out)
		budget := m.state.itemWork()
		m.writer.Budget = budget
		m.worked += budget
		if overBudget {
			refuseSlot(out)
		} else {
			m.apply(m.writer, item, itemSeed(seed, i), out)
		}
		m.worked -= m.writer.Budget
		m.pipeline.work += budget - m.writer.Budget
		endSentItem(m)
		m.timing.lap(out)
		m.serveReady()
	}
	if m.refusals.any {
		m.refusals = refusals{}
	}
	m.pipeline, m.flushed.sink = pipeline{}, nil
	m.growth, m.indexing, m.shortage = growth{}, growth{}, noShortage // a restored machine begins the next entry without them
	m.feed.EndEntry(&m.state.feed, m.state.parameters.feed)
	switchFeed(m.state, seed)
	m.writer.end()
	m.inner.end()
	if m.tracker != nil {
		m.tracker.Applied()
	}
	m.applying.Store(false)
	for _, db := range m.state.Databases {
		m.lazyFreed += uint64(db.FreeSome(freePerEntry))
		db.Defragment(defragPerEntry)
	}
	m.publish()
	return applied
}

// apply runs an item. ended is false if the handler was stopped because of too much work (see handle), or if the item is
// refused. apply panics if this version cannot run the item.
func (m *Machine) apply(ctx *commandContext, item []byte, seed uint64, out reply.Sink) (ended bool) {
	spec, args, h, err := m.readItem(item, ctx.Args[:0])
	if err != nil {
		panic(fmt.Sprintf("fsm: entry %d: %v", m.state.index, err))
	}
	if h.Following > 0 && ctx == m.writer {
		m.pipeline.left = h.Following
	}
	// A command that waits is not checked again: Freeze has ended those that must not run.
	if (m.state.Guarded || m.refusals.any) && ctx.Waiting.Ready == nil && m.refusesItem(spec, h, args) {
		refuseSlot(out)
		return false
	}
	outer := m.author
	if h.Author != nil {
		m.author = h.Author
	}
	ctx.begin(m.state, &Call{Spec: spec, DB: h.DB, Args: args, Out: out, Partial: h.Partial, Imports: h.Imports, User: h.User}, seed)
	ctx.Writing, ctx.Waiting.Item = true, item
	m.reportAdded()
	switch {
	case h.Travels && ctx == m.writer:
		ended = ctx.handleTravelling(len(item))
	case spec.Is(command.Internal) && hooksOf(spec).unlimited:
		ended = ctx.handleUnlimited(m.state.handlerOf(spec), len(item))
	default:
		ended = ctx.handleAndReplicate(m.state.handlerOf(spec), len(item))
	}
	ctx.finish()
	m.changes.Add(ctx.Result.Changes)
	if h.Tracked && ctx.reads && m.tracker != nil && m.author != nil {
		m.tracker.Read(m.author, spec, args)
	}
	m.author = outer
	return ended
}

// applyInner runs an item that is an argument of the one that ctx runs. Its work counts as work of ctx. A blocking command may
// wait if origin is not nil.
func (ctx *commandContext) applyInner(item []byte, seed uint64, out reply.Sink, origin *logitem.Origin) {
	inner := ctx.machine.inner
	inner.Waiting.Origin = origin
	inner.Waiting.Ready = nil
	inner.Budget = ctx.Budget
	ctx.machine.apply(inner, item, seed, out)
	ctx.Budget = inner.Budget
}

// applyReady runs a waiting blocking command again, but lets it look at only one of its keys. It reports whether the command was
// answered.
func (m *Machine) applyReady(item []byte, out reply.Sink, key []byte) bool {
	m.inner.Waiting.Origin = nil
	m.inner.Waiting.Ready = key
	m.inner.Waiting.Served = false
	ended := m.apply(m.inner, item, itemSeed(m.state.Seed, int(m.state.index)), out)
	endSentItem(m)
	return m.inner.Waiting.Served || !ended
}

// readItem decodes an item and finds its command, which may be one that only reads. It appends the arguments to room. It returns
// an error if this version cannot run the item.
func (m *Machine) readItem(item []byte, room [][]byte) (spec *command.Spec, args [][]byte, h logitem.Header, err error) {
	return m.readItemFor(m.Databases(), item, room)
}

// readItemFor is readItem for a state with another number of databases.
func (m *Machine) readItemFor(databases int, item []byte, room [][]byte) (spec *command.Spec, args [][]byte, h logitem.Header, err error) {
	h, args, err = logitem.Read(item, room)
	if err != nil {
		return nil, nil, h, err
	}
	spec, found := m.table.Lookup(args)
	if found != command.Found || !spec.Accepts(len(args)) || h.DB >= databases || h.Travels && !MayTravel(spec) {
		return nil, nil, h, fmt.Errorf("this version cannot run %.64q with %d arguments on database %d",
			args[0], len(args)-1, h.DB)
	}
	return spec, args, h, nil
}

// CheckItem returns an error unless Apply can run an item and Check accepts it. The leader calls it before it proposes an item
// that another node has forwarded, because an item that cannot be run would stop every node.
func (m *Machine) CheckItem(item []byte) error {
	spec, args, h, err := m.readItem(item, nil)
	if err != nil {
		return err
	}
	if (h.Travels || h.Following > 0) && !m.HasLevel(call.LevelPipelines) {
		return fmt.Errorf("fsm: the flags of an item need feature level %d", call.LevelPipelines)
	}
	if h.User != "" && !m.HasLevel(call.LevelModules) {
		return fmt.Errorf("fsm: the user of an item needs feature level %d", call.LevelModules)
	}
	if check := hooksOf(spec).check; check != nil {
		return check(m, args)
	}
	if problem := m.Check(spec, args); problem != "" {
		return fmt.Errorf("fsm: %s is refused: %s", spec.FullName(), problem)
	}
	return nil
}

// Check checks the arguments of a command before it is proposed, with the function in command.Spec.Check. It does not look at the
// data. It returns the error to answer with, or an empty string. Handlers must check the same, because Check is not called for
// the commands of scripts and transactions.
func (m *Machine) Check(spec *command.Spec, args [][]byte) (problem string) {
	check, ok := spec.Check.(call.Checker)
	if !ok {
		return ""
	}
	ctx := m.readers.Get().(*commandContext)
	defer m.readers.Put(ctx)
	ctx.setState(&state{State: call.State{Level: m.level.Load()}, parameters: *m.parameters.Load()})
	ctx.Spec, ctx.Args, ctx.Budget = spec, args, ctx.state.itemWork()
	if spec.Is(command.Large) && ctx.state.Level >= call.LevelMigration {
		ctx.Budget = ctx.state.workLimitOfUpload(logitem.Size(args))
	}
	problem = ctx.runCheck(check)
	ctx.Args = nil
	return problem
}

// Advance sets the index and the term of an entry that has no items, such as a change of the cluster's configuration.
func (m *Machine) Advance(index, term uint64) {
	m.lock()
	defer m.mu.Unlock()
	m.setTerm(term)
	m.state.index = index
	m.publish()
}

// publish updates the atomic copies of the state, which are read without the lock, and passes on the replication stream.
func (m *Machine) publish() {
	m.sendReplication()
	m.index.Store(m.state.index)
	m.clock.Store(m.state.Clock)
	m.due.Store(m.state.nextDue())
	m.building.Store(m.state.indexes.Building())
	m.indexed.Store(len(m.state.indexes.All()) > 0)
	m.level.Store(m.state.Level)
	if p := m.skipped.Load(); p == nil || !slices.Equal(*p, m.state.skipped) {
		skipped := m.state.skipped
		m.skipped.Store(&skipped)
	}
	m.measure()
	m.functions.Store(m.state.functions)
	m.publishSource()
	m.publishOwnership()
	if p := m.parameters.Load(); p == nil || p.version != m.state.parameters.version {
		now := m.state.parameters
		m.parameters.Store(&now)
	}
	m.publishShared()
	m.feed.Publish(feedHead(m.state))
}

// lock locks mu for an entry. While it waits, it tells scripts that read, which then take a view; see overdue.
func (m *Machine) lock() {
	m.entryWaits.Add(1)
	m.mu.Lock()
	m.entryWaits.Add(-1)
}

// Applied returns the index of the last entry, and its term.
func (m *Machine) Applied() (index, term uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.index, m.state.term
}

// Applying returns the index of the entry that is being applied, or that waits for reads to end. It returns 0 if there is none.
// It is exact only in functions that the machine calls under its lock, such as those passed to Deliver and Observe.
func (m *Machine) Applying() (index uint64) {
	switch {
	case m.applying.Load():
		return m.index.Load()
	case m.entryWaits.Load() > 0:
		return m.index.Load() + 1
	}
	return 0
}

// Clock returns the machine's clock: the timestamp of the last entry, in ms since the epoch.
func (m *Machine) Clock() int64 { return m.clock.Load() }

// Due returns the earliest deadline of a key, a field, a blocking command or an upload, in ms since the epoch; 0 if there is none.
func (m *Machine) Due() int64 { return m.due.Load() }

// locked calls f with a lock held. A panic leaves nothing locked, so that the node can still be closed.
func locked(l sync.Locker, f func()) {
	l.Lock()
	defer l.Unlock()
	f()
}
