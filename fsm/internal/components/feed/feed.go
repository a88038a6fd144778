// Package feed records the change feed: what each entry does to the keys.
//
// The range of offsets that the feed covers is replicated state, so that offsets mean the same thing on all members of a group. The records
// are not replicated: each node passes them to its own changefeed.Sink. Package capture makes the records, and package changefeed has their
// format.
package feed

import (
	"fmt"
	"math"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/parameter"
)

const (
	paramKeepBytes   = "changes-keep-bytes"
	paramKeepSeconds = "changes-keep-seconds"

	fieldExtent = "redraft-changes"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "feed",
		Parameters: parameters,
		Section: state.Section{
			New:              func(*state.State) any { return new(capture.Extent) },
			Fields:           []state.Field{{Name: fieldExtent, Load: func(st *state.State, value []byte) error { return extentOf(st).Decode(value) }}},
			Freeze:           freeze,
			BeforeParameters: true,
		},
		Attach: func(m *machine.Machine) machine.Instance {
			return &Feed{machine: m, recorder: capture.Recorder{Table: m.Commands()}}
		},
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramKeepBytes, Kind: parameter.Memory, Default: "0", Max: 1 << 50, Level: call.LevelOnce,
			Help: "bytes of the change feed that each group keeps on the disks of its members; 0 turns the feed off"},
		{Name: paramKeepSeconds, Kind: parameter.Int, Default: "86400", Min: 1, Max: math.MaxInt32, Level: call.LevelOnce,
			Help: "seconds for which the change feed keeps a change, unless changes-keep-bytes is reached first"},
	}
}

func retention(values *settings.Values) capture.Retention {
	return capture.Retention{Bytes: values.Int(paramKeepBytes), Millis: values.Int(paramKeepSeconds) * 1000}
}

func extentOf(st *state.State) *capture.Extent { return state.Of[capture.Extent](st) }

// IsOn reports whether entries are recorded.
func IsOn(st *state.State) bool { return extentOf(st).On }

func freeze(st *state.State) state.Frozen {
	encoded := extentOf(st).Encode()
	if encoded == nil {
		return state.Frozen{}
	}
	return state.FrozenFields(fieldExtent, encoded)
}

func headOf(st *state.State) changefeed.Head {
	x := extentOf(st)
	return changefeed.Head{On: x.On, Start: x.Start(), End: x.End, History: x.History, Seed: st.Seed, UsersAt: st.Shared.UsersAt}
}

// Feed is the component's instance.
type Feed struct {
	machine  *machine.Machine
	recorder capture.Recorder
}

// Of returns m's Feed component.
func Of(m *machine.Machine) *Feed { return machine.Find[*Feed](m) }

// Hooks implements machine.Instance.
func (f *Feed) Hooks() machine.Hooks {
	r := &f.recorder
	return machine.Hooks{
		BeginEntry:       f.beginEntry,
		EndEntry:         f.endEntry,
		SkipEntry:        f.skipEntry,
		Published:        func() { r.Publish(headOf(f.machine.State())) },
		Due:              f.due,
		DatabasesChanged: f.databasesChanged,
		MapChanged:       r.MapChanged,
		Saving:           f.sync,
		Unloaded:         r.Skip,
		Writes: &machine.WriteHooks{
			Idle:         func() bool { return !r.On() },
			KeyChanged:   f.keyChanged,
			BeginCommand: f.beginCommand,
			EndCommand:   func(ctx *machine.Context, replicated bool) { r.EndCommand(&ctx.Context, replicated) },
			FirstChanged: r.FirstChanged,
			EndUnit:      func(bool) int64 { return r.EndUnit() },
		},
	}
}

func (f *Feed) beginCommand(ctx *machine.Context) {
	joined := f.recorder.On() && f.machine.Join(f)
	if joined {
		f.recorder.BeginSavepoint()
	}
	f.recorder.BeginCommand(&ctx.Context)
}

// Commit implements machine.Participant. The records are in the feed already.
func (f *Feed) Commit() {}

// Rollback implements machine.Participant.
func (f *Feed) Rollback() { f.recorder.Rollback() }

func (f *Feed) beginEntry() {
	st := f.machine.State()
	f.recorder.BeginEntry(&st.State, extentOf(st), retention(&st.Settings))
}

// endEntry ends the recording. Then it adjusts the feed to changes-keep-bytes and the feature level, which the entry may have changed.
func (f *Feed) endEntry() {
	st := f.machine.State()
	x := extentOf(st)
	keep := retention(&st.Settings)
	f.recorder.EndEntry(x, keep)
	if on := keep.Bytes > 0; on != x.On {
		neverHadSlots := st.Ownership.Owned.IsEmpty() && st.Ownership.LastAttempt == 0
		x.Switch(on, neverHadSlots)
	}
	if st.Level >= call.LevelProduction {
		x.BeginHistory(f.machine.Entry().Seed)
	}
}

func (f *Feed) skipEntry(string) {
	if x := extentOf(f.machine.State()); x.On {
		x.Interrupt()
	}
}

func (f *Feed) due() int64 {
	st := f.machine.State()
	return extentOf(st).Due(retention(&st.Settings))
}

func (f *Feed) sync() error {
	switch sink := f.recorder.Sink.(type) {
	case nil:
	case interface{ TrySync() error }:
		if err := sink.TrySync(); err != nil {
			return fmt.Errorf("the change feed cannot be saved: %w", err)
		}
	default:
		sink.Sync()
	}
	return nil
}

func (f *Feed) keyChanged(c machine.KeyChange) {
	if !f.recorder.On() {
		return
	}
	switch c.How {
	case call.Written, call.Failed:
		f.recorder.Changed(c.DB, c.Key)
	case call.Expired:
		f.recorder.Expired(c.DB, c.Key)
	case call.FieldsExpired:
		f.recorder.FieldsExpired(c.DB, c.Key, c.Expiry.Fields)
	}
}

// Evicted records the keys that the running command has changed as evicted, instead of as written.
func (f *Feed) Evicted() { f.recorder.WriteChanged(changefeed.Evict) }

func (f *Feed) databasesChanged(c machine.DatabaseChange) {
	r := &f.recorder
	if !r.On() {
		return
	}
	st := f.machine.State()
	switch c.Kind {
	case machine.Flushing:
		r.Flushing(c.DB, c.DB == 0 && !st.HasAllKeys())
	case machine.Swapped:
		if c.DB != c.Other && st.Databases[c.DB].Len()+st.Databases[c.Other].Len() > 0 {
			r.Swapped(c.DB, c.Other)
		}
	case machine.SlotsLost:
		r.RecordRenewedIn(st.Ownership.Outgoing.Slots.Has)
		r.Mark(changefeed.Gave, st.Ownership.Group, st.Ownership.LastAttempt)
	case machine.SlotsGained:
		r.Mark(changefeed.Took, c.Attempt.From, c.Attempt.Number)
		if c.Attempt.Number >= ownership.Fenced { // salvaged keys may be older than the feed says
			r.Interrupt()
		}
	}
}
