package glob

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestMatch checks patterns whose results are known. Redis gives the same results.
func TestMatch(t *testing.T) {
	t.Parallel()
	tests := []struct {
		pattern, s string
		want       bool
	}{
		{"", "", true},
		{"*", "", true},
		{"**", "", false},
		{"?", "", false},
		{"", "a", false},
		{"*", "a", true},
		{"**", "a", true},
		{"hello", "hello", true},
		{"hello", "hell", false},
		{"hell", "hello", false},
		{"h?llo", "hallo", true},
		{"h?llo", "hllo", false},
		{"h*llo", "hllo", true},
		{"h*llo", "heeeello", true},
		{"*llo", "hello", true},
		{"hell*", "hell", true},
		{"hell***", "hell", true},
		{"a*b*c", "a1b2c3c", true},
		{"a*b*c", "a1c2b3", false},
		{"*ab*abc", "abxababc", true},
		{"h[ae]llo", "hallo", true},
		{"h[ae]llo", "hillo", false},
		{"h[^e]llo", "hallo", true},
		{"h[^e]llo", "hello", false},
		{"h[a-c]llo", "hbllo", true},
		{"h[c-a]llo", "hbllo", true},
		{"h[a-c]llo", "hdllo", false},
		{"[a-]", "a", true},
		{"[a-]", "^", true},
		{"[a-]", "-", false},
		{"[a-]]", "b", false},
		{"[-a]", "-", true},
		{"[]", "]", false},
		{"[]a]", "]a]", false},
		{"[^]", "x", true},
		{"[^]", "", false},
		{"[abc", "b", true},
		{"[abc", "bb", false},
		{"[", "[", false},
		{"[^", "x", true},
		{"[^", "xx", false},
		{"[\\", "\\", true},
		{"[\\]]", "]", true},
		{"[\\a-z]", "-", true},
		{"[\\a-z]", "b", false},
		{"\\", "\\", true},
		{"\\*", "*", true},
		{"\\*", "a", false},
		{"\\a", "a", true},
		{"\\\\", "\\", true},
		{"[\x01-\xff]", "\xff", true},
		{"[\x01-\xff]", "\x00", true},
		{"[\x01-\xff]", "\x02", false},
		{"a\x00*", "a\x00b", true},
		{"A", "a", false},
	}
	for _, test := range tests {
		if got := Match([]byte(test.pattern), []byte(test.s)); got != test.want {
			t.Errorf("Match(%q, %q) = %v, want %v", test.pattern, test.s, got, test.want)
		}
	}
}

// TestMatchFold checks that ASCII letters match in upper and lower case, except escaped ones in brackets.
func TestMatchFold(t *testing.T) {
	t.Parallel()
	tests := []struct {
		pattern, s string
		want       bool
	}{
		{"MaxMemory*", "maxmemory-policy", true},
		{"maxmemory", "MAXMEMORY", true},
		{"[A-C]x", "bX", true},
		{"[\\A]", "a", false},
		{"[\\A]", "A", true},
		{"\\A", "a", true},
		{"[Z-a]", "b", false},
		{"[Z-a]", "_", false},
		{"é", "É", false},
	}
	for _, test := range tests {
		if got := MatchFold([]byte(test.pattern), []byte(test.s)); got != test.want {
			t.Errorf("MatchFold(%q, %q) = %v, want %v", test.pattern, test.s, got, test.want)
		}
	}
}

// TestCost runs patterns that would take extremely long if the matcher tried all lengths for every star. At most, Match
// needs a few hundred million steps, so the limit of 20 seconds leaves plenty of room.
func TestCost(t *testing.T) {
	s := bytes.Repeat([]byte("a"), 10000)
	for _, pattern := range []string{
		strings.Repeat("a*", 5000) + "b",
		strings.Repeat("*a", 5000) + "b*",
		"*" + strings.Repeat("a", 5000) + "b",
		strings.Repeat("*?", 5000) + "b",
		"*" + strings.Repeat("[^b]", 2000) + "b",
	} {
		begun := time.Now()
		if Match([]byte(pattern), s) {
			t.Errorf("pattern %q…: got a match with a string that has no b", pattern[:10])
		}
		if took := time.Since(begun); redistest.TooSlow(took, 20*time.Second) {
			t.Errorf("pattern %q…: took %v, want at most 20s", pattern[:10], took)
		}
	}
}

// FuzzMatch compares Match with a simple implementation for short inputs, and checks that MatchFold finds what
// Match finds.
func FuzzMatch(f *testing.F) {
	f.Add([]byte("a*[^b-d]\\*?"), []byte("axyz*q"))
	f.Add([]byte("[^"), []byte("x"))
	f.Add([]byte("*[a-"), []byte("-a"))
	f.Fuzz(func(t *testing.T, pattern, s []byte) {
		got := Match(pattern, s)
		if len(pattern)+len(s) <= 24 && len(s) > 0 && got != simpleMatch(pattern, s) {
			t.Errorf("Match(%q, %q) = %v", pattern, s, got)
		}
		if got && !strings.ContainsAny(string(pattern), "[-") && !MatchFold(pattern, s) {
			t.Errorf("MatchFold(%q, %q) is false, but Match returns true", pattern, s)
		}
	})
}

// simpleMatch is a slow implementation of Match. It tries every length for every star.
func simpleMatch(pattern, s []byte) bool {
	switch {
	case len(pattern) == 0:
		return len(s) == 0
	case pattern[0] == '*':
		return simpleMatch(pattern[1:], s) || len(s) > 0 && simpleMatch(pattern, s[1:])
	case len(s) == 0:
		return false
	}
	next, ok := matchAtom(pattern, 0, s[0], false)
	return ok && simpleMatch(pattern[next:], s[1:])
}

func BenchmarkMatch(b *testing.B) {
	pattern, s := []byte("user:*:session:[0-9]*"), []byte("user:1234567:session:99:token")
	b.ReportAllocs()
	for b.Loop() {
		if !Match(pattern, s) {
			b.Fatal("no match")
		}
	}
}
