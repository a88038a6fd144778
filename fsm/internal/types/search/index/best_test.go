package index

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
)

// searchWithoutShortcuts searches as an entry does below call.LevelProduction: it tries each operand for each match.
func (f *fixture) searchWithoutShortcuts(text string, o SearchOptions) (hits []Hit, work int64) {
	ctx := f.context()
	ctx.Writing = true
	ctx.State.Level = call.LevelProduction - 1
	hits, _, err := f.Search(ctx, must(f.parse(text)), o)
	if err != nil {
		f.t.Fatalf("%s: %v", text, err)
	}
	return hits, call.UnboundedWork - ctx.Budget
}

// ranked returns the keys and scores of the n best hits.
func ranked(hits []Hit, n int) (rows []string) {
	slices.SortFunc(hits, func(a, b Hit) int { return cmp.Or(cmp.Compare(b.Score, a.Score), strings.Compare(a.Key, b.Key)) })
	for _, h := range hits[:min(n, len(hits))] {
		rows = append(rows, fmt.Sprint(h.Key, " ", h.Score))
	}
	return rows
}

// A corpus draws texts and queries from words whose frequencies follow Zipf's law. Two words share each stem.
type corpus struct {
	*rand.Rand
	zipf *rand.Zipf
}

func (c corpus) word() string {
	rank := c.zipf.Uint64()
	return fmt.Sprintf("w%dx%s", rank/2, []string{"walk", "walking"}[rank%2])
}

func (c corpus) text(maxWords int) string {
	words := make([]string, c.IntN(maxWords))
	for i := range words {
		words[i] = c.word()
	}
	return strings.Join(words, " ")
}

func (c corpus) query(depth int) string {
	if depth == 0 {
		return []string{c.word(), c.word(), c.word(), "@title:" + c.word(), c.word()[:2] + "*", "@g:{1}", "@n:[0 5]"}[c.IntN(7)]
	}
	operands := make([]string, []int{2, 2, 3, 2 * fanout}[c.IntN(4)])
	for i := range operands {
		operands[i] = []string{"", "", "", "", "~", "-"}[c.IntN(6)] + "(" + c.query(c.IntN(depth)) + ")"
	}
	text := "(" + strings.Join(operands, []string{"|", "|", " ", " ~"}[c.IntN(4)]) + ")"
	if c.IntN(3) == 0 {
		text = fmt.Sprintf("(%s=>{$weight:%s})", text, []string{"0", "0.1", "3", "1e-300", "1e300"}[c.IntN(5)])
	}
	return text
}

// TestShortcutsKeepResults compares the best hits with those of a search that scores every match, and with those after a snapshot.
func TestShortcutsKeepResults(t *testing.T) {
	for seed := range testsize.Of[uint64](2, 30) {
		r := rand.New(rand.NewPCG(seed, 1))
		c := corpus{r, rand.NewZipf(r, 1.2, 2, 300)}
		f := newFixture(t, []string{"", "NOFREQS "}[seed%3/2]+"SCORE_FIELD s SCHEMA title TEXT WEIGHT 3 body TEXT g TAG n NUMERIC")
		f.documents.records.Set(posting.BlockIDs-200, nil) // the ids span two windows
		for range 900 {
			f.set(fmt.Sprint(r.IntN(400)), "title", c.text(4), "body", c.text(40), "g", fmt.Sprint(r.IntN(2)), "n", fmt.Sprint(r.IntN(10)),
				"s", []string{"1", "1", "0.5", "0", "-1"}[r.IntN(5)])
		}
		twin, skipping := f.reloaded(), 0
		for range 120 {
			text := c.query(r.IntN(3))
			o := SearchOptions{Scores: true, Scorer: Scorer(r.IntN(len(scorerNames))), Best: 1 + r.IntN(12)}
			all, _ := f.searchWithoutShortcuts(text, o)
			best, work := f.search(text, o)
			if twinBest, twinWork := twin.search(text, o); !reflect.DeepEqual(best, twinBest) || work != twinWork {
				t.Fatalf("seed %d, %s: %d hits for %d units, but %d for %d after a snapshot", seed, text, len(best), work, len(twinBest), twinWork)
			}
			if got, want := ranked(best, o.Best), ranked(all, o.Best); !slices.Equal(got, want) {
				t.Fatalf("seed %d, %s with %s:\ngot  %q\nwant %q", seed, text, scorerNames[o.Scorer], got, want)
			}
			if len(best) < len(all) {
				skipping++
			}
		}
		if skipping < 20 {
			t.Errorf("seed %d: only %d searches have left out a match", seed, skipping)
		}
	}
}

func TestBestHitsSkipMostMatches(t *testing.T) {
	f, keys := products(t, productSchema, 5000)
	f.build(keys)
	for _, text := range []string{"word1", "word0|word1|word2", "word0 word1", "word1|word500"} {
		o := SearchOptions{Scores: true, Best: 10}
		_, all := f.searchWithoutShortcuts(text, o)
		if _, work := f.search(text, o); work > all/2 {
			t.Errorf("%s takes %d units, and %d if every match is scored", text, work, all)
		}
	}
}

// TestManyOperands has a query with n words, each of which finds one of n documents.
func TestManyOperands(t *testing.T) {
	work := func(n int, format, separator string, scorer Scorer) int64 {
		f, words := newFixture(t, "SCHEMA t TEXT NOSTEM g TAG"), make([]string, n)
		for i := range words {
			words[i] = fmt.Sprint("w", i)
			f.set(words[i], "t", words[i], "g", "x")
		}
		hits, work := f.search(fmt.Sprintf(format, strings.Join(words, separator)), SearchOptions{Scores: true, Scorer: scorer})
		if len(hits) != n {
			t.Errorf("%s with %q finds %d of %d documents", format, separator, len(hits), n)
		}
		return work
	}
	for _, shape := range [][2]string{{"%s", "|"}, {"@g:{x} (%s)", "|"}, {"@g:{x} ~%s", " ~"}} {
		for _, scorer := range []Scorer{BM25Std, TFIDF} {
			if few, many := work(200, shape[0], shape[1], scorer), work(2000, shape[0], shape[1], scorer); many > 15*few {
				t.Errorf("%q with %s takes %d units for 200 words, and %d for 2000", shape, scorerNames[scorer], few, many)
			}
		}
	}
}

func BenchmarkBestHits(b *testing.B) {
	f, keys := products(b, productSchema, 100_000)
	f.build(keys)
	for _, best := range []int{0, 10} {
		b.Run(fmt.Sprint("best ", best), func(b *testing.B) {
			var work int64
			for b.Loop() {
				_, work = f.search("word0|word1|word2", SearchOptions{Scores: true, Best: best})
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N)/float64(work), "ns/unit")
		})
	}
}
