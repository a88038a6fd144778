package kernel

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"testing"
)

// sample returns a vector of n elements and their values. It is the same on every CPU.
func sample(r *rand.PCG, f Format, n int) (string, []float64) {
	var blob []byte
	values := make([]float64, n)
	for i := range values {
		x := float64(int32(r.Uint64())) / (1 << 24)
		switch f {
		case Int8:
			x = math.Floor(x)
		case Uint8:
			x = math.Floor(x) + 128
		}
		blob, _ = f.Append(blob, x)
		values[i] = x
		if f != Float64 {
			values[i] = float64(element(f, blob[i*f.Size():]))
		}
	}
	return string(blob), values
}

func element(f Format, b []byte) float32 {
	var block [lanes]float32
	f.widen(&block, string(b))
	return block[0]
}

// TestSum compares with a plain sum, and with golden bits. Those must never change, because stored graphs and logs depend on them.
func TestSum(t *testing.T) {
	for f, golden := range map[Format]uint32{
		Float32: 0xeb7df62e, Float64: 0x6a3ef08a, Float16: 0x630c5fc4, BFloat16: 0x77560c4d, Int8: 0x23738afd, Uint8: 0xfcbbd642,
	} {
		r := rand.NewPCG(1, 2)
		var results []byte
		for n := 0; n < 2000; n += 1 + n/70*50 {
			a, x := sample(r, f, n)
			b, y := sample(r, f, n)
			var product, squares float64
			for i := range n {
				product += x[i] * y[i]
				squares += (x[i] - y[i]) * (x[i] - y[i])
			}
			for kind, want := range []float64{Product: product, SquaredDifference: squares} {
				got := Sum(f, Term(kind), a, b, "")
				if math.Abs(got-want) > 0.01*float64(n) {
					t.Errorf("format %d, term %d, %d elements: got %v, want %v", f, kind, n, got, want)
				}
				results = binary.LittleEndian.AppendUint64(results, math.Float64bits(got))
			}
		}
		if got := crc32.ChecksumIEEE(results); got != golden {
			t.Errorf("format %d: the checksum is %#08x, want %#08x", f, got, golden)
		}
	}
}

// FuzzEqualBits compares the assembly with the portable code.
func FuzzEqualBits(f *testing.F) {
	r := rand.NewPCG(3, 4)
	for _, mask := range []byte{0xff, 0xbf, 0x9f, 0x83, 0x80} { // from NaN and overflow down to subnormal numbers
		for size := 256; size < 4000; size += 333 {
			data := make([]byte, size)
			for i := range data {
				data[i] = byte(r.Uint64()) & mask
			}
			f.Add(data)
		}
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		s := string(data)
		for _, format := range []Format{Float32, Float16, BFloat16, Int8, Uint8} {
			size := len(s) / 2 &^ (lanes*format.Size() - 1)
			a, b := s[:size], s[len(s)-size:] // b is not aligned
			for _, kind := range []Term{Product, SquaredDifference} {
				got, want := Sum(format, kind, a, b, a), float64(sumBlocksPortable(format, kind, a, b))
				if math.Float64bits(got) != math.Float64bits(want) && (!math.IsNaN(got) || !math.IsNaN(want)) {
					t.Errorf("format %d, term %d: got %x, want %x", format, kind, got, want)
				}
			}
		}
	})
}

// TestNarrowFloats checks all finite numbers of 16 bits, and the rounding between each and the next.
func TestNarrowFloats(t *testing.T) {
	for f, infinity := range map[Format]uint16{Float16: infinity16, BFloat16: 0x7f80} {
		value := func(h uint16) float64 { return float64(element(f, binary.LittleEndian.AppendUint16(nil, h))) }
		check := func(x float64, want uint16) {
			if got, _ := f.Append(nil, x); binary.LittleEndian.Uint16(got) != want {
				t.Fatalf("format %d: %v becomes %x, want %#x", f, x, got, want)
			}
		}
		for h := range infinity {
			check(value(h), h)
			check(value(h|sign16), h|sign16)
			check((value(h)+value(h+1))/2, h+h&1)
		}
		check(1e300, infinity)
	}
}

func TestAppendRefuses(t *testing.T) {
	for f, numbers := range map[Format][]float64{Float32: {math.NaN()}, Int8: {-129, 128, 0.5}, Uint8: {-1, 256, math.Inf(1)}} {
		for _, x := range numbers {
			if _, ok := f.Append(nil, x); ok {
				t.Errorf("format %d accepts %v", f, x)
			}
		}
	}
}

// BenchmarkSum measures vectors of 768 elements in the cache. Compare it with -tags portable.
func BenchmarkSum(b *testing.B) {
	for f := range Uint8 + 1 {
		v, _ := sample(rand.NewPCG(1, 2), f, 768)
		b.Run(fmt.Sprint("format=", f), func(b *testing.B) {
			for b.Loop() {
				Sum(f, Product, v, v, "")
			}
		})
	}
}
