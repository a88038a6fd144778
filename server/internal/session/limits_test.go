package session

import (
	"math"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

func TestSoftLimit(t *testing.T) {
	t.Parallel()
	var r outputLimit
	limit, start := config.OutputLimit{Soft: 100, Seconds: 10}, time.Unix(1000, 0)
	for _, step := range []struct {
		second, waiting int64
		exceeds         bool
	}{
		{0, 100, false}, {9, 500, false}, {10, 100, true},
		{11, 99, false}, // the period begins again
		{12, 100, false}, {21, 100, false}, {22, 100, true},
	} {
		if got := r.exceedsSoft(limit, step.waiting, start.Add(time.Duration(step.second)*time.Second)); got != step.exceeds {
			t.Errorf("after %d s: exceedsSoft returned %v, want %v", step.second, got, step.exceeds)
		}
	}
	if r.exceedsSoft(config.OutputLimit{}, math.MaxInt64, start.Add(time.Hour)) {
		t.Error("exceedsSoft returned true without a limit")
	}
}
