package call

// NeedRoom stops a command in an entry, as Spend does, unless that many bytes fit in addition to the data. It has no effect below
// LevelProduction. The number must be the same on all nodes, and the handler must not be in the middle of a change.
func (ctx *Context) NeedRoom(bytes int64) {
	if l, ok := ctx.Host.(Limiter); ok && ctx.Writing && !l.Fits(bytes) {
		ctx.stop(NoRoom)
	}
}

// GrowWorkingMemory is like NeedRoom, but for memory that the command needs only while it runs, and that is about to grow from one size to
// another. It checks once per MiB. It asks for twice the size, because such memory is copied when it grows, or into the reply. A read
// outside of an entry is checked at every feature level, and reserves the memory on this node.
func (ctx *Context) GrowWorkingMemory(from, to int64) {
	if to>>20 <= from>>20 {
		return
	}
	if l, ok := ctx.Host.(Limiter); ok && !ctx.Writing && !l.ReserveLocally(2*to, from) {
		ctx.stop(NoRoom)
	}
	ctx.NeedRoom(2 * to)
}

// KeepReply is like GrowWorkingMemory, but for a reply of roughly the given size, which the command has not begun to write. The replies of
// an entry or a transaction stay in memory until it ends, so their sum must fit. A script counts the replies that it keeps by itself.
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
