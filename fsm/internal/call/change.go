package call

// A Change says how a key has changed, which determines who is told about the change. The machine passes it to the components as a
// machine.KeyChange.
type Change uint8

// The kinds of changes.
const (
	Written       Change = iota // the key was set, changed, deleted or evicted
	FieldsExpired               // as Written, but the caller tells the replicas and the change feed which fields have expired
	Expired                     // the key is about to be deleted, because it has expired
	Failed                      // a command has changed some of the value and then failed; as in Redis, clients do not learn of that
	InPlace                     // the value may have changed in place (Context.ChangesInPlace); WATCH, replicas and the feed ignore it
)

// Touched announces a change of a key to all components that depend on the key. A handler calls it once for each key, after it has changed
// the key. If Redis counts several changes of the key, as SADD does for several members, the handler calls TouchedN instead.
func (ctx *Context) Touched(key []byte) {
	ctx.Result.Changes++
	ctx.TouchedIn(ctx.DBNumber, key)
}

// TouchedN is like Touched, but for a command that Redis counts as n changes to the key. If n is 0, the key still counts as written.
func (ctx *Context) TouchedN(key []byte, n int) {
	ctx.Touched(key)
	ctx.Result.Changes += uint64(n) - 1
}

// TouchedNCompat is like TouchedN, but below LevelAllWork it records the key n times instead of once, as older versions did.
// That matters because the recorded changes are replicated state.
func (ctx *Context) TouchedNCompat(key []byte, n int) {
	ctx.TouchedN(key, n)
	if ctx.State.Level < LevelAllWork {
		ctx.Host.RepeatChange(n - 1)
	}
}

// TouchedIn is like Touched, but for a key of any database. INFO does not count the change.
func (ctx *Context) TouchedIn(number int, key []byte) { ctx.changed(number, key, Written) }

func (ctx *Context) changed(number int, key []byte, how Change) {
	if ctx.Parameters.Eviction.Policy.LRM() {
		ctx.touchModified(number, key)
	}
	ctx.Host.KeyChanged(number, key, how)
}

// ChangesInPlace notes that the command may change the value of a key without storing it again. That does not replace Touched, but it
// is enough for changes that WATCH ignores, such as those of a stream's groups.
func (ctx *Context) ChangesInPlace(key []byte) { ctx.inPlace = append(ctx.inPlace, key) }

// UpdateSizes announces a change of each key that was passed to ChangesInPlace, and recomputes the memory that the key uses. The machine
// calls it after the handler.
func (ctx *Context) UpdateSizes() {
	for i, key := range ctx.inPlace {
		ctx.changed(ctx.DBNumber, key, InPlace)
		if ref, found := ctx.DB.Find(key); found {
			ctx.DB.Resized(ref)
		}
		ctx.inPlace[i] = nil
	}
	ctx.inPlace = ctx.inPlace[:0]
}
