package vectorset

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The defaults and limits of options, as in Redis.
const (
	defaultM        = 16
	defaultAddEF    = 200
	defaultSearchEF = 100
	defaultCount    = 10
	maxEF           = 1_000_000
)

// parseVector parses FP32 and a blob, or VALUES with a count and that many numbers, at the start of args. It returns the arguments that
// follow. numbers is nil if the vector is invalid.
func parseVector(ctx *call.Context, args [][]byte) (numbers []float32, rest [][]byte) {
	switch {
	case len(args) < 2:
		return nil, nil
	case command.IsWord(args[0], "FP32"):
		return parseBlob(ctx, args[1]), args[2:]
	case !command.IsWord(args[0], "VALUES"):
		return nil, nil
	}
	dim, ok := parseBetween(args[1], 1, min(maxDim, len(args)-2))
	if !ok {
		return nil, nil
	}
	numbers = make([]float32, dim)
	for i, arg := range args[2:][:dim] {
		x, ok := parseFloat(ctx, arg)
		if !ok {
			return nil, nil
		}
		numbers[i] = toFloat32(x)
	}
	return numbers, args[2+dim:]
}

func parseBlob(ctx *call.Context, blob []byte) (numbers []float32) {
	if len(blob) == 0 || len(blob)%4 != 0 || len(blob) > 4*maxDim {
		return nil
	}
	ctx.SpendBytes(len(blob))
	numbers = make([]float32, len(blob)/4)
	for i := range numbers {
		numbers[i] = floatAt(blob, i)
	}
	return numbers
}

func parseFloat(ctx *call.Context, arg []byte) (x float64, ok bool) {
	ctx.Spend(int64(len(arg) / call.DigitsPerUnit))
	return number.ParseFloat(arg)
}

// toFloat32 rounds x. Unlike a conversion, it is also defined if x is out of range.
func toFloat32(x float64) float32 {
	if math.Abs(x) > math.MaxFloat32 {
		x = math.Copysign(math.Inf(1), x)
	}
	return float32(x)
}

// parseBetween parses an integer, and reports whether it is in the given range.
func parseBetween(arg []byte, lowest, highest int) (n int, ok bool) {
	wide, ok := number.ParseInt(arg)
	return int(wide), ok && int64(lowest) <= wide && wide <= int64(highest)
}
