package lettercase

import (
	"strings"
	"testing"
	"unicode"
)

// Later versions of Unicode only add mappings. So these tests check each mapping with package unicode, and count them.

func TestLower(t *testing.T) {
	mapped := 0
	for r := range rune(unicode.MaxRune + 1) {
		if got := Lower(r); got != r {
			mapped++
			if got != unicode.ToLower(r) {
				t.Errorf("%U becomes %U", r, got)
			}
		}
	}
	if want := 1433; mapped != want {
		t.Errorf("%d letters have a lower case, want %d", mapped, want)
	}
}

func TestFold(t *testing.T) {
	mapped := 0
	for r := range rune(unicode.MaxRune + 1) {
		if got := Fold(r); got != r {
			mapped++
			if !strings.EqualFold(string(r), string(got)) || Fold(got) != got {
				t.Errorf("%U becomes %U", r, got)
			}
		}
	}
	if want := 1454; mapped != want {
		t.Errorf("%d letters are folded, want %d", mapped, want)
	}
}

func TestEqualFold(t *testing.T) {
	texts := []string{"", "k", "K", "\u212A", "ki", "KI", "Kİ", "kı", "ς", "Σ", "\xff", "\xfe", "\uFFFD"}
	for _, a := range texts {
		for _, b := range texts {
			if got, want := EqualFold(a, b), strings.EqualFold(a, b); got != want {
				t.Errorf("%+q and %+q: got %t, want %t", a, b, got, want)
			}
		}
	}
}
