package number

import (
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// newRand returns a random source and logs its seed.
func newRand(t testing.TB) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// randomInteger returns an integer of any size, one near the limits of 64 bits, or a text that is almost an
// integer.
func randomInteger(r *rand.Rand) string {
	switch r.IntN(4) {
	case 0:
		return strconv.Itoa(r.IntN(300) - 150)
	case 1:
		return strconv.FormatInt(int64(r.Uint64())>>r.IntN(64), 10)
	case 2:
		almost := []string{"", "-", "-0", "+1", "01", " 1", "1 ", "00", "-01", "9223372036854775808", "9223372036854775807",
			"-9223372036854775809", "-9223372036854775808", "18446744073709551616", "1.0", "\x00", "1\x00"}
		return almost[r.IntN(len(almost))]
	}
	b := []byte(strconv.FormatInt(int64(r.Uint64()), 10))
	b[r.IntN(len(b))] = byte(r.Uint32())
	return string(b)
}

// TestParseInt checks that ParseInt accepts exactly the text that strconv produces for an integer.
func TestParseInt(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 20000 {
		s := randomInteger(r)
		want, err := strconv.ParseInt(s, 10, 64)
		canonical := err == nil && strconv.FormatInt(want, 10) == s
		if n, ok := ParseInt([]byte(s)); ok != canonical || ok && n != want {
			t.Fatalf("ParseInt(%q) = %d, %v, want %d, %v", s, n, ok, want, canonical)
		}
	}
}

// TestParseFloat checks which numbers ParseFloat accepts, and that others such as "1_0" are rejected.
func TestParseFloat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		text string
		want float64
	}{
		{"0x10", 16}, {"5.", 5}, {".5", 0.5}, {"-Infinity", math.Inf(-1)}, {"+5", 5}, {"0x.8", 0.5}, {"1e-5", 1e-5},
		{"0e99999999999", 0}, {"5e-324", 5e-324},
	} {
		if f, ok := ParseFloat([]byte(c.text)); !ok || f != c.want {
			t.Errorf("%q: got %v, %v, want %v", c.text, f, ok, c.want)
		}
	}
	for _, text := range []string{"", " 1", "1 ", "nan", "1_0", "0x_1p0", "1e", "0x", ".", "1e309", "1e-400", "0b1", "1\x00"} {
		if f, ok := ParseFloat([]byte(text)); ok {
			t.Errorf("%q: got %v, want it to be refused", text, f)
		}
	}
}

// TestAppendFloat checks that floats are formatted as in Redis.
func TestAppendFloat(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		f    float64
		want string
	}{
		{0, "0"}, {math.Copysign(0, -1), "-0"}, {0.1, "0.10000000000000001"}, {100, "100"}, {1e16, "10000000000000000"},
		{1e17, "1e+17"}, {1e-4, "0.0001"}, {1e-5, "1.0000000000000001e-05"}, {math.Inf(-1), "-inf"}, {1.5, "1.5"},
		{math.MaxFloat64, "1.7976931348623157e+308"},
	} {
		if got := string(AppendFloat(nil, c.f)); got != c.want {
			t.Errorf("%v: got %q, want %q", c.f, got, c.want)
		}
	}
}

// TestLongDouble checks results of INCRBYFLOAT, which uses the long double of C on amd64.
func TestLongDouble(t *testing.T) {
	t.Parallel()
	const invalid, infinite = "-ERR value is not a valid float", "-ERR increment would produce NaN or Infinity"
	for _, c := range [][3]string{
		{"0.1", "0.2", "0.3"}, {"10.50", "0.1", "10.6"}, {"5.0e3", "2.0e2", "5200"}, {"3.0e3", "0", "3000"},
		{"-0", "-0", "0"}, {"1", "1e-20", "1"}, {"1e308", "0",
			"99999999999999999996685879655845645660560099847415567207797047994921734868838061872100126921888539320446747225054013223152134749593960583597420814430196418767959100019603190778663109604507106667939153395788938914560543563061268364901618630217086589253444881623791300855757318142424510452728255046343928578048"},
		{"1", "x", invalid}, {"nan", "1", invalid}, {"1", "inf", infinite}, {"1.1e4932", "1.1e4932", infinite},
		{"1", strings.Repeat("1", maxLongText), invalid}, {"1e-4960", "1", invalid}, {"1e-4940", "1", "1"},
	} {
		if got := incrByFloat(c[0], c[1]); got != c[2] {
			t.Errorf("%q + %q = %q, want %q", c[0], c[1], got, c[2])
		}
	}
	if got := string(NewLongDouble(math.MinInt64).Append(nil)); got != "-9223372036854775808" {
		t.Errorf("math.MinInt64: got %s", got)
	}
	if x, ok := ParseLongDouble([]byte("-inf")); !ok || !x.IsInf() || string(x.Append(nil)) != "-inf" {
		t.Error("-inf is not parsed or not formatted as an infinity")
	}
}

// FuzzNumbers parses arbitrary text as a number of each kind, and formats and parses the result again.
func FuzzNumbers(f *testing.F) {
	for _, s := range redistest.Numerals() {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		x, ok := ParseLongDouble(b)
		if ok {
			text := x.Append(nil)
			y, ok := ParseLongDouble(text)
			if !ok || string(y.Append(nil)) != string(text) {
				t.Fatalf("%q is parsed as another long double", text)
			}
		}
		if d, ok2 := ParseFloat(b); ok2 {
			if !ok && len(b) < maxLongText {
				t.Fatalf("%q is accepted as a double, but not as a long double", b)
			}
			if again, ok := ParseFloat(AppendFloat(nil, d)); !ok || again != d {
				t.Fatalf("%v: got %v after formatting and parsing it", d, again)
			}
		}
		if n, ok := ParseInt(b); ok && strconv.FormatInt(n, 10) != string(b) {
			t.Fatalf("ParseInt accepts %q, but would not format the integer like this", b)
		}
	})
}

func BenchmarkLongDouble(b *testing.B) {
	a, c, dst := []byte("10.50"), []byte("0.1"), make([]byte, 0, 64)
	for b.Loop() {
		x, _ := ParseLongDouble(a)
		y, _ := ParseLongDouble(c)
		sum, _ := x.Add(y)
		sum.Append(dst)
	}
}
