package strings

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func lcsCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "lcs", Usage: "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]", Group: "string", Since: "7.0.0",
			Complexity: "O(N*M) for strings of N and M bytes", Summary: "Return the longest common subsequence of two strings",
			Flags: command.ReadOnly, Keys: command.KeyRange(1, 2, 1, command.RO|command.Access), Handler: call.Handler(lcsCommand)},
	}
}

// lcsOptions holds the options of LCS.
type lcsOptions struct {
	length, index, withLength bool
	shortest                  int64
}

// parse parses the options. If they are invalid, it replies with an error.
func (o *lcsOptions) parse(ctx *call.Context, args [][]byte) bool {
	for i := 0; i < len(args); i++ {
		switch {
		case command.IsWord(args[i], "IDX"):
			o.index = true
		case command.IsWord(args[i], "LEN"):
			o.length = true
		case command.IsWord(args[i], "WITHMATCHLEN"):
			o.withLength = true
		case command.IsWord(args[i], "MINMATCHLEN") && i+1 < len(args):
			i++
			n, ok := ctx.Integer(args[i])
			if !ok {
				return false
			}
			o.shortest = max(0, n)
		default:
			ctx.Out.Error(call.ErrSyntax)
			return false
		}
	}
	if o.index && o.length {
		ctx.Out.Error("ERR If you want both the length and indexes, please just use IDX.")
		return false
	}
	return true
}

func lcsCommand(ctx *call.Context) {
	a, okA := lcsText(ctx, ctx.Args[1])
	b, okB := lcsText(ctx, ctx.Args[2])
	if !okA || !okB {
		ctx.Out.Error("ERR The specified keys must contain string values")
		return
	}
	var o lcsOptions
	if !o.parse(ctx, ctx.Args[3:]) {
		return
	}
	if a.Len() >= math.MaxUint32-1 || b.Len() >= math.MaxUint32-1 {
		ctx.Out.Error("ERR String too long for LCS")
		return
	}
	if int64(a.Len()+1)*int64(b.Len()+1) > ctx.Parameters.ProtoMaxBulk/4 {
		ctx.Out.Error("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
		return
	}
	const cellsPerUnit = 5
	ctx.Spend(int64(a.Len()+1) * int64(b.Len()+1) / cellsPerUnit)
	const bytesPerCell = 4
	ctx.UseMemory(int64(a.Len()+1) * int64(b.Len()+1) * bytesPerCell)
	common, matches := lcs(a.Bytes(), b.Bytes())
	switch {
	case o.length:
		ctx.Out.Int(int64(len(common)))
	case !o.index:
		ctx.Out.Bulk(common)
	default:
		o.answer(ctx, matches, len(common))
	}
}

// lcsText returns the string at a key, which is empty if the key does not exist. If the key has another type, ok is false,
// and the caller replies with an error.
func lcsText(ctx *call.Context, key []byte) (text value.String, ok bool) {
	ref, found := ctx.Lookup(key)
	if !found {
		return text, true
	}
	if ref.Type() != keyspace.TypeString {
		return text, false
	}
	text = ctx.DB.TextAt(ref, nil)
	ctx.SpendBytes(text.Len())
	return text, true
}

// lcsMatch is a run of bytes that both strings contain. It begins at index a in the first string and at index b in the second.
type lcsMatch struct{ a, b, length int }

// answer replies with the matches, the last one first, and the total length.
func (o *lcsOptions) answer(ctx *call.Context, matches []lcsMatch, length int) {
	matches = slices.DeleteFunc(matches, func(m lcsMatch) bool { return int64(m.length) < o.shortest })
	ctx.Out.Map(2)
	ctx.Out.Text("matches")
	ctx.Out.Array(len(matches))
	for _, m := range matches {
		if o.withLength {
			ctx.Out.Array(3)
		} else {
			ctx.Out.Array(2)
		}
		for _, at := range []int{m.a, m.b} {
			ctx.Out.Array(2)
			ctx.Out.Int(int64(at))
			ctx.Out.Int(int64(at + m.length - 1))
		}
		if o.withLength {
			ctx.Out.Int(int64(m.length))
		}
	}
	ctx.Out.Text("len")
	ctx.Out.Int(int64(length))
}

// lcs returns the longest common subsequence of a and b and the matches that it consists of, the last one first. If there
// are several subsequences of that length, it returns the one that Redis finds.
func lcs(a, b []byte) (common []byte, matches []lcsMatch) {
	width := len(b) + 1
	// best[i*width+j] is the length of the longest common subsequence of a[:i] and b[:j].
	best := make([]uint32, (len(a)+1)*width)
	for i := 1; i <= len(a); i++ {
		row := best[i*width : (i+1)*width]
		above := best[(i-1)*width : i*width]
		for j := 1; j <= len(b); j++ {
			if a[i-1] == b[j-1] {
				row[j] = above[j-1] + 1
			} else {
				row[j] = max(above[j], row[j-1])
			}
		}
	}
	i, j := len(a), len(b)
	for i > 0 && j > 0 {
		if a[i-1] != b[j-1] {
			if best[(i-1)*width+j] > best[i*width+j-1] {
				i--
			} else {
				j--
			}
			continue
		}
		i, j = i-1, j-1
		common = append(common, a[i])
		if n := len(matches) - 1; n >= 0 && matches[n].a == i+1 && matches[n].b == j+1 {
			matches[n] = lcsMatch{i, j, matches[n].length + 1}
		} else {
			matches = append(matches, lcsMatch{i, j, 1})
		}
	}
	slices.Reverse(common)
	return common, matches
}
