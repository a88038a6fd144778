package fsm

import (
	"fmt"
	"testing"
)

// TestPrefetch checks that an entry has the same effect whether its keys are prefetched together, or its items are
// applied one by one.
func TestPrefetch(t *testing.T) {
	t.Parallel()
	together, apart := newLog(t), newLog(t)
	var items [][]byte
	for i := range 100 {
		items = append(items, item("SET", fmt.Sprint("key", i%70), fmt.Sprint(i)), item("DBSIZE"), item("DEL", fmt.Sprint("key", i%9)))
	}
	together.apply(nil, items...)
	for _, it := range items {
		apart.apply(nil, it)
	}
	if a, b := together.m.DebugDigest(), apart.m.DebugDigest(); a != b {
		t.Errorf("got digest %s for one entry, %s for many", a, b)
	}
}
