package workload

import (
	"testing"
	"time"
)

func TestUnexcused(t *testing.T) {
	lost := map[string]time.Time{"early": time.Unix(2, 0), "late": time.Unix(4, 0)}
	for _, c := range []struct {
		deaths []int64
		want   string
	}{{[]int64{2, 4}, ""}, {[]int64{9, 1, 3}, ""}, {[]int64{3, 3}, "late"}, {[]int64{1, 9}, "early"}, {[]int64{9}, "early"}, {nil, "late"}} {
		var deaths []time.Time
		for _, at := range c.deaths {
			deaths = append(deaths, time.Unix(at, 0))
		}
		if got, found := unexcused(lost, deaths); got != c.want || found != (c.want != "") {
			t.Errorf("deaths at %v: got %q, want %q", c.deaths, got, c.want)
		}
	}
}
