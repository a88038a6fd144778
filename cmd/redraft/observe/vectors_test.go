package observe

import (
	"strings"
	"testing"
)

// TestVectors: each type of element must have the bytes that the search commands expect, and be shown as the same numbers again.
func TestVectors(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, numbers, bytes string }{
		{"FLOAT64", "1, -2", "\x00\x00\x00\x00\x00\x00\xf0\x3f\x00\x00\x00\x00\x00\x00\x00\xc0"},
		{"FLOAT32", "1, -2", "\x00\x00\x80\x3f\x00\x00\x00\xc0"},
		{"BFLOAT16", "1, -2", "\x80\x3f\x00\xc0"},
		{"FLOAT16", "0.1, -2", "\x66\x2e\x00\xc0"},
		{"FLOAT16", "5.96e-08, 0", "\x01\x00\x00\x00"},
		{"INT8", "1, -2", "\x01\xfe"},
		{"UINT8", "0, 255", "\x00\xff"},
	} {
		f := indexField{value{list: []value{whole("data_type"), whole(c.kind), whole("dim"), whole("2")}}}
		if got, err := f.encodeVector(strings.Split(c.numbers, ", ")); got != c.bytes || err != nil {
			t.Errorf("%s %s: got %q, %v, want %q", c.kind, c.numbers, got, err, c.bytes)
		}
		if got := f.describeVector(whole(c.bytes), false); got != "["+c.numbers+"]" {
			t.Errorf("%s %s: is shown as %s", c.kind, c.numbers, got)
		}
	}
}
