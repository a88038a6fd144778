package messages

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

func TestEventFilter(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ value, want string }{
		{"", ""}, {"KEA", "AKE"}, {"gKE", "gKE"}, {"$lshzxeKE", "$lshzxeKE"}, {"mEKdtexzhsl$g", "AKEm"}, {"An", "An"}, {"KEAnm", "AKEmn"}, {"nnK", "nK"},
		{"AKEmn", "AKEmn"}, {"cEo", "ocE"}, {"coAK", "AKoc"},
	} {
		if got, err := checkEvents(c.value); err != nil || got != c.want {
			t.Errorf("checkEvents(%q) = %q, %v, want %q", c.value, got, err, c.want)
		}
	}
	for _, bad := range []string{"k", "KEAx y", "\xff"} {
		if _, err := checkEvents(bad); err != errEventLetter {
			t.Errorf("checkEvents(%q) returned %v, want errEventLetter", bad, err)
		}
	}
	f, _ := ParseEvents("An")
	for class, want := range map[call.EventClass]bool{call.EventNew: true, call.EventMiss: false, call.EventExpired: true,
		call.EventEvicted: true} {
		if f.Has(class) != want {
			t.Errorf("Has(%c) is %v for the events An", class, !want)
		}
	}
}
