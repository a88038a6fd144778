// Package datatype is the extension point for data types: a type is one package, and one line in components.All.
//
// A type's package contains its module.Value, its commands and its test transcripts, and exports a machine.Component with a Type.
// Snapshots, DUMP and RESTORE, COPY, expiry, eviction, moves of slots, ACL CAT, MODULE LIST and the tests in fsm/types_test.go are all derived from
// that Type.
package datatype

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A Type declares a data type.
type Type struct {
	Module   command.Module // what clients see in MODULE LIST and ACL CAT. Several types may have the same module, or the same category
	Level    uint64         // the feature level that introduces the commands, the category and the values
	Codec    module.Codec   // zero if the type has no keys of its own
	Commands func() []*command.Spec
	Examples Examples
}

// Specs returns the commands, with the category, group, module and level that follow from the type.
func (t Type) Specs() []*command.Spec {
	specs := t.Commands()
	for _, s := range specs {
		s.Categories |= command.CatModule
		s.Group = t.Module.Category
		s.Module = t.Module.Name
		s.Level = max(s.Level, t.Level)
	}
	return specs
}

// At returns the value at ref, if there is one and it is a V. The caller must not change it.
func At[V module.Value](db *keyspace.Database, ref keyspace.Ref) (v V, ok bool) {
	v, ok = db.ModuleAt(ref).(V)
	return v, ok
}

// Read looks up a key as call.Context.LookupTyped does: if the key has another type, Read answers with an error and ok is false. The caller
// must not change the value.
func Read[V module.Value](ctx *call.Context, key []byte) (v V, found, ok bool) {
	_, v, found, ok = lookup[V](ctx, key)
	return v, found, ok
}

// Write is like Read, but returns a value that the handler may change in place. After a change, the handler must call ctx.Touched.
func Write[V module.Value](ctx *call.Context, key []byte) (v V, found, ok bool) {
	ref, v, found, ok := lookup[V](ctx, key)
	if found && ok {
		v = Writable[V](ctx, key, ref)
	}
	return v, found, ok
}

// Writable is like Write, but for a key that the handler has already looked up. The key's value must be a V. ref is not valid afterwards.
func Writable[V module.Value](ctx *call.Context, key []byte, ref keyspace.Ref) V {
	ctx.ChangesInPlace(key)
	return ctx.DB.WritableModule(ref).(V)
}

// Put makes v the value of a key that the handler has looked up for writing. The key keeps its deadline. The handler may go on changing v,
// and must call ctx.Touched.
func Put(ctx *call.Context, key []byte, v module.Value) {
	var deadline int64
	if ref, found := ctx.DB.Find(key); found {
		deadline = ref.Deadline()
	}
	ctx.DB.PutModule(key, v, deadline)
	ctx.ChangesInPlace(key)
}

func lookup[V module.Value](ctx *call.Context, key []byte) (ref keyspace.Ref, v V, found, ok bool) {
	ref, found, ok = ctx.LookupTyped(key, keyspace.TypeModule)
	if found && ok {
		v, ok = At[V](ctx.DB, ref)
		if !ok {
			ctx.Out.Error(call.ErrWrongType)
		}
	}
	return ref, v, found, ok
}
