package panics

import (
	"errors"
	"strings"
	"testing"
)

func broken() int { panic("broken") }

func TestGuardedReply(t *testing.T) {
	var caught *Error
	replies := make(chan int, 1)
	Guard(func(err error) { errors.As(err, &caught) }, Reply(replies, -1, broken))()
	if got := <-replies; got != -1 || caught.Error() != "panic: broken" || !strings.Contains(caught.Stack, "panics.broken") {
		t.Errorf("the reply is %d, and the error %#v", got, caught)
	}
}

func TestPanicGoesOnWithoutFatal(t *testing.T) {
	defer func() {
		if cause := recover(); cause != "broken" {
			t.Errorf("recovered %v", cause)
		}
	}()
	Guard(nil, func() { broken() })()
}
