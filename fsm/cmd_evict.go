package fsm

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// The leader chooses the keys to evict by its own memory use and its own LRU or LFU data, and proposes an item that deletes them.
// So every node deletes the same keys.

// nameEvict is the command that deletes keys to free memory.
const nameEvict = "redraft-evict"

func evictCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameEvict, Usage: "key [key ...]", Group: "server",
			Summary: "Evict keys because memory is short", Flags: command.Write | command.Internal,
			Keys: command.KeyRange(1, -1, 1, command.RM|command.Delete), Handler: handler(evictCommand)},
	}
}

// Evict returns the item that deletes keys of a database to free memory. Keys that the policy protects when the item is applied,
// because they have no deadline any more, stay. So do keys of slots that are frozen or not owned.
func Evict(db int, keys [][]byte) []byte {
	return logitem.Append(nil, db, append([][]byte{[]byte(nameEvict)}, keys...))
}

func evictCommand(ctx *commandContext) {
	if ctx.state.onlySourceMayWrite() {
		ctx.Out.Int(0)
		return
	}
	n := 0
	for _, key := range ctx.Args[1:] {
		if !ctx.state.serves(ctx.DBNumber, key, true) {
			continue
		}
		ref, found := ctx.LookupWrite(key)
		if !found || ctx.Parameters.ImportMode || ctx.state.parameters.data.Eviction.Policy.Protects(ref) {
			continue
		}
		ctx.DB.Delete(ref)
		ctx.state.evicted++
		ctx.TouchedIn(ctx.DBNumber, key)
		ctx.Event(EventEvicted, "evicted", key)
		n++
	}
	ctx.machine.feed.WriteChanged(changefeed.Evict)
	ctx.Out.Int(int64(n))
}

// Victim is a key chosen for eviction.
type Victim = eviction.Victim

// Eviction chooses victims. Its zero value is ready to use.
type Eviction = eviction.Chooser

// Choose returns keys whose deletion frees at least need bytes, or as many as one call may return. It returns none if the policy
// protects all keys, and in a migration. elapsed is that of Read; random choices depend on seed.
func (m *Machine) Choose(ev *Eviction, elapsed int64, seed uint64, need int64) (victims []Victim) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.state.source.Following() {
		return nil
	}
	if m.state.parameters.data.ImportMode {
		return nil
	}
	return ev.Choose(m.state.Databases, m.state.parameters.data.Eviction, m.state.Clock+elapsed, seed, need)
}
