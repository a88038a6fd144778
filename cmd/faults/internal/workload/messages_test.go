package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

func TestSubscriptionCheck(t *testing.T) {
	published := []update{{"early", 1, 11}, {"a", 12, 13}, {"b", 14, 15}, {"late", 21, 22}}
	for _, c := range []struct {
		got    string
		pinged time.Duration
		want   string
	}{
		{"b a", 30, "true <nil>"},
		{"a b", 16, "false <nil>"},
		{"b", 30, "false <nil>"},
		{"b late", 2 * MessageDelay, "missed the message a"},
		{"a tokens{" + testbed.BusyTag(0) + "}a", 30, "twice"},
	} {
		s := subscription{from: 10, until: 20, got: map[string]bool{}}
		var result string
		for message := range strings.FieldsSeq(c.got) {
			if err := s.add(message, "tokens"); err != nil {
				result = err.Error()
			}
		}
		done, err := s.check(published, c.pinged, false)
		result += fmt.Sprint(done, " ", err)
		if !strings.Contains(result, c.want) {
			t.Errorf("%q at %v: got %s, want %s", c.got, c.pinged, result, c.want)
		}
	}
}
