package workload

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

func TestCheckBalances(t *testing.T) {
	for balances, correct := range map[string]bool{
		"0 200 100 100 100 -50 250 100 100 100":   true,
		"99 100 100 100 100 100 100 100 100 100":  false,
		"100 100 100 100 100 100 100 100 100 101": false,
		"99 100 100 100 100 100 100 100 100 101":  false,
		"-1 201 100 100 100 100 100 100 100 100":  false,
		"100 100 100 100 100 100 100 100 100":     false,
	} {
		var answer []any
		for balance := range strings.FieldsSeq(balances) {
			answer = append(answer, balance)
		}
		if err := checkBalances(answer); (err == nil) != correct {
			t.Errorf("%s: the error is %v", balances, err)
		}
	}
}

func TestCheckPops(t *testing.T) {
	pushed := map[string]history.Outcome{"a": history.Acknowledged, "b": history.Acknowledged, "u": history.Unknown, "r": history.NotApplied}
	for _, c := range []struct {
		found   string
		mayLose int
		correct bool
	}{{"ab", 0, true}, {"abu", 0, true}, {"a", 1, true}, {"au", 0, false}, {"", 1, false}, {"aab", 1, false}, {"abr", 0, false}, {"abx", 0, false}} {
		if err := checkPops(pushed, nil, strings.Split(c.found, ""), make([]time.Time, c.mayLose)); (err == nil) != c.correct {
			t.Errorf("%+v: the error is %v", c, err)
		}
	}
}
