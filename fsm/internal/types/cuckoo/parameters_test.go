package cuckoo_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func custom() []fsm.Setting {
	return []fsm.Setting{{Name: "cf-bucket-size", Value: "4"}, {Name: "cf-initial-size", Value: "100000"},
		{Name: "cf-max-iterations", Value: "7"}, {Name: "cf-expansion-factor", Value: "3"}}
}

func TestParametersShapeNewFilters(t *testing.T) {
	l := machinetest.NewLogAt(t, fsm.NewestLevel, custom()...)
	l.Ask("CF.ADD", "added", "x")
	l.Says("bktsize:4 buckets:32768 items:1 deletes:0 filters:1 max_iterations:7 expansion:4", "CF.DEBUG added")
	l.Says("+OK", "CF.RESERVE reserved 8 EXPANSION 1")
	l.Says("bktsize:4 buckets:2 items:0 deletes:0 filters:1 max_iterations:7 expansion:1", "CF.DEBUG reserved")
	l.Says("-Capacity must be in the range", "CF.INSERT inserted CAPACITY 7 ITEMS x")

	l.Config("cf-initial-size", "4")
	l.Ask("CF.ADD", "small", "x")
	l.Says("bktsize:4 buckets:2 ", "CF.DEBUG small")
}

func TestParametersNeedTheirLevel(t *testing.T) {
	l := machinetest.NewLogAt(t, call.LevelProduction-1)
	for _, s := range custom() {
		if got := machinetest.Replies(l, [][]byte{fsm.SetParameters(s)}); !strings.HasPrefix(got, "-") {
			t.Errorf("%s: %s", s.Name, got)
		}
	}
}

func TestMaxExpansions(t *testing.T) {
	l := machinetest.NewLogAt(t, fsm.NewestLevel, fsm.Setting{Name: "cf-max-expansions", Value: "2"})
	l.Says("#t", "CF.INSERT f ITEMS a a a a a")
	l.Says("-Maximum expansions reached", "CF.ADD f b")
	l.Config("cf-max-expansions", "3")
	l.Says("#t", "CF.ADD f b")
}

// TestMigrationIgnoresLimits: the source has other parameters, with which it has accepted the commands.
func TestMigrationIgnoresLimits(t *testing.T) {
	l := machinetest.NewStreaming(t)
	l.Answer(l.Step("CF.INSERT f CAPACITY 2 ITEMS"+strings.Repeat(" a", 200), "CF.ADD f b", "CF.COMPACT f"), ":1")
	l.Says("items:201 ", "CF.DEBUG f")
}

func TestReplicasGetSameFilters(t *testing.T) {
	machinetest.NewReplicationLog(t).ExpectStream(`
		CF.RESERVE f 100 → SELECT 0; cf.reserve f 100
		CF.ADD g a → cf.add g a
		CF.ADDNX g a; CF.DEL g b →
		CF.COMPACT g → cf.compact g`)

	const zeros = "\x00\x00\x00\x00\x00\x00\x00"
	const header = "\x00" + zeros + "\x02" + zeros + "\x00" + zeros + "\x01" + zeros + "\x04\x00\x07\x00\x04\x00"
	l := machinetest.NewReplicationLog(t, custom()...)
	l.ExpectStream("CF.RESERVE f 8 → SELECT 0; CF.LOADCHUNK f 1 " + header)
	l.ExpectStream("CF.INSERT g CAPACITY 8 ITEMS a → MULTI; CF.LOADCHUNK g 1 " + header + "; cf.insert g CAPACITY 8 ITEMS a; EXEC")
	l.ExpectStream("CF.ADD g a → cf.add g a")
}

// TestMovesGetSameFilters creates and changes a filter during a move, whose target repeats commands without the parameters.
func TestMovesGetSameFilters(t *testing.T) {
	from := machinetest.NewLogAt(t, fsm.NewestLevel, append(custom(), fsm.Setting{Name: "cf-expansion-factor", Value: "1"},
		fsm.Setting{Name: "cf-max-expansions", Value: "100"})...)
	set := machinetest.SlotsOf("f")
	to := machinetest.NewDataLog(from, 1)
	v := machinetest.BeginMove(from, to, set).Send()
	for _, line := range []string{"CF.ADD f a", "CF.INSERT f ITEMS" + strings.Repeat(" a", 300), "CF.ADD f b"} {
		from.Says("#t", line)
		v.CatchUp(line, "f")
	}
}

// TestInsertStaysWithinMaxExpansions: a command that needs too many layers adds nothing, here and at the target of a move.
func TestInsertStaysWithinMaxExpansions(t *testing.T) {
	insert := "CF.INSERT f ITEMS" + strings.Repeat(" a", 200)
	l := machinetest.NewLatestLog(t)
	l.Says("-Maximum expansions reached", insert)
	l.Says(":0", "EXISTS f")
	l.Says("#t", "CF.ADD f b")
	v := machinetest.BeginMove(l, machinetest.NewDataLog(l, 1), machinetest.SlotsOf("f")).Send()
	l.Says("-Maximum expansions reached", insert)
	l.Says("items:1 deletes:0 filters:1 ", "CF.DEBUG f")
	v.CatchUp(insert, "f")

	old := machinetest.NewLogAt(t, call.LevelDefaults-1)
	old.Says("#t", insert)
	old.Says("filters:50 ", "CF.DEBUG f")
}
