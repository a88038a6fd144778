package tokens_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// A snapshot does not say which overdue TTLs of an arriving slot were parked, so only a restored copy finds them due.
func TestRestoreDuringMoveKeepsTokens(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"SET x v PX 100", "HSETEX x PX 100 FIELDS 1 f v", "XADD x IDMP p i * f v"} {
		var replies [2]string
		for i := range replies {
			from := machinetest.NewLatestLog(t)
			from.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "once-keep-seconds", Value: "2"},
				fsm.Setting{Name: "stream-idmp-duration", Value: "1"}))
			to := machinetest.NewDataLog(from, 1)
			machinetest.MoveSlots(from, to, machinetest.SlotsOf("n"))
			once(to, ":1", "t", "INCR n")
			from.Says("", line)
			machinetest.BeginMove(from, to, machinetest.SlotsOf("x")).Send()
			to.Stamp += 1900
			to.Apply(nil)
			if i == 1 {
				to.Reload()
			}
			to.Stamp += 200
			from.Config("once-keep-seconds", "300")
			to.CopySharedFrom(from)
			once(to, ":", "t", "INCR n")
			replies[i] = to.Ask("GET", "n")
		}
		if replies[0] != replies[1] {
			t.Errorf("%s: the counter is %q, but %q after a restore", line, replies[0], replies[1])
		}
	}
}

// Below LevelProduction an expired token stays until something is due, as it does on nodes of earlier versions.
func TestTokenRemovalByLevel(t *testing.T) {
	t.Parallel()
	for level, want := range map[uint64]int{fsm.LevelOnce: 1, fsm.LevelProduction: 0} {
		l := machinetest.NewLogAt(t, level, fsm.Setting{Name: "once-keep-seconds", Value: "1"})
		once(l, ":1", "t", "INCR n")
		l.Stamp += 1500
		l.Says("OK", "SET k v PX 1")
		hasTokens(l, want)
		l.Stamp++
		l.Apply(nil)
		hasTokens(l, 0)
	}
}
