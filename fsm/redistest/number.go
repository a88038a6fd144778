package redistest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
)

// Numerals returns strings that are edge cases of what C's strtod and strtold accept.
func Numerals() []string {
	return []string{
		"", "0", "-0", "-0.0", "00", "+5", "-+5", "5.", ".5", ".", "-.", "1e5", "1e", "1e+", "1E5", "e5", "1e5.0",
		" 1", "1 ", "1\x00", "1_0", "0x_1", "0x", "0x.", "0x1", "0x10", "-0x1p3", "0x1p", "0x.8", "0x8.", "0X1P+2", "0x1.8p-1",
		"0x1e5", "0xg", "0b1", "0o7", "inf", "-inf", "+INF", "infinity", "Infinit", "infinityy", "nan", "-nan", "nan(1)",
		"1e308", "-1e308", "1.7976931348623157e308", "1.7976931348623159e308", "1e309", "1e-20", "5.0e3", "3.0e3",
		"5e-324", "2e-324", "2.4703282292062327e-324", "2.4703282292062328e-324", "1e-400", "4.9e-324", "2.2250738585072011e-308",
		"1e4932", "1.18973149535723176502e4932", "1.18973149535723176506e4932", "1.19e4932", "1e4933", "1e-4940", "1e-4951",
		"3.6e-4951", "1e99999999999", "1e-99999999999", "0e99999999999", "0x1p16383", "0x1p16384", "0x1p-16445", "0x1p-16446",
		"0x1.fffffffffffffffep16383", "0x1.ffffffffffffffffp16383",
		"18446744073709551615", "18446744073709551616", "18446744073709551617", "18446744073709551618", "18446744073709551619",
		"18446744073709551617.0000000000000000000000000000000000000000000000000000000000000000000000",
		"18446744073709551617.0000000000000000000000000000000000000000000000000000000000000000000001",
		"9223372036854775807", "-9223372036854775808", "0.000000000000000005", "0.0000000000000000049999", "-0.000000000000000005",
		"0x1p-58", "0x1p-59", "0x3p-58", "0x1p-61", "0x.0000000000000000000001p90", "123456789012345678901234567890",
		"0.1", "0.2", "1.1", "3.14159265358979323846", "100000000000000000000000.5", "17179869184.00000001",
	}
}

// RandomNumeral returns a string that is a valid or almost valid number: an element of Numerals, an ordinary number, a number with random
// digits and exponent, or a number at or near the midpoint between two neighbouring doubles or long doubles.
func RandomNumeral(r *rand.Rand) string {
	sign := []string{"", "-", "+"}[r.IntN(3)]
	switch r.IntN(9) {
	case 0:
		list := Numerals()
		return list[r.IntN(len(list))]
	case 1:
		return strconv.FormatInt(int64(r.Uint64())>>r.IntN(64), 10)
	case 2:
		return strconv.FormatFloat(r.NormFloat64()*1000, 'f', r.IntN(12), 64)
	case 3:
		return strconv.FormatFloat(math.Float64frombits(r.Uint64()), 'g', 1+r.IntN(25), 64)
	case 4:
		return fmt.Sprintf("%s%d.%020de%d", sign, r.IntN(100), r.Uint64(), r.IntN(60)-30)
	case 5:
		return fmt.Sprintf("%s0x%x.%xp%d", sign, r.Uint64()>>r.IntN(64), r.Uint64()>>r.IntN(64), r.IntN(200)-140)
	case 6: // 65 significant bits: a tie for a long double
		return fmt.Sprintf("%s0x1%016xp%d", sign, r.Uint64()|1, r.IntN(60)-100) + "0"[:r.IntN(2)]
	case 7:
		return sign + digits(r, 1+r.IntN(40)) + "." + digits(r, r.IntN(60)) + fmt.Sprintf("e%d", r.IntN(12000)-6000)
	}
	return sign + digits(r, 1+r.IntN(30)) + "." + digits(r, r.IntN(30))
}

func digits(r *rand.Rand, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('0' + r.IntN(10))
	}
	return string(b)
}
