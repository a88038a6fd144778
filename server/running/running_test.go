package running

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/stats"
)

func TestRegistry(t *testing.T) {
	t.Parallel()
	var r Registry
	if r.Overdue(1) != nil {
		t.Error("Overdue returned a script although none is running")
	}
	entry := r.Begin(false, true, nil)
	script := r.Begin(false, false, nil)
	function := r.Begin(true, false, [][]byte{[]byte("fcall"), []byte("f")})
	young := r.Begin(true, false, nil)
	for i, s := range []*Script{entry, script, function} {
		s.began = s.began.Add(time.Duration(i-10) * time.Minute)
	}
	for _, limit := range []time.Duration{0, time.Hour} {
		if r.Overdue(limit) != nil {
			t.Errorf("a script exceeds the limit %v", limit)
		}
	}
	if words, began := r.Function(); !slices.Equal(words, []string{"fcall", "f"}) || !began.Equal(function.began) {
		t.Errorf("Function returned %q, %v", words, began)
	}

	r.Kill(true, time.Minute)
	if !function.Killed() || script.Killed() || young.Killed() {
		t.Error("Kill must stop the function that exceeds the limit, and nothing else")
	}
	r.Kill(false, time.Minute)
	if !script.Killed() || entry.Killed() {
		t.Error("Kill must stop the script, but not the one in a log entry")
	}

	for _, s := range []*Script{entry, script, function} { // in this order, each script is the oldest one
		if got := r.Overdue(time.Minute); got != s {
			t.Errorf("Overdue returned %+v, want %+v", got, s)
		}
		r.End(s)
	}
	if r.Overdue(time.Minute) != nil {
		t.Error("Overdue returned a script that has just started")
	}
}

func TestPredictor(t *testing.T) {
	t.Parallel()
	var p Predictor
	name := strings.Repeat("x", 2*stats.MaxText)
	for range writeThreshold {
		if p.Writes(name) {
			t.Error("Writes returned true after too few runs that wrote")
		}
		p.Record(name, true)
	}
	proposed := 0
	for p.Writes(name) {
		proposed++
	}
	if proposed != retryAsReadAfter+1 {
		t.Errorf("Writes returned true %d times before the script was tried as a read again, want %d", proposed, retryAsReadAfter+1)
	}
	p.Record(name, true) // the script was tried as a read again, and has written
	if !p.Writes(name) {
		t.Error("one attempt must be enough to confirm that a script still writes")
	}
	p.Record(name, false)
	for p.Writes(name) {
	}
	for range 2 * writeThreshold {
		p.Record(name, false)
	}
	if p.Writes(name) {
		t.Error("Writes returned true for a script that does not write any more")
	}
	for stored := range p.scores {
		if len(stored) > stats.MaxText {
			t.Errorf("a name of %d bytes was stored", len(stored))
		}
	}
}
