package join

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestWaitLog: a wait of two minutes gets a line for each reason, a warning after 30 seconds, and another one a minute later.
func TestWaitLog(t *testing.T) {
	began := time.Now()
	w := newWaitLog(began, joinPatience)
	var got []string
	for second := range 120 {
		err := fmt.Errorf("from port %d: refused", 40000+second)
		if second >= 10 {
			err = errors.New("no leader")
		}
		if due, warning := w.note(began.Add(time.Duration(second)*time.Second), err); due {
			got = append(got, fmt.Sprint(second, warning))
		}
	}
	if want := []string{"0 false", "10 false", "30 true", "90 true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
