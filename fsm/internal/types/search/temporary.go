package search

import (
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A TEMPORARY index is deleted with its keys when it has not been used for a while. Queries are not in the log, and the keys may be in many
// groups, so that takes several steps:
//
//  1. Each node notes which indexes its commands use, and tells group 0 (TakeUses), which restarts their idle times.
//  2. The leader of group 0 sees that a deadline has passed (NextExpiry). It leaves the other nodes time for step 1, and then proposes
//     ExpireIndexes, which marks the index as expired in the shared state.
//  3. The leader of each group proposes ExpireIndexes until the group has deleted the keys of the index.
//  4. The group tells group 0 in which slots the keys are gone. When that is all slots, group 0 drops the index.
//
// The items name an index by its ID. So an item that is late or repeated cannot affect a later index with the same name.

const (
	nameUseIndexes    = "redraft-use-indexes"
	nameExpireIndexes = "redraft-expire-indexes"
	nameSweptIndexes  = "redraft-swept-indexes"
)

// sweptKeys is the number of keys after which ExpireIndexes stops. Deleting them takes a few milliseconds.
const sweptKeys = 500

func temporaryCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameUseIndexes, Usage: "id [id ...]", Group: "server", Level: call.LevelProduction,
			Summary: "Restart the idle time of temporary search indexes", Flags: flags, Handler: machine.InGroup0(useIndexesCommand)},
		{Name: nameExpireIndexes, Usage: "unix-time-milliseconds", Group: "server", Level: call.LevelProduction,
			Summary: "Delete some keys of the temporary search indexes that have expired", Flags: flags,
			Handler: machine.Handler(expireIndexesCommand)},
		{Name: nameSweptIndexes, Usage: "slots id [id ...]", Group: "server", Level: call.LevelProduction,
			Summary: "Record the slots in which expired search indexes have no keys left", Flags: flags,
			Handler: machine.InGroup0(sweptIndexesCommand)},
	}
}

// TemporaryIndexes are the temporary indexes of a machine.
//
// It has no *Search, because every package that uses a machine would then load the types of all indexes, and compile their generic methods.
type TemporaryIndexes struct{ machine *machine.Machine }

// Temporary returns the temporary indexes.
func (s *Search) Temporary() TemporaryIndexes { return TemporaryIndexes{s.machine} }

// Exist reports whether there are any. It takes no lock.
func (t TemporaryIndexes) Exist() bool { return Of(t.machine).temporary.Load() }

// Has reports whether a name or an alias stands for a temporary index. It may wait for the read lock.
func (t TemporaryIndexes) Has(name string) bool {
	if !t.Exist() {
		return false
	}
	t.machine.RLock()
	defer t.machine.RUnlock()
	x := Of(t.machine).indexes().Find(name)
	return x != nil && x.IsTemporary()
}

// TakeUses returns the item that tells group 0 which temporary indexes this machine has used since the last call, or nil if there are none.
// It waits for the read lock.
func (t TemporaryIndexes) TakeUses() []byte {
	t.machine.RLock()
	defer t.machine.RUnlock()
	words := []string{nameUseIndexes}
	for _, x := range Of(t.machine).indexes().Temporary() {
		if x.TakeUse() {
			words = append(words, idOf(x))
		}
	}
	if len(words) == 1 {
		return nil
	}
	return machine.Item(words...)
}

// NextExpiry returns the earliest deadline of a temporary index in ms since the epoch, or 0 if there is none or this is not group 0.
// sweeping says whether an index has already expired. NextExpiry waits for the read lock.
func (t TemporaryIndexes) NextExpiry() (deadline int64, sweeping bool) {
	t.machine.RLock()
	defer t.machine.RUnlock()
	for _, x := range Of(t.machine).indexes().Temporary() {
		if x.Expired() {
			sweeping = true
		} else if t.machine.State().Ownership.Group == 0 && (deadline == 0 || x.Deadline() < deadline) {
			deadline = x.Deadline()
		}
	}
	return deadline, sweeping
}

// ExpireIndexes returns the item that lets the indexes expire whose deadline is not after cutoff, and deletes some keys of expired indexes.
// Its reply is an item for group 0, or else the number of keys that it has deleted.
func ExpireIndexes(cutoff int64) []byte {
	return machine.Item(nameExpireIndexes, strconv.FormatInt(cutoff, 10))
}

