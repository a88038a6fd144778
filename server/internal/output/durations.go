package output

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// Durations are the execution times of successive commands, in ns.
type Durations []int64

// Sum returns the total execution time.
func (t Durations) Sum() (d time.Duration) {
	for _, ns := range t {
		d += time.Duration(ns)
	}
	return d
}

// AppendReads appends the execution times of calls, which took elapsed in total. The machine measures only some calls (fsm.Call.Took); the
// remaining time is divided equally among the others.
func (t Durations) AppendReads(calls []fsm.Call, elapsed time.Duration) Durations {
	unmeasured := 0
	for i := range calls {
		if calls[i].Took == 0 {
			unmeasured++
		}
		elapsed -= time.Duration(calls[i].Took)
	}
	for i := range calls {
		if took := calls[i].Took; took > 0 {
			t = append(t, took)
		} else {
			t = append(t, int64(max(0, elapsed))/int64(unmeasured))
		}
	}
	return t
}
