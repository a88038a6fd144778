package cluster

import (
	"testing"
	"time"
)

func TestPauseIsNotHangingDisk(t *testing.T) {
	var awake awakeTime
	began := time.Unix(1000, 0)
	for i := range time.Duration(100) {
		awake.tick(began.Add(i * housekeepingInterval))
	}
	if !awake.since.Equal(began) {
		t.Errorf("without a pause, the process is awake since %v, want %v", awake.since, began)
	}
	resumed := awake.last.Add(diskTimeoutDefault)
	awake.tick(resumed)
	if !awake.since.Equal(resumed) {
		t.Errorf("after a pause, the process is awake since %v, want %v", awake.since, resumed)
	}
}
