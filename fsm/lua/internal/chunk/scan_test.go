package chunk

import (
	"strings"
	"testing"
)

// TestDepth repeats pieces of source code. Those that fill the parser's stack must be rejected, and no others.
func TestDepth(t *testing.T) {
	t.Parallel()
	limits := Limits{Depth: 20, Tokens: 1000, Functions: 100}
	for deep, pieces := range map[bool][]string{
		true: {"(", "{", "a[", "do ", "if a then ", "if a then else ", "repeat ", "function() ", "- ", "not ", "#", "a^", "a^-", "a..",
			"a.b:c'x'{}..", "a+b..", "-(a)^", "function() end..", "function() repeat until "},
		false: {"a+", "a- -b*", "a^b+", "a..b,", "a=-b..c ", "a..b==", "not a and ", "f()", "a=#b do end ", "repeat until not a ",
			"'('", "--(\n", "[[{]]", "elseif a..b then ", "a=-b function f() end ", ")"},
	} {
		for _, piece := range pieces {
			if err := Check(strings.Repeat(piece, 30), limits); (err != nil) != deep {
				t.Errorf("%q: got the error %v", piece, err)
			}
		}
	}
}

// TestCounts tries the limits of tokens and functions from both sides.
func TestCounts(t *testing.T) {
	t.Parallel()
	limits := Limits{Depth: 20, Tokens: 100, Functions: 5}
	for piece, most := range map[string]int{"a ": limits.Tokens, "function() end ": limits.Functions} {
		if Check(strings.Repeat(piece, most), limits) != nil || Check(strings.Repeat(piece, most+1), limits) == nil {
			t.Errorf("%q: the limit is not %d", piece, most)
		}
	}
}
