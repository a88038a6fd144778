package counters_test

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/componenttest"
	"github.com/redraftdb/redraft/fsm/internal/componenttest/counters"
)

// TestSuite adds the component to the list itself. A real component has that line in components.All, and calls componenttest.Run.
func TestSuite(t *testing.T) {
	t.Parallel()
	list := append(components.All(), counters.Component())
	componenttest.RunIn(t, list, "counters", scenario)
}

func scenario(l *componenttest.Log) {
	l.Want("COUNTER.START long", ":1")
	l.Set("counter-ttl", "5")
	l.Want("COUNTER.START short", ":1")
	l.Want("COUNTER.START short", ":0")

	l.Do("SET short 1")
	l.Do("MSET short 2 long 2 other 2")
	l.Want("COUNTER.GET short", ":2")
	l.Want("COUNTER.GET other", "_")

	l.Wait(5 * time.Second)
	l.Want("COUNTER.GET short", "_")
	l.Want("COUNTER.GET long", ":1")
}
