package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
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
			Summary: "Set a bit of a string, and return its old value", Flags: w,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: handler(setbitCommand),
			Replicate: replicator(asIs)},
		{Name: "getbit", Usage: "key offset", Group: "bitmap", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Return a bit of a string", Flags: r | command.Fast, Keys: read, Handler: handler(getbitCommand)},
		{Name: "bitcount", Usage: "key index=[start end [BYTE | BIT]]", Group: "bitmap", Since: "2.6.0", Complexity: "O(N) for N bytes",
			Summary: "Count the bits that are 1 in a string, or in a part of it", Flags: r, Keys: read, Handler: handler(bitcountCommand)},
		{Name: "bitpos", Usage: "key bit index=[start end_index=[end [BYTE | BIT]]]", Group: "bitmap", Since: "2.8.7",
			Complexity: "O(N) for N bytes", Summary: "Return the position of the first bit that is 1, or 0, in a string or a part of it", Flags: r, Keys: read,
			Handler: handler(bitposCommand)},
		{Name: "bitop", Usage: "operation destkey key [key ...]", Group: "bitmap", Since: "2.6.0", Complexity: "O(N) for N bytes",
			Summary: "Combine strings bit by bit with AND, OR, XOR or NOT, and store the result", Flags: w,
			Keys:    command.Keys(command.KeyAt(2, command.OW|command.Update), command.KeyRange(3, -1, 1, command.RO|command.Access)),
			Handler: handler(bitopCommand), Replicate: replicator(asIs)},
	}
}

// bitOffset parses the offset of a bit, or answers with an error. If unit is not 0, "#n" stands for n units.
func (ctx *commandContext) bitOffset(arg []byte, unit uint64) (uint64, bool) {
	factor := int64(1)
	if unit > 0 && len(arg) > 0 && arg[0] == '#' {
		arg, factor = arg[1:], int64(unit)
	}
	n, ok := number.ParseInt(arg)
	if !ok || n < 0 || n > math.MaxInt64/factor || n*factor>>3 >= ctx.state.parameters.protoMaxBulk {
		ctx.out.Error(errBitOffset)
		return 0, false
	}
	return uint64(n * factor), true
}

func setbitCommand(ctx *commandContext) {
	key := ctx.args[1]
	offset, ok := ctx.bitOffset(ctx.args[2], 0)
	if !ok {
		return
	}
	bit, ok := number.ParseInt(ctx.args[3])
	if !ok || bit&^1 != 0 {
		ctx.out.Error(errBit)
		return
	}
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := ctx.textIf(ref, found)
	ctx.spendGrowth(len(old), int(offset>>3))
	was := value.Bit(old, offset)
	grows := offset>>3 >= uint64(len(old))
	ctx.putField(ref, key, old, value.BitField{Bits: 1}, offset, bit)
	if grows || was != uint64(bit) {
		ctx.touched(key)
		ctx.event(EventString, "setbit", key)
	}
	ctx.out.Int(int64(was))
}

// textIf returns the string at ref if found is set, and nil otherwise.
func (ctx *commandContext) textIf(ref keyspace.Ref, found bool) []byte {
	if !found {
		return nil
	}
	return ctx.text(ref)
}

// putField writes n into a field of the string at key, whose present value is old. If possible, it changes only the bytes of
// the field, in place.
func (ctx *commandContext) putField(ref keyspace.Ref, key, old []byte, f value.BitField, offset uint64, n int64) {
	var room [9]byte // a field is part of at most 9 bytes
	first, end := f.Span(offset)
	part := room[:end-first]
	if first < uint64(len(old)) {
		copy(part, old[first:])
	}
	f.Put(part, offset&7, n)
	ctx.spliceOrMake(ref, key, old, int(first), part)
}

// spliceOrMake is splice for a key that may not exist.
func (ctx *commandContext) spliceOrMake(ref keyspace.Ref, key, old []byte, offset int, v []byte) {
	if ref.Found() {
		ctx.splice(ref, key, old, offset, v)
		return
	}
	ctx.db.PutRawOwned(key, value.Splice(nil, offset, v), 0)
}

func getbitCommand(ctx *commandContext) {
	offset, ok := ctx.bitOffset(ctx.args[2], 0)
	if !ok {
		return
	}
	if ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString); ok {
		ctx.out.Int(int64(value.Bit(ctx.textIf(ref, found), offset)))
	}
}

