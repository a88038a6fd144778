package fsm_test

import (
	"math"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// slotPage is about how many keys KeysInSlot copies under one lock.
const slotPage = 1024

// TestKeysInSlot has a slot with several pages of keys, between others.
func TestKeysInSlot(t *testing.T) {
	t.Parallel()
	l, slot := machinetest.NewLog(t), command.Slot([]byte("tag"))
	if l.M.CountKeysInSlot(slot) != 0 || len(l.M.KeysInSlot(slot, 1)) != 0 {
		t.Error("a new machine has keys")
	}
	var want []string
	words := []string{"MSET"}
	for i := range 2*slotPage + 7 {
		want = append(want, "{tag}"+strconv.Itoa(i))
		words = append(words, want[i], "v", "{other}"+strconv.Itoa(i), "v")
	}
	l.Ask(words...)
	if got := l.M.CountKeysInSlot(slot); got != len(want) {
		t.Errorf("%d keys are counted, want %d", got, len(want))
	}
	all := l.M.KeysInSlot(slot, math.MaxInt)
	if !slices.Equal(slices.Sorted(slices.Values(all)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("%d keys are returned, which are not the %d of the slot", len(all), len(want))
	}
	for _, limit := range []int{0, 1, slotPage, slotPage + 1} {
		if got := l.M.KeysInSlot(slot, limit); !slices.Equal(got, all[:limit]) {
			t.Errorf("with a limit of %d, %d keys are returned, or not the first ones", limit, len(got))
		}
	}
	for _, used := range []bool{false, true} {
		if l.M.UsesOtherDatabases() != used {
			t.Errorf("UsesOtherDatabases is not %v", used)
		}
		l.Ask("MOVE", want[0], "3")
	}
}
