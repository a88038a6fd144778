package fsm

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// host connects the context of a command to the machine. It implements call.Host, which describes the methods.
type host struct{ ctx *commandContext }

// KeyChanged implements call.Host.
func (h host) KeyChanged(db int, key []byte, how call.Change) { h.ctx.machine.keyChanged(db, key, how) }

// FieldsExpired implements call.Host.
func (h host) FieldsExpired(db int, key []byte, fields [][]byte) {
	m := h.ctx.machine
	m.expiredFields.byCommands += uint64(len(fields))
	m.keyChanged(db, key, call.FieldsExpired)
	if m.feed.On() {
		m.feed.FieldsExpired(db, key, fields)
	}
	if m.state.Replicating() {
		m.state.Replication.Command(db, "HDEL", append([][]byte{key}, fields...)...)
		m.unsent.clear()
	}
}

// CountExpiredField implements call.Host.
func (h host) CountExpiredField() { h.ctx.machine.expiredFields.byCommands++ }

// RepeatChange implements call.Host.
func (h host) RepeatChange(n int) { h.ctx.state.recent.Repeat(n) }

// Event implements call.Host.
func (h host) Event(class EventClass, event string, db int, key []byte) {
	if v := h.ctx.state.view; v != nil {
		if !v.observed {
			return
		}
		h.ctx.machine.mu.RLock()
		defer h.ctx.machine.mu.RUnlock()
	}
	h.ctx.machine.event(class, event, db, key)
}

// HasDatabase implements call.Host.
func (h host) HasDatabase(db int) bool { return h.ctx.state.hasDatabase(db) }

// OnlySourceMayWrite implements call.Host.
func (h host) OnlySourceMayWrite() bool { return h.ctx.state.onlySourceMayWrite() }

// Grow implements call.Limiter.
func (h host) Grow(bytes int64) bool { return h.ctx.machine.growth.add(bytes) }

// Fits implements call.Limiter.
func (h host) Fits(bytes int64) bool { return h.ctx.machine.growth.fits(h.ctx.state, bytes) }

// ReserveLocally implements call.Limiter.
func (h host) ReserveLocally(bytes, allocated int64) bool {
	ctx := cmp.Or(h.ctx.caller, h.ctx)
	return ctx.reader.reserve(bytes, allocated)
}

// ReplyBytes implements call.Limiter.
func (h host) ReplyBytes() *int64 {
	if h.ctx.Writing {
		return &h.ctx.machine.replies
	}
	return &h.ctx.reader.replies
}

// Follow implements call.Host.
func (h host) Follow(r call.Reader) bool {
	if h.ctx.tail == nil {
		return false
	}
	h.ctx.tail.reader = r
	return true
}

// FirstChanged implements call.Host.
func (h host) FirstChanged() []byte {
	if feed := &h.ctx.machine.feed; feed.On() {
		return feed.FirstChanged()
	}
	return h.ctx.machine.unsent.keys[0].name
}

// SendKey implements call.Host.
func (h host) SendKey(db int, key []byte) { h.ctx.machine.sendKey(db, key) }

// Codecs implements call.Host.
func (h host) Codecs() module.Codecs { return ModuleCodecs(h.ctx.state.Level) }

// AppendPayload implements call.Host.
func (h host) AppendPayload(dst []byte, db *keyspace.Database, ref keyspace.Ref, version int) []byte {
	return h.ctx.machine.appendPayload(dst, db, ref, version)
}

// ReportLeftOut implements call.Host.
func (h host) ReportLeftOut(version int, what LeftOut) { h.ctx.machine.reportLeftOut(version, what) }

// CountExpired implements call.Host.
func (h host) CountExpired() { h.ctx.state.expired++ }

// CountPayloadCheck implements call.Host.
func (h host) CountPayloadCheck() { h.ctx.machine.payloadChecks.Add(1) }
