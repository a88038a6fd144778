package fileutil

import (
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// FS has the operations with which a node changes its files. Those without a comment are like their namesakes in package os. Any
// goroutine may call them.
type FS interface {
	OpenFile(name string, flag int, perm fs.FileMode) (File, error)
	Mkdir(name string, perm fs.FileMode) error
	Rename(from, to string) error
	Link(from, to string) error
	Remove(name string) error
	// Sync makes the content of a file durable, or the names in a directory.
	Sync(name string) error
	// Transact calls change, which lets a database library create or modify the named file directly. The library syncs the content, and a
	// crash leaves either all of the change or none of it. change must not use the FS.
	Transact(name string, change func() error) error
	// Space returns the free space and the size of the file system that contains dir, in bytes. free excludes the space reserved for root.
	Space(dir string) (free, total int64, err error)
}

// File is an open file of an FS. Its methods are like those of os.File.
type File interface {
	io.ReadWriteSeeker
	io.ReaderAt
	io.WriterAt
	io.Closer
	Name() string
	Stat() (fs.FileInfo, error)
	Truncate(size int64) error
	Sync() error
	// SyncData is like Sync, but need not write the file's times.
	SyncData() error
	// Allocate extends the file with zeros to the given size, and reserves their space if the file system can.
	Allocate(size int64) error
}

// system is the FS of the operating system.
type system struct{}

type systemFile struct{ *os.File }

func (system) OpenFile(name string, flag int, perm fs.FileMode) (File, error) {
	f, err := os.OpenFile(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return systemFile{f}, nil
}

func (system) Mkdir(name string, perm fs.FileMode) error    { return os.Mkdir(name, perm) }
func (system) Rename(from, to string) error                 { return os.Rename(from, to) }
func (system) Link(from, to string) error                   { return os.Link(from, to) }
func (system) Remove(name string) error                     { return os.Remove(name) }
func (system) Transact(_ string, change func() error) error { return change() }

func (system) Sync(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	err = f.Sync()
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	return err
}

func (system) Space(dir string) (free, total int64, err error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0, err
	}
	block := uint64(st.Bsize) // its type depends on the system
	return int64(st.Bavail * block), int64(st.Blocks * block), nil
}
