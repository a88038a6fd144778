package fileutil

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// recordingFile records its length at each sync.
type recordingFile struct {
	bytes.Buffer
	synced  []int
	syncErr error
}

func (f *recordingFile) Sync() error {
	f.synced = append(f.synced, f.Len())
	return f.syncErr
}

func TestWriteBehindSyncsAsItGoes(t *testing.T) {
	f := new(recordingFile)
	w := WriteBehind(f)
	for _, size := range []int{1, 2 * writeBehindBytes, writeBehindBytes - 2, 1, 5} {
		if n, err := w.Write(make([]byte, size)); n != size || err != nil {
			t.Fatalf("wrote %d of %d bytes: %v", n, size, err)
		}
	}
	if want := []int{writeBehindBytes, 2 * writeBehindBytes, 3 * writeBehindBytes}; !slices.Equal(f.synced, want) {
		t.Errorf("synced at %v, want %v", f.synced, want)
	}
	f.syncErr = errors.New("the disk has failed") // the system reports such an error only once, so it must not be lost
	if _, err := w.Write(make([]byte, writeBehindBytes)); !errors.Is(err, f.syncErr) {
		t.Errorf("got %v, want the error of the sync", err)
	}
}

func TestWriteBehindOnDisk(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	want := bytes.Repeat([]byte("abc"), writeBehindBytes)
	_, err = WriteBehind(f).Write(want)
	got, readErr := os.ReadFile(f.Name())
	if err = errors.Join(err, readErr, f.Close()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %d of %d bytes: %v", len(got), len(want), err)
	}
}
