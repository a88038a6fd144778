package number

import (
	"math"
	"strconv"
)

// AppendShortest appends f with the fewest digits that read back as the same number ("0.1"), as Redis shows a score since 7.2.
func AppendShortest(dst []byte, f float64) []byte {
	if math.IsInf(f, 0) || f == math.Trunc(f) {
		return AppendFloat(dst, f)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, 64)
}
