package strings

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/hll"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func hllCommands() []*command.Spec {
	const write = command.Write | command.DenyOOM
	return []*command.Spec{
		{Name: "pfadd", Usage: "key [element [element ...]]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1) for each element",
			Summary: "Add elements to a HyperLogLog", Flags: write | command.Fast,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(pfaddCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "pfcount", Usage: "key [key ...]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1) for a key, O(N) for N of them",
			Summary: "Return the approximate number of distinct elements in one or several HyperLogLogs",
			Flags:   command.ReadOnly | command.MayReplicate,
			Keys: withNote(command.KeyRange(1, -1, 1, command.RW|command.Access),
				"RW because the count of a single key is kept in its value"),
			Handler: call.Handler(pfcountCommand), Replicate: call.Replicator(call.AsIs),
			Differs: "Redis caches the count in the key's value. Here, only the leader does that."},
		{Name: "pfmerge", Usage: "destkey [sourcekey [sourcekey ...]]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(N) for N keys",
			Summary: "Merge HyperLogLogs into one", Flags: write, Handler: call.Handler(pfmergeCommand),
			Replicate: call.Replicator(call.AsIs),
			Keys: command.Keys(command.OneKey(command.RW|command.Access|command.Insert),
				command.KeyRange(2, -1, 1, command.RO|command.Access))},
		{Name: "pfdebug", Usage: "subcommand key", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1)",
			Summary: "Show the internals of a HyperLogLog, for tests", Flags: write | command.Admin | command.SysCmd,
			Keys: command.KeyAt(2, command.RW|command.Access), Handler: call.Handler(pfdebugCommand),
			Differs: "All commands return `INVALIDOBJ` for a sparse HyperLogLog that is too long to have 16384 registers. " +
				"Redis decodes it, and `PFADD` may change it. " +
				"SIMD always returns `disabled`."},
	}
}

// withNote adds a note to the first key spec.
func withNote(keys []command.KeySpec, note string) []command.KeySpec {
	keys[0].Notes = note
	return keys
}

// workSketch is the work of visiting all registers of a sketch, that is, of a HyperLogLog value.
const workSketch = 2000

// lookupSketch looks up a HyperLogLog. It returns nil for a key that does not exist. Like the result of ctx.Text, b is valid until the next
// call of ctx.Text or change of the database. If the key holds anything else, lookupSketch replies with an error and ok is false.
func lookupSketch(ctx *call.Context, key []byte) (b []byte, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	return sketchAt(ctx, ref, found, ok)
}

// sourceSketch is like lookupSketch, but for a key that the command only reads.
func sourceSketch(ctx *call.Context, key []byte) (b []byte, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.LookupTypedForRead(key, keyspace.TypeString)
	return sketchAt(ctx, ref, found, ok)
}

// sketchPrefix is a number of leading bytes that is enough to tell whether a string can be a valid sketch.
const sketchPrefix = 2*hll.Registers + 64

func sketchAt(ctx *call.Context, ref keyspace.Ref, found, ok bool) (b []byte, _ keyspace.Ref, _ bool) {
	if !ok || !found {
		return nil, ref, ok
	}
	s := ctx.Text(ref)
	b = s.Range(0, sketchPrefix)
	switch {
	case !hll.IsSketch(b):
		ctx.Out.Error(errNoSketch)
		return nil, ref, false
	case hll.TooLong(b) && ctx.CountsAllWork(): // reject it, because commands count only the work for a sketch of valid length
		ctx.Out.Error(errSketch)
		return nil, ref, false
	}
	return s.Bytes(), ref, true
}

// ownSketch returns a writable form of the sketch b, which lookupSketch returned with ref. The command may change the result and append to
// it, and then calls putSketch. For a dense sketch that can be changed in place, the result is the stored value itself. Otherwise it is a
// copy in ctx.Scratch, and the caller must have counted the work of copying.
func ownSketch(ctx *call.Context, b []byte, ref keyspace.Ref) []byte {
	if b == nil {
		return nil
	}
	if stored, private := ctx.DB.MutableBytes(ref); private && hll.IsDense(b) {
		return stored
	}
	ctx.Scratch = bigcopy.Append(ctx.Scratch[:0], b)
	return ctx.Scratch
}

