package workload

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckTimes(t *testing.T) {
	t.Parallel()
	first := timedScript{kind: storesTime, sent: 10, answered: 20, time: 100}
	for _, c := range []struct {
		second timedScript
		want   string
	}{
		{timedScript{kind: storesTime, sent: 21, answered: 30, time: 101, found: 100}, "<nil>"},
		{timedScript{kind: storesTime, sent: 15, answered: 30, time: 99}, "<nil>"},
		{timedScript{kind: readsTime, sent: 15, answered: 30, time: 100, found: 100}, "<nil>"},
		{timedScript{kind: storesTime, sent: 15, answered: 30, time: 100}, "shares the time"},
		{timedScript{kind: readsTime, sent: 21, answered: 30, time: 100}, "was answered with 100"},
		{timedScript{kind: readsTime, sent: 15, answered: 30, time: 99, found: 100}, "has found 100"},
		{timedScript{kind: readsTime, sent: 10, answered: 20, time: 99, follows: 100}, "in its pipeline"},
		{timedScript{kind: readsTime, sent: 1, answered: 2}, "has the time 0"},
	} {
		if got := fmt.Sprint(checkTimes([]timedScript{first, c.second})); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q, want %q", c.second, got, c.want)
		}
	}
}
