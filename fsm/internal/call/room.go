package call

// NeedRoom stops a command in an entry, as Spend does, unless so many bytes fit beside the data. It has no effect below LevelProduction. The
// number must be the same on all nodes, and the handler must not be in the middle of a change.
func NeedRoom(ctx *Context, bytes int64) {
	if l, ok := ctx.Host.(Limiter); ok && ctx.Writing && !l.Fits(bytes) {
		ctx.stop(NoRoom)
	}
}

// GrowWorkingMemory is NeedRoom for memory that the command needs only while it runs, and that is about to grow from one size to another. It
// checks once per MiB. It asks for twice the size, because such memory is copied when it grows, or into the reply. A read outside of an
// entry is checked at every feature level, against the free memory of this node.
func GrowWorkingMemory(ctx *Context, from, to int64) {
	if to>>20 <= from>>20 {
		return
	}
	if l, ok := ctx.Host.(Limiter); ok && !ctx.Writing && !l.FitsLocally(2*to-from) {
		ctx.stop(NoRoom)
	}
	NeedRoom(ctx, 2*to)
}
