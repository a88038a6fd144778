package document

import (
	"bytes"
	"cmp"
)

// Compare orders two numbers, strings, booleans or nulls. For other pairs ok is false.
func Compare(a, b Node, m Meter) (order int, ok bool) {
	m.Spend(workValue)
	switch {
	case a.Kind() == Int && b.Kind() == Int:
		return cmp.Compare(a.Int(), b.Int()), true
	case a.IsNumber() && b.IsNumber():
		m.Spend(a.WorkDecoding() + b.WorkDecoding())
		return cmp.Compare(a.Float(), b.Float()), true
	case a.Kind() != b.Kind() || a.IsContainer():
		return 0, false
	case a.Kind() == String:
		m.Spend(int64(min(a.Size(), b.Size()) / scannedPerUnit))
		return bytes.Compare(a.Text(), b.Text()), true
	}
	return cmp.Compare(a.tag(), b.tag()), true // tagFalse is less than tagTrue
}

// Equal reports whether two values have the same contents. The order of members does not matter, and 1 equals 1.0.
func Equal(a, b Node, m Meter) bool { return equal(a, b, false, m) }

// Identical is like Equal, except that an Int differs from every Float.
func Identical(a, b Node, m Meter) bool { return equal(a, b, true, m) }

func equal(a, b Node, sameKinds bool, m Meter) bool {
	if !a.IsContainer() || a.Kind() != b.Kind() {
		order, ok := Compare(a, b, m)
		kindsMatch := !sameKinds || a.Kind() == b.Kind()
		return ok && order == 0 && kindsMatch
	}
	m.Spend(a.WorkLen() + b.WorkLen())
	if a.Len() != b.Len() {
		return false
	}
	var s Step
	for e := range a.stored {
		s.Name = e.name.Text()
		if other, found := b.At(Location{s}, m); !found || !equal(e.value, other, sameKinds, m) {
			return false
		}
		s.Index++
	}
	return true
}
