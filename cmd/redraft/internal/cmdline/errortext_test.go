package cmdline

import (
	"errors"
	"testing"
)

// An error may quote a server or a file.
func TestErrorTextCannotControlATerminal(t *testing.T) {
	t.Parallel()
	if got, want := ErrorText(errors.New("é\x1b[2J\u009b31m\u2028b\x9b")), "redraft: é [2J 31m b\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
