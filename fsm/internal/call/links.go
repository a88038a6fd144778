package call

import "github.com/redraftdb/redraft/fsm/command"

// MayLink reports whether two keys of the command's database may be linked (module.Linked). In a sharded cluster, they must be in the
// same slot.
func (ctx *Context) MayLink(a, b []byte) bool {
	return ctx.DBNumber != 0 || !ctx.Host.IsSharded() || command.Slot(a) == command.Slot(b)
}

// IsLinked reports whether a link is in force. The value of key must name other.
func (ctx *Context) IsLinked(key []byte, other string) bool {
	ctx.Spend(ctx.WorkToFind(len(other)))
	if !ctx.MayLink(key, []byte(other)) {
		return false
	}
	ref, found := ctx.Peek(ctx.DB, []byte(other))
	if !found {
		return false
	}
	for _, name := range ctx.DB.LinksAt(ref) {
		ctx.Spend(1 + int64(len(name)/BytesPerUnit))
		if name == string(key) {
			return true
		}
	}
	return false
}
