package lua

import (
	"runtime/debug"
	"testing"
)

// TestMain makes garbage collections rarer. The scripts of the tests make much garbage and keep little, so with the default the
// collector takes a third of the time.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}
