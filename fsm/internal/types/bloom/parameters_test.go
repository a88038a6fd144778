package bloom_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func custom() []fsm.Setting {
	return []fsm.Setting{{Name: "bf-error-rate", Value: "0.5"}, {Name: "bf-initial-size", Value: "200000"},
		{Name: "bf-expansion-factor", Value: "3"}}
}

func TestParametersShapeNewFilters(t *testing.T) {
	l := machinetest.NewLogAt(t, fsm.NewestLevel, custom()...)
	l.Ask("BF.ADD", "added", "x")
	l.Ask("BF.INSERT", "inserted", "ERROR", "0.25", "CAPACITY", "200000", "EXPANSION", "3", "ITEMS", "x")
	if l.Ask("DUMP", "added") != l.Ask("DUMP", "inserted") {
		t.Errorf("got %s, want %s", l.Ask("BF.DEBUG", "added"), l.Ask("BF.DEBUG", "inserted"))
	}
	l.Says("+OK", "BF.RESERVE reserved 0.1 10")
	l.Says(":3", "BF.INFO reserved EXPANSION")

	l.Config("bf-expansion-factor", "0")
	l.Says("-ERR non scaling filter is full", "BF.INSERT full CAPACITY 1 ITEMS a b")
	l.Says("-Nonscaling filters cannot expand", "BF.RESERVE other 0.1 10 EXPANSION 2")
}

func TestInvalidParameters(t *testing.T) {
	l := machinetest.NewLatestLog(t)
	for _, c := range []struct{ name, value, want string }{
		{"bf-error-rate", "1", "Value for `bf-error-rate` must be in the range (0.000000, 1.000000)"},
		{"bf-error-rate", "nan", "Invalid value for `bf-error-rate`"},
		{"bf-initial-size", "0", "Value for `bf-initial-size` must be in the range [1, 1073741824]"},
		{"bf-expansion-factor", "1.5", "Invalid value for `bf-expansion-factor`"},
	} {
		if got := machinetest.Replies(l, [][]byte{fsm.SetParameters(fsm.Setting{Name: c.name, Value: c.value})}); !strings.Contains(got, c.want) {
			t.Errorf("%s %s: got %q, want %q", c.name, c.value, got, c.want)
		}
	}
}

func TestParametersNeedTheirLevel(t *testing.T) {
	l := machinetest.NewLogAt(t, call.LevelProduction-1)
	for _, s := range custom() {
		if got := machinetest.Replies(l, [][]byte{fsm.SetParameters(s)}); !strings.HasPrefix(got, "-") {
			t.Errorf("%s: %s", s.Name, got)
		}
	}
	l.Ask("BF.ADD", "f", "x")
	l.Says("capacity:100 size:1 ratio:0.005", "BF.DEBUG f")
}

func TestReplicasGetSameFilters(t *testing.T) {
	machinetest.NewReplicationLog(t).ExpectStream(`
		BF.RESERVE f 0.1 10 → SELECT 0; bf.reserve f 0.1 10
		BF.ADD g a → bf.add g a`)

	l := machinetest.NewReplicationLog(t, custom()...)
	l.Says("+OK", "BF.RESERVE f 0.25 200000")
	header, ok := strings.CutPrefix(l.Sent(), "SELECT 0; BF.LOADCHUNK f 1 ")
	replica := machinetest.NewLatestLog(t)
	replica.Ask("BF.LOADCHUNK", "f", "1", header)
	if !ok || replica.Ask("DUMP", "f") != l.Ask("DUMP", "f") {
		t.Fatalf("BF.RESERVE sends %q", header)
	}
	l.ExpectStream("BF.ADD g a → MULTI; BF.LOADCHUNK g 1 " + header + "; bf.add g a; EXEC")
}

// TestMovesGetSameFilters creates and changes a filter during a move, whose target repeats commands without the parameters.
func TestMovesGetSameFilters(t *testing.T) {
	from := machinetest.NewLogAt(t, fsm.NewestLevel, custom()...)
	v := machinetest.BeginMove(from, machinetest.NewDataLog(from, 1), machinetest.SlotsOf("f")).Send()
	for _, line := range []string{"BF.ADD f a", "BF.INSERT f ITEMS b"} {
		from.Says("#t", line)
		v.CatchUp(line, "f")
	}
}
