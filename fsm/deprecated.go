package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/watch"
)

// Origin is an earlier name of a type.
//
// Deprecated: Use [logitem.Origin].
type Origin = logitem.Origin

// Watcher is an earlier name of a type.
//
// Deprecated: Use [watch.Watcher].
type Watcher = watch.Watcher

// Parameter is an earlier name of a type.
//
// Deprecated: Use [parameter.Spec].
type Parameter = parameter.Spec

// ParameterKind is an earlier name of a type.
//
// Deprecated: Use [parameter.Kind].
type ParameterKind = parameter.Kind

// Number is an earlier name of a constant.
//
// Deprecated: Use [parameter.Int].
const Number = parameter.Int

// Memory is an earlier name of a constant.
//
// Deprecated: Use [parameter.Memory].
const Memory = parameter.Memory

// Word is an earlier name of a constant.
//
// Deprecated: Use [parameter.String].
const Word = parameter.String

// Choice is an earlier name of a constant.
//
// Deprecated: Use [parameter.Enum].
const Choice = parameter.Enum

// ParseMemory parses a number of bytes with an optional unit.
//
// Deprecated: Use [parameter.ParseMemory].
func ParseMemory(s string) (int64, bool) { return parameter.ParseMemory(s) }

// AppendItem appends the item of a command to dst.
//
// Deprecated: Use [logitem.Append].
func AppendItem(dst []byte, db int, args [][]byte) []byte { return logitem.Append(dst, db, args) }

// AppendItemOf appends the item of a command with its author to dst.
//
// Deprecated: Use [logitem.Header.Append].
func AppendItemOf(dst []byte, author *logitem.Origin, read bool, db int, args [][]byte) []byte {
	return logitem.Header{DB: db, Author: author, Tracked: read}.Append(dst, args)
}

// ItemSize returns an upper bound for the length of the item of a command.
//
// Deprecated: Use [logitem.Size].
func ItemSize(args [][]byte) int { return logitem.Size(args) }

// TransactionOf returns the item of an EXEC.
//
// Deprecated: Use [Transaction].
func TransactionOf(author *logitem.Origin, watched []byte, items [][]byte) []byte {
	return Transaction(author, watched, items)
}

// Know sets the commands that scripts may call.
//
// Deprecated: Use [Machine.SetCommandTable].
func (m *Machine) Know(table *command.Table) { m.SetCommandTable(table) }

// Asks reports whether the command of an item has a flag.
//
// Deprecated: Use [Machine.HasFlag].
func (m *Machine) Asks(item []byte, flag command.Flags) bool { return m.HasFlag(item, flag) }

// Starve returns the item to propose while the leader is out of memory, or nil.
//
// Deprecated: Use [Machine.AdmitShort].
func (m *Machine) Starve(item []byte) []byte { return m.AdmitShort(item, false) }