// putSketch makes b the value of key, after a change to the bytes that ownSketch returned.
func putSketch(ctx *call.Context, key []byte, ref keyspace.Ref, b []byte) {
	becomesRaw(ctx, key, ref)
	if ref.Found() {
		if stored, private := ctx.DB.MutableBytes(ref); private && sameBytes(stored, b) {
			ref.SetRaw()
			return
		}
	}
	ctx.DB.PutRaw(key, b, ref.Deadline())
}

// sameBytes reports whether a and b are the same memory, not merely equal.
func sameBytes(a, b []byte) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }

func pfaddCommand(ctx *call.Context) {
	key := ctx.Args[1]
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if found && ok && !ctx.CountsAllWork() && hll.IsSketch(ctx.Text(ref).Range(0, sketchPrefix)) {
		// At this feature level sketchAt accepts a sketch that is too long, and copies all its pages. So check the budget first.
		ctx.Afford(int64(ctx.Text(ref).Len() / call.BytesPerUnit))
	}
	b, ref, ok := sketchAt(ctx, ref, found, ok)
	if !ok {
		return
	}
	ctx.SpendLookups(b)
	b = ownSketch(ctx, b, ref)
	updated := 0
	if b == nil {
		b = hll.New()
		updated++
	}
	for _, element := range ctx.Args[2:] {
		var changed bool
		var err error
		b, changed, err = hll.Add(b, element, ctx.Parameters.HLLSparse)
		if err != nil {
			putSketch(ctx, key, ref, b)
			ctx.Host.KeyChanged(ctx.DBNumber, key, call.Failed)
			ctx.Out.Error(errSketch)
			return
		}
		if changed {
			updated++
		}
	}
	if updated > 0 {
		hll.InvalidateCount(b)
	}
	putSketch(ctx, key, ref, b)
	if updated == 0 {
		ctx.Out.Int(0)
		return
	}
	ctx.TouchedNCompat(key, updated)
	ctx.Event(call.EventString, "pfadd", key)
	ctx.Out.Int(1)
}

// pfcountCommand implements PFCOUNT. For a single key, it also caches the count in the key's value, unless it is cached already. When the
// command runs as a read, it must not change the value. It then gives the same reply, and sets call.Result.Unfinished so that the command
// runs again in a log entry.
func pfcountCommand(ctx *call.Context) {
	if len(ctx.Args) > 2 {
		countUnion(ctx)
		return
	}
	key := ctx.Args[1]
	b, ref, ok := lookupSketch(ctx, key)
	switch {
	case !ok:
		return
	case b == nil:
		ctx.Out.Int(0)
		return
	}
	n, cached := hll.CachedCount(b)
	if !cached {
		ctx.Spend(workSketch)
		var err error
		n, err = hll.Count(b)
		if err != nil {
			ctx.Out.Error(errSketch)
			return
		}
	}
	ctx.Out.Int(int64(n))
	if (cached && ref.IsRaw()) || ctx.Host.OnlySourceMayWrite() {
		return
	}
	if !ctx.Writing {
		ctx.Result.Unfinished = true
		return
	}
	b, ref, _ = lookupSketch(ctx, key)
	b = ownSketch(ctx, b, ref)
	hll.SetCachedCount(b, n)
	putSketch(ctx, key, ref, b)
	if !cached {
		ctx.Touched(key)
	}
}

// countUnion implements PFCOUNT for several keys.
func countUnion(ctx *call.Context) {
	var u hll.Union
	_, ok := mergeSketches(ctx, &u, ctx.Args[1:])
	if ok {
		ctx.Out.Int(int64(u.Count()))
	}
}

