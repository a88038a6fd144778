package text

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func TestStems(t *testing.T) {
	for _, c := range [][3]string{{"English", "running", "run"}, {"english", "generously", "generous"}, {"english", "fly", "fli"},
		{"german", "kindern", "kind"}, {"french", "chevaux", "cheval"}, {"russian", "книгами", "книг"}, {"english", "\xffings", "\xffings"}} {
		if l, ok := ParseLanguage(c[0]); !ok || l.Stem(c[1]) != c[2] {
			t.Errorf("%q: got %q", c, l.Stem(c[1]))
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

func TestLanguages(t *testing.T) {
	// Indexes store the numbers of the languages.
	const old = "english arabic danish dutch finnish french german hungarian irish italian norwegian portuguese romanian russian spanish " +
		"swedish tamil turkish"
	const added = "chinese armenian basque catalan greek hindi indonesian lithuanian nepali serbian yiddish"
	for number, name := range strings.Fields(old + " " + added) {
		l, ok := ParseLanguage(strings.ToUpper(name))
		if !ok || int(l) != number || l.String() != name || IsUnsupportedLanguage(name) != strings.Contains(added, name) {
			t.Errorf("%s: got number %d, %t, new %t", name, l, ok, IsUnsupportedLanguage(name))
		}
	}
	if _, ok := ParseLanguage("malay"); ok || Chinese.String() != "chinese" {
		t.Error("the table of languages is wrong")
	}
}

func TestPhoneticOfLongTerm(t *testing.T) {
	primary, secondary := Phonetic("smith" + strings.Repeat("a", 1<<20) + "k")
	if primary != "SM0" || secondary != "XMT" {
		t.Errorf("got %q and %q", primary, secondary)
	}
}
