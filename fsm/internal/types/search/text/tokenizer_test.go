package text

import (
	"fmt"
	"strings"
	"testing"
	"unicode"
)

func checkWords(t *testing.T, tokenizer Tokenizer, l Language, cases [][2]string) {
	t.Helper()
	for _, c := range cases {
		var words []string
		for w := range tokenizer.Words(c[0], l) {
			words = append(words, fmt.Sprintf("%s@%d-%d", w.Term, w.Start, w.End))
		}
		if got := strings.Join(words, " "); got != c[1] {
			t.Errorf("%q: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestWords(t *testing.T) {
	for _, tokenizer := range []Tokenizer{RedisTokenizer, UnicodeTokenizer} {
		checkWords(t, tokenizer, English, [][2]string{
			{"", ""},
			{" Hello,\tWORLD!", "hello@1-6 world@8-13"},
			{`a_b c\-d e\ f`, "a_b@0-3 c-d@4-8 e f@9-13"},
			{`a\\,b\`, `a\@0-3 b@4-6`},
			{"ÄΩ\xff 3.5", "äω\xff@0-5 3@6-7 5@8-9"},
			{"a\\—b c\\\nd", "a—b@0-6 cd@7-11"},
			{"火苗 👍", "火苗@0-6 👍@7-11"},
		})
	}
}

func TestRedisWords(t *testing.T) {
	checkWords(t, RedisTokenizer, English, [][2]string{
		{"one\ntwo \x01", "onetwo@0-7"},
		{"\ufeffa—b\u00a0c", "\ufeffa—b\u00a0c@0-11"},
	})
}

func TestUnicodeWords(t *testing.T) {
	checkWords(t, UnicodeTokenizer, English, [][2]string{
		{"one\r\ntwo\x00", "one@0-3 two@5-8"},
		{"“Ann’s”", "ann@3-6 s@9-10"},
		{"5\u00a0kg—so…", "5@0-1 kg@3-5 so@8-10"},
		{"火苗。fire！€5", "火苗@0-6 fire@9-13 5@19-20"},
		{"a\u200bb", "a@0-1 b@4-5"},
		{"\ufeffTitle hy\u00adphen \u200e", "title@0-8 hyphen@9-17"},
		{"❤\ufe0f", "❤@0-6"},
	})
}

func TestChineseWords(t *testing.T) {
	for _, tokenizer := range []Tokenizer{RedisTokenizer, UnicodeTokenizer} {
		checkWords(t, tokenizer, Chinese, [][2]string{
			{"我们的数据库", "我们@0-6 的@6-9 数据库@9-18"},
			{"數據庫，\n同步", "数据库@0-9 同步@13-19"},
			{"用Redis同步ＡＢ１", "用@0-3 redis@3-8 同步@8-14 ab1@14-23"},
			{`我们的\-数据库同步 a\-b \:c d\`, `我们@0-6 的-数据库@6-20 同步@20-26 a-b@27-31 :c@32-35 d@36-38`},
			{"\ufeff同步\xff", "同步@3-9 \xff@9-10"},
		})
	}
}

func TestTerm(t *testing.T) {
	const word = "\ufeffHy\u00adphen\\-"
	if got := UnicodeTokenizer.Term(word); got != `hyphen\-` {
		t.Errorf("UnicodeTokenizer: got %q", got)
	}
	if got := RedisTokenizer.Term(word); got != Lower(word) {
		t.Errorf("RedisTokenizer: got %q", got)
	}
}

// TestCharacterTables compares the fixed tables with those of package unicode.
func TestCharacterTables(t *testing.T) {
	for r := range rune(unicode.MaxRune + 1) {
		separates := UnicodeTokenizer.Separates(r)
		mustSeparate := unicode.In(r, unicode.White_Space, unicode.Quotation_Mark, unicode.Cc)
		inWords := unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark)
		if (mustSeparate && !separates) || (inWords && separates) {
			t.Errorf("%U separates words: %t", r, separates)
		}
	}
	for _, table := range [][]runeRange{separators[:], invisibles[:]} {
		for i, r := range table {
			if r.first > r.last || (i > 0 && table[i-1].last >= r.first) {
				t.Errorf("the range at %U is out of order", r.first)
			}
		}
	}
}

// FuzzWords also runs every stemmer. A panic in one of them would stop all nodes.
func FuzzWords(f *testing.F) {
	f.Add(`Running\'s Häuser книгами kitaplarımızdaki وبالمكتبات மரங்களுக்கு h\-éireann házakkal talossaan ações înţelegere`)
	f.Add("數據庫\\-同步Ｒedis𠀀\u00ad。αεροπλάνου लड़कियों")
	f.Fuzz(func(t *testing.T, s string) {
		s = s[:min(len(s), 1000)]
		checkFuzzedWords(t, s, RedisTokenizer, English)
		checkFuzzedWords(t, s, UnicodeTokenizer, English)
		checkFuzzedWords(t, s, UnicodeTokenizer, Chinese)
	})
}

func checkFuzzedWords(t *testing.T, s string, tokenizer Tokenizer, language Language) {
	end := 0
	for w := range tokenizer.Words(s, language) {
		if w.Term < FirstWord || w.Start < end || w.End <= w.Start || w.End > len(s) {
			t.Fatalf("%+v after offset %d", w, end)
		}
		end = w.End
		if primary, secondary := Phonetic(w.Term); max(len(primary), len(secondary)) > 4 {
			t.Fatalf("%q has the codes %q and %q", w.Term, primary, secondary)
		}
		for l := range languages {
			if Language(l).Stem(w.Term) == "" {
				t.Fatalf("%q in %s", w.Term, Language(l))
			}
		}
	}
	for range tokenizer.Words(s, language) {
		break // the runtime panics if the iterator goes on
	}
}
