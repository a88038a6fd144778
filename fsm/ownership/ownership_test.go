package ownership

import (
	"encoding/hex"
	"testing"

	"github.com/redraftdb/redraft/fsm/slots"
)

func expect(t *testing.T, got, want Answer) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func TestSourceStepsLateAndTwice(t *testing.T) {
	t.Parallel()
	s, a := New(0), Attempt{0, 1, 1, slots.Range(0, 9)}
	next := Attempt{0, 1, 2, slots.Range(10, 19)}
	expect(t, s.Freeze(a), Outdated)
	expect(t, New(1).Leave(a), Invalid)
	for range 2 {
		expect(t, s.Leave(a), OK)
	}
	expect(t, s.Give(a, Receipt{}), Refused)
	expect(t, s.Drop(a), Refused)
	expect(t, s.Freeze(a), OK)
	expect(t, s.Leave(a), OK)
	expect(t, s.Give(a, Receipt{Items: 1}), OK)
	expect(t, s.Give(a, Receipt{Items: 2}), OK)
	expect(t, s.Abort(a), Refused)
	expect(t, s.Leave(next), Busy)
	if s.Flush() || s.Receipt.Items != 1 || s.Serves(0, false) {
		t.Fatal("given slots were flushed or served, or their receipt has changed")
	}
	expect(t, s.Drop(a), OK)
	expect(t, s.Retake(a), Refused)
	s.Swept(a.Slots)
	expect(t, s.Leave(a), Outdated)
	expect(t, s.Leave(Attempt{0, 1, 2, a.Slots}), Refused)
	expect(t, s.Leave(next), OK)
	expect(t, s.Abort(a), Outdated)
}

func TestTargetDecidesOnce(t *testing.T) {
	t.Parallel()
	s, a := New(1), Attempt{0, 1, 1, slots.Range(0, 9)}
	expect(t, s.Take(a, Receipt{}, 0, 5), Refused)
	expect(t, s.Arrive(a), Refused)
	expect(t, s.Take(a, Receipt{}, 0, 6), Refused)

	b, other := Attempt{0, 1, 2, a.Slots}, Attempt{2, 1, 1, slots.Range(9, 10)}
	expect(t, s.Arrive(other), OK)
	expect(t, s.Arrive(b), Busy)
	expect(t, s.Take(other, Receipt{}, 0, 7), Refused)
	s.Swept(s.Leftover)
	expect(t, s.Arrive(b), OK)
	for _, wrong := range []Receipt{{Items: 1}, {Digest: 1}, {Keys: 1}} {
		expect(t, s.Clone().Take(b, wrong, 0, 8), Refused)
	}
	expect(t, s.Take(b, Receipt{}, 0, 8), Taken)
	expect(t, s.Take(b, Receipt{}, 3, 9), Taken)
	expect(t, s.CancelArrival(b), Taken)
	expect(t, s.Take(a, Receipt{}, 0, 10), Outdated)
	if s.Owned != b.Slots || s.ArrivalFrom(0).Index != 8 {
		t.Errorf("the target owns %v since entry %d", s.Owned, s.ArrivalFrom(0).Index)
	}
}

func TestSeal(t *testing.T) {
	t.Parallel()
	s := New(1)
	in := Attempt{0, 1, 1, slots.Range(0, 9)}
	out := Attempt{1, 2, 1, slots.Range(0, 9)}
	expect(t, New(0).Seal(), Invalid)
	s.Arrive(in)
	s.Take(in, Receipt{}, 0, 8)
	expect(t, s.Seal(), Refused)
	s.Leave(out)
	s.Freeze(out)
	s.Give(out, Receipt{})
	expect(t, s.Seal(), Busy)
	s.Drop(out)
	s.Swept(out.Slots)
	in.Number++
	expect(t, s.Arrive(in), OK)
	expect(t, s.Seal(), OK)
	s, err := Decode(s.Encode())
	if err != nil {
		t.Fatal(err)
	}
	expect(t, s.Take(in, Receipt{}, 0, 9), Refused)
	s.Swept(in.Slots)
	in.Number++
	expect(t, s.Arrive(in), Refused)
	expect(t, s.Seal(), OK)
}

func TestStatus(t *testing.T) {
	t.Parallel()
	for a := Invalid; a <= Outdated; a++ {
		if got, index := ParseStatus(a.Status(7)); got != a || (index == 7) != (a == Taken) {
			t.Errorf("%v is read as %v with index %d", a, got, index)
		}
	}
}

func TestEncoding(t *testing.T) {
	t.Parallel()
	s := New(1)
	in := Attempt{0, 1, 3, slots.Range(0, 9)}
	out := Attempt{1, 2, 4, slots.Range(5, 5)}
	s.Arrive(in)
	s.Take(in, Receipt{}, 0, 8)
	s.Leave(out)
	s.Freeze(out)
	s.Give(out, Receipt{1, 2, 3, 4})
	const golden = "010304" + "07302d342c362d39" + "00" + "0102040135" + "01020304" + "00010303302d39" + "02000008"
	b := s.Encode()
	if got := hex.EncodeToString(b); got != golden {
		t.Errorf("got %s, want %s", got, golden)
	}
	if again, err := Decode(b); err != nil || !again.Equal(s) {
		t.Errorf("the state is not read back: %v", err)
	}
	if _, err := Decode(b[:len(b)-1]); err == nil {
		t.Error("a truncated state is accepted")
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(New(0).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := Decode(b); err == nil {
			if again, err := Decode(s.Encode()); err != nil || !again.Equal(s) {
				t.Errorf("the state is not read back: %v", err)
			}
		}
	})
}
