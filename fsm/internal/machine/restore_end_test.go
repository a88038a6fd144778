package machine_test

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/redraftdb/redraft/fsm"
)

// TestRestoreReadsToTheEnd: a stored snapshot reports damage only at its end, and its beginning may be a whole other file.
func TestRestoreReadsToTheEnd(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	write, release, err := fsm.New().Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := write(&file); err != nil {
		t.Fatal(err)
	}
	damaged := errors.New("damaged")
	if err := fsm.New().Restore(io.MultiReader(&file, iotest.ErrReader(damaged))); !errors.Is(err, damaged) {
		t.Errorf("the error is %v", err)
	}
}
