package machine

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Hooks are the functions of a component that the machine calls. Each may be nil. Unless its comment says otherwise, a hook runs under the
// write lock, and the components are called in the order of the catalog.
//
// What a hook does to the replicated state must be the same on all nodes. In particular, it must not depend on whether the node has
// restored a snapshot, or has blocked clients.
type Hooks struct {
	// NewTerm is called before the first entry of a term, while the state still has the index and the clock of the previous entry.
	NewTerm func()
	// BeginEntry is called when the state has the entry's index and clock, before anything else changes.
	BeginEntry func()
	// AfterItems is called after the last item. It may run items that earlier entries have left pending; see Machine.RunPending.
	AfterItems func()
	// EndEntry is called when nothing more runs in the entry.
	EndEntry func()
	// SkipEntry is called instead of BeginEntry and EndEntry for an entry that an operator has told the node to skip.
	SkipEntry func(name string)
	// Publish is called at the end of an entry or a restore, before the machine updates the copies of the state that can be read without
	// the lock. Published is called after that update.
	Publish, Published func()

	// Due returns the time at which an entry is next needed because some of the component's data expires, in ms since the epoch. It returns
	// 0 if nothing expires.
	Due func() int64
	// Expire is called at the beginning of an entry if anything in the machine is due. The members of a group may call it at different
	// entries, so it must change nothing before the time that Due has reported.
	Expire func()
	// CatchUp is called after the machine has deleted keys outside of a command. It returns the work that it has done, in units.
	CatchUp func() (work int64)
	// SlowsDeletion reports whether deleting a key costs the component so much that an entry should delete fewer of them.
	SlowsDeletion func() bool

	// Writes has the hooks that run for every write.
	Writes *WriteHooks
	// PrefetchKey returns the key that an item will look up, given the item's first argument. It is for items that wrap a client's command,
	// and returns firstArg for any other item.
	PrefetchKey func(item, firstArg []byte) []byte
	// KeysRead is called after a command of an entry has read keys for a client that caches them; see Entry.Author.
	KeysRead func(spec *command.Spec, args [][]byte)

	// Tickets handles the items that have a ticket. Only one component may set it.
	Tickets TicketKeeper

	// DatabasesChanged is called for changes that concern many keys at once.
	DatabasesChanged func(c DatabaseChange)
	// Sweep deletes some of what the component has stored for slots that have left the group. Keeps reports whether anything is left
	// for a slot.
	Sweep func(leftover *slots.Set)
	Keeps func(slot int) bool
	// Drain is called before the slots of an attempt are frozen. It reports whether the component has nothing pending in them. If not, the
	// step is retried, and the component should start no more work in those slots meanwhile.
	Drain func(a ownership.Attempt) (drained bool)
	// Unfinished reports whether the component still has work that other groups wait for, so that the group must not be sealed yet.
	Unfinished func() bool
	// ParametersChanged is called when replicated parameters may have changed.
	ParametersChanged func()
	// MapChanged is called before the cluster map changes.
	MapChanged func(old, next *clustermap.Map)

	// Share captures the component's part of the shared state, which data groups copy from group 0. It runs under the read lock. The
	// machine calls appendTo after it has released the lock. Below the feature level that introduces the component, appendTo must append
	// nothing.
	Share func() (appendTo func(dst []byte) []byte)
	// ReadShared decodes what Share has appended at the given feature level, and changes nothing. If the whole shared state is valid, the
	// machine calls adopt.
	ReadShared func(ctx *Context, r *wire.Reader, level uint64) (adopt func(), err error)

	// Fork fills in the component's section of fork, which is a copy of the state for long reads (state.State.Fork). It need only include
	// what the given calls may read. It runs under the read lock, in one goroutine at a time.
	Fork func(fork *state.State, calls []Call)
	// Saving is called before a snapshot is written. It runs without the lock, and may wait for the disk. An error makes the snapshot fail.
	Saving func() error
	// CheckState checks a snapshot before it is restored. It runs without the lock.
	CheckState func(next *state.State) error
	// Unloaded is called after the keys have been dropped to make room for a snapshot.
	Unloaded func()
	// Replacing is called before the machine's state is replaced, in the reverse order of the catalog. Replaced is called afterwards.
	Replacing func(next *state.State)
	Replaced  func()

	// Digest adds the data that clients can read to the result of RAFT DIGEST.
	Digest func(sum *keyspace.Digest)
	// Stats adds the component's figures. It runs under the read lock.
	Stats func(s *Stats)
}

