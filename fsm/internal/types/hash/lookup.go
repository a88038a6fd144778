package hash

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// lookupHash looks up a hash, for reading or writing depending on the command. If the key does not exist, a write command gets a
// new hash. Fields that have expired are absent. If the key has another type, lookupHash replies with an error and ok is false.
func lookupHash(ctx *call.Context, key []byte) (h value.Hash, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeHash)
	if ok {
		openHash(ctx, &h, ref, found)
	}
	if ok && found {
		ctx.SpendLookups(h.Small())
	}
	return h, ref, ok
}

// openHash sets *h to the hash at ref, with its expired fields hidden. If the key was not found, a write command gets a new hash.
func openHash(ctx *call.Context, h *value.Hash, ref keyspace.Ref, found bool) {
	switch {
	case found:
		*h = ctx.DB.HashAt(ref)
		h.HideExpired(ctx.FieldExpiryTime())
	case ctx.Writing:
		*h = value.NewHash(ctx.DB.Memory())
	}
	h.SortByDeadline(ctx.Dialect().Hashes.SortsByDeadline)
}

// lookupValues is like lookupHash, but for a command that needs the values of some fields of its key. It deletes any of these
// fields that have expired.
func lookupValues(ctx *call.Context, fields [][]byte) (h value.Hash, ref keyspace.Ref, ok bool) {
	h, ref, ok = lookupHash(ctx, ctx.Args[1])
	if h.Hides() {
		ref = expireNamed(ctx, &h, ref, fields)
	}
	return h, ref, ok
}

// lookupAll is like lookupValues, but for all fields.
func lookupAll(ctx *call.Context) (h value.Hash, ref keyspace.Ref, ok bool) {
	h, ref, ok = lookupHash(ctx, ctx.Args[1])
	switch {
	case !expiresLazily(ctx, &h, ref):
	case ctx.Writing:
		n := h.Len() - h.LiveLen()
		ctx.SpendElements(ref, n, h.Len(), call.WorkStore)
		ref = storeExpired(ctx, &h, ref, h.RemoveExpired(ctx.Now, n))
	default:
		ctx.Result.Unfinished = true
	}
	return h, ref, ok
}

// expiresLazily reports whether a hash has expired fields that the command should delete. Each entry begins with active expiry, so
// there are such fields only if active expiry is switched off or has fallen behind.
//
// A write always deletes them. When a slot moves, the target replays the write knowing only the dialect and the clock, and must get the
// same result. A read is not replayed, so if it deleted fields, the move would have to send the whole hash again. A read therefore
// leaves the fields to active expiry, unless active expiry is off.
func expiresLazily(ctx *call.Context, h *value.Hash, ref keyspace.Ref) bool {
	if !h.Hides() || !ctx.Dialect().Hashes.LazyExpiry {
		return false
	}
	kept := ctx.Parameters.ImportMode || ctx.Host.OnlySourceMayWrite() || ctx.DB.Paused(ref)
	return call.MayChange(ctx.Spec) || (!ctx.Parameters.ActiveExpire && !kept)
}

// expireNamed deletes those of the given fields that have expired, if expiresLazily says so. A read outside a log entry cannot delete
// anything, so it asks to be run again in an entry instead. expireNamed must be called before the command changes anything or begins its
// reply. It updates h, and returns the new reference to the key.
func expireNamed(ctx *call.Context, h *value.Hash, ref keyspace.Ref, fields [][]byte) keyspace.Ref {
	if !expiresLazily(ctx, h, ref) || !slices.ContainsFunc(fields, h.Hidden) {
		return ref
	}
	if !ctx.Writing {
		ctx.Result.Unfinished = true
		return ref
	}
	expired := slices.DeleteFunc(slices.Clone(fields), func(field []byte) bool { return !h.Hidden(field) })
	ctx.Spend(int64(len(expired)) * call.WorkStore)
	h.ShowExpired()
	expired = slices.DeleteFunc(expired, func(field []byte) bool { return !h.Delete(field) }) // a field may be named twice
	return storeExpired(ctx, h, ref, expired)
}

// storeExpired stores the command's hash after expired fields were deleted, and announces them. It updates h, and returns the new reference.
func storeExpired(ctx *call.Context, h *value.Hash, ref keyspace.Ref, fields [][]byte) keyspace.Ref {
	key := ctx.Args[1]
	ctx.DB.PutHash(key, *h, ref.Deadline())
	ref, found := ctx.DB.Find(key)
	ctx.Host.FieldsExpired(ctx.DBNumber, key, fields)
	ctx.Event(call.EventHash, "hexpired", key)
	if !found {
		ctx.Event(call.EventGeneric, "del", key)
	}
	openHash(ctx, h, ref, found)
	return ref
}

// prepareForFields is called before n fields are set. If a listpack cannot hold that many, and the dialect converts in advance, it converts
// the hash to a hash table.
func prepareForFields(ctx *call.Context, h *value.Hash, n int) {
	if n > ctx.Parameters.Limits.Hash.Entries && ctx.Dialect().Hashes.ConvertsAhead {
		h.MakeLarge()
	}
}

// prepareForDeadlines gives a listpack room for deadlines, if the dialect converts in advance. If it returns true, the caller must
// store the hash.
func prepareForDeadlines(ctx *call.Context, h *value.Hash) (converted bool) {
	if !ctx.Dialect().Hashes.ConvertsAhead || h.Expiring() || h.Large() != nil {
		return false
	}
	h.MakeExpiring()
	return true
}

// storeConverted stores the command's hash after only its encoding has changed.
func storeConverted(ctx *call.Context, h value.Hash, ref keyspace.Ref) {
	ctx.DB.PutHash(ctx.Args[1], h, ref.Deadline())
	ctx.ChangesInPlace(ctx.Args[1])
}
