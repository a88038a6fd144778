package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Machine is the replicated state machine. Apply and Restore change it; Read may run in parallel with other reads. Like Redis, it runs
// one writing command at a time.
type Machine machine.Machine

func (m *Machine) core() *machine.Machine { return (*machine.Machine)(m) }

// New returns an empty machine for group 0.
func New() *Machine { return (*Machine)(machine.New(components.Catalog())) }

// NewDataMachine returns an empty machine for a data group. It owns no slots until some are moved to it.
func NewDataMachine(group int) *Machine {
	return (*Machine)(machine.NewForDataGroup(components.Catalog(), group))
}

// NewSibling returns an empty machine for a group. The new machine shares m's table of the commands that scripts can call.
func (m *Machine) NewSibling(group int) (sibling *Machine) {
	return (*Machine)(m.core().NewSibling(group))
}

// Commands declares the commands that the machine executes. Clients cannot send those with the flag command.Internal.
func Commands() []*command.Spec { return machine.Commands(components.All()) }

// SetCommandTable sets the table in which scripts look up commands. The table holds every command that clients can send, including those
// that the server implements. It must be the same on all nodes, and must be set before anything is applied.
func (m *Machine) SetCommandTable(table *command.Table) { m.core().SetCallable(table) }

// ModuleCodecs returns the codecs of the module types that a cluster can store at a feature level.
func ModuleCodecs(level uint64) module.Codecs { return components.Catalog().Codecs(level) }

// Modules returns the modules that clients see at the current feature level.
func (m *Machine) Modules() (modules []command.Module) {
	return m.core().Catalog().Modules(m.core().Level())
}

// Apply runs the items of one committed entry in order. stamp is the leader's clock in ms since the epoch, and seed is the source of all
// random numbers. The reply to items[i] goes to sinks[i], a reply.Sink, and is discarded if that element is missing or nil.
//
// Apply returns how many items it has run. If the entry reaches its limit on work, the remaining items must be proposed again. Apply panics
// if this version cannot run an item.
func (m *Machine) Apply(index, term uint64, stamp int64, seed uint64, items [][]byte, sinks []any) (applied int) {
	return m.core().Apply(index, term, stamp, seed, items, sinks)
}

// ApplyAt is Apply for an entry that says when each item was proposed: times[i] is the time of items[i], in µs since the epoch.
func (m *Machine) ApplyAt(index, term uint64, stamp int64, times []int64, seed uint64, items [][]byte, sinks []any) (applied int) {
	return m.core().ApplyAt(index, term, stamp, times, seed, items, sinks)
}

// Advance sets the index and the term of an entry that has no items, such as a change of the cluster's configuration.
func (m *Machine) Advance(index, term uint64) { m.core().Advance(index, term) }

// Skip records that the entry at index will never be applied. name identifies the entry, and becomes part of the state. All nodes must skip
// the same entries.
func (m *Machine) Skip(index, term uint64, name string) { m.core().Skip(index, term, name) }

// Skipped returns the names of the skipped entries, in the order of the log.
func (m *Machine) Skipped() []string { return m.core().Skipped() }

// Applied returns the index of the last entry, and its term.
func (m *Machine) Applied() (index, term uint64) { return m.core().Applied() }

// Applying returns the index of the entry that is being applied, or is waiting for reads to end. It returns 0 if there is no such entry.
func (m *Machine) Applying() (index uint64) { return m.core().Applying() }

// Clock returns the machine's clock, in ms since the epoch. Each entry advances the clock to its timestamp, but never sets it back.
func (m *Machine) Clock() int64 { return m.core().Clock() }

// Due returns the time at which the next expiry needs an entry, in ms since the epoch, or 0 if nothing is due to expire.
func (m *Machine) Due() int64 { return m.core().Due() }

// Timed is implemented by sinks that need to know how long their item ran.
type Timed = machine.Timed

// Time sets the clock with which commands are timed. The now function returns the ns since any fixed moment. onEvent is called under the
// machine's lock with the duration of other work, such as deleting expired keys.
func (m *Machine) Time(now func() int64, onEvent func(name string, ns int64)) {
	m.core().Time(now, onEvent)
}
