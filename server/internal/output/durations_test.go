package output

import (
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// TestReadTimes: the machine measures the time of some calls in a batch of reads. The other calls must share the rest of the
// batch's time.
func TestReadTimes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		measured, want []int64
		total          time.Duration
	}{
		{[]int64{0, 0}, []int64{50, 50}, 100},
		{[]int64{0, 40, 0}, []int64{30, 40, 30}, 100},
		{[]int64{70, 30}, []int64{70, 30}, 100},
		{[]int64{120, 0}, []int64{120, 0}, 100}, // the clocks may differ slightly
	} {
		var calls []fsm.Call
		for _, ns := range c.measured {
			calls = append(calls, fsm.Call{Took: ns})
		}
		if got := Durations(nil).AppendReads(calls, c.total); !slices.Equal(got, c.want) {
			t.Errorf("measured %v: got %v, want %v", c.measured, got, c.want)
		}
	}
}
