package json_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestShortcutsNeedTheLevel: below LevelProduction, an entry counts the work of walking a term for each child, as earlier versions do.
func TestShortcutsNeedTheLevel(t *testing.T) {
	for level, want := range map[uint64]string{fsm.LevelOnce: "max-command-work", fsm.LevelProduction: "[]"} {
		m := &machine{Machine: fsm.New()}
		m.apply([][]byte{fsm.SetLevel(level)})
		m.ask("JSON.SET d $ [" + strings.Repeat("0,", 1000) + "0]")
		m.limitWork(1_000_000)
		if got := m.ask("JSON.NUMINCRBY d $[?@>$[*]] 1"); !strings.Contains(got, want) {
			t.Errorf("level %d: got %.100s, want %s", level, got, want)
		}
	}
}
