package machine

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The shared state is what Apply needs in every group: the feature level, the seed of all hashes, the replicated parameters, the users,
// and what components add with Hooks.Share.
//
//  1. Only group 0 changes it. Its version is the index of the last entry that changed it.
//  2. A data group gets it whole, as one item of its own log (SharedItem). So all members switch to it at the same index.
//  3. A data group ignores a version that is not newer than its own. So any node may propose the item, at any time.
//
// docs/internals/formats/entry.md has the format.

const nameShared = "redraft-shared"

func sharedCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameShared, Usage: "level state", Group: "server", Level: call.LevelGroups,
			Summary: "Copy the shared state into a data group",
			Flags:   command.Write | command.Internal, Check: Checker(checkLevel), Handler: Handler(sharedCommand),
			Hooks: ItemHooks{Unlimited: true}},
	}
}

// SharedVersion returns the version of the shared state after the last entry. In group 0 it is the index of the last entry that changed the
// shared state, and at least 1. In a data group it is the version of its copy, and 0 before it has one. It takes no lock.
func (m *Machine) SharedVersion() uint64 { return m.published.sharedVersion.Load() }

// OnShared sets the function that is called, under the machine's lock, after SharedVersion has changed.
func (m *Machine) OnShared(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners.shared = f
}

// versionOfShared computes the result of SharedVersion. In group 0 it is at least 1, because a cluster that was created from a file has a
// shared state before any entry changes it. The caller holds the lock.
func (m *Machine) versionOfShared() uint64 {
	if m.group == 0 {
		return max(1, m.state.Shared.Version)
	}
	return m.state.Shared.Version
}

// ScriptFlushes returns how many SCRIPT FLUSH commands the machine knows of after the last entry. It takes no lock.
func (m *Machine) ScriptFlushes() uint64 { return m.published.scriptFlushes.Load() }

// publishShared updates the values that SharedVersion and ScriptFlushes return, and calls the listener if the version has changed.
func (m *Machine) publishShared() {
	m.published.scriptFlushes.Store(m.state.Shared.ScriptFlushes)
	if v := m.versionOfShared(); v != m.published.sharedVersion.Load() {
		m.published.sharedVersion.Store(v)
		if m.listeners.shared != nil {
			m.listeners.shared()
		}
	}
}

// sharedState is the core's part of the shared state, without the feature level.
type sharedState struct {
	counters state.SharedCounters
	seed     uint64
	settings settings.Values
	users    *acl.Users
}

// SharedItem returns the item that copies the shared state into a data group. m must be the machine of group 0. version is its
// SharedVersion. The item may be longer than an entry. It is harmless if it arrives late or twice. The item's reply is the version that the
// data group has afterwards, or with an error. SharedItem waits for the read lock.
func (m *Machine) SharedItem() (item []byte, version uint64) {
	m.mu.RLock()
	st := m.state
	level := st.Level
	s := sharedState{counters: st.Shared, seed: st.Seed, settings: st.Settings, users: st.Users}
	s.counters.Version = m.versionOfShared()
	var components []func(dst []byte) []byte
	for i := range m.hooks {
		if share := m.hooks[i].Share; share != nil {
			components = append(components, share())
		}
	}
	m.mu.RUnlock()

	b := s.encode(level)
	for _, appendTo := range components {
		b = appendTo(b)
	}
	args := [][]byte{[]byte(nameShared), strconv.AppendUint(nil, level, 10), b}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args), s.counters.Version
}

// BeginsSharedItem reports whether data is the beginning of an item that SharedItem has returned.
func BeginsSharedItem(data []byte) bool {
	const db, args = 0, 3 // an item begins with its database and its number of arguments
	return bytes.HasPrefix(data, wire.AppendBytes([]byte{db, args}, nameShared))
}

func (s *sharedState) encode(level uint64) []byte {
	b := binary.AppendUvarint(s.counters.Append(nil), s.seed)
	stored := s.settings.Stored(level)
	b = binary.AppendUvarint(b, uint64(len(stored)))
	for _, setting := range stored {
		b = wire.AppendBytes(b, setting.Name)
		b = wire.AppendBytes(b, setting.Value)
	}
	b = binary.AppendUvarint(b, uint64(len(s.users.All())))
	for _, u := range s.users.All() {
		b = wire.AppendBytes(b, u.Name())
		b = wire.AppendBytes(b, state.AppendUser(nil, u))
	}
	return b
}

