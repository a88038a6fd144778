package listpack

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/snapshot"
)

// newRand returns a random source and logs its seed.
func newRand(t testing.TB) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// randomText returns an integer near the limits of an encoding, a text that is almost an integer, or a string with
// a length near the limits of an encoding.
func randomText(r *rand.Rand) []byte {
	switch r.IntN(8) {
	case 0:
		return strconv.AppendInt(nil, int64(r.IntN(300)-150), 10)
	case 1:
		edge := int64(1) << []int{7, 12, 15, 23, 31, 63}[r.IntN(6)]
		if r.IntN(2) == 0 {
			edge = -edge
		}
		return strconv.AppendInt(nil, edge+int64(r.IntN(5)-2), 10)
	case 2:
		return strconv.AppendInt(nil, int64(r.Uint64()), 10)
	case 3:
		odd := []string{"", "-", "-0", "+1", "01", " 1", "1 ", "00", "-01", "9223372036854775808",
			"-9223372036854775809", "18446744073709551616", "1.0", "\x00", "1\x00"}
		return []byte(odd[r.IntN(len(odd))])
	case 4:
		return randomBytes(r, []int{61, 63, 64, 65, 125, 126, 127, 128, 4094, 4095, 4096, 4097}[r.IntN(12)])
	case 5:
		return randomBytes(r, 16375+r.IntN(10))
	}
	return randomBytes(r, r.IntN(12))
}

