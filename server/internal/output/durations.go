package output

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// Durations are the execution times of successive commands, in ns.
type Durations []int64

// Sum returns the time of all commands together.
func (t Durations) Sum() (d time.Duration) {
	for _, ns := range t {
		d += time.Duration(ns)
	}
	return d
}

// AppendReads appends the execution times of calls that took d together. The machine measures only some calls (fsm.Call.Took);
// the others share the rest of d equally.
func (t Durations) AppendReads(calls []fsm.Call, d time.Duration) Durations {
	others := 0
	for i := range calls {
		if calls[i].Took == 0 {
			others++
		}
		d -= time.Duration(calls[i].Took)
	}
	for i := range calls {
		if took := calls[i].Took; took > 0 {
			t = append(t, took)
		} else {
			t = append(t, int64(max(0, d))/int64(others))
		}
	}
	return t
}
