package raftstate

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// An earlier version reports only its time. That does not prove that a follower has caught up.
func TestTimeAloneIsNoPosition(t *testing.T) {
	t.Parallel()
	var told LeaderTime
	told.Hear([]byte{7: 1})
	if p := told.position.Load(); p != nil || told.Last() == nil {
		t.Errorf("got the position %+v and the time %+v, want only a time", p, told.Last())
	}
}

// TestReportsAfterTimeStoodStill: if the time in the log has really stood still, its reports look delayed. They must count again soon.
func TestReportsAfterTimeStoodStill(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var told LeaderTime
		const pause = time.Second
		const noticeableDrift = 100 * time.Millisecond // more than an error of measurement
		told.note(time.Now().UnixMilli())
		time.Sleep(pause)
		for range 10 {
			time.Sleep(time.Second)
			told.note(time.Now().Add(-pause).UnixMilli())
		}
		if lag := time.Since(time.UnixMilli(told.Last().Now())); (lag - pause).Abs() > noticeableDrift {
			t.Errorf("the time is %v behind, want %v", lag, pause)
		}
	})
}
