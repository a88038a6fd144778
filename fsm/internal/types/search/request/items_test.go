package request

import (
	"strings"
	"testing"
)

// TestShownValues: steps use the first value of a JSON path, and the reply shows all of them, even after a merge.
func TestShownValues(t *testing.T) {
	t.Parallel()
	g := newGroup(onJSON).latest()
	g.put(sample{key: "k", t: "red", g: "a", n: 1, x: 2})
	for rest, want := range map[string]string{
		"* GROUPBY 1 @x DIALECT 3":                    `"x" "[2]"`,
		"* GROUPBY 1 @n DIALECT 3":                    `"n" "1"`,
		"* GROUPBY 1 @x DIALECT 2":                    `"x" "2"`,
		"* SORTBY 1 @x FORMAT EXPAND":                 `"x" *1 :2`,
		"* LOAD 1 @x APPLY @x+0.5 AS y FORMAT EXPAND": `"x" *1 :2 "y" ,2.5`,
		"* LOAD 1 @t APPLY upper(@t) AS u DIALECT 3":  `"t" "[\"red\"]" "u" "RED"`,
	} {
		e := example{Aggregate, rest}
		answered, _ := g.answer(e, true)
		for _, got := range []string{answered, e.over([]group{g}, true)} {
			if got = strings.Join(strings.Fields(got), " "); !strings.Contains(got, want) {
				t.Errorf("%s: %s is not in %s", rest, want, got)
			}
		}
	}
}