// mergeSketches adds the sketches of the keys that exist to u, or replies with an error. dense reports whether one of them is dense.
func mergeSketches(ctx *call.Context, u *hll.Union, keys [][]byte) (dense, ok bool) {
	for _, key := range keys {
		b, _, ok := sourceSketch(ctx, key)
		if !ok {
			return false, false
		}
		if b == nil {
			continue
		}
		ctx.Spend(workSketch)
		dense = dense || hll.IsDense(b)
		if u.Merge(b) != nil {
			ctx.Out.Error(errSketch)
			return false, false
		}
	}
	return dense, true
}

func pfmergeCommand(ctx *call.Context) {
	var u hll.Union
	dense, ok := mergeSketches(ctx, &u, ctx.Args[1:])
	if !ok {
		return
	}
	key := ctx.Args[1]
	b, ref, _ := lookupSketch(ctx, key)
	ctx.Spend(workSketch)
	b = ownSketch(ctx, b, ref)
	if b == nil {
		b = hll.New()
	}
	if dense {
		b, _ = hll.ToDense(b) // cannot fail, because mergeSketches has already read this sketch without an error
	}
	for i, n := range u {
		if n == 0 {
			continue
		}
		var err error
		b, _, err = hll.RaiseRegister(b, i, n, ctx.Parameters.HLLSparse)
		if err != nil {
			break // the sketch's last run of registers is truncated; keep what has been merged so far
		}
	}
	hll.InvalidateCount(b)
	putSketch(ctx, key, ref, b)
	ctx.Touched(key)
	ctx.Event(call.EventString, "pfadd", key)
	ctx.Out.Status("OK")
}

// pfdebugSIMD implements PFDEBUG SIMD. Sketches are never merged with vector instructions, so the reply is "disabled" for both ON and OFF,
// as in Redis on a CPU without such instructions.
func pfdebugSIMD(ctx *call.Context) {
	if command.IsWord(ctx.Args[2], "ON") || command.IsWord(ctx.Args[2], "OFF") {
		ctx.Out.Status("disabled")
	} else {
		ctx.Out.Error(errOnOrOff)
	}
}

func pfdebugCommand(ctx *call.Context) {
	if command.IsWord(ctx.Args[1], "SIMD") && ctx.HasRedis8() {
		pfdebugSIMD(ctx)
		return
	}
	key := ctx.Args[2]
	if _, found := ctx.LookupWrite(key); !found {
		ctx.Out.Error(errNoKeyHere)
		return
	}
	b, ref, ok := lookupSketch(ctx, key)
	if !ok {
		return
	}
	ctx.Spend(workSketch)
	b = ownSketch(ctx, b, ref)
	putSketch(ctx, key, ref, b)
	switch word := ctx.Args[1]; {
	case command.IsWord(word, "GETREG"):
		b, ok = makeDense(ctx, key, b)
		if ok {
			values := hll.RegisterValues(b)
			ctx.Out.Array(len(values))
			for _, n := range values {
				ctx.Out.Int(int64(n))
			}
		}
	case command.IsWord(word, "DECODE"):
		if hll.IsDense(b) {
			ctx.Out.Error(errNotSparse)
			return
		}
		ctx.Out.Bulk(hll.DecodeRuns(b))
	case command.IsWord(word, "ENCODING"):
		if hll.IsDense(b) {
			ctx.Out.Status("dense")
		} else {
			ctx.Out.Status("sparse")
		}
	case command.IsWord(word, "TODENSE"):
		var converted int64
		if !hll.IsDense(b) {
			converted = 1
		}
		_, ok = makeDense(ctx, key, b)
		if ok {
			ctx.Out.Int(converted)
		}
	default:
		ctx.Out.Error("ERR Unknown PFDEBUG subcommand '" + string(word) + "'")
	}
}

// makeDense gives the sketch at key the dense representation, or replies with an error.
func makeDense(ctx *call.Context, key, b []byte) ([]byte, bool) {
	if hll.IsDense(b) {
		return b, true
	}
	d, err := hll.ToDense(b)
	if err != nil {
		ctx.Out.Error(errSketch)
		return nil, false
	}
	ref, _ := ctx.DB.Find(key)
	putSketch(ctx, key, ref, d)
	ctx.Touched(key)
	return d, true
}
