package machine_test

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestPrefetch checks that an entry has the same effect whether its keys are prefetched together, or its items are
// applied one by one.
func TestPrefetch(t *testing.T) {
	t.Parallel()
	together, apart := machinetest.NewLog(t), machinetest.NewLog(t)
	var items [][]byte
	for i := range 100 {
		items = append(items, machine.Item("SET", fmt.Sprint("key", i%70), fmt.Sprint(i)), machine.Item("DBSIZE"),
			machine.Item("DEL", fmt.Sprint("key", i%9)))
	}
	together.Apply(nil, items...)
	for _, it := range items {
		apart.Apply(nil, it)
	}
	if a, b := together.M.DebugDigest(), apart.M.DebugDigest(); a != b {
		t.Errorf("got digest %s for one entry, %s for many", a, b)
	}
}
