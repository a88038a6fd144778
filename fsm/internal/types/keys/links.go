package keys

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// This file has what the commands on keys do for values that name other keys (module.Linked).

// linkedKeys returns the keys that must learn of the new name when the key at ref is renamed. If one of them could not stay linked, it
// answers with an error. It counts the work of indexing the tags of all these keys again.
func linkedKeys(ctx *call.Context, ref keyspace.Ref, from, to []byte) (others []string, ok bool) {
	const workTag = 2 * call.WorkStore
	if tags := ctx.DB.TagCount(ref); tags > 0 {
		ctx.Spend(workTag * int64(tags))
	}
	for _, other := range ctx.DB.LinksAt(ref) {
		if other == string(from) || other == string(to) || !ctx.IsLinked(from, other) {
			continue
		}
		if !ctx.MayLink(to, []byte(other)) {
			ctx.OverLimit(errLinkSlots)
			return nil, false
		}
		end, _ := ctx.DB.Find([]byte(other))
		ctx.Spend(workTag*int64(1+ctx.DB.TagCount(end)) + call.WorkCopy*int64(len(ctx.DB.LinksAt(end))+len(others)))
		others = append(others, other)
	}
	if growth := len(others) * (len(to) - len(from)); growth > 0 { // each of them stores the name
		ctx.SpendGrowth(0, growth)
		ctx.NeedRoom(int64(growth))
	}
	return others, true
}

// renameLinks updates both ends of the links of a key that has been renamed. others is the result of linkedKeys. It drops the names that
// are not in force, because the new name could revive them.
func renameLinks(ctx *call.Context, from, to []byte, others []string) {
	ctx.DB.Relink(to, func(key string) (string, bool) { return key, slices.Contains(others, key) })
	if len(others) == 0 {
		return
	}
	name := string(to)
	for _, other := range others {
		ctx.DB.Relink([]byte(other), func(key string) (string, bool) {
			if key == string(from) {
				return name, true
			}
			return key, key != name
		})
		ctx.TouchedIn(ctx.DBNumber, []byte(other))
	}
}

// mayRestoreLinks reports whether key may have the links of the value at ref, which is in a scratch database. Only the end
// with module.TagLinked is checked, because the other end may name a key that was deleted long ago.
func mayRestoreLinks(ctx *call.Context, key []byte, scratch *keyspace.Database, ref keyspace.Ref) bool {
	v, linked := scratch.ModuleAt(ref).(module.Linked)
	if !linked || !slices.Contains(v.Tags(), module.TagLinked) {
		return true
	}
	return !slices.ContainsFunc(scratch.LinksAt(ref), func(other string) bool { return !ctx.MayLink(key, []byte(other)) })
}
