package fileutil

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
)

// syncRecorder is the system's FS. It records the paths that are synced, and returns err for each.
type syncRecorder struct {
	system
	synced []string
	err    error
}

func (r *syncRecorder) Sync(name string) error {
	r.synced = append(r.synced, name)
	return r.err
}

// A new directory is lost in a power failure, with all that is in it, unless its parent is synced.
func TestMkdirAllSyncs(t *testing.T) {
	root := t.TempDir()
	a, b := filepath.Join(root, "a"), filepath.Join(root, "a", "b")
	for _, c := range []struct {
		name, path string
		want       []string
	}{
		{"new", b, []string{filepath.Dir(root), root, a}},
		{"left by a killed process", b, []string{a}},
		{"with a slash", b + "/", []string{a}},
	} {
		r := new(syncRecorder)
		if err := NewDisk(r).MkdirAll(c.path, 0o700); err != nil || !slices.Equal(r.synced, c.want) {
			t.Errorf("%s: synced %q, error %v; want %q", c.name, r.synced, err, c.want)
		}
	}
}

func TestMkdirAllErrors(t *testing.T) {
	root := t.TempDir()
	file := filepath.Join(root, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, path    string
		syncErr, want error
	}{
		{"the sync fails", filepath.Join(root, "a"), syscall.EIO, syscall.EIO},
		{"the parent cannot be read", filepath.Join(root, "b"), fs.ErrPermission, nil},
		{"a volume in a file system without syncs", root, syscall.EINVAL, nil},
		{"a volume in a read-only file system", root, syscall.EROFS, nil},
		{"a volume in a file system that refuses syncs", root, syscall.ENOTSUP, nil},
		{"no name", "", nil, fs.ErrNotExist},
		{"a file has the name", file, nil, syscall.ENOTDIR},
	} {
		if err := NewDisk(&syncRecorder{err: c.syncErr}).MkdirAll(c.path, 0o700); !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", c.name, err, c.want)
		}
	}
}

func TestRemoveAll(t *testing.T) {
	d := NewDisk(system{})
	dir, outside := filepath.Join(t.TempDir(), "dir"), t.TempDir()
	kept := filepath.Join(outside, "kept")
	err := errors.Join(d.MkdirAll(filepath.Join(dir, "below"), 0o700), d.WriteFile(filepath.Join(dir, "below", "file"), nil),
		d.WriteFile(kept, nil), os.Symlink(outside, filepath.Join(dir, "link")), d.RemoveAll(dir), d.RemoveAll(dir))
	if err != nil {
		t.Fatal(err)
	}
	if there, err := Exists(dir); there || err != nil {
		t.Errorf("the directory is still there (%v)", err)
	}
	if there, err := Exists(kept); !there {
		t.Errorf("a file behind a symbolic link is gone (%v)", err)
	}
}
