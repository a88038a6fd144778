package state

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// A Schema lists what a state consists of. It never changes, and many states share it.
type Schema struct {
	Parameters *settings.Table
	Sections   []Section // in the order in which snapshots have them
	// Codecs returns the codecs of the module types that can be stored at a feature level.
	Codecs func(level uint64) module.Codecs
}

// A Section declares the replicated state of a component. Each function may be nil. The functions get the state to work on, which need
// not be the machine's: it may also be one that is being read from a snapshot.
type Section struct {
	// New returns a pointer to the empty data of the section. [Of] finds the data by its type, so no two sections may use the same type.
	New func(st *State) any

	// Fields are the auxiliary fields of a snapshot that belong to the section.
	Fields []Field
	// Freeze captures the section for a snapshot. It runs under the machine's write lock, so it must be quick.
	Freeze func(st *State) Frozen
	// BeforeParameters puts the section's fields before the parameters in a snapshot, because released versions write them there. New
	// sections do not set it.
	BeforeParameters bool
	// LoadLibrary is called for each library of functions in a snapshot.
	LoadLibrary func(st *State, source []byte) error
	// Loaded is called after a whole snapshot has been read.
	Loaded func(st *State) error

	// Cleared is called after all databases have been replaced. The seed may have changed too.
	Cleared func(st *State)

	// Bytes returns the size that counts toward the leader's limit on growth. It must be the same on all nodes.
	Bytes func(st *State) int64
	// PassingBytes returns the share of Bytes that only waits for a command to run, and for which no keys are evicted. It must be the same on
	// all nodes.
	PassingBytes func(st *State) int64
	// EstimatedBytes returns the share of Bytes that is only an estimate. Whatever an item of an entry adds to this share counts
	// twice toward the limit.
	EstimatedBytes func(st *State) int64
	// AddMemory adds the section's memory to usage, for INFO and maxmemory. If it is nil, Bytes is added to usage.Data.
	AddMemory func(st *State, usage *keyspace.MemoryUse)
}

// A Field is an auxiliary field of a snapshot. docs/internals/formats/snapshot.md describes them all.
type Field struct {
	Name string
	// Load reads one occurrence of the field, and may keep value. It returns an error if the value is damaged.
	Load func(st *State, value []byte) error
	// Borrows says that Load neither keeps nor changes value, which then need not be copied.
	Borrows bool
}

// A Frozen is a section as it was at one index. Its functions may be nil.
type Frozen struct {
	// Save writes the section's fields. It runs without the lock, while entries change the state.
	Save func(out *snapshot.Writer)
	// SaveLibraries is like Save, but for the libraries of functions, which follow the fields of all sections.
	SaveLibraries func(out *snapshot.Writer)
	// Release is called under the write lock when the snapshot has been written or abandoned.
	Release func()
}

// FrozenFields returns the Frozen of a small section that Freeze encodes at once. It writes the named field once for each value.
func FrozenFields(name string, values ...[]byte) Frozen {
	return Frozen{Save: func(out *snapshot.Writer) {
		for _, value := range values {
			out.Aux(name, value)
		}
	}}
}

// Of returns the data of the section whose New returns a *T. It panics if the state has no such section.
func Of[T any](st *State) *T {
	for _, data := range st.data {
		if found, ok := data.(*T); ok {
			return found
		}
	}
	panic(fmt.Sprintf("fsm: the state has no section of type %T", (*T)(nil)))
}

func (st *State) addSections() {
	for i := range st.schema.Sections {
		if create := st.schema.Sections[i].New; create != nil {
			st.data = append(st.data, create(st))
		}
	}
}

func (st *State) tellCleared() {
	for i := range st.schema.Sections {
		if cleared := st.schema.Sections[i].Cleared; cleared != nil {
			cleared(st)
		}
	}
}
