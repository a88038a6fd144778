package fsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// wideStream returns a machine with a stream "s" of small entries, among them 50-1 with many fields. A group has
// read them all. The stream "one" has a single entry with as many fields.
func wideStream(t *testing.T, fields int) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	wide := slices.Repeat([]string{"f", "v"}, fields)
	for i := 1; i <= 100; i++ {
		pairs := []string{"f", "v"}
		if i == 50 {
			pairs = wide
		}
		l.Ask(append([]string{"XADD", "s", fmt.Sprint(i, "-1")}, pairs...)...)
	}
	l.Ask(append([]string{"XADD", "one", "1-1"}, wide...)...)
	l.Ask("XGROUP", "CREATE", "s", "new", "49")
	l.Ask("XGROUP", "CREATE", "s", "g", "0")
	l.Ask("XREADGROUP", "GROUP", "g", "c", "COUNT", "1000", "STREAMS", "s", ">")
	return l
}

// TestWideEntryIsCounted runs commands on a stream in which one entry has very many fields. A command must count
// these fields each time that it reads them. If it used the average size, a command with many IDs could take a
// thousand times as long as it counts, on all nodes. A restored machine must count the same. Otherwise nodes would
// stop a command at different points.
func TestWideEntryIsCounted(t *testing.T) {
	t.Parallel()
	const fields = 10_000
	l := wideStream(t, fields)
	image := l.Image()
	for _, c := range []struct {
		line  string
		times int64 // how often it reads the fields
	}{
		{"XDEL s 50-2 50-2 50-2", 3},
		{"XCLAIM s g d 0 50-1 50-1", 2},
		{"XAUTOCLAIM s g d 0 50 COUNT 1", 1},
		{"XAUTOCLAIM s g d 1000000 0", 1},
		{"XREADGROUP GROUP new d COUNT 1 STREAMS s >", 1},
		{"XREADGROUP GROUP g c COUNT 1 STREAMS s s 49-1 49-1", 2},
		{"XREADGROUP GROUP new c COUNT 1 STREAMS s s s > 0 0", 3},
		{"XRANGE s 50 50", 1},
		{"XREVRANGE s + - COUNT 60", 1},
		{"XREAD COUNT 1 STREAMS s s 49-1 49-1", 2},
		{"XTRIM s MAXLEN 10", 1},
		{"XTRIM s MINID 60", 1},
		{"XADD s MAXLEN 10 * f v", 1},
		{"XINFO STREAM one", 2},
		{"XINFO STREAM one FULL", 1},
		{"XSETID one 9-9", 1},
	} {
		var worked [2]int64
		for i := range worked {
			if err := l.M.Restore(bytes.NewReader(image)); err != nil {
				t.Fatal(err)
			}
			if i == 0 { // the same stream, but not restored
				l = wideStream(t, fields)
			}
			out := errorSink{Sink: reply.Discard}
			l.Apply([]reply.Sink{&out}, l.ItemOf(strings.Fields(c.line)...))
			if out.text != "" {
				t.Fatalf("%s: got the error %s", c.line, out.text)
			}
			worked[i] = l.Work()
		}
		if least := c.times * fields / 2; worked[0] < least || worked[0] > 3*least+5000 {
			t.Errorf("%s: counted %d units of work, want about %d", c.line, worked[0], c.times*fields)
		}
		if worked[0] != worked[1] {
			t.Errorf("%s: counted %d units of work, and %d on a restored machine", c.line, worked[0], worked[1])
		}
	}
}

// TestTrimTime checks that trimming a long stream by at most one node takes no longer than trimming a short one.
// Visiting all nodes would stop every server for a time that the command does not count.
func TestTrimTime(t *testing.T) {
	if machinetest.RaceDetector || machinetest.Poisoned {
		t.Skip("measures time")
	}
	const nodes = 50_000
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	l.State().Settings.Data.StreamNode.Entries = 1
	items := make([][]byte, nodes)
	for i := range items {
		items[i] = l.ItemOf("XADD", "s", fmt.Sprint(i+1, "-1"), "f", "v")
	}
	l.Apply(nil, items...)
	trim := l.ItemOf("XTRIM", "s", "MINID", "~", "999999", "LIMIT", "1")
	if took := machinetest.MinCPUTime(10, func() { l.Apply(nil, trim) }); took > 300_000 { // visiting all nodes takes much longer
		t.Errorf("XTRIM took %d ns, want at most 300,000", took)
	}
}

// TestFirstEntryOfPayload restores a payload with a wrong ID of the first entry. After XDEL, the stream must have
// the correct one.
func TestFirstEntryOfPayload(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for i := range 9 {
		l.Ask("XADD", "s", fmt.Sprintf("%d-0", i+1), "a", "b")
	}
	db := l.State().Databases[0]
	ref, _ := db.Find([]byte("s"))
	db.StreamAt(ref).FirstID = stream.ID{MS: 5}
	payload, _ := machinetest.Bulk(l.Ask("DUMP", "s"))
	l.Ask("RESTORE", "x", "0", payload)
	l.Ask("XDEL", "x", "5-0")
	if got := l.Ask("XINFO", "STREAM", "x"); !strings.Contains(got, "\"recorded-first-entry-id\"\n  \"1-0\"") {
		t.Errorf("got %s, want the first entry 1-0", got)
	}
}
