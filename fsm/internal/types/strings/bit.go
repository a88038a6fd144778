package strings

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func bitCommands() []*command.Spec {
	const (
		write    = command.Write | command.DenyOOM
		readOnly = command.ReadOnly
	)
	read := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "setbit", Usage: "key offset value:integer", Group: "bitmap", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Set a bit of a string, and return its old value", Flags: write | command.Amplifies,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: call.Handler(setbitCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "getbit", Usage: "key offset", Group: "bitmap", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Return a bit of a string", Flags: readOnly | command.Fast, Keys: read, Handler: call.Handler(getbitCommand)},
		{Name: "bitcount", Usage: "key index=[start end_index=[end [BYTE | BIT]]]", Group: "bitmap", Since: "2.6.0",
			Complexity: "O(N) for N bytes",
			Summary:    "Count the bits that are 1 in a string, or in a part of it", Flags: readOnly, Keys: read,
			Handler: call.Handler(bitcountCommand), Differs: "The end offset may be omitted, as in Valkey."},
		{Name: "bitpos", Usage: "key bit index=[start end_index=[end [BYTE | BIT]]]", Group: "bitmap", Since: "2.8.7",
			Complexity: "O(N) for N bytes", Summary: "Return the position of the first bit that is 1, or 0, in a string or a part of it",
			Flags: readOnly, Keys: read,
			Handler: call.Handler(bitposCommand)},
		{Name: "bitop", Usage: "operation=<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
			Group: "bitmap", Since: "2.6.0", Complexity: "O(N) for N bytes",
			Summary: "Combine strings bit by bit, and store the result", Flags: write | command.Amplifies,
			Keys:    command.Keys(command.KeyAt(2, command.OW|command.Update), command.KeyRange(3, -1, 1, command.RO|command.Access)),
			Handler: call.Handler(bitopCommand), Replicate: call.Replicator(asBitop)},
	}
}

// bitOffset parses the offset of a bit, or replies with an error. If fieldBits is not 0, "#n" stands for the offset n*fieldBits.
func bitOffset(ctx *call.Context, arg []byte, fieldBits uint64) (uint64, bool) {
	factor := int64(1)
	if fieldBits > 0 && len(arg) > 0 && arg[0] == '#' {
		arg = arg[1:]
		factor = int64(fieldBits)
	}
	n, ok := number.ParseInt(arg)
	if !ok || n < 0 || n > math.MaxInt64/factor || n*factor>>3 >= ctx.Parameters.ProtoMaxBulk {
		ctx.Out.Error(errBitOffset)
		return 0, false
	}
	return uint64(n * factor), true
}

func setbitCommand(ctx *call.Context) {
	key := ctx.Args[1]
	offset, ok := bitOffset(ctx, ctx.Args[2], 0)
	if !ok {
		return
	}
	bit, ok := number.ParseInt(ctx.Args[3])
	if !ok || bit < 0 || bit > 1 {
		ctx.Out.Error(errBit)
		return
	}
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := textIf(ctx, ref, found)
	ctx.SpendGrowth(old.Len(), int(offset>>3))
	oldBit := old.Field(value.BitField{Bits: 1}, offset)
	grows := offset>>3 >= uint64(old.Len())
	becomesRaw(ctx, key, ref)
	putField(ctx, ref, key, old, value.BitField{Bits: 1}, offset, bit)
	if grows || oldBit != bit {
		ctx.Touched(key)
		ctx.Event(call.EventString, "setbit", key)
	}
	ctx.Out.Int(oldBit)
}

// becomesRaw must be called before a write that gives a string the raw encoding. If the string has another encoding, it records a change of
// the key, because the encoding changes even if the bytes stay the same.
func becomesRaw(ctx *call.Context, key []byte, ref keyspace.Ref) {
	if ref.Found() && !ref.IsRaw() {
		ctx.ChangesInPlace(key)
	}
}

// textIf returns the string at ref if found is set, and an empty one otherwise.
func textIf(ctx *call.Context, ref keyspace.Ref, found bool) value.String {
	if !found {
		return value.String{}
	}
	return ctx.Text(ref)
}

// putField writes n into a field of the string at key, whose current value is old. If possible, it changes only the bytes of
// the field, in place.
func putField(ctx *call.Context, ref keyspace.Ref, key []byte, old value.String, f value.BitField, offset uint64, n int64) {
	var room [9]byte // a field spans at most 9 bytes
	first, end := f.Span(offset)
	window := room[:end-first]
	copy(window, old.Range(int(first), int(end)))
	f.Put(window, offset&7, n)
	ctx.DB.WriteAt(key, ref, int(first), window)
}

func getbitCommand(ctx *call.Context) {
	offset, ok := bitOffset(ctx, ctx.Args[2], 0)
	if !ok {
		return
	}
	if ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString); ok {
		ctx.Out.Int(textIf(ctx, ref, found).Field(value.BitField{Bits: 1}, offset))
	}
}

func bitopCommand(ctx *call.Context) {
	op, problem := parseBitOp(ctx)
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	names := ctx.Args[3:]
	for _, key := range names {
		_, _, ok := ctx.LookupTypedForRead(key, keyspace.TypeString)
		if !ok {
			return
		}
	}
	size, longest := 0, 0
	sources := make([]value.String, len(names))
	for i, key := range names {
		if ref, found := ctx.DB.Find(key); found {
			sources[i] = ctx.DB.TextAt(ref, nil)
		}
		size += sources[i].Len()
		longest = max(longest, sources[i].Len())
	}
	ctx.SpendBytes(size)
	ctx.SpendGrowth(0, longest)
	result := op.CombineStrings(sources)
	to := ctx.Args[2]
	ref, found := ctx.LookupWrite(to)
	switch {
	case len(result) > 0:
		old := ctx.OldValueAt(ctx.DB, ref)
		ctx.DB.PutRawOwned(to, result, 0)
		ctx.Touched(to)
		ctx.Overwritten(to, old)
		ctx.Event(call.EventString, "set", to)
	case found:
		ctx.DB.Delete(ref)
		ctx.Touched(to)
		ctx.Event(call.EventGeneric, "del", to)
	}
	ctx.Out.Int(int64(len(result)))
}

// parseBitOp returns the operation of a BITOP. If it is unknown or does not suit the sources, problem is the error to reply with.
func parseBitOp(ctx *call.Context) (op value.BitOp, problem string) {
	single := len(ctx.Args) == 4
	for i, name := range []string{"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"} {
		switch op := value.BitOp(i); {
		case !command.IsWord(ctx.Args[1], name) || (needsRedis8(op) && !ctx.HasRedis8()):
		case op == value.BitNot && !single:
			return op, errBitopNot
		case needsRedis8(op) && op != value.BitOne && single:
			return op, errBitopSources(name)
		default:
			return op, ""
		}
	}
	return 0, call.ErrSyntax
}

func needsRedis8(op value.BitOp) bool { return op >= value.BitDiff }

// asBitop replicates a BITOP. Replicas that do not know the operation get the resulting value instead.
func asBitop(ctx *call.Context) {
	for version := range ctx.Receivers() {
		if op, _ := parseBitOp(ctx); needsRedis8(op) && version < call.Redis86 {
			ctx.SendOwnKey()
		} else {
			call.AsIs(ctx)
		}
	}
}
