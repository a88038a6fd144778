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
		w = command.Write | command.DenyOOM
		r = command.ReadOnly
	)
	read := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "setbit", Usage: "key offset value:integer", Group: "bitmap", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Set a bit of a string, and return its old value", Flags: w | command.Amplifies,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: call.Handler(setbitCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "getbit", Usage: "key offset", Group: "bitmap", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Return a bit of a string", Flags: r | command.Fast, Keys: read, Handler: call.Handler(getbitCommand)},
		{Name: "bitcount", Usage: "key index=[start end [BYTE | BIT]]", Group: "bitmap", Since: "2.6.0", Complexity: "O(N) for N bytes",
			Summary: "Count the bits that are 1 in a string, or in a part of it", Flags: r, Keys: read,
			Handler: call.Handler(bitcountCommand)},
		{Name: "bitpos", Usage: "key bit index=[start end_index=[end [BYTE | BIT]]]", Group: "bitmap", Since: "2.8.7",
			Complexity: "O(N) for N bytes", Summary: "Return the position of the first bit that is 1, or 0, in a string or a part of it",
			Flags: r, Keys: read,
			Handler: call.Handler(bitposCommand)},
		{Name: "bitop", Usage: "operation destkey key [key ...]", Group: "bitmap", Since: "2.6.0", Complexity: "O(N) for N bytes",
			Summary: "Combine strings bit by bit with AND, OR, XOR or NOT, and store the result", Flags: w | command.Amplifies,
			Keys:    command.Keys(command.KeyAt(2, command.OW|command.Update), command.KeyRange(3, -1, 1, command.RO|command.Access)),
			Handler: call.Handler(bitopCommand), Replicate: call.Replicator(call.AsIs)},
	}
}

// bitOffset parses the offset of a bit, or answers with an error. If unit is not 0, "#n" stands for n units.
func bitOffset(ctx *call.Context, arg []byte, unit uint64) (uint64, bool) {
	factor := int64(1)
	if unit > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, factor = arg[1:], int64(unit)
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
	if !ok || bit&^1 != 0 {
		ctx.Out.Error(errBit)
		return
	}
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := textIf(ctx, ref, found)
	ctx.SpendGrowth(old.Len(), int(offset>>3))
	was := old.Field(value.BitField{Bits: 1}, offset)
	grows := offset>>3 >= uint64(old.Len())
	becomesRaw(ctx, key, ref)
	putField(ctx, ref, key, old, value.BitField{Bits: 1}, offset, bit)
	if grows || was != bit {
		ctx.Touched(key)
		ctx.Event(call.EventString, "setbit", key)
	}
	ctx.Out.Int(was)
}

// becomesRaw is called before a write that gives a string the encoding raw, even if its bytes stay the same.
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

