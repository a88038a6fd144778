package cmdline

import (
	"errors"
	"fmt"
	"os"
	"testing"
)

// TestSecretFromPipe: --cluster-secret-file <(command) can be read only once, but the command checks its options before it uses them.
func TestSecretFromPipe(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_, written := w.WriteString("secret\n")
	closed := w.Close()
	line, err := Parse([]string{"--cluster-secret-file", fmt.Sprint("/dev/fd/", r.Fd())}, func(string) string { return "" })
	if err := errors.Join(written, closed, err); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := line.Node.Check(); err != nil {
			t.Error(err)
		}
	}
}
