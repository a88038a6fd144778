package hll

import (
	"bytes"
	"math/rand/v2"
	"strconv"
	"testing"
)

// TestEncodings raises random registers in a sparse sketch, a dense one, and an array. All three must remain
// equal.
func TestEncodings(t *testing.T) {
	t.Parallel()
	for round := range uint64(20) {
		rnd := rand.New(rand.NewPCG(round, 1))
		most := []int{40, 3000, 20000}[round%3]
		var model Union
		s := New()
		d, err := ToDense(New())
		if err != nil {
			t.Fatal(err)
		}
		spread := []int{30, Registers}[rnd.IntN(2)]
		for step := range 4000 {
			i := (Registers - 10 + rnd.IntN(spread)) % Registers
			n := byte(1 + rnd.IntN(4))
			if rnd.IntN(2000) == 0 {
				n = 33
			}
			want := n > model[i]
			model[i] = max(model[i], n)
			was, changed := s, false
			s, changed, err = RaiseRegister(s, i, n, most)
			if err != nil || changed != want {
				t.Fatalf("round %d, step %d: sparse sketch: changed is %v, want %v; error %v", round, step, changed, want, err)
			}
			_, changed, err = RaiseRegister(d, i, n, most)
			if err != nil || changed != want {
				t.Fatalf("round %d, step %d: dense sketch: changed is %v, want %v; error %v", round, step, changed, want, err)
			}
			if _, cached := CachedCount(s); want && cached && !IsDense(s) {
				t.Fatal("a sketch has a cached count after it was changed")
			}
			if !IsDense(s) && len(s) > max(most, len(was)) {
				t.Fatalf("a sparse sketch has %d bytes, more than the limit", len(s))
			}
			if step%500 == 0 {
				checkRegisters(t, &model, s, d)
			}
		}
		checkRegisters(t, &model, s, d)
	}
}

// checkRegisters fails the test unless each sketch has the given registers, even after conversion to a dense one.
func checkRegisters(t *testing.T, want *Union, sketches ...[]byte) {
	t.Helper()
	for _, b := range sketches {
		var got Union
		if err := got.Merge(b); err != nil {
			t.Fatal(err)
		}
		if got != *want {
			t.Fatal("registers differ")
		}
		full, err := ToDense(bytes.Clone(b))
		if err != nil || !bytes.Equal(RegisterValues(full), want[:]) {
			t.Fatalf("registers differ after ToDense; error %v", err)
		}
		if n, err := Count(b); err != nil || n != want.Count() {
			t.Fatalf("got count %d, want %d; error %v", n, want.Count(), err)
		}
	}
}

// TestCount counts 50,000 different elements, each added twice, and checks the counts of a full and of an empty
// sketch.
func TestCount(t *testing.T) {
	t.Parallel()
	b := New()
	for i := range 100_000 {
		var err error
		b, _, err = Add(b, strconv.AppendInt(nil, int64(i%50_000), 10), 3000)
		if err != nil {
			t.Fatal(err)
		}
	}
	if n, err := Count(b); err != nil || n < 48_500 || n > 51_500 {
		t.Errorf("50000 elements: got count %d, error %v", n, err)
	}
	full, _ := ToDense(New())
	for i := range Registers {
		raiseDense(full, i, hashBits+1)
	}
	if n, _ := Count(full); n != 1<<63 {
		t.Errorf("full sketch: got count %d", n)
	}
	if n, _ := Count(New()); n != 0 {
		t.Errorf("empty sketch: got count %d", n)
	}
}

// TestSelfTest runs the test of PFSELFTEST.
func TestSelfTest(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("counts ten million elements")
	}
	if err := SelfTest(7, 3000); err != nil {
		t.Error(err)
	}
}

// FuzzSketch uses arbitrary bytes as a sketch. No function may panic. All must agree whether the sketch is
// corrupt, and a valid sketch must remain valid.
func FuzzSketch(f *testing.F) {
	f.Add(New(), uint16(0), byte(1))
	short := New()
	f.Add(short[:len(short)-1], uint16(16383), byte(3))
	s, _, _ := RaiseRegister(New(), 77, 5, 3000)
	f.Add(s, uint16(76), byte(5))
	f.Add(append(s, 0x80, 0x81), uint16(78), byte(40))
	d, _ := ToDense(s)
	f.Add(d, uint16(16383), byte(60))
	f.Fuzz(func(t *testing.T, b []byte, index uint16, n byte) {
		if !IsSketch(b) {
			return
		}
		var u Union
		bad := u.Merge(b)
		if _, err := Count(b); (err == nil) != (bad == nil) {
			t.Fatalf("Count returns error %v, Merge %v", err, bad)
		}
		if _, err := ToDense(b); (err == nil) != (bad == nil) {
			t.Fatalf("ToDense returns error %v, Merge %v", err, bad)
		}
		if !IsDense(b) {
			_ = DecodeRuns(b)
		}
		i, v := int(index)%Registers, n%50+1
		out, _, err := RaiseRegister(bytes.Clone(b), i, v, 3000)
		if err != nil || bad != nil {
			return
		}
		u[i] = max(u[i], v)
		var got Union
		if err := got.Merge(out); err != nil || got != u {
			t.Fatalf("RaiseRegister changed other registers of a valid sketch; error %v", err)
		}
	})
}
