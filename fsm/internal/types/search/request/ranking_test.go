package request

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
)

// scoredExamples returns commands whose replies depend on the scores.
func scoredExamples(scorer string) (all []example) {
	options := " SCORER " + scorer + " PARAMS 2 p bb DIALECT 2 "
	for _, q := range []string{"*", "red", "red~socks|hat", "s*~-blue", "%shoos%|@g:{a}", "@n:[1~3]", "(red|hat)=>[KNN~4~@v~$p]", "*=>[KNN~3~@v~$p]"} {
		all = append(all,
			example{Search, q + options + "WITHSCORES EXPLAINSCORE LIMIT 0 5"},
			example{Search, q + options + "WITHSCORES SORTBY n"},
			example{Aggregate, q + options + "ADDSCORES LOAD 1 __key FILTER @__score>0.2 APPLY @__score*2 AS s"},
			example{Aggregate, q + options + "WITHSCORES WITHSORTKEYS LOAD 1 t SORTBY 1 @n DIALECT 3"},
			example{Profile, "SEARCH QUERY " + q + options + "WITHSCORES"})
	}
	hybrid := "2 SEARCH red|shoes SCORER " + scorer + " VSIM @v $p COMBINE LINEAR 2 WINDOW 5 PARAMS 2 p bb"
	return append(all, example{Hybrid, hybrid}, example{Profile, "HYBRID QUERY " + hybrid})
}

func TestGroupsScoreLikeOneIndex(t *testing.T) {
	t.Parallel()
	for seed := range 5 {
		whole, shares := divide(uint64(seed), [...]string{onHashes, onJSON}[seed%2], 3*seed*seed)
		for scorer := range strings.FieldsSeq("BM25STD BM25STD.TANH BM25STD.NORM BM25 TFIDF TFIDF.DOCNORM DISMAX") {
			for _, e := range scoredExamples(scorer) {
				want, _ := whole.latest().answer(e, seed%3 == 0)
				if got := e.over(allLatest(shares), seed%3 == 0); got != want || isError(want) {
					t.Fatalf("seed %d, %v: merged\n%sbut answered\n%s", seed, e, got, want)
				}
			}
		}
	}
}

// TestStatisticsCoverAllFields: the frequency of a word counts the documents of a group that has it only in a field that is not searched.
func TestStatisticsCoverAllFields(t *testing.T) {
	t.Parallel()
	const definition = "SCHEMA a TEXT b TEXT"
	whole, shares := newGroup(definition), []group{newGroup(definition), newGroup(definition)}
	for i, field := range []string{"a", "b"} {
		whole.putHash(field, field, "word")
		shares[i].putHash(field, field, "word")
	}
	e := example{Search, "@a:wo* WITHSCORES"}
	want, _ := whole.latest().answer(e, false)
	if got := e.over(allLatest(shares), false); got != want {
		t.Errorf("merged\n%sbut answered\n%s", got, want)
	}
}

func TestNumberOfRounds(t *testing.T) {
	t.Parallel()
	_, shares := divide(1, onHashes, 10)
	for e, want := range map[example]int{
		{Search, "red SORTBY n"}: 1, {Search, "red LIMIT 0 0"}: 1, {Search, "@g:{a}~@n:[1~2]~-red WITHSCORES"}: 1, {Aggregate, "red"}: 1,
		{Search, "red SCORER DISMAX"}: 1, {Search, "*=>[KNN~3~@v~$p] PARAMS 2 p bb DIALECT 2"}: 1, {MGet, "k1"}: 1, {SpellCheck, "rad"}: 1,
		{Search, "red"}: 2, {Search, "*"}: 2, {Aggregate, "red ADDSCORES"}: 2, {Hybrid, "SEARCH red VSIM @v $p PARAMS 2 p bb"}: 2,
		{Search, "red SCORER BM25STD.NORM"}: 3,
	} {
		if got := len(e.rounds(allLatest(shares))); got != want {
			t.Errorf("%v takes %d rounds, want %d", e, got, want)
		}
		if got := len(e.rounds(shares)); got != 1 {
			t.Errorf("%v takes %d rounds at a level whose nodes may know only one", e, got)
		}
	}
}

// TestWriteBetweenRounds: a word that the statistics do not have still gets a score.
func TestWriteBetweenRounds(t *testing.T) {
	t.Parallel()
	g, e := newGroup(onHashes).latest(), example{Search, "red NOCONTENT WITHSCORES"}
	args := must(NextRound(e.args(), [][]byte{g.part(e)}))
	g.putHash("k", "t", "red")
	want, _ := g.answer(e, false)
	if got := e.merged(false, g.partOfRound(e, args)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestGroupsMustAgreeOnSettings(t *testing.T) {
	t.Parallel()
	old, e := newGroup(onHashes), example{Search, "red SORTBY n"}
	changed := old.latest()
	changed.Settings.Dialect = 2
	for _, other := range []group{old, changed} {
		parts := [][]byte{old.latest().part(e), other.part(e)}
		if _, err := NextRound(e.args(), parts); !errors.Is(err, ErrChanging) || !strings.Contains(e.merged(false, parts...), "TRYAGAIN") {
			t.Errorf("%+v: %v", other.Settings, err)
		}
	}
}

// TestGoldenRounds: nodes of different versions exchange these bytes.
func TestGoldenRounds(t *testing.T) {
	t.Parallel()
	const header = "\x09\x0c\x01\x00\x04\x00\x80\x80\x80\x80\x08\x80\x80\x80\x80\x08\x80\x80\x80\x20"
	const zero = "\x00\x00\x00\x00\x00\x00\x00\x00"
	g := newGroup(onHashes).latest()
	g.Settings.Level = 12
	g.putHash("k", "t", "red hat")
	rounds := example{Search, "(red)=>{$weight:0} SCORER BM25STD.NORM NOCONTENT"}.rounds([]group{g})
	for i, want := range []string{"\x0a\x01\x02\x01\x03red\x01", "\x0b\xff\xff\xff\xff\x07\x01\x01k" + zero + zero} {
		if got := string(rounds[i][0]); got != header+want {
			t.Errorf("round %d:\ngot  %q\nwant %q", i, got, header+want)
		}
	}
}

func TestDamagedRounds(t *testing.T) {
	t.Parallel()
	g, _ := divide(1, onHashes, 5)
	e := example{Search, "red|hat SCORER BM25STD.NORM"}
	for _, parts := range e.rounds([]group{g.latest()})[:2] {
		damaged := [][]byte{append(slices.Clone(parts[0]), 0)}
		for n := range parts[0] {
			damaged = append(damaged, parts[0][:n])
		}
		for _, bad := range damaged {
			if _, err := NextRound(e.args(), [][]byte{bad}); !errors.Is(err, pipeline.ErrDamaged) {
				t.Errorf("%q instead of %q: %v", bad, parts[0], err)
			}
		}
	}
}

func FuzzRound(f *testing.F) {
	g, _ := divide(1, onHashes, 5)
	g = g.latest()
	e := example{Search, "red|h* SCORER BM25STD.NORM WITHSCORES EXPLAINSCORE"}
	for _, parts := range e.rounds([]group{g}) {
		f.Add(parts[0])
	}
	f.Fuzz(func(_ *testing.T, part []byte) {
		if args, _ := NextRound(e.args(), [][]byte{part, part}); args != nil {
			g.partOfRound(e, args)
		} else {
			e.merged(true, part)
		}
	})
}
