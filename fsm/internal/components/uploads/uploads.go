// Package uploads carries oversized items through the log. An item is one command in a log entry.
//
// The proposing node cuts an item that is too large for one entry into parts ([Upload]). Each part is an item of its own, and the state
// collects them as an upload, which no command can see. A final item deletes the upload, and runs the original item that the parts add up
// to. An upload that is never completed expires.
//
// The parts are stored and encoded by a separate package, fsm/upload.
package uploads

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/snapshot"
)

const (
	paramMaxBytes = "max-upload-bytes"

	fieldUpload = "redraft-upload"
	fieldPart   = "redraft-part"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "uploads",
		Commands:   partCommands,
		Parameters: parameters,
		Section: state.Section{
			New: func(*state.State) any { return new(upload.Set) },
			Fields: []state.Field{
				{Name: fieldUpload, Load: func(st *state.State, value []byte) error { return setOf(st).DecodeHead(string(value)) }},
				{Name: fieldPart, Load: func(st *state.State, value []byte) error { return setOf(st).DecodePart(string(value)) }},
			},
			Freeze:       freeze,
			Bytes:        func(st *state.State) int64 { return setOf(st).Bytes() },
			PassingBytes: func(st *state.State) int64 { return setOf(st).PassingBytes() },
		},
		Attach: func(m *machine.Machine) machine.Instance { return &Uploads{machine: m} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramMaxBytes, Kind: parameter.Memory, Default: "4294967296", Min: 1 << 20, Max: 1 << 40, Level: call.LevelMigration,
			Help: "maximum total size of the writes that are being uploaded in parts, because they are longer than about 1 MiB"},
	}
}

// MaxBytes returns the value of max-upload-bytes: no item can be longer.
func MaxBytes(values *settings.Values) int64 { return values.Int(paramMaxBytes) }

func setOf(st *state.State) *upload.Set { return state.Of[upload.Set](st) }

func freeze(st *state.State) state.Frozen {
	view := setOf(st).Freeze()
	save := func(out *snapshot.Writer) {
		view.Encode(
			func(head string) { out.Aux(fieldUpload, []byte(head)) },
			func(part string) { out.Aux(fieldPart, []byte(part)) })
	}
	return state.Frozen{Save: save, Release: view.Release}
}

// Uploads is the component's instance.
type Uploads struct {
	machine *machine.Machine
	bytes   atomic.Int64 // see Bytes
	spare   atomic.Int64 // see SetSpareMemory
}

// Of returns m's Uploads component.
func Of(m *machine.Machine) *Uploads { return machine.Find[*Uploads](m) }

// Hooks implements machine.Instance.
func (u *Uploads) Hooks() machine.Hooks {
	return machine.Hooks{
		Due:      func() int64 { return u.set().NextDeadline() },
		Expire:   func() { u.set().Expire(u.machine.State().Clock) },
		Publish:  func() { u.bytes.Store(u.set().Bytes()) },
		Unloaded: func() { *u.set() = upload.Set{} },
	}
}

func (u *Uploads) set() *upload.Set { return setOf(u.machine.State()) }

// Bytes returns the size of the parts of all items that have not run yet. It takes no lock.
func (u *Uploads) Bytes() int64 { return u.bytes.Load() }

// SetSpareMemory says how many more bytes the process may use. This affects only how uploads are allocated, never a result.
func (u *Uploads) SetSpareMemory(bytes int64) { u.spare.Store(bytes) }

// wantsBallast reports whether to reserve memory for a copy of an upload, given its first part. That pays off if memory is plentiful,
// and the data will probably be copied out of the upload.
func (u *Uploads) wantsBallast(firstPart upload.Part) bool {
	hasRoom := firstPart.Size < u.spare.Load()/8
	if !hasRoom {
		return false
	}
	argLen := logitem.CutArgument(firstPart.Data) // the full length of the argument in which the part ends
	return argLen < uint64(minInPlaceLen(int(firstPart.Size)))
}
