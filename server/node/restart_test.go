package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

type faultOfRaft struct{}

func (faultOfRaft) Error() string    { return "a fault of raft" }
func (faultOfRaft) StartAgain() bool { return true }

type faultThatIsNoted struct{ faultOfRaft }

func (faultThatIsNoted) AtOnce() bool { return true }

// TestRestart: after an error that allows it, a node must restart itself. If it has run only for a short
// time, the error must also allow a restart at once.
func TestRestart(t *testing.T) {
	t.Parallel()
	fault := fmt.Errorf("ended: %w", faultOfRaft{})
	other := errors.New("the disk is broken")
	for name, c := range map[string]struct {
		err    error
		ran    time.Duration
		starts bool
	}{
		"fault":         {fault, time.Hour, true},
		"fault at once": {fault, time.Second, false},
		"noted fault":   {fmt.Errorf("ended: %w", faultThatIsNoted{}), time.Second, true},
		"other error":   {other, time.Hour, false},
	} {
		started := false
		n := &Node{options: Options{}.withDefaults(), running: t.Context()}
		if _, err := n.next(startPlan{}, outcome{err: c.err, ran: c.ran}); (err == nil) != c.starts {
			t.Errorf("%s: within the process the result is %v, want a restart: %v", name, err, c.starts)
		}
		n.options.Process.Exec = func(error, string) error {
			started = true
			return errors.New("no exec in a test")
		}
		_, left := n.next(startPlan{}, outcome{err: c.err, ran: c.ran})
		if asks := strings.Contains(fmt.Sprint(left), "start this node again"); asks != errors.As(c.err, new(interface{ StartAgain() bool })) {
			t.Errorf("%s: the node ends with %q, want a request for a restart exactly if that helps", name, left)
		}
		if started != c.starts || !errors.Is(left, c.err) {
			t.Errorf("%s: started %v and returned %v, want %v and the original error", name, started, left, c.starts)
		}
	}
}
