package machine_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// pipelineItems returns the items of one proposal. Its GETs travel.
func pipelineItems(lines ...string) (items [][]byte) {
	for i, line := range lines {
		h := logitem.Header{Travels: strings.HasPrefix(line, "GET "), Following: len(lines) - 1 - i}
		items = append(items, h.Append(nil, bytes.Fields([]byte(line))))
	}
	return items
}

// firstBytes applies items, and returns the first byte of each reply.
func firstBytes(l *machinetest.Log, items [][]byte) (first string) {
	sinks := make([]reply.Sink, len(items))
	for i := range sinks {
		sinks[i] = new(reply.Recorder)
	}
	l.Apply(sinks, items...)
	for _, s := range sinks {
		first += s.(*reply.Recorder).String()[:1]
	}
	return first
}

// TestTravelBudget: a read over the budget is refused with the rest of its proposal, and with nothing else. That must also hold
// on a node that discards the replies.
func TestTravelBudget(t *testing.T) {
	t.Parallel()
	items := slices.Concat(
		pipelineItems("INCR a", "GET large", "INCR a", "GET large", "INCR a", "GET a", "INCR b"),
		pipelineItems("INCR a", "GET large", "INCR b"))
	var images [][]byte
	for _, answers := range []bool{true, false} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SET", "large", strings.Repeat("v", 1500<<10)))
		if !answers {
			l.Apply(nil, items...)
		} else if got := firstBytes(l, items); strings.Count(got, "-") != 4 || got[3:7] != "----" {
			t.Errorf("the replies begin with %q, want errors for items 3 to 6", got)
		} else if hits := l.M.Stats().Hits; hits != 2 {
			t.Errorf("got %d hits, want 2", hits)
		}
		if got := l.Ask("INCR", "a") + l.Ask("INCR", "b"); got != ":4\n:2\n" {
			t.Errorf("got %q", got)
		}
		images = append(images, l.Image())
	}
	if !bytes.Equal(images[0], images[1]) {
		t.Error("the two machines differ")
	}
}

// TestTravelAtEndOfEntry: whatever the limit of an entry is, no write is applied behind a refused read of its proposal.
func TestTravelAtEndOfEntry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SET", "large", strings.Repeat("v", 3<<20)))
	l.LimitWork(20_000)
	for before := range 100 {
		lines := append(slices.Repeat([]string{"INCR a"}, before), "GET large", "INCR b", "INCR b")
		if got := firstBytes(l, pipelineItems(lines...)); got != strings.Repeat(":", before)+"---" {
			t.Fatalf("the replies begin with %q", got)
		}
	}
}

func TestCheckTravellingItem(t *testing.T) {
	t.Parallel()
	l, read := machinetest.NewLog(t), pipelineItems("GET k")[0]
	l.Apply(nil, fsm.SetLevel(fsm.LevelSafeguards))
	if l.M.CheckItem(read) == nil {
		t.Error("a read may travel below its feature level")
	}
	l.Apply(nil, fsm.SetLevel(fsm.LevelPipelines))
	if l.M.CheckItem(read) != nil {
		t.Error("a read may not travel")
	}
	for _, line := range []string{"SET k v", "PFCOUNT k", "KEYS *", "EVAL_RO x 1 k"} {
		if l.M.CheckItem(logitem.Header{Travels: true}.Append(nil, bytes.Fields([]byte(line)))) == nil {
			t.Errorf("%s may travel", line)
		}
	}
}

// TestPipelineBudget: no write begins when those before it in its pipeline have used up the budget.
func TestPipelineBudget(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	first := logitem.AppendFollowed(nil, machine.Item("SETRANGE", "a", "1500000", "v"), 3)
	items := [][]byte{first, machine.Item("SETRANGE", "b", "1500000", "v"), machine.Item("INCR", "n"), machine.Item("INCR", "n"),
		machine.Item("INCR", "other")}
	if got := firstBytes(l, items); got != "::--:" {
		t.Errorf("the replies begin with %q", got)
	}
}
