package strings

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func bitfieldCommands() []*command.Spec {
	const complexity = "O(1) for each operation"
	return []*command.Spec{
		{Name: "bitfield", Group: "bitmap", Since: "3.2.0", Complexity: complexity,
			Flags: command.Write | command.DenyOOM | command.Amplifies,
			Usage: "key operation=[GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] write_operation=<SET encoding offset value:integer" +
				" | INCRBY encoding offset increment> [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>]" +
				" <SET encoding offset value | INCRBY encoding offset increment> ...]]",
			Summary: "Get, set or increment integers of any width in a string",
			Keys:    command.BitfieldKey(), Handler: call.Handler(bitfieldCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "bitfield_ro", Usage: "key [GET encoding offset [GET encoding offset ...]]", Group: "bitmap", Since: "6.0.0",
			Complexity: complexity, Summary: "Return integers of any width in a string", Flags: command.ReadOnly | command.Fast,
			Keys: command.OneKey(command.RO | command.Access), Handler: call.Handler(bitfieldroCommand)},
	}
}

// fieldOp is one operation of BITFIELD: SET if set is true, INCRBY if add is true, otherwise GET.
type fieldOp struct {
	set, add bool
	field    value.BitField
	offset   uint64
	n        int64 // the value or the increment
	overflow value.Overflow
}

func bitfieldCommand(ctx *call.Context) {
	ops, writes, ok := parseFields(ctx)
	if !ok {
		return
	}
	if !writes {
		getFields(ctx, ops)
		return
	}
	changeFields(ctx, ops)
}

func bitfieldroCommand(ctx *call.Context) {
	ops, writes, ok := parseFields(ctx)
	switch {
	case !ok:
	case writes:
		ctx.Out.Error(errBitfieldRO)
	default:
		getFields(ctx, ops)
	}
}

// parseFields parses the operations, or replies with an error. writes reports whether one of them writes.
func parseFields(ctx *call.Context) (ops []fieldOp, writes, ok bool) {
	overflow := value.Wrap
	for args := ctx.Args[2:]; len(args) > 0; {
		if command.IsWord(args[0], "OVERFLOW") && len(args) > 1 {
			overflow, ok = overflowOf(args[1])
			if !ok {
				ctx.Out.Error(errOverflowType)
				return nil, false, false
			}
			args = args[2:]
			continue
		}
		op, used := fieldOp{overflow: overflow}, 4
		switch {
		case command.IsWord(args[0], "GET") && len(args) > 2:
			used = 3
		case command.IsWord(args[0], "SET") && len(args) > 3:
			op.set = true
			writes = true
		case command.IsWord(args[0], "INCRBY") && len(args) > 3:
			op.add = true
			writes = true
		default:
			ctx.Out.Error(call.ErrSyntax)
			return nil, false, false
		}
		if !parseField(ctx, &op, args[1:used]) {
			return nil, false, false
		}
		ops = append(ops, op)
		args = args[used:]
	}
	return ops, writes, true
}

// parseField parses the arguments of an operation, or replies with an error.
func parseField(ctx *call.Context, op *fieldOp, args [][]byte) (ok bool) {
	op.field, ok = value.ParseBitField(args[0])
	if !ok {
		ctx.Out.Error(errBitfieldType)
		return false
	}
	op.offset, ok = bitOffset(ctx, args[1], op.field.Bits)
	if ok && len(args) > 2 {
		op.n, ok = ctx.Integer(args[2])
	}
	return ok
}

func overflowOf(word []byte) (value.Overflow, bool) {
	for i, name := range []string{"WRAP", "SAT", "FAIL"} {
		if command.IsWord(word, name) {
			return value.Overflow(i), true
		}
	}
	return 0, false
}

// getFields executes operations that are all GET.
func getFields(ctx *call.Context, ops []fieldOp) {
	ref, found, ok := ctx.LookupTypedForRead(ctx.Args[1], keyspace.TypeString)
	if !ok {
		return
	}
	s := textIf(ctx, ref, found)
	ctx.Out.Array(len(ops))
	for _, op := range ops {
		ctx.Out.Int(s.Field(op.field, op.offset))
	}
}

// changeFields executes a list of operations that includes at least one write. As in Redis, the string first grows to the size that all
// writes need, even if every write then fails because of an overflow.
func changeFields(ctx *call.Context, ops []fieldOp) {
	key, size := ctx.Args[1], uint64(0)
	for _, op := range ops {
		if _, end := op.field.Span(op.offset); op.set || op.add {
			size = max(size, end)
		}
	}
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := textIf(ctx, ref, found)
	ctx.SpendGrowth(old.Len(), int(size))
	if ctx.CountsAllWork() {
		ctx.SpendBytes(2 * len(ops) * len(key)) // each operation looks up the key again
	}
	grows := uint64(old.Len()) < size
	becomesRaw(ctx, key, ref)
	ctx.DB.WriteAt(key, ref, int(max(size, uint64(old.Len()))), nil) // writing no bytes at an offset pads the string to that length
	changes := 0
	ctx.Out.Array(len(ops))
	for _, op := range ops {
		if !op.set && !op.add {
			ctx.Out.Int(textNow(ctx, key).Field(op.field, op.offset))
			continue
		}
		wrote, changed := changeField(ctx, key, op)
		if changed || (wrote && grows) {
			changes++
		}
	}
	if changes == 0 && grows {
		ctx.TouchedIn(ctx.DBNumber, key) // all writes have overflowed, but the string has grown
	}
	if changes > 0 {
		ctx.TouchedNCompat(key, changes)
		ctx.Event(call.EventString, "setbit", key)
	}
}

// textNow returns the current string at key. The key must exist.
func textNow(ctx *call.Context, key []byte) value.String {
	ref, _ := ctx.DB.Find(key)
	return ctx.Text(ref)
}

// changeField executes a SET or an INCRBY. It reports whether it wrote the field, and whether the field changed.
func changeField(ctx *call.Context, key []byte, op fieldOp) (wrote, changed bool) {
	ref, _ := ctx.DB.Find(key)
	s := ctx.Text(ref)
	old := s.Field(op.field, op.offset)
	base, by := old, op.n
	if op.set {
		base = op.n
		by = 0
	}
	next, fits := op.field.Add(base, by, op.overflow)
	switch {
	case !fits && op.overflow == value.Fail:
		ctx.Out.Null()
		return false, false
	case op.set:
		ctx.Out.Int(old)
	default:
		ctx.Out.Int(next)
	}
	putField(ctx, ref, key, s, op.field, op.offset, next)
	return true, next != old
}