// putField writes n into a field of the string at key, whose present value is old. If possible, it changes only the bytes of
// the field, in place.
func putField(ctx *call.Context, ref keyspace.Ref, key []byte, old value.String, f value.BitField, offset uint64, n int64) {
	var room [9]byte // a field is part of at most 9 bytes
	first, end := f.Span(offset)
	part := room[:end-first]
	copy(part, old.Range(int(first), int(end)))
	f.Put(part, offset&7, n)
	ctx.DB.WriteAt(key, ref, int(first), part)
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

// unitOfRange parses the unit of a range, BYTE or BIT, or answers with an error. It returns the number of bits in a unit.
func unitOfRange(ctx *call.Context, arg []byte) (bits int64, ok bool) {
	switch {
	case command.IsWord(arg, "BYTE"):
		return 8, true
	case command.IsWord(arg, "BIT"):
		return 1, true
	}
	ctx.Out.Error(call.ErrSyntax)
	return 0, false
}

// bitRange returns the bits of a string of size bytes that a range selects. start and end are both included and count units
// of unit bits, from the end if they are negative. The result excludes to.
func bitRange(size int, start, end, unit int64) (from, to uint64) {
	total := int64(size) * 8 / unit
	if start < 0 {
		start = max(0, total+start)
	}
	if end < 0 {
		end = max(0, total+end)
	}
	if end = min(end, total-1); start > end {
		return 0, 0
	}
	return uint64(start * unit), uint64((end + 1) * unit)
}

func bitcountCommand(ctx *call.Context) {
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.Out.Int(0)
		return
	}
	start, end, unit := int64(0), int64(-1), int64(8)
	switch len(ctx.Args) {
	case 2:
	case 4, 5:
		if start, ok = ctx.Integer(ctx.Args[2]); !ok {
			return
		}
		if end, ok = ctx.Integer(ctx.Args[3]); !ok {
			return
		}
		if start < 0 && end < 0 && start > end {
			ctx.Out.Int(0)
			return
		}
		if len(ctx.Args) == 5 {
			if unit, ok = unitOfRange(ctx, ctx.Args[4]); !ok {
				return
			}
		}
	default:
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	s := ctx.Text(ref)
	from, to := bitRange(s.Len(), start, end, unit)
	ctx.SpendBytes(int((to - from) / 8))
	ctx.Out.Int(int64(s.CountBits(from, to)))
}

func bitposCommand(ctx *call.Context) {
	bit, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if bit&^1 != 0 {
		ctx.Out.Error(errBitArgument)
		return
	}
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found { // a string of infinitely many zeros
		ctx.Out.Int(-bit)
		return
	}
	s := ctx.Text(ref)
	from, to, ok := bitposRange(ctx, s.Len())
	if !ok {
		return
	}
	ctx.SpendBytes(int((to - from) / 8))
	at, ok := s.FindBit(byte(bit), from, to)
	switch {
	case ok:
		ctx.Out.Int(int64(at))
	case bit == 0 && from < to && len(ctx.Args) <= 4: // zeros follow the string
		ctx.Out.Int(int64(to))
	default:
		ctx.Out.Int(-1)
	}
}

// bitposRange parses which bits of a string of size bytes BITPOS looks at, or answers with an error.
func bitposRange(ctx *call.Context, size int) (from, to uint64, ok bool) {
	start, end, unit := int64(0), int64(-1), int64(8)
	n := len(ctx.Args)
	if n > 6 {
		ctx.Out.Error(call.ErrSyntax)
		return 0, 0, false
	}
	if n > 3 {
		if start, ok = ctx.Integer(ctx.Args[3]); !ok {
			return 0, 0, false
		}
	}
	if n == 6 {
		if unit, ok = unitOfRange(ctx, ctx.Args[5]); !ok {
			return 0, 0, false
		}
	}
	if n > 4 {
		if end, ok = ctx.Integer(ctx.Args[4]); !ok {
			return 0, 0, false
		}
	}
	from, to = bitRange(size, start, end, unit)
	return from, to, true
}

func bitopCommand(ctx *call.Context) {
	op, ok := bitOp(ctx.Args[1])
	if !ok {
		ctx.Out.Error(call.ErrSyntax)
		return
	}
	names := ctx.Args[3:]
	if op == value.BitNot && len(names) != 1 {
		ctx.Out.Error(errBitopNot)
		return
	}
	for _, key := range names {
		if _, _, ok := ctx.LookupTypedForRead(key, keyspace.TypeString); !ok {
			return
		}
	}
	size, longest := 0, 0
	sources := make([]value.String, len(names))
	for i, key := range names {
		if ref, found := ctx.DB.Find(key); found {
			sources[i] = ctx.DB.TextAt(ref, nil)
		}
		size, longest = size+sources[i].Len(), max(longest, sources[i].Len())
	}
	ctx.SpendBytes(size)
	ctx.SpendGrowth(0, longest)
	result, to := op.CombineStrings(sources), ctx.Args[2]
	ref, found := ctx.LookupWrite(to)
	switch {
	case len(result) > 0:
		ctx.DB.PutRawOwned(to, result, 0)
		ctx.Touched(to)
		ctx.Event(call.EventString, "set", to)
	case found:
		ctx.DB.Delete(ref)
		ctx.Touched(to)
		ctx.Event(call.EventGeneric, "del", to)
	}
	ctx.Out.Int(int64(len(result)))
}

func bitOp(word []byte) (value.BitOp, bool) {
	for i, name := range []string{"AND", "OR", "XOR", "NOT"} {
		if command.IsWord(word, name) {
			return value.BitOp(i), true
		}
	}
	return 0, false
}