// decode reads what follows the counters in the result of encode.
func (s *sharedState) decode(r *wire.Reader, level uint64, parameters *settings.Table) (err error) {
	s.seed = r.Uvarint()
	s.settings = parameters.Defaults()
	s.users = acl.New()
	for n := r.Uvarint(); n > 0 && err == nil && !r.Failed(); n-- {
		name := string(r.Bytes())
		err = s.settings.Set(level, name, string(r.Bytes()))
	}
	for n := r.Uvarint(); n > 0 && err == nil && !r.Failed(); n-- {
		name := string(r.Bytes())
		err = state.ReadUser(s.users, name, r.Bytes())
	}
	if err != nil || r.Failed() {
		return state.ErrSharedFormat
	}
	return nil
}

// Rules are the parameters and the users of a state. Later changes of that state do not affect them.
type Rules struct{ shared sharedState }

// RulesOf returns the rules of a state. It takes constant time.
func RulesOf(st *state.State) Rules {
	return Rules{sharedState{settings: st.Settings, users: st.Users}}
}

// Lend makes the commands on st follow the rules. Nobody is told, so the caller must put the state's own rules back before the entry goes on.
func (r *Rules) Lend(st *state.State) {
	st.Settings = r.shared.settings
	st.Users = r.shared.users
}

// Encode returns the rules in the format of the shared state at a feature level.
func (r *Rules) Encode(level uint64) []byte { return r.shared.encode(level) }

// ReadRules reads what Rules.Encode has returned.
func (m *Machine) ReadRules(r *wire.Reader, level uint64) (rules Rules, err error) {
	state.ReadSharedCounters(r)
	err = rules.shared.decode(r, level, m.catalog.schema.Parameters)
	return rules, err
}

func sharedCommand(ctx *Context) {
	if ctx.Machine.group == 0 {
		ctx.Out.Error(errOnlyDataGroup)
		return
	}
	level := ctx.knownLevel()
	r := wire.NewReader(ctx.Args[2])
	s := sharedState{counters: state.ReadSharedCounters(&r)}
	if s.counters.Version > ctx.State.Shared.Version {
		if err := ctx.adoptShared(&s, &r, level); err != nil {
			ctx.Out.Error("ERR " + err.Error())
			return
		}
	}
	ctx.Out.Int(int64(ctx.State.Shared.Version))
}

// adoptShared reads the rest of a shared state, and installs it in the data group. If it returns an error, nothing has changed.
func (ctx *Context) adoptShared(s *sharedState, r *wire.Reader, level uint64) error {
	m := ctx.Machine
	if err := s.decode(r, level, m.catalog.schema.Parameters); err != nil {
		return err
	}
	var components []func()
	for i := range m.hooks {
		read := m.hooks[i].ReadShared
		if read == nil {
			continue
		}
		adopt, err := read(ctx, r, level)
		if err != nil {
			return err
		}
		components = append(components, adopt)
	}
	if !r.Done() {
		return state.ErrSharedFormat
	}
	m.setShared(s, level)
	for _, adopt := range components {
		adopt()
	}
	return nil
}

// setShared makes s the shared state of a data group.
func (m *Machine) setShared(s *sharedState, level uint64) {
	st := m.state
	earlier := st.Shared
	st.Shared = s.counters
	st.RaiseLevel(level)
	s.settings.Version = st.Settings.Version + 1
	m.setParameters(s.settings)
	// The order of keys depends on the seed. If all groups have the same seed, a SCAN cursor is valid in all of them. The seed of group 0
	// never changes, and a data group gets its first copy before it gets slots.
	if s.seed != st.Seed && s.seed != 0 && st.Keys() == 0 {
		st.Reseed(s.seed)
	}
	if earlier.Version == 0 || s.counters.UsersAt != earlier.UsersAt {
		st.Users = s.users
		m.publishAccess()
	}
}
