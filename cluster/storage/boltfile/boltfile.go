// Package boltfile opens and checks bolt databases, which bbolt and raft-boltdb write.
//
// Bolt has no checksums for its content, and it maps the file into memory: a damaged file may end the process with a signal
// or a panic. So [Read] goes through a file with ordinary reads before a library opens it, and reports damage as an error.
// [OpenOn] makes a new file under a temporary name, so that a file with the final name is complete.
package boltfile

import (
	"fmt"
	"io"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Options returns the options of databases that are written to. They keep writes fast when the file is large.
func Options() *bbolt.Options {
	return &bbolt.Options{Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}
}

// OpenOn opens the database at path with the function open. If there is no file, it first calls open with a temporary name, and
// renames the file once it is closed and on disk. So a file at path that cannot be read is damaged, not unfinished.
func OpenOn[S io.Closer](disk fileutil.Disk, path string, open func(path string) (S, error)) (store S, err error) {
	there, err := fileutil.Exists(path)
	if err != nil {
		return store, err
	}
	if there {
		if err := disk.Sync(filepath.Dir(path)); err != nil { // the last process may have ended before it did that
			return store, err
		}
		return openWithin(disk, path, open)
	}
	unfinished := path + ".tmp"
	if err := disk.RemoveAll(unfinished); err != nil { // of a crash
		return store, err
	}
	made, err := openWithin(disk, unfinished, open)
	if err == nil {
		err = made.Close()
	}
	if err == nil {
		err = disk.Rename(unfinished, path)
	}
	if err == nil {
		err = disk.Sync(filepath.Dir(path))
	}
	if err != nil {
		return store, fmt.Errorf("making %s: %w", path, err)
	}
	return openWithin(disk, path, open)
}

// openWithin calls open as a transaction of the disk, because a library writes to the file that it opens.
func openWithin[S io.Closer](disk fileutil.Disk, path string, open func(path string) (S, error)) (store S, err error) {
	opened := false
	err = disk.Transact(path, func() (err error) {
		store, err = open(path)
		opened = err == nil
		return err
	})
	if err != nil && opened {
		_ = store.Close() // the first error is the cause
	}
	return store, err
}
