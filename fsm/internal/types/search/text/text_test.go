package text

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func TestWords(t *testing.T) {
	for _, c := range [][2]string{
		{"", ""},
		{" Hello,\tWORLD!", "hello@1-6 world@8-13"},
		{`a_b c\-d e\ f`, "a_b@0-3 c-d@4-8 e f@9-13"},
		{`a\\,b\`, `a\@0-3 b@4-6`},
		{"one\ntwo \x01", "onetwo@0-7"},
		{"ÄΩ\xff 3.5", "äω\xff@0-5 3@6-7 5@8-9"},
	} {
		var words []string
		for w := range RedisTokenizer.Words(c[0], English) {
			words = append(words, fmt.Sprintf("%s@%d-%d", w.Term, w.Start, w.End))
		}
		if got := strings.Join(words, " "); got != c[1] {
			t.Errorf("%q: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestStems(t *testing.T) {
	for _, c := range [][3]string{{"English", "running", "run"}, {"english", "generously", "generous"}, {"english", "fly", "fly"},
		{"german", "kindern", "kind"}, {"french", "chevaux", "cheval"}, {"russian", "книгами", "книг"}, {"english", "\xffings", "\xffings"}} {
		if l, ok := ParseLanguage(c[0]); !ok || l.IndexedStem(c[1]) != c[2] {
			t.Errorf("%q: got %q", c, l.IndexedStem(c[1]))
		}
	}
}

func TestParseNumber(t *testing.T) {
	for _, s := range []string{"", "nan", "1x", " 1", "0x1p2", "1_0", "1e999"} {
		if x, ok := ParseNumber(s); ok {
			t.Errorf("%q is %g", s, x)
		}
	}
}

func levenshtein(a, b []rune) int {
	if len(a) == 0 || len(b) == 0 {
		return len(a) + len(b)
	}
	replaced := levenshtein(a[1:], b[1:])
	if a[0] != b[0] {
		replaced++
	}
	return min(replaced, 1+levenshtein(a[1:], b), 1+levenshtein(a, b[1:]))
}

func TestPatterns(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	draw := func(parts ...string) (s string) {
		for range r.IntN(6) {
			s += parts[r.IntN(len(parts))]
		}
		return s
	}
	toRegexp := strings.NewReplacer(`\*`, `\*`, "*", ".*", "?", ".")
	for range 5000 {
		term := draw("a", "é", "*")
		check := func(p Pattern, want bool) {
			if got := p.Match(term, new(module.Tally)); got != want || got && !strings.HasPrefix(term, p.Start()) {
				t.Fatalf("%+v on %q: got %t", p, term, got)
			}
		}
		p := Pattern{Form: Wildcard, Text: draw("a", "é", "*", "?", `\*`)}
		check(p, regexp.MustCompile("^"+toRegexp.Replace(p.Text)+"$").MatchString(term))
		p = Pattern{Form: Fuzzy, Text: draw("a", "é", "è"), Edits: 1 + r.IntN(MaxEdits)}
		check(p, levenshtein([]rune(p.Text), []rune(term)) <= p.Edits)
	}
}

// FuzzWords also runs every stemmer. A panic in one of them would stop all nodes.
func FuzzWords(f *testing.F) {
	f.Add(`Running\'s Häuser книгами kitaplarımızdaki وبالمكتبات மரங்களுக்கு h\-éireann házakkal talossaan ações înţelegere`)
	f.Fuzz(func(t *testing.T, s string) {
		for w := range RedisTokenizer.Words(s[:min(len(s), 1000)], English) {
			for l := range languages {
				if w.Term < FirstWord || Language(l).Stem(w.Term) == "" {
					t.Fatalf("%q in %s", w.Term, Language(l))
				}
			}
		}
	})
}
