package command

import (
	"fmt"
	"testing"
)

// TestSplitLine checks that a line is split into words as in Redis, and which quotes are errors.
func TestSplitLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		line  string
		words []string // nil: the quotes are unbalanced
	}{
		{"", []string{}},
		{" \t\v\f\r", []string{}},
		{"get a", []string{"get", "a"}},
		{"  get \t a  ", []string{"get", "a"}},
		{"a\vb\fc", []string{"a\vb\fc"}},
		{"a\rb", []string{"a", "b"}},
		{`""`, []string{""}},
		{`'' ""`, []string{"", ""}},
		{`"a b" 'c d'`, []string{"a b", "c d"}},
		{`a"b"`, []string{"ab"}},
		{`a'b' c`, []string{"ab", "c"}},
		{`"\n\r\t\b\a\\\"\q"`, []string{"\n\r\t\b\a\\\"q"}},
		{`"\x00\xfF\x4"`, []string{"\x00\xffx4"}},
		{`"\xg1\x1g\x"`, []string{"xg1x1gx"}},
		{`'\n\x41\''`, []string{`\n\x41'`}},
		{`\n\'`, nil},
		{`\n\x`, []string{`\n\x`}},
		{"\"a\"\vb", []string{"a", "b"}},
		{`"`, nil},
		{`'`, nil},
		{`"a`, nil},
		{`"a\`, nil},
		{`"a\"`, nil},
		{`'a\'`, nil},
		{`"a"b`, nil},
		{`'a'b`, nil},
		{`"a"'b'`, nil},
		{`a"b"c`, nil},
	} {
		words, ok := SplitLine([]byte(c.line))
		if ok != (c.words != nil) || ok && fmt.Sprintf("%q", words) != fmt.Sprintf("%q", c.words) {
			t.Errorf("%q: got %q, %v, want %q", c.line, words, ok, c.words)
		}
	}
}

// TestSplitLineAppend checks that appending to a word does not change the next one.
func TestSplitLineAppend(t *testing.T) {
	t.Parallel()
	words, _ := SplitLine([]byte("a b"))
	if _ = append(words[0], 'x'); string(words[1]) != "b" {
		t.Errorf("appending to a word changed the next to %q", words[1])
	}
}
