package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/hll"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func hllCommands() []*command.Spec {
	const w = command.Write | command.DenyOOM
	return []*command.Spec{
		{Name: "pfadd", Usage: "key [element [element ...]]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1) for each element",
			Summary: "Add elements to a HyperLogLog", Flags: w | command.Fast,
			Keys: command.OneKey(command.RW | command.Insert), Handler: handler(pfaddCommand), Replicate: replicator(asIs)},
		{Name: "pfcount", Usage: "key [key ...]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1) for a key, O(N) for N of them",
			Summary: "Return the approximate number of distinct elements in one or several HyperLogLogs", Flags: command.ReadOnly | command.MayReplicate,
			Keys:    withNote(command.KeyRange(1, -1, 1, command.RW|command.Access), "RW because the count of a single key is kept in its value"),
			Handler: handler(pfcountCommand), Replicate: replicator(asIs),
			Differs: "Only the leader caches the count in the value of the key, as Redis does."},
		{Name: "pfmerge", Usage: "destkey [sourcekey [sourcekey ...]]", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(N) for N keys",
			Summary: "Merge HyperLogLogs into one", Flags: w, Handler: handler(pfmergeCommand), Replicate: replicator(asIs),
			Keys: command.Keys(command.OneKey(command.RW|command.Access|command.Insert),
				command.KeyRange(2, -1, 1, command.RO|command.Access))},
		{Name: "pfdebug", Usage: "subcommand key", Group: "hyperloglog", Since: "2.8.9", Complexity: "O(1)",
			Summary: "Show the internals of a HyperLogLog, for tests", Flags: w | command.Admin | command.SysCmd,
			Keys: command.KeyAt(2, command.RW|command.Access), Handler: handler(pfdebugCommand),
			Differs: "A sparse sketch that is longer than any with 16384 registers is `INVALIDOBJ` for all commands. Redis decodes it, and `PFADD` may change it."},
	}
}

// withNote adds a note to the first key spec.
func withNote(keys []command.KeySpec, note string) []command.KeySpec {
	keys[0].Notes = note
	return keys
}

// workSketch is the work of visiting all registers of a HyperLogLog.
const workSketch = 2000

// sketch looks up a HyperLogLog. It returns nil for a key that does not exist. The result is valid as long as that of text.
// If the key has another value, sketch answers with an error and ok is false.
func (ctx *commandContext) sketch(key []byte) (b []byte, ref keyspace.Ref, ok bool) {
	return ctx.sketchAt(ctx.lookupTyped(key, keyspace.TypeString))
}

// sourceSketch is sketch for a key that the command only reads.
func (ctx *commandContext) sourceSketch(key []byte) (b []byte, ref keyspace.Ref, ok bool) {
	return ctx.sketchAt(ctx.lookupTypedForRead(key, keyspace.TypeString))
}

func (ctx *commandContext) sketchAt(ref keyspace.Ref, found, ok bool) (b []byte, _ keyspace.Ref, _ bool) {
	if !ok || !found {
		return nil, ref, ok
	}
	switch b = ctx.text(ref); {
	case !hll.IsSketch(b):
		ctx.out.Error(errNoSketch)
		return nil, ref, false
	case hll.TooLong(b) && ctx.countsAll(): // the work of commands is counted for the longest valid sketch
		ctx.out.Error(errSketch)
		return nil, ref, false
	}
	return b, ref, true
}

// ownSketch returns the sketch b, which sketch returned with ref, as bytes that the command may change and append to before it
// calls putSketch. The bytes of a dense sketch are the value itself, which changes in place. Those of a sparse sketch are a copy,
// whose work the caller has counted.
func (ctx *commandContext) ownSketch(b []byte, ref keyspace.Ref) []byte {
	if b == nil {
		return nil
	}
	if own, private := ctx.db.MutableBytes(ref); private && hll.IsDense(b) {
		return own
	}
	ctx.scratch = append(ctx.scratch[:0], b...)
	return ctx.scratch
}

// putSketch makes b the value of key, after a change of the bytes that ownSketch returned.
func (ctx *commandContext) putSketch(key []byte, ref keyspace.Ref, b []byte) {
	if ref.Found() {
		if own, private := ctx.db.MutableBytes(ref); private && sameBytes(own, b) {
			ref.SetRaw()
			return
		}
	}
	ctx.db.PutRaw(key, b, ref.Deadline())
}

func sameBytes(a, b []byte) bool { return len(a) == len(b) && len(a) > 0 && &a[0] == &b[0] }

func pfaddCommand(ctx *commandContext) {
	key := ctx.args[1]
	b, ref, ok := ctx.sketch(key)
	if !ok {
		return
	}
	ctx.spendLookups(b)
	b = ctx.ownSketch(b, ref)
	updated := 0
	if b == nil {
		b = hll.New()
		updated++
	}
	for _, element := range ctx.args[2:] {
		var changed bool
		var err error
		if b, changed, err = hll.Add(b, element, ctx.state.parameters.hllSparse); err != nil {
			ctx.putSketch(key, ref, b)
			ctx.machine.changedForReplicas(ctx.number, key)
			ctx.machine.changedForSenders(ctx.number, key)
			ctx.out.Error(errSketch)
			return
		}
		if changed {
			updated++
		}
	}
	if updated > 0 {
		hll.InvalidateCount(b)
	}
	ctx.putSketch(key, ref, b)
	if updated == 0 {
		ctx.out.Int(0)
		return
	}
	ctx.touchedNCompat(key, updated)
	ctx.event(EventString, "pfadd", key)
	ctx.out.Int(1)
}

