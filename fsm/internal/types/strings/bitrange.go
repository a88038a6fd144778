package strings

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A bitRange is the part of a string that BITCOUNT or BITPOS looks at.
type bitRange struct {
	start, end int64 // both included; negative ones count from the end
	unit       int64 // bits per unit of start and end: 8 or 1
}

// rangeProblems holds the error for each invalid argument of a bitRange. The commands differ in which one they report first.
type rangeProblems struct{ start, end, unit string }

// parseBitRange parses "[start [end [BYTE | BIT]]]". Too many arguments count as an invalid start.
func parseBitRange(args [][]byte) (r bitRange, p rangeProblems) {
	if len(args) > 3 {
		return r, rangeProblems{start: call.ErrSyntax}
	}
	r.start, p.start = integerAt(args, 0, 0)
	r.end, p.end = integerAt(args, 1, -1)
	r.unit = 8
	switch {
	case len(args) < 3 || command.IsWord(args[2], "BYTE"):
	case command.IsWord(args[2], "BIT"):
		r.unit = 1
	default:
		p.unit = call.ErrSyntax
	}
	return r, p
}

// integerAt parses args[i], or returns fallback if there is no such argument.
func integerAt(args [][]byte, i int, fallback int64) (n int64, problem string) {
	if i >= len(args) {
		return fallback, ""
	}
	if n, ok := number.ParseInt(args[i]); ok {
		return n, ""
	}
	return 0, call.ErrNotInteger
}

// bits returns the offsets [from, to) of the bits that the range selects in a string of size bytes.
func (r bitRange) bits(size int) (from, to uint64) {
	total := int64(size) * 8 / r.unit
	if r.start < 0 {
		r.start = max(0, total+r.start)
	}
	if r.end < 0 {
		r.end = max(0, total+r.end)
	}
	r.end = min(r.end, total-1)
	if r.start > r.end {
		return 0, 0
	}
	return uint64(r.start * r.unit), uint64((r.end + 1) * r.unit)
}

// lookupBitmap returns the string at the command's key. problem is the error from parsing the range, or empty. If the key is missing, the
// key has another type, or problem is set, lookupBitmap replies and ok is false. The reply for a missing key is ifMissing. The dialect
// decides whether the range or the key is checked first.
func lookupBitmap(ctx *call.Context, problem string, ifMissing int64) (s value.String, ok bool) {
	if problem != "" && ctx.Dialect().Keys.BitRangeCheckedFirst {
		ctx.Out.Error(problem)
		return s, false
	}
	ref, found, ok := ctx.LookupTyped(ctx.Args[1], keyspace.TypeString)
	switch {
	case !ok:
	case !found:
		ctx.Out.Int(ifMissing)
	case problem != "":
		ctx.Out.Error(problem)
	default:
		return ctx.Text(ref), true
	}
	return s, false
}

func bitcountCommand(ctx *call.Context) {
	r, p := parseBitRange(ctx.Args[2:])
	// A start without an end is a Valkey extension. If the start is invalid or the feature level is too low, reply as Redis does.
	if len(ctx.Args) == 3 && (p.start != "" || !ctx.HasRedis8()) {
		p.start = call.ErrSyntax
	}
	reversed := r.end < r.start && r.start < 0
	if reversed && !ctx.Dialect().Keys.BitRangeCheckedFirst {
		p.unit = ""
	}
	s, ok := lookupBitmap(ctx, cmp.Or(p.start, p.end, p.unit), 0)
	switch {
	case !ok:
	case reversed:
		ctx.Out.Int(0)
	default:
		from, to := r.bits(s.Len())
		ctx.SpendBytes(int((to - from) / 8))
		ctx.Out.Int(int64(s.CountBits(from, to)))
	}
}

func bitposCommand(ctx *call.Context) {
	bit, ok := ctx.Integer(ctx.Args[2])
	if !ok {
		return
	}
	if bit < 0 || bit > 1 {
		ctx.Out.Error(errBitArgument)
		return
	}
	r, p := parseBitRange(ctx.Args[3:])
	ifMissing := -bit // a missing key is an endless string of zeros: a 0 is found at position 0, and a 1 is not found (-1)
	s, ok := lookupBitmap(ctx, cmp.Or(p.start, p.unit, p.end), ifMissing)
	if !ok {
		return
	}
	from, to := r.bits(s.Len())
	ctx.SpendBytes(int((to - from) / 8))
	at, found := s.FindBit(byte(bit), from, to)
	switch {
	case found:
		ctx.Out.Int(int64(at))
	case bit == 0 && from < to && len(ctx.Args) <= 4: // without an end argument, the string counts as padded with zeros
		ctx.Out.Int(int64(to))
	default:
		ctx.Out.Int(-1)
	}
}