// unitOfRange parses the unit of a range, BYTE or BIT, or answers with an error. It returns the number of bits in a unit.
func (ctx *commandContext) unitOfRange(arg []byte) (bits int64, ok bool) {
	switch {
	case command.IsWord(arg, "BYTE"):
		return 8, true
	case command.IsWord(arg, "BIT"):
		return 1, true
	}
	ctx.out.Error(errSyntax)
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

func bitcountCommand(ctx *commandContext) {
	ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.out.Int(0)
		return
	}
	start, end, unit := int64(0), int64(-1), int64(8)
	switch len(ctx.args) {
	case 2:
	case 4, 5:
		if start, ok = ctx.integer(ctx.args[2]); !ok {
			return
		}
		if end, ok = ctx.integer(ctx.args[3]); !ok {
			return
		}
		if start < 0 && end < 0 && start > end {
			ctx.out.Int(0)
			return
		}
		if len(ctx.args) == 5 {
			if unit, ok = ctx.unitOfRange(ctx.args[4]); !ok {
				return
			}
		}
	default:
		ctx.out.Error(errSyntax)
		return
	}
	s := ctx.text(ref)
	from, to := bitRange(len(s), start, end, unit)
	ctx.spendBytes(int((to - from) / 8))
	ctx.out.Int(int64(value.CountBits(s, from, to)))
}

func bitposCommand(ctx *commandContext) {
	bit, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	if bit&^1 != 0 {
		ctx.out.Error(errBitArgument)
		return
	}
	ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found { // a string of infinitely many zeros
		ctx.out.Int(-bit)
		return
	}
	s := ctx.text(ref)
	from, to, ok := ctx.bitposRange(len(s))
	if !ok {
		return
	}
	ctx.spendBytes(int((to - from) / 8))
	at, ok := value.FindBit(s, byte(bit), from, to)
	switch {
	case ok:
		ctx.out.Int(int64(at))
	case bit == 0 && from < to && len(ctx.args) <= 4: // zeros follow the string
		ctx.out.Int(int64(to))
	default:
		ctx.out.Int(-1)
	}
}

// bitposRange parses which bits of a string of size bytes BITPOS looks at, or answers with an error.
func (ctx *commandContext) bitposRange(size int) (from, to uint64, ok bool) {
	start, end, unit := int64(0), int64(-1), int64(8)
	n := len(ctx.args)
	if n > 6 {
		ctx.out.Error(errSyntax)
		return 0, 0, false
	}
	if n > 3 {
		if start, ok = ctx.integer(ctx.args[3]); !ok {
			return 0, 0, false
		}
	}
	if n == 6 {
		if unit, ok = ctx.unitOfRange(ctx.args[5]); !ok {
			return 0, 0, false
		}
	}
	if n > 4 {
		if end, ok = ctx.integer(ctx.args[4]); !ok {
			return 0, 0, false
		}
	}
	from, to = bitRange(size, start, end, unit)
	return from, to, true
}

func bitopCommand(ctx *commandContext) {
	op, ok := bitOp(ctx.args[1])
	if !ok {
		ctx.out.Error(errSyntax)
		return
	}
	names := ctx.args[3:]
	if op == value.BitNot && len(names) != 1 {
		ctx.out.Error(errBitopNot)
		return
	}
	for _, key := range names {
		if _, _, ok := ctx.lookupTypedForRead(key, keyspace.TypeString); !ok {
			return
		}
	}
	size, longest := 0, 0
	sources := make([][]byte, len(names))
	for i, key := range names {
		if ref, found := ctx.db.Find(key); found {
			if sources[i] = ctx.text(ref); ref.IsInt() {
				sources[i] = append([]byte(nil), sources[i]...) // ctx.text has a buffer for one integer only
			}
		}
		size, longest = size+len(sources[i]), max(longest, len(sources[i]))
	}
	ctx.spendBytes(size)
	ctx.spendGrowth(0, longest)
	result, to := op.Combine(sources), ctx.args[2]
	ref, found := ctx.lookupWrite(to)
	switch {
	case len(result) > 0:
		ctx.db.PutRawOwned(to, result, 0)
		ctx.touched(to)
		ctx.event(EventString, "set", to)
	case found:
		ctx.db.Delete(ref)
		ctx.touched(to)
		ctx.event(EventGeneric, "del", to)
	}
	ctx.out.Int(int64(len(result)))
}

func bitOp(word []byte) (value.BitOp, bool) {
	for i, name := range []string{"AND", "OR", "XOR", "NOT"} {
		if command.IsWord(word, name) {
			return value.BitOp(i), true
		}
	}
	return 0, false
}