func idOf(x *catalog.Index) string { return strconv.FormatUint(x.ID(), 10) }

// temporaryWithIDs returns those temporary indexes whose IDs are among ids.
func temporaryWithIDs(ctx *call.Context, ids [][]byte) (found []*catalog.Index) {
	wanted := map[string]bool{}
	for _, id := range ids {
		wanted[string(id)] = true
	}
	ctx.SpendUnchecked(call.WorkFind * int64(len(ids)+len(indexesFor(ctx).Temporary())))
	for _, x := range indexesFor(ctx).Temporary() {
		if wanted[idOf(x)] {
			found = append(found, x)
		}
	}
	return found
}

func useIndexesCommand(ctx *call.Context) {
	for _, x := range temporaryWithIDs(ctx, ctx.Args[1:]) {
		x.Renew(ctx.Now)
	}
	ctx.Out.Status("OK")
}

func expireIndexesCommand(ctx *machine.Context) {
	cutoff, err := strconv.ParseInt(string(ctx.Args[1]), 10, 64)
	if err != nil {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	isGroup0 := ctx.State.Ownership.Group == 0
	if isGroup0 {
		markExpired(ctx, min(cutoff, ctx.Now))
	}
	deleted, emptied := sweep(ctx)
	writable := ctx.State.Ownership.Writable()
	if isGroup0 {
		recordSwept(&ctx.Context, emptied, writable)
	}
	if isGroup0 || len(emptied) == 0 {
		ctx.Out.Int(int64(deleted))
		return
	}
	words := []string{nameSweptIndexes, writable.String()}
	for _, x := range emptied {
		words = append(words, idOf(x))
	}
	ctx.Out.Bulk(machine.Item(words...))
}

// markExpired lets the indexes expire whose deadline is not after cutoff. While keys do not expire either, as during a migration, it
// restarts their idle time instead.
func markExpired(ctx *machine.Context, cutoff int64) {
	for _, x := range indexesOf(ctx.State).Temporary() {
		switch {
		case x.Expired() || x.Deadline() > cutoff:
		case ctx.State.ExpiresActively():
			x.Expire()
			ctx.State.SharedChanged()
		default:
			x.Renew(ctx.Now)
		}
	}
}

// sweep deletes some keys of the expired indexes. It returns how many, and the indexes that have no keys left in the writable slots.
func sweep(ctx *machine.Context) (deleted int, emptied []*catalog.Index) {
	if ctx.State.OnlySourceMayWrite() {
		return 0, nil
	}
	for _, x := range indexesOf(ctx.State).Temporary() {
		if !x.Expired() {
			continue
		}
		keys, all := deletableKeys(ctx, x, sweptKeys-deleted)
		deleteKeys(&ctx.Context, keys)
		updateForCommand(ctx)
		deleted += len(keys)
		if all && !x.Building() {
			emptied = append(emptied, x)
		}
	}
	return deleted, emptied
}

// deletableKeys returns up to limit keys of an index that may be deleted now. all is false if it has other keys in the writable slots.
func deletableKeys(ctx *machine.Context, x *catalog.Index, limit int) (keys []string, all bool) {
	all = true
	for name := range x.Keys() {
		ctx.SpendUnchecked(call.WorkVisit)
		switch key := []byte(name); {
		case !ctx.State.Serves(0, key, true):
		case len(keys) == limit:
			return keys, false
		case ctx.State.IsHeld(0, key):
			all = false
		default:
			keys = append(keys, name)
		}
	}
	return keys, all
}

func sweptIndexesCommand(ctx *call.Context) {
	done, err := slots.Parse(string(ctx.Args[1]))
	if err != nil {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	expired := slices.DeleteFunc(temporaryWithIDs(ctx, ctx.Args[2:]), func(x *catalog.Index) bool { return !x.Expired() })
	recordSwept(ctx, expired, done)
	ctx.Out.Status("OK")
}

// recordSwept records that expired indexes have no keys left in some slots, and drops those for which that completes the sweep.
func recordSwept(ctx *call.Context, indexes []*catalog.Index, done slots.Set) {
	for _, x := range indexes {
		ctx.SpendUnchecked(int64(len(indexesFor(ctx).All())))
		if x.Swept(done) {
			remove(ctx, x)
		}
	}
}
