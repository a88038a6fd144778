package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

type faultOfRaft struct{}

func (faultOfRaft) Error() string    { return "a fault of raft" }
func (faultOfRaft) StartAgain() bool { return true }

type faultThatIsNoted struct{ faultOfRaft }

func (faultThatIsNoted) AtOnce() bool { return true }

// TestRestart: after an error that allows it, a node must restart itself with the same arguments. If it has run only for a short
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
		"shutdown":      {nil, time.Hour, false},
	} {
		started := false
		left := restart(c.err, c.ran, func(program string, args, environment []string) error {
			started = true
			if own, _ := os.Executable(); program != own || !slices.Equal(args, os.Args) || !slices.Equal(environment, os.Environ()) {
				t.Errorf("%s: the node starts %s with the arguments %q, want its own", name, program, args)
			}
			return errors.New("no exec in a test")
		})
		if asks := strings.Contains(fmt.Sprint(left), "start this node again"); asks != errors.As(c.err, new(interface{ StartAgain() bool })) {
			t.Errorf("%s: the node ends with %q, want a request for a restart exactly if that helps", name, left)
		}
		if started != c.starts || !errors.Is(left, c.err) {
			t.Errorf("%s: started %v and returned %v, want %v and the original error", name, started, left, c.starts)
		}
	}
}
