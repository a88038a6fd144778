package number

import (
	"math"
	"testing"
)

// TestShortest uses texts from Redis 8.6.3.
func TestShortest(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"0", "-0", "inf", "-inf", "0.1", "-1.5", "1000000000", "4611686018427387904", "-4611686018427387904", "4611686018427389000",
		"1e+19", "99999999999999990000000", "0.000001", "1e-7", "0.0012345678", "1.2345678e-4", "1234.5678901", "1.23456789012e+4",
		"12345.678901", "5e-324", "2.2250738585072014e-308", "1.7976931348623157e+308", "0.30000000000000004",
	} {
		f, _ := ParseFloat([]byte(text))
		if got := string(AppendShortest(nil, f)); got != text {
			t.Errorf("got %s, want %s", got, text)
		}
	}
	if got := string(AppendShortest(nil, math.Copysign(math.NaN(), -1))); got != "nan" {
		t.Errorf("NaN is %s", got)
	}
	if got := string(AppendCompact(nil, 1e9)); got != "1e+9" {
		t.Errorf("the compact text of 1e9 is %s", got)
	}
}

func TestShortestReadsBack(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for exponent := range uint64(2047) {
		for _, mantissa := range []uint64{0, 1, 1<<52 - 1, r.Uint64() >> 12, r.Uint64() >> (12 + r.IntN(52))} {
			f := -math.Float64frombits(exponent<<52 | mantissa)
			text := AppendCompact(nil, f)
			if got, ok := ParseFloat(text); !ok || got != f || len(text) > 25 {
				t.Fatalf("%g has the text %s", f, text)
			}
		}
	}
}
