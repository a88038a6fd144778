package observe

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestTree(t *testing.T) {
	t.Parallel()
	tr := tree{total: 100, memory: map[string]int64{"": 1, "a": 2, "a:": 3, "a:b/1": 20, "a:b/2": 30, "a:c:1": 4, "ab:\xff": 40}}
	rows := tr.rows(tr.branch("", slices.Sorted(maps.Keys(tr.memory))), 2, 2)
	expectRows(t, rows, "a:*|4|57 B|57.0 %", `ab:\xff|1|40 B|40.0 %`, "2 more|2|3 B|3.0 %")
	expectRows(t, rows[0].Children, "a:b/*|2|50 B|50.0 %", "a:c:1|1|4 B|4.0 %", "a:|1|3 B|3.0 %")
	if deepest := rows[0].Children[0]; deepest.Children != nil || deepest.Opens.Prefix != "a:b/" || rows[1].Opens.Key != "ab:\xff" {
		t.Errorf("got the rows %+v", rows)
	}
}

func TestPrefixIsNoPattern(t *testing.T) {
	t.Parallel()
	table, err := keyTree(withData(t, command{"MSET", `[a]*\:1`, "", `[a]*\:2`, "", "ab:3", ""}), Query{Prefix: `[a]*\:`})
	if err != nil || len(table.Rows) != 2 || table.Partial {
		t.Errorf("got %+v, %v", table, err)
	}
}

// TestCensusIsBounded: in an endless database, a census must stop, say so, and have looked across all the slots.
func TestCensusIsBounded(t *testing.T) {
	t.Parallel()
	c, _ := Open(t.Context(), scripted(t, func(command string) string {
		words := strings.Fields(command)
		if words[0] != "SCAN" {
			return ":100\r\n"
		}
		return "*2\r\n" + bulk(fmt.Sprint(number(words[1])+1)) + "*1\r\n" + bulk(words[1])
	}), "test", Login{})
	s, err := takeCensus(c, "", 70)
	if err != nil || !s.partial || len(s.memory) != 70 || s.memory[fmt.Sprint(int64(16128)<<32)] == 0 {
		t.Errorf("got %+v, %v", s, err)
	}
}
