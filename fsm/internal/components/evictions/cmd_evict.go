package evictions

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/feed"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// nameEvict is the command that deletes keys to free memory.
const nameEvict = "redraft-evict"

func evictCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameEvict, Usage: "key [key ...]", Group: "server",
			Summary: "Evict keys because memory is short", Flags: command.Write | command.Internal,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: machine.Handler(evictCommand)},
	}
}

// Evict returns the item that deletes keys of a database to free memory. When it is applied, the item skips keys that have lost their TTL
// in the meantime and are therefore protected by the policy. It also skips keys that a transaction protects, and keys in slots that are
// frozen or not owned.
func Evict(db int, keys [][]byte) []byte {
	return logitem.Append(nil, db, append([][]byte{[]byte(nameEvict)}, keys...))
}

func evictCommand(ctx *machine.Context) {
	if ctx.State.OnlySourceMayWrite() {
		ctx.Out.Int(0)
		return
	}
	n := 0
	for _, key := range ctx.Args[1:] {
		if !ctx.State.Serves(ctx.DBNumber, key, true) || ctx.State.IsProtected(ctx.DBNumber, key) {
			continue
		}
		ref, found := ctx.LookupWrite(key)
		if !found || ctx.Parameters.ImportMode || ctx.State.Settings.Data.Eviction.Policy.Protects(ref) {
			continue
		}
		ctx.DB.Delete(ref)
		ctx.State.Evicted++
		ctx.TouchedIn(ctx.DBNumber, key)
		ctx.Event(call.EventEvicted, "evicted", key)
		n++
	}
	feed.Of(ctx.Machine).Evicted()
	ctx.Out.Int(int64(n))
}
