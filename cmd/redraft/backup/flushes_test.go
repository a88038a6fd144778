package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
)

// TestFlushesOfSpreadCluster: the entries of the groups must be sorted into the commands that caused them.
func TestFlushesOfSpreadCluster(t *testing.T) {
	t.Parallel()
	const low, high = "0-8191", "8192-16383"
	type step struct {
		group, seconds, keys int
		command, slots       string
	}
	for want, steps := range map[string][]step{
		"1/1 2 2/3; 4 1/5": {{1, 1, 1, "ALL", low}, {0, 2, 0, "ALL", ""}, {2, 3, 0, "ALL", high}, {0, 4, 0, "ALL", ""}, {1, 5, 1, "ALL", low}},
		"1/1 2/3; 1/2 2/4": {{1, 1, 1, "DB", low}, {1, 2, 1, "DB", low}, {2, 3, 1, "DB", high}, {2, 4, 1, "DB", high}}, // concurrent
		"1/1 2/2":          {{1, 1, 1, "DB", low}, {2, 2, 1, "DB", high}, {1, 3, 0, "DB", low}, {2, 4, 0, "DB", high}}, // nothing was left
		"1/1 2/2; 3":       {{1, 1, 1, "DB", low}, {2, 2, 1, "DB", high}, {0, 3, 1, "ALL", ""}},
		"1 1/2 3":          {{0, 1, 1, "ALL", low}, {1, 2, 0, "ALL", ""}, {0, 3, 1, "DB", high}}, // slots have moved
		"1/1; 2/2":         {{1, 1, 1, "DB", low}, {2, 60, 1, "DB", high}},
	} {
		found := &finder{catalogs: map[string]*Catalog{}}
		for i, s := range steps {
			details := fmt.Appendf(nil, `{"command":"FLUSH%s","keys":%d,"part":true,"slots":%q}`, s.command, s.keys, s.slots)
			h := cluster.History{Flushes: []cluster.KeptFlush{{Index: uint64(i + 1), Time: int64(s.seconds) * 1000, Details: details}}}
			g := found.filesOf(logName("c", s.group))
			g.histories = append(g.histories, h, h) // two nodes have it
		}
		var got []string
		for _, f := range found.catalogs["c"].Flushes() {
			got = append(got, strings.Join(f.Entries, " "))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCaveats(t *testing.T) {
	t.Parallel()
	flush := func(group int, second, keys uint64) *Flush {
		f := &Flush{Command: fsm.CommandFlushAll, Time: time.Unix(int64(second), 0)}
		f.add(&flushStep{group, cluster.KeptFlush{Index: second}, fsm.Flush{Keys: keys, Part: true}})
		return f
	}
	all := []*Flush{flush(0, 1, 100), flush(0, 100, 2), flush(0, 200, 500), flush(1, 201, 1)}
	for i, want := range []string{"", "--before-flush 1 too", "--before-flush 1/201 too", "only database 0"} {
		if got := strings.Join(all[i].Caveats(all), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("flush %d: got %q, want %q", i, got, want)
		}
	}
}
