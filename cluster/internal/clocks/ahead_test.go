package clocks

import (
	"testing"
	"time"
)

func TestStepDetector(t *testing.T) {
	type round struct {
		majority Range
		members  int
	}
	offBy := func(offset time.Duration) Range { return Range{24*time.Hour + offset, 24*time.Hour + offset} }
	right, behind := offBy(0), offBy(-time.Hour)
	for name, test := range map[string]struct {
		rounds []round
		want   bool
	}{
		"first round":                {[]round{{behind, 3}}, false},
		"set back":                   {[]round{{right, 3}, {behind, 3}}, true},
		"set forward":                {[]round{{behind, 3}, {right, 3}}, false},
		"set back and forward again": {[]round{{right, 3}, {behind, 3}, {right, 3}}, true},
		"set back during an outage":  {[]round{{right, 3}, {Unknown(), 3}, {behind, 3}}, true},
		"within the tolerance":       {[]round{{right, 3}, {offBy(-Tolerance), 3}}, false},
		"first node outvoted":        {[]round{{offBy(time.Hour), 1}, {right, 3}}, false},
	} {
		var d StepDetector
		for _, r := range test.rounds {
			d.Observe(r.majority, r.members)
		}
		if got := d.SteppedBack(); got != test.want {
			t.Errorf("%s: SteppedBack is %v, want %v", name, got, test.want)
		}
	}
}
