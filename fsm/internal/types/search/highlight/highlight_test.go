package highlight

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

func foxes(s string) (matches []Span) {
	for w := range text.UnicodeTokenizer.Words(s, text.English) {
		if w.Term == "fox" {
			matches = append(matches, Span{w.Start, w.End})
		}
	}
	return matches
}

func TestSummary(t *testing.T) {
	t.Parallel()
	gap := strings.Repeat(" über", 20)
	long := "A fox" + gap + " Fox and fox" + gap + " fox ran."
	for _, c := range []struct {
		fragments  int
		text, want string
	}{
		{1, long, "über [Fox] and [fox] über über|"},
		{2, long, "A [fox] über über|über [Fox] and [fox] über über|"},
		{0, long, ""},
		{1, "fox", "[fox]|"},
		{1, "no match", "no match"},
		{1, "no" + gap, "no über über über über"},
	} {
		if got := (Summary{Fragments: c.fragments, Words: 4, Separator: "|"}).Of(c.text, foxes(c.text), Tags{"[", "]"}); got != c.want {
			t.Errorf("%d of %q: got %q, want %q", c.fragments, c.text, got, c.want)
		}
	}
}

func TestSummaryUsesTokenizer(t *testing.T) {
	t.Parallel()
	const s = "one—two—three—four—fox—five—six—seven—eight"
	for tokenizer, want := range []string{text.RedisTokenizer: "[fox]", text.UnicodeTokenizer: "four—[fox]—five"} {
		o := Summary{Fragments: 1, Words: 4, Tokenizer: text.Tokenizer(tokenizer)}
		if got := o.Of(s, foxes(s), Tags{"[", "]"}); got != want {
			t.Errorf("tokenizer %d: got %q, want %q", tokenizer, got, want)
		}
	}
}

// TestSummaryKeepsCharactersWhole: the limits of a fragment are counted in bytes, and may fall into a character.
func TestSummaryKeepsCharactersWhole(t *testing.T) {
	t.Parallel()
	for n := range 30 {
		s := "同步" + strings.Repeat("。", n) + strings.Repeat("数据", n) + " fox。" + strings.Repeat("数据", n) + "，同步"
		o := Summary{Fragments: 1, Words: n, Tokenizer: text.UnicodeTokenizer}
		for _, matches := range [][]Span{nil, foxes(s)} {
			if got := o.Of(s, matches, Tags{}); !utf8.ValidString(got) {
				t.Errorf("%d words: got %q", n, got)
			}
		}
	}
}

// FuzzSummary: tags and separators are all that is added, and no byte is repeated.
func FuzzSummary(f *testing.F) {
	f.Add("fox fox, the quick fox\xff fox", uint8(3), uint8(2))
	f.Fuzz(func(t *testing.T, s string, fragments, words uint8) {
		if got := (Tags{}).Mark(s, foxes(s)); got != s {
			t.Errorf("marked without tags: %q", got)
		}
		if got := (Summary{Fragments: int(fragments), Words: int(words)}).Of(s, foxes(s), Tags{}); len(got) > len(s) {
			t.Errorf("the summary is longer than the text: %q", got)
		}
	})
}
