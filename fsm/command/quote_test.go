package command

import "testing"

// TestQuotedLength checks that QuotedLength returns the length of what AppendQuoted writes.
func TestQuotedLength(t *testing.T) {
	t.Parallel()
	for c := range 256 {
		b := []byte{'a', byte(c)}
		if got, want := QuotedLength(b), len(AppendQuoted(nil, b)); got != want {
			t.Errorf("QuotedLength(%q) = %d, want %d", b, got, want)
		}
	}
}
