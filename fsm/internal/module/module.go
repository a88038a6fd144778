// Package module defines what the keyspace needs from the value types that Redis provides as modules, such as JSON documents and
// Bloom filters.
//
// Packages keyspace and snapshot each treat all of them as a single type. Each value identifies its own type, so neither package
// changes when a type is added. Package datatype joins a Codec with its commands.
package module

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// A Value is the value of a key. It must be a pointer. Its Len and Bytes must not change when it is saved and loaded.
type Value interface {
	value.Large
	// Codec returns the codec of the value's type.
	Codec() Codec
	// Save writes the value in the codec's version. Equal values must be written identically, because digests are computed from the output.
	// Save may be called on the value in a view while a fork of the value is being changed.
	Save(w *snapshot.ModuleWriter)
	// Cut returns a Cutter for the value, or nil if the value cannot be divided. Cut must take constant time, because the machine is
	// locked.
	Cut() Cutter
}

// A Creatable is a Value that an ordinary command can create. The change feed represents other values as RESTORE payloads.
type Creatable interface {
	// CreateCommand returns the command that stores the value at a key that does not exist. The command's final argument is not in args.
	// Instead, lastArg emits it in pieces. lastArg may be called more than once.
	CreateCommand(key []byte) (name string, args [][]byte, lastArg func(emit func([]byte)))
}

// A Cutter divides a large value into pieces for the move of a slot. It reads the value in a view, while a fork of the value may be
// changing.
type Cutter interface {
	// Next appends the next piece to dst, and estimates the work of Codec.AddPiece for it. The size and the work of the piece add up to
	// roughly maxCost, but Next makes progress however small maxCost is. The result more is false for the last piece.
	Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool)
}

// A Codec describes how the values of a type are stored in RDB files and in the payloads of DUMP.
type Codec struct {
	Name    string // 9 characters; the reply of TYPE
	Version int    // the version that Value.Save writes
	Newest  int    // the highest version that Load reads, if that is not Version
	// Load reads a value that was saved in version r.ID().Version. It must not trust the input. The work of RESTORE is counted for each
	// item and byte that it reads. To count any further work, use r as a Meter.
	Load func(r *snapshot.ModuleReader, m *value.Memory) (Value, error)
	// AddPiece adds a piece from a Cutter to v, and returns v. For the first piece, v is nil and AddPiece returns a new value. AddPiece
	// must neither trust nor keep the piece, and must leave v valid even if ok is false. Pieces are in the log, so their format may change
	// only with a feature level.
	AddPiece func(v Value, piece []byte, m *value.Memory, work Meter) (_ Value, ok bool)
}

// ID returns the identifier that precedes a saved value.
func (c Codec) ID() snapshot.ModuleID { return snapshot.ModuleID{Name: c.Name, Version: c.Version} }

// Codecs is the set of module types that may be read. The zero value contains no types.
type Codecs struct{ list *[]Codec } // a pointer, so that keyspace.ReadOptions can be compared

// NewCodecs returns a set of codecs.
func NewCodecs(list ...Codec) Codecs { return Codecs{&list} }

// Find returns the codec that can read the type and version in id.
func (cs Codecs) Find(id snapshot.ModuleID) (Codec, bool) {
	if cs.list != nil {
		reads := func(c Codec) bool { return c.Name == id.Name && id.Version <= max(c.Version, c.Newest) }
		if i := slices.IndexFunc(*cs.list, reads); i >= 0 {
			return (*cs.list)[i], true
		}
	}
	return Codec{}, false
}

// Accepts reports whether Find succeeds. It is the argument of snapshot.Reader.AcceptModules.
func (cs Codecs) Accepts(id snapshot.ModuleID) bool {
	_, ok := cs.Find(id)
	return ok
}

// Heap implements the cell-related methods of value.Large for a value that has no cells and is left to the garbage collector.
type Heap struct{}

// CellBytes returns 0.
func (Heap) CellBytes() int64 { return 0 }

// FreeSome does nothing.
func (Heap) FreeSome(*value.Memory, int) (freed int, done bool) { return 0, true }

// Defragment does nothing.
func (Heap) Defragment(*value.Memory, uint32, int) (next uint32, more bool) { return 0, false }

// A Meter counts work, in the units of package call. Spend may panic to stop the caller.
type Meter interface{ Spend(units int64) }

// A Tally is a Meter without a limit.
type Tally int64

// Spend adds units.
func (t *Tally) Spend(units int64) { *t += Tally(units) }
