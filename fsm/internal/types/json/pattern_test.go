package json_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestUnsupportedPatternInDocument: an expression that Redis would match must not be taken for a mismatch.
func TestUnsupportedPatternInDocument(t *testing.T) {
	t.Parallel()
	const set = `JSON.SET d $ {"rule":"\\p{L}+","names":["ann"]}`
	l := machinetest.NewLatestLog(t)
	l.Says("OK", set)
	for _, line := range []string{"JSON.GET d $.names[?(@=~$.rule)]", "JSON.DEL d $.names[?(@=~$.rule)]", "JSON.GET d $[?(@[?(@=~@)])]"} {
		l.Says("not supported", line)
		l.Says("OK", `JSON.SET d $.names ["\\p{L}"]`)
	}

	old := machinetest.NewLogAt(t, call.LevelDefaults-1)
	old.Says("OK", set)
	old.Says(":0", "JSON.DEL d $.names[?(@=~$.rule)]")
}
