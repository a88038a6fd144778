package suggestions_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestEarlierLevelIgnoresInput: below level 13, FT.SUGADD changes or drops input as Redis does.
func TestEarlierLevelIgnoresInput(t *testing.T) {
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says(":0", "FT.SUGADD d a 0")
	l.Says(":0", "FT.SUGADD d "+strings.Repeat("x", 256)+" 1")
	l.Says(":1", "EXISTS d")
	l.Says(":1", "FT.SUGADD d a\x00b 1")
	l.Says(":2", "FT.SUGADD d b\xff 1")
	l.Says(`"a"`, "FT.SUGGET d a")
	l.Says("b\uFFFD", "FT.SUGGET d b")
}

// TestMigrationIgnoresInput: a command of another server has the effect that it had there.
func TestMigrationIgnoresInput(t *testing.T) {
	l := machinetest.NewStreaming(t)
	l.Answer(l.Step("FT.SUGADD d a 0", "FT.SUGADD d "+strings.Repeat("x", 256)+" 1", "FT.SUGADD d b 1"), ":1")
	l.Says(":1", "FT.SUGLEN d")
}

// TestReplicasGetZeroScores: a replica would ignore FT.SUGADD with a score of 0.
func TestReplicasGetZeroScores(t *testing.T) {
	machinetest.NewReplicationLog(t).ExpectStream(`
		FT.SUGADD d a 2.5 → SELECT 0; ft.sugadd d a 2.5
		FT.SUGADD d a 0 INCR PAYLOAD p → ft.sugadd d a 2.5 PAYLOAD p
		FT.SUGADD d b 0 → MULTI; ft.sugadd d b 1; ft.sugadd d b -1 INCR; EXEC`)
}

// TestExactMatchRanksFirst: below level 13, as in Redis, it does not if it begins with a capital letter.
func TestExactMatchRanksFirst(t *testing.T) {
	for level, want := range map[uint64]string{call.LevelDefaults - 1: `"Yorkshire"`, call.LevelDefaults: `"York"`} {
		l := machinetest.NewLogAt(t, level)
		l.Says(":1", "FT.SUGADD d York 1")
		l.Says(":2", "FT.SUGADD d Yorkshire 100")
		l.Says(want, "FT.SUGGET d York MAX 1")
	}
}
