package chinese

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/go-ego/gse"
)

func wordsOf(s string) (words []string) {
	for word := range Words(s) {
		words = append(words, word)
	}
	return words
}

func TestWords(t *testing.T) {
	for _, c := range [][2]string{
		{"", ""},
		{"a同步", ""},
		{"同步a数据", "同步"},
		{"研究生命起源", "研究 生命 起源"}, // the longest first word would be 研究生
		{"我們的數據庫", "我们 的 数据库"},
		{"𠀀同步𠀁", "𠀀 同步 𠀁"},
	} {
		if got := strings.Join(wordsOf(c[0]), " "); got != c[1] {
			t.Errorf("%q: got %q, want %q", c[0], got, c[1])
		}
	}
}

// TestWindows: a long run gets the same words as if it fitted into one window.
func TestWindows(t *testing.T) {
	parts := strings.Fields("研究 生命 起源 生 的 数据库 大学 学生 活动 中国 人民 银行 行长 一心一意")
	r := rand.New(rand.NewPCG(1, 1))
	var b strings.Builder
	for range 5000 {
		b.WriteString(parts[r.IntN(len(parts))])
	}
	var want []string
	for w := sharedDictionary().examine(make(window, 0, b.Len()), b.String()); len(w) > 0; {
		n := w.best(chunk{}).first
		want = append(want, w[:n].String())
		w = w[n:]
	}
	if got := wordsOf(b.String()); !slices.Equal(got, want) || strings.Join(got, "") != b.String() {
		t.Errorf("got %d words, want %d", len(got), len(want))
	}
}

func TestSimplifyingTwiceChangesNothing(t *testing.T) {
	d := sharedDictionary()
	for _, r := range traditionalAndSimplified {
		if once := d.simplify(r); d.simplify(once) != once {
			t.Errorf("%c becomes %c, and then %c", r, once, d.simplify(once))
		}
	}
}

// TestDictionaryIsUnchanged fails if an update of the library changes the dictionary. Nodes would then disagree about the words of a text.
func TestDictionaryIsUnchanged(t *testing.T) {
	const want = "501b70ec56c34d90f3f590f1918ca4b1bd617d5b46cd99bd6d17c7de6e4f80ed"
	if got := fmt.Sprintf("%x", sha256.Sum256([]byte(gse.ZhIdf))); got != want {
		t.Errorf("the dictionary has the checksum %s; keep the earlier version of the library, or add a feature level", got)
	}
}
