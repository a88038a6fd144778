package workload

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// words returns an array with the words of a text.
func words(text string) (answer []any) {
	for word := range strings.FieldsSeq(text) {
		answer = append(answer, word)
	}
	return answer
}

// ledgerHistory returns clients that have added 3 and 12, removed 3, tried in vain to add 4, and do not know whether they have added 8.
func ledgerHistory() *Types {
	t := new(Types)
	t.changes[0] = map[int]change{3: {1, 2, history.Acknowledged}, 12: {3, 4, history.Acknowledged}, -3: {5, 6, history.Acknowledged},
		4: {7, 8, history.NotApplied}, 8: {9, 10, history.Unknown}}
	return t
}

// TestAuditFindsWrongValues changes one answer of a correct audit at a time.
func TestAuditFindsWrongValues(t *testing.T) {
	t.Parallel()
	correct := func() []any {
		return []any{words("3 12 -3 8"), []any{"Number of items inserted", int64(2)}, words("0 0 12 11 0"), words("3 2 2 1"),
			words("Observations 3"), words("8 8 12 1.2E1"), words("0 8 10 12"), words("12 8"), words("8 12"), words("item8 item12")}
	}
	if err := ledgerHistory().checkAudit(0, correct(), 20, 21); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		at           int
		answer, want string
	}{
		{0, "3 -3 8", "has lost the change 12"},
		{0, "3 12 12 -3 8", "the change 12 2 times"},
		{0, "3 12 -3 4 8", "the change 4 1 times"},
		{0, "3 12 -3", "CF.INFO"},
		{2, "0 0 24 11 0", "CMS.QUERY"},
		{3, "3 2", "TOPK.LIST"},
		{4, "Observations 4", "TDIGEST.INFO"},
		{5, "8 8 12 24", "TS.RANGE @samples"},
		{6, "0 11 10 12", "TS.RANGE @sums"},
		{7, "12 3 8", "VRANGE"},
		{8, "8", "VSIM"},
		{9, "item8", "FT.SUGGET"},
	} {
		answers := correct()
		answers[c.at] = words(c.answer)
		if err := ledgerHistory().checkAudit(0, answers, 20, 21); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("answer %d is %s: got %v, want %s", c.at, c.answer, err, c.want)
		}
	}
}

func TestRangeOfAllSeries(t *testing.T) {
	t.Parallel()
	series := func(g ledger, samples string) any { return []any{g.key("samples"), nil, words(samples)} }
	for samples, isCorrect := range map[string]bool{"12 12": true, "8 8 12 12": true, "8 8": false, "3 3 12 12": false, "4 4 12 12": false} {
		err := ledgerHistory().checkAllSeries([]any{series(0, samples), series(1, ""), series(2, "")}, 20, 21)
		if (err == nil) != isCorrect {
			t.Errorf("%s: got %v", samples, err)
		}
	}
	for _, list := range [][]any{{series(0, "12 12"), series(1, "")}, {series(0, "12 12"), series(1, ""), series(1, ""), series(2, "")}} {
		if ledgerHistory().checkAllSeries(list, 20, 21) == nil {
			t.Errorf("%v: a missing or repeated series was not noticed", list)
		}
	}
}
