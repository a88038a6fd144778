package guard

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestPanicBecomesError(t *testing.T) {
	t.Parallel()
	var got []error
	fatal := func(err error) { got = append(got, err) }
	Func(fatal, func() {})()
	Func(fatal, func() { panic(io.EOF) })()
	Func(fatal, func() { panic(42) })()
	if len(got) != 2 || !errors.Is(got[0], io.EOF) || !strings.Contains(got[1].Error(), "panic: 42\n\ngoroutine ") {
		t.Errorf("got %v", got)
	}
}

func TestPanicGoesOnWithoutFatal(t *testing.T) {
	t.Parallel()
	defer func() {
		if cause := recover(); cause != 42 {
			t.Errorf("recovered %v, want 42", cause)
		}
	}()
	Func(nil, func() { panic(42) })()
}
