package clib

import (
	"math"
	"testing"
)

// TestStrtod checks the value of a number at the beginning of a text, and the number of bytes that Strtod used.
func TestStrtod(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text string
		f    float64
		n    int
	}{
		{" 10 apples", 10, 3}, {"-1.5e3x", -1500, 6}, {"1e", 1, 1}, {".5.", 0.5, 2}, {".", 0, 0}, {"", 0, 0}, {"0x", 0, 1},
		{"0x1p-1", 0.5, 6}, {"0x.8", 0.5, 4}, {"+infinityx", math.Inf(1), 9}, {"-Inf", math.Inf(-1), 4}, {"1_0", 1, 1},
	} {
		if f, n := Strtod(c.text); f != c.f || n != c.n {
			t.Errorf("%q: got %v, %d bytes, want %v, %d bytes", c.text, f, n, c.f, c.n)
		}
	}
	if f, n := Strtod("nan(12)3"); !math.IsNaN(f) || n != 7 {
		t.Errorf("nan(12)3: got %v, %d bytes, want NaN, 7 bytes", f, n)
	}
}

// TestIntegers checks that floats are converted to integers as C does on amd64, even if they are out of range.
func TestIntegers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		f   float64
		i64 int64
		u64 uint64
		i32 int32
	}{
		{-1.9, -1, math.MaxUint64, -1}, {1 << 40, 1 << 40, 1 << 40, math.MinInt32},
		{1 << 63, math.MinInt64, 1 << 63, math.MinInt32}, {math.NaN(), math.MinInt64, 1 << 63, math.MinInt32},
	} {
		if i, u, s := ToInt64(c.f), ToUint64(c.f), ToInt32(c.f); i != c.i64 || u != c.u64 || s != c.i32 {
			t.Errorf("%v: got %d, %d, %d, want %d, %d, %d", c.f, i, u, s, c.i64, c.u64, c.i32)
		}
	}
}

// TestConversion checks numbers that are formatted with the flags of printf.
func TestConversion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{Conversion{Width: 5, Precision: -1, Letter: 'd', Zero: true}.Int(-42), "-0042"},
		{Conversion{Precision: 3, Letter: 'd', Plus: true}.Int(7), "+007"},
		{Conversion{Precision: -1, Letter: 'X', Alternate: true}.Uint(255), "0XFF"},
		{Conversion{Precision: -1, Letter: 'g', Alternate: true}.Float(1), "1.00000"},
		{Conversion{Width: 6, Minus: true, Precision: -1, Letter: 'f'}.Float(math.Inf(1)), "inf   "},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