// pfcountCommand stores the count of a single key in its value, if it is not stored there yet. A read cannot do that: it
// gives the same answer and leaves the change to an entry (Call.Unfinished).
func pfcountCommand(ctx *commandContext) {
	if len(ctx.args) > 2 {
		ctx.countUnion()
		return
	}
	key := ctx.args[1]
	b, ref, ok := ctx.sketch(key)
	switch {
	case !ok:
		return
	case b == nil:
		ctx.out.Int(0)
		return
	}
	n, cached := hll.CachedCount(b)
	if !cached {
		ctx.spend(workSketch)
		var err error
		if n, err = hll.Count(b); err != nil {
			ctx.out.Error(errSketch)
			return
		}
	}
	ctx.out.Int(int64(n))
	if cached && ref.IsRaw() || ctx.state.onlySourceMayWrite() {
		return
	}
	if !ctx.writing {
		ctx.unfinished = true
		return
	}
	b, ref, _ = ctx.sketch(key)
	b = ctx.ownSketch(b, ref)
	hll.SetCachedCount(b, n)
	ctx.putSketch(key, ref, b)
	if !cached {
		ctx.touched(key)
	}
}

// countUnion is PFCOUNT of several keys.
func (ctx *commandContext) countUnion() {
	var u hll.Union
	if _, ok := ctx.union(&u, ctx.args[1:]); ok {
		ctx.out.Int(int64(u.Count()))
	}
}

// union adds the sketches of the keys that exist to u, or answers with an error. dense reports whether one of them is dense.
func (ctx *commandContext) union(u *hll.Union, keys [][]byte) (dense, ok bool) {
	for _, key := range keys {
		b, _, ok := ctx.sourceSketch(key)
		if !ok {
			return false, false
		}
		if b == nil {
			continue
		}
		ctx.spend(workSketch)
		dense = dense || hll.IsDense(b)
		if u.Merge(b) != nil {
			ctx.out.Error(errSketch)
			return false, false
		}
	}
	return dense, true
}

func pfmergeCommand(ctx *commandContext) {
	var u hll.Union
	dense, ok := ctx.union(&u, ctx.args[1:])
	if !ok {
		return
	}
	key := ctx.args[1]
	b, ref, _ := ctx.sketch(key)
	ctx.spend(workSketch)
	if b = ctx.ownSketch(b, ref); b == nil {
		b = hll.New()
	}
	if dense {
		b, _ = hll.ToDense(b) // cannot fail, because union has read it
	}
	for i, n := range u {
		if n == 0 {
			continue
		}
		var err error
		if b, _, err = hll.RaiseRegister(b, i, n, ctx.state.parameters.hllSparse); err != nil {
			break // the sketch ends within a run of registers; what was merged by then counts
		}
	}
	hll.InvalidateCount(b)
	ctx.putSketch(key, ref, b)
	ctx.touched(key)
	ctx.event(EventString, "pfadd", key)
	ctx.out.Status("OK")
}

func pfdebugCommand(ctx *commandContext) {
	key := ctx.args[2]
	if _, found := ctx.lookupWrite(key); !found {
		ctx.out.Error(errNoKeyHere)
		return
	}
	b, ref, ok := ctx.sketch(key)
	if !ok {
		return
	}
	ctx.spend(workSketch)
	b = ctx.ownSketch(b, ref)
	ctx.putSketch(key, ref, b)
	switch word := ctx.args[1]; {
	case command.IsWord(word, "GETREG"):
		if b, ok = ctx.makeDense(key, b); ok {
			values := hll.RegisterValues(b)
			ctx.out.Array(len(values))
			for _, n := range values {
				ctx.out.Int(int64(n))
			}
		}
	case command.IsWord(word, "DECODE"):
		if hll.IsDense(b) {
			ctx.out.Error(errNotSparse)
			return
		}
		ctx.out.Bulk(hll.DecodeRuns(b))
	case command.IsWord(word, "ENCODING"):
		ctx.out.Status(map[bool]string{true: "dense", false: "sparse"}[hll.IsDense(b)])
	case command.IsWord(word, "TODENSE"):
		was := hll.IsDense(b)
		if _, ok = ctx.makeDense(key, b); ok {
			ctx.out.Int(map[bool]int64{true: 0, false: 1}[was])
		}
	default:
		ctx.out.Error("ERR Unknown PFDEBUG subcommand '" + string(word) + "'")
	}
}

// makeDense gives the sketch at key the dense representation, or answers with an error.
func (ctx *commandContext) makeDense(key, b []byte) ([]byte, bool) {
	if hll.IsDense(b) {
		return b, true
	}
	d, err := hll.ToDense(b)
	if err != nil {
		ctx.out.Error(errSketch)
		return nil, false
	}
	ref, _ := ctx.db.Find(key)
	ctx.putSketch(key, ref, d)
	ctx.touched(key)
	return d, true
}

// TestSketches executes PFSELFTEST with elements that depend on seed. The error is the answer.
func (m *Machine) TestSketches(seed uint64) error {
	return hll.SelfTest(seed, m.parameters.Load().hllSparse)
}