// WriteHooks are the hooks that run for every write. For one command, the order is:
//
//  1. BeginCommand
//  2. Afford, and then the handler, whose changes trigger KeyChanged
//  3. EndHandler
//  4. the command's call.Replicator, and then EndCommand
//  5. Finish
//
// A transaction or a script is a command that runs others in step 2, so these calls nest. EndUnit and BetweenItems follow each item.
type WriteHooks struct {
	// Idle reports whether none of the other hooks in this struct has anything to do. The machine then skips them, so that writes do
	// not pay for features that are not in use. That is only an optimization: calling them must make no difference. The machine asks after
	// BeginEntry, and after each command of a component that has an instance. If Idle is nil, the hooks are always called.
	Idle func() bool

	// KeyChanged is called after a key has changed, but before an expired key is deleted. It must not keep c.Key.
	KeyChanged func(c KeyChange)
	// HiddenKeyChanged is like KeyChanged, but for the keys of database 0 that clients cannot see, because their slots are arriving or have
	// left.
	HiddenKeyChanged func(key []byte)
	// ChangeRepeated says that the last change counts n more times; see call.Context.TouchedNCompat.
	ChangeRepeated func(n int)

	// BeginCommand, EndHandler and EndCommand are for components that forward writes, for example to replicas. A component that sets
	// EndHandler or EndCommand must also set BeginCommand. completed is false if the handler was stopped. replicated says whether the
	// call.Replicator has run.
	BeginCommand func(ctx *Context)
	EndHandler   func(ctx *Context, completed bool)
	EndCommand   func(ctx *Context, replicated bool)
	// FirstChanged implements call.Host.FirstChanged. The machine asks the last component that has this hook and is not idle. That is why
	// component feed comes after component replicas in the catalog: the replication stream records nothing after an overflow, so it may not
	// know the key.
	FirstChanged func() []byte
	// SendKey implements call.Host.SendKey.
	SendKey func(db int, key []byte)

	// Afford is called before the handler runs. It may stop the command in the same way as call.Meter.Spend.
	Afford func(ctx *Context)
	// Finish updates whatever is derived from the keys that the command has changed, before the next command can see it.
	Finish func(ctx *Context)

	// EndUnit ends a group of changes that consumers must apply together, and returns the work that this took. active is set if active expiry
	// has made the changes.
	EndUnit func(active bool) (work int64)
	// BetweenItems is called before the first item of an entry, and after each item.
	BetweenItems func()
}

// writeHookSet keeps track of which WriteHooks must currently be called.
type writeHookSet struct {
	all       []*WriteHooks
	active    []*WriteHooks // those that are not idle
	recording bool          // one of the active ones has BeginCommand
	scratch   []*WriteHooks
}

// update asks each component whether it is idle. It may be called while a loop ranges over f.active.
func (f *writeHookSet) update() {
	f.scratch = f.scratch[:0]
	for _, w := range f.all {
		if w.Idle == nil || !w.Idle() {
			f.scratch = append(f.scratch, w)
		}
	}
	if slices.Equal(f.scratch, f.active) {
		return
	}
	f.active = slices.Clone(f.scratch)
	f.recording = slices.ContainsFunc(f.active, func(w *WriteHooks) bool { return w.BeginCommand != nil })
}

// callHooks calls the same hook of each component that has it.
func (m *Machine) callHooks(hook func(h *Hooks) func()) {
	for i := range m.hooks {
		if do := hook(&m.hooks[i]); do != nil {
			do()
		}
	}
}
