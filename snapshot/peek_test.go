package snapshot

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func peekedKeys(r *Reader, limit int) (keys []string) {
	r.PeekKeys(limit, func(key []byte) { keys = append(keys, string(key)) })
	return keys
}

func TestPeekKeys(t *testing.T) {
	file := "REDIS0010" + "\x00\x01a\x01x" + "\xfc12345678\x00\x01b\xc1xx" + "\x00\x01c\x40\x50" + strings.Repeat("x", 80) +
		"\x00\x01d\xc3\x02\x01\x00x" + "\x00\x01e\x01x" + "\x02\x01f\x01\x01x" + "\x00\x01g\x01x" + "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	r := NewReader(strings.NewReader(file), Limits{})
	for _, want := range [][]string{{"b", "c", "d"}, nil, nil, {"e"}, nil} { // f is a set, at which peeking stops
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
		if _, _, err := r.String(); err != nil {
			t.Fatal(err)
		}
		if got := peekedKeys(r, 3); !slices.Equal(got, want) {
			t.Errorf("at byte %d: got %q, want %q", r.Offset(), got, want)
		}
	}
}

func FuzzPeekKeys(f *testing.F) {
	f.Add([]byte("\x00\x01a\xc3\x02\x01\x00x\xfc12345678\x00\x01b\xc1xx"))
	f.Fuzz(func(t *testing.T, data []byte) {
		r := NewReader(bytes.NewReader(data), Limits{})
		if r.fill() == nil && (len(peekedKeys(r, 4)) > 4 || r.Offset() != 0) {
			t.Error("PeekKeys has passed its limit, or consumed input")
		}
	})
}
