package call

import (
	"slices"
	"strings"
)

// NeedRoom stops a command in an entry, as Spend does, unless the leader's memory limit leaves room for the given bytes in addition to the
// data. It has no effect below LevelProduction. The number must be the same on all nodes, and the handler must not be in the middle of a
// change.
func (ctx *Context) NeedRoom(bytes int64) {
	if l, ok := ctx.Host.(Limiter); ok && ctx.Writing && !l.Fits(bytes) {
		ctx.stop(NoRoom)
	}
}

// GrowWorkingMemory is like NeedRoom, but for memory that the command needs only while it runs, and that is about to grow from oldSize to
// newSize bytes. It checks once per MiB. It asks for twice the size, because such memory is copied, either when it grows or when it is
// written to the reply. A read outside of an entry is checked at every feature level, and reserves the memory on this node.
func (ctx *Context) GrowWorkingMemory(oldSize, newSize int64) {
	if newSize>>20 <= oldSize>>20 {
		return
	}
	if l, ok := ctx.Host.(Limiter); ok && !ctx.Writing && !l.ReserveLocally(2*newSize, oldSize) {
		ctx.stop(NoRoom)
	}
	ctx.NeedRoom(2 * newSize)
}

// StopForMemory stops the task that m measures as Spend does, with the reason NoRoom.
func (m *Meter) StopForMemory() { m.stop(NoRoom) }

// UseMemory is like GrowWorkingMemory, but adds up the bytes that the command is about to allocate, and asks for just that sum. A caller
// that appends to a slice includes the copy that growing it makes. In an entry, UseMemory has no effect below LevelDefaults.
func (ctx *Context) UseMemory(bytes int64) {
	before := ctx.Result.WorkingMemory
	ctx.Result.WorkingMemory += bytes
	if !ctx.Writing || ctx.State.Level >= LevelDefaults {
		ctx.GrowWorkingMemory(before/2, ctx.Result.WorkingMemory/2)
	}
}

// KeepReply is like GrowWorkingMemory, but for a reply of roughly the given size, which the command has not begun to write. The replies of
// an entry or a transaction stay in memory until it ends, so their sum must fit. Replies to a script are not added to the sum, because the
// script does its own accounting for those that it keeps.
//
// All nodes must make the same calls to KeepReply, even those that discard the reply.
func (ctx *Context) KeepReply(bytes int64) {
	l, ok := ctx.Host.(Limiter)
	if !ok || ctx.Scripted {
		ctx.GrowWorkingMemory(0, bytes)
		return
	}
	kept := l.ReplyBytes()
	ctx.GrowWorkingMemory(*kept, *kept+bytes)
	*kept += bytes
}

// OverLimit answers with the error of a limit that Redis does not have. If the command is part of a script or a transaction, all of that
// is rolled back, and a script cannot catch the error.
func (ctx *Context) OverLimit(text string) {
	ctx.Out.Error(text)
	ctx.ExceedLimit(text)
}

// Fail answers with an error. If that begins with one of limits, Fail is like OverLimit.
func (ctx *Context) Fail(text string, limits ...string) {
	ctx.Out.Error(text)
	if slices.ContainsFunc(limits, func(limit string) bool { return strings.HasPrefix(text, limit) }) {
		ctx.ExceedLimit(text)
	}
}

// ExceedLimit is like OverLimit, but leaves the reply to the caller. All nodes must agree on the call, so it must not depend on ctx.Out.
func (ctx *Context) ExceedLimit(text string) {
	if l, ok := ctx.Host.(Limiter); ok && ctx.Writing {
		l.ExceedLimit(text)
	}
}