func randomBytes(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// isValid reports whether a snapshot may contain b as a listpack.
func isValid(b []byte) bool {
	_, err := snapshot.ValidateListpack(b)
	return err == nil
}

// texts returns the elements of a listpack as text.
func texts(lp Listpack) [][]byte {
	out := [][]byte{}
	for e, ok := lp.First(); ok; e, ok = lp.Next(e) {
		out = append(out, e.AppendValue(nil))
	}
	return out
}

// checkPack fails the test unless a listpack has the expected elements. It uses all methods that read one.
func checkPack(t testing.TB, lp Listpack, want [][]byte) {
	t.Helper()
	if !isValid(lp) {
		t.Fatalf("got an invalid listpack: %x", []byte(lp))
	}
	if lp.Count() != len(want) {
		t.Fatalf("Count: got %d, want %d", lp.Count(), len(want))
	}
	if got := texts(lp); !slices.EqualFunc(got, want, bytes.Equal) {
		t.Fatalf("got %q, want %q", got, want)
	}
	i := len(want)
	for e, ok := lp.Last(); ok; e, ok = lp.Prev(e) {
		i--
		if !e.Equal(want[i]) || e.Len() != len(want[i]) || string(e.Bytes(nil)) != string(want[i]) || e.String() != string(want[i]) {
			t.Fatalf("element %d, read backwards: got %q, want %q", i, e.String(), want[i])
		}
	}
	if i != 0 {
		t.Fatalf("read backwards, %d elements are missing", i)
	}
	for i := range want {
		e, ok := lp.Index(i)
		f, ok2 := lp.Index(i - len(want))
		if !ok || !ok2 || e.Offset != f.Offset || !e.Equal(want[i]) {
			t.Fatalf("Index(%d): got %q, want %q", i, e.String(), want[i])
		}
	}
	if _, ok := lp.Index(len(want)); ok {
		t.Fatal("Index returns an element after the last")
	}
	if _, ok := lp.Index(-len(want) - 1); ok {
		t.Fatal("Index returns an element before the first")
	}
}

// TestListpackModel makes random changes to a listpack and to a slice, and compares them.
func TestListpackModel(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 60 {
		lp, model := New(nil), [][]byte{}
		var spare []byte
		for range 60 {
			before, copied := slices.Clone(lp), lp
			lp, model = randomEdit(r, spare, lp, model)
			if !bytes.Equal(copied, before) {
				t.Fatal("a change has overwritten its input")
			}
			if &lp[0] != &copied[0] {
				spare = copied
			}
			checkPack(t, lp, model)
			checkFind(t, r, lp, model)
		}
	}
}

// randomEdit makes the same random change to a listpack and to its model, and returns the results. It writes the
// new listpack to dst.
func randomEdit(r *rand.Rand, dst []byte, lp Listpack, model [][]byte) (Listpack, [][]byte) {
	model = slices.Clone(model)
	v, w := randomText(r), randomText(r)
	i := 0
	if len(model) > 0 {
		i = r.IntN(len(model))
	}
	e, ok := lp.Index(i)
	op := r.IntN(6)
	switch {
	case op == 0:
		own := slices.Clone(lp)
		return own.Append(own, v, w), append(model, v, w)
	case op == 1 || !ok:
		return lp.Append(dst, v), append(model, v)
	case op == 2:
		return lp.Insert(dst, e.Offset, v, w), slices.Insert(model, i, v, w)
	case op == 3 || op == 4 && len(model) < 5:
		return lp.Replace(dst, e.Offset, v), slices.Replace(model, i, i+1, v)
	default:
		n := r.IntN(4)
		return lp.Delete(dst, e.Offset, n), slices.Delete(model, i, min(i+n, len(model)))
	}
}

// checkFind compares Find with a search in the model.
func checkFind(t *testing.T, r *rand.Rand, lp Listpack, model [][]byte) {
	t.Helper()
	for range 3 {
		v, skip := randomText(r), r.IntN(3)
		if len(model) > 0 && r.IntN(4) > 0 {
			v = model[r.IntN(len(model))]
		}
		want := -1
		for i := 0; i < len(model) && want < 0; i += skip + 1 {
			if bytes.Equal(model[i], v) {
				want = i
			}
		}
		e, ok := lp.Find(v, skip)
		if ok != (want >= 0) {
			t.Fatalf("Find(%q, %d) = %v, want position %d", v, skip, ok, want)
		}
		if f, _ := lp.Index(want); ok && f.Offset != e.Offset {
			t.Fatalf("Find(%q, %d): got offset %d, want %d", v, skip, e.Offset, f.Offset)
		}
	}
}

// goldenPack is a listpack in a dump of redis-server 7.0.15, for a hash with these fields and values.
type goldenPack struct {
	elements []string
	want     string
}

func goldenPacks() []goldenPack {
	return []goldenPack{
		{nil, "\x07\x00\x00\x00\x00\x00\xff"},
		{[]string{"f", "0", "", "127"}, "\x10\x00\x00\x00\x04\x00\x81f\x02\x00\x01\x80\x01\x7f\x01\xff"},
		{[]string{"128", "-1", "4095", "-4096"}, "\x13\x00\x00\x00\x04\x00\xc0\x80\x02\xdf\xff\x02\xcf\xff\x02\xd0\x00\x02\xff"},
		{[]string{"4096", "-4097", "32767", "-32768"},
			"\x17\x00\x00\x00\x04\x00\xf1\x00\x10\x03\xf1\xff\xef\x03\xf1\xff\x7f\x03\xf1\x00\x80\x03\xff"},
		{[]string{"32768", "-8388608"}, "\x11\x00\x00\x00\x02\x00\xf2\x00\x80\x00\x04\xf2\x00\x00\x80\x04\xff"},
		{[]string{"8388608", "-2147483648"}, "\x13\x00\x00\x00\x02\x00\xf3\x00\x00\x80\x00\x05\xf3\x00\x00\x00\x80\x05\xff"},
		{[]string{"2147483648", "-9223372036854775808"}, "\x1b\x00\x00\x00\x02\x00" +
			"\xf4\x00\x00\x00\x80\x00\x00\x00\x00\x09\xf4\x00\x00\x00\x00\x00\x00\x00\x80\x09\xff"},
		{[]string{"-0", "01"}, "\x0f\x00\x00\x00\x02\x00\x82-0\x03\x8201\x03\xff"},
	}
}

// TestListpackGolden compares listpacks with those of redis-server, byte for byte.
func TestListpackGolden(t *testing.T) {
	t.Parallel()
	for _, c := range goldenPacks() {
		lp := New(nil)
		for _, e := range c.elements {
			lp = lp.Append(nil, []byte(e))
		}
		if string(lp) != c.want {
			t.Errorf("%q: got %x, want %x", c.elements, []byte(lp), c.want)
		}
	}
}

// TestListpackManyElements checks the count of a listpack around the length from which its header no longer
// contains it.
func TestListpackManyElements(t *testing.T) {
	t.Parallel()
	lp, one := New(nil), []byte("1")
	for n := 1; n <= 65540; n++ {
		lp = lp.Append(lp, one)
		if n > 65530 && lp.Count() != n {
			t.Fatalf("Count: got %d, want %d", lp.Count(), n)
		}
	}
	if lp.headerCount() != uncounted || !isValid(lp) {
		t.Fatal("the header contains a count, or the listpack is invalid")
	}
	for n := 65539; n > 65530; n-- {
		lp = lp.Delete(nil, HeaderSize, 1)
		if lp.Count() != n || lp.headerCount() != min(n, uncounted) || !isValid(lp) {
			t.Fatalf("Count: got %d, and %d in the header, want %d", lp.Count(), lp.headerCount(), n)
		}
	}
}

// TestComparingDoesNotCopy uses a text that is too long for a copy on the stack.
func TestComparingDoesNotCopy(t *testing.T) {
	long := make([]byte, 200)
	v, same := Text(make([]byte, len(long))), Matcher(long)
	n := testing.AllocsPerRun(100, func() {
		if !v.Equal(long) || !same(v) {
			t.Error("equal texts differ")
		}
	})
	if n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

func TestListpackNoAllocation(t *testing.T) {
	lp := tenFields()
	dst, field, v := make([]byte, 0, 4096), []byte("field:5"), []byte("value")
	e, _ := lp.Find(field, 1)
	if n := testing.AllocsPerRun(100, func() {
		got := lp.Replace(dst, e.Offset, v)
		got = got.Append(got, field, v)
		lp.Insert(dst, e.Offset, v, field)
		lp.Delete(dst, e.Offset, 2)
		for e, ok := got.First(); ok; e, ok = got.Next(e) {
			_ = e.Equal(v)
		}
	}); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

// FuzzRead reads arbitrary bytes that are a valid listpack. Writing the elements again must not take more bytes.
func FuzzRead(f *testing.F) {
	f.Add([]byte(New(nil)))
	f.Add([]byte(tenFields()))
	f.Add([]byte(New(nil).Append(nil, bytes.Repeat([]byte("x"), 200), []byte("-70000"), []byte("3000000000"))))
	f.Fuzz(func(t *testing.T, b []byte) {
		if !isValid(b) {
			return
		}
		lp := Listpack(b)
		all := texts(lp)
		checkPack(t, lp, all)
		again := New(nil).Append(nil, all...)
		if len(again) > len(lp) {
			t.Fatalf("encoded again, the listpack has %d bytes, want at most %d", len(again), len(lp))
		}
		checkPack(t, again, all)
	})
}

// FuzzListpack makes random changes with arbitrary seeds, and compares a listpack with a slice.
func FuzzListpack(f *testing.F) {
	f.Add(uint64(1), uint64(2))
	f.Fuzz(func(t *testing.T, a, b uint64) {
		r := rand.New(rand.NewPCG(a, b))
		lp, model := New(nil), [][]byte{}
		for range 20 {
			lp, model = randomEdit(r, nil, lp, model)
			checkPack(t, lp, model)
		}
	})
}

// TestValueLen checks that the length of a number is that of its text.
func TestValueLen(t *testing.T) {
	t.Parallel()
	for _, n := range []int64{0, -1, 9, 10, math.MaxInt64, math.MinInt64} {
		if v := Number(n); v.Len() != len(v.String()) {
			t.Errorf("%d: got length %d", n, v.Len())
		}
	}
}

func tenFields() Listpack {
	lp := New(nil)
	for i := range 10 {
		lp = lp.Append(lp, fmt.Appendf(nil, "field:%d", i), fmt.Appendf(nil, "value of %d", i*i*i))
	}
	return lp
}

func BenchmarkListpackFind(b *testing.B) {
	lp := tenFields()
	var fields [10][]byte
	for i := range fields {
		fields[i] = fmt.Appendf(nil, "field:%d", i)
	}
	i := 0
	for b.Loop() {
		i++
		if i == 10 {
			i = 0
		}
		e, ok := lp.Find(fields[i], 1)
		if v, _ := lp.Next(e); !ok || v.Len() == 0 {
			b.Fatal("not found")
		}
	}
}

func BenchmarkListpackReplace(b *testing.B) {
	lp, dst, v := tenFields(), make([]byte, 0, 512), []byte("another value")
	e, _ := lp.Find([]byte("field:5"), 1)
	e, _ = lp.Next(e)
	for b.Loop() {
		lp.Replace(dst, e.Offset, v)
	}
}
