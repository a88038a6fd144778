package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func bitfieldCommands() []*command.Spec {
	const complexity = "O(1) for each operation"
	return []*command.Spec{
		{Name: "bitfield", Group: "bitmap", Since: "3.2.0", Complexity: complexity, Flags: command.Write | command.DenyOOM,
			Usage: "key operation=[GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] write_operation=<SET encoding offset value:integer" +
				" | INCRBY encoding offset increment> [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>]" +
				" <SET encoding offset value | INCRBY encoding offset increment> ...]]",
			Summary: "Get, set or increment integers of any width in a string",
			Keys:    command.BitfieldKey(), Handler: handler(bitfieldCommand), Replicate: replicator(asIs)},
		{Name: "bitfield_ro", Usage: "key [GET encoding offset [GET encoding offset ...]]", Group: "bitmap", Since: "6.0.0",
			Complexity: complexity, Summary: "Return integers of any width in a string", Flags: command.ReadOnly | command.Fast,
			Keys: command.OneKey(command.RO | command.Access), Handler: handler(bitfieldroCommand)},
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

func bitfieldCommand(ctx *commandContext) {
	ops, writes, ok := ctx.parseFields()
	if !ok {
		return
	}
	if !writes {
		ctx.getFields(ops)
		return
	}
	ctx.changeFields(ops)
}

func bitfieldroCommand(ctx *commandContext) {
	ops, writes, ok := ctx.parseFields()
	switch {
	case !ok:
	case writes:
		ctx.out.Error(errBitfieldRO)
	default:
		ctx.getFields(ops)
	}
}

// parseFields parses the operations, or answers with an error. writes reports whether one of them writes.
func (ctx *commandContext) parseFields() (ops []fieldOp, writes, ok bool) {
	overflow := value.Wrap
	for args := ctx.args[2:]; len(args) > 0; {
		if command.IsWord(args[0], "OVERFLOW") && len(args) > 1 {
			if overflow, ok = overflowOf(args[1]); !ok {
				ctx.out.Error(errOverflowType)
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
			op.set, writes = true, true
		case command.IsWord(args[0], "INCRBY") && len(args) > 3:
			op.add, writes = true, true
		default:
			ctx.out.Error(errSyntax)
			return nil, false, false
		}
		if !ctx.parseField(&op, args[1:used]) {
			return nil, false, false
		}
		ops, args = append(ops, op), args[used:]
	}
	return ops, writes, true
}

// parseField parses the arguments of an operation, or answers with an error.
func (ctx *commandContext) parseField(op *fieldOp, args [][]byte) (ok bool) {
	if op.field, ok = value.ParseBitField(args[0]); !ok {
		ctx.out.Error(errBitfieldType)
		return false
	}
	if op.offset, ok = ctx.bitOffset(args[1], op.field.Bits); ok && len(args) > 2 {
		op.n, ok = ctx.integer(args[2])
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
func (ctx *commandContext) getFields(ops []fieldOp) {
	ref, found, ok := ctx.lookupTypedForRead(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	s := ctx.textIf(ref, found)
	ctx.out.Array(len(ops))
	for _, op := range ops {
		ctx.out.Int(op.field.Get(s, op.offset))
	}
}

// changeFields executes operations of which at least one writes. As in Redis, the string first grows to the size that all
// writes need, even if none of them writes because of an overflow.
func (ctx *commandContext) changeFields(ops []fieldOp) {
	key, size := ctx.args[1], uint64(0)
	for _, op := range ops {
		if _, end := op.field.Span(op.offset); op.set || op.add {
			size = max(size, end)
		}
	}
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	old := ctx.textIf(ref, found)
	ctx.spendGrowth(len(old), int(size))
	if ctx.countsAll() {
		ctx.spendBytes(2 * len(ops) * len(key)) // each operation looks up the key again
	}
	grows := uint64(len(old)) < size
	ctx.spliceOrMake(ref, key, old, int(max(size, uint64(len(old)))), nil)
	changes := 0
	ctx.out.Array(len(ops))
	for _, op := range ops {
		if !op.set && !op.add {
			ctx.out.Int(op.field.Get(ctx.textNow(key), op.offset))
			continue
		}
		if wrote, changed := ctx.changeField(key, op); changed || wrote && grows {
			changes++
		}
	}
	if changes == 0 && grows {
		ctx.touchedIn(ctx.number, key) // all writes have overflowed, but the string has grown
	}
	if changes > 0 {
		ctx.touchedNCompat(key, changes)
		ctx.event(EventString, "setbit", key)
	}
}

// textNow returns the string at key, which exists.
func (ctx *commandContext) textNow(key []byte) []byte {
	ref, _ := ctx.db.Find(key)
	return ctx.text(ref)
}

// changeField executes a SET or an INCRBY. It reports whether it wrote the field, and whether the field changed.
func (ctx *commandContext) changeField(key []byte, op fieldOp) (wrote, changed bool) {
	ref, _ := ctx.db.Find(key)
	s := ctx.text(ref)
	old := op.field.Get(s, op.offset)
	base, by := old, op.n
	if op.set {
		base, by = op.n, 0
	}
	next, fits := op.field.Add(base, by, op.overflow)
	switch {
	case !fits && op.overflow == value.Fail:
		ctx.out.Null()
		return false, false
	case op.set:
		ctx.out.Int(old)
	default:
		ctx.out.Int(next)
	}
	ctx.putField(ref, key, s, op.field, op.offset, next)
	return true, next != old
}
