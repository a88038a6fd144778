package fileutil

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// Disk modifies files through an FS. The zero value uses the operating system's files. It is an FS itself, and adds MkdirAll, RemoveAll,
// Truncate and WriteFile.
type Disk struct{ fs FS }

// NewDisk returns a Disk that uses fsys, or the operating system's files if fsys is nil.
func NewDisk(fsys FS) Disk { return Disk{fsys} }

func (d Disk) files() FS {
	if d.fs == nil {
		return system{}
	}
	return d.fs
}

// OpenFile implements FS.
func (d Disk) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	return d.files().OpenFile(name, flag, perm)
}

// Mkdir implements FS.
func (d Disk) Mkdir(name string, perm fs.FileMode) error { return d.files().Mkdir(name, perm) }

// Rename implements FS.
func (d Disk) Rename(from, to string) error { return d.files().Rename(from, to) }

// Link implements FS.
func (d Disk) Link(from, to string) error { return d.files().Link(from, to) }

// Remove implements FS.
func (d Disk) Remove(name string) error { return d.files().Remove(name) }

// Sync implements FS.
func (d Disk) Sync(name string) error { return d.files().Sync(name) }

// Transact implements FS.
func (d Disk) Transact(name string, change func() error) error {
	return d.files().Transact(name, change)
}

// Space implements FS.
func (d Disk) Space(dir string) (free, total int64, err error) { return d.files().Space(dir) }

// MkdirAll is like os.MkdirAll, and makes the name of the directory durable. It also does that for a directory that exists, because a
// process may have been killed just after creating it.
//
// It is not an error if the parent cannot be synced at all: it may belong to another user, or be part of a container's image.
func (d Disk) MkdirAll(path string, perm fs.FileMode) error {
	if path != "" {
		path = filepath.Clean(path)
	}
	if !isDir(path) {
		if err := d.mkdirWithParents(path, perm); err != nil {
			return err
		}
	}
	err := d.Sync(filepath.Dir(path))
	for _, impossible := range []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL, syscall.EROFS} {
		if errors.Is(err, impossible) {
			return nil
		}
	}
	return err
}

func (d Disk) mkdirWithParents(path string, perm fs.FileMode) error {
	if parent := filepath.Dir(path); parent != path {
		if err := d.MkdirAll(parent, perm); err != nil {
			return err
		}
	}
	err := d.Mkdir(path, perm)
	switch {
	case err == nil || isDir(path): // another goroutine may have been faster
		return nil
	case errors.Is(err, fs.ErrExist):
		return &fs.PathError{Op: "mkdir", Path: path, Err: syscall.ENOTDIR}
	}
	return err
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// RemoveAll is like os.RemoveAll.
func (d Disk) RemoveAll(path string) error {
	if d.fs == nil {
		return os.RemoveAll(path) // unlike the code below, this is safe if another process swaps a directory for a symbolic link
	}
	info, err := os.Lstat(path)
	if err == nil && info.IsDir() {
		err = d.empty(path)
	}
	if err == nil {
		err = d.Remove(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// empty removes what it can from a directory, and returns the first error.
func (d Disk) empty(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		err = cmp.Or(err, d.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// Truncate is like os.Truncate.
func (d Disk) Truncate(path string, size int64) error {
	f, err := d.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Close())
}

// WriteFile replaces the file at path. After a crash it has the old content or the new one. WriteFile returns when the new content is on
// disk. It writes to a temporary file first, whose name is path with the suffix .tmp.
func (d Disk) WriteFile(path string, content []byte) error {
	tmp := path + ".tmp"
	f, err := d.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err == nil {
		err = d.Rename(tmp, path)
	}
	if err == nil {
		err = d.Sync(filepath.Dir(path))
	}
	return err
}
