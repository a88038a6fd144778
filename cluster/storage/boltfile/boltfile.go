// Package boltfile opens and checks bolt databases, which bbolt and raft-boltdb write.
//
// Bolt has no checksums for its content, and it maps the file into memory, so a damaged file may crash the process with a signal or a
// panic. [Read] therefore checks a file with ordinary reads before bbolt opens it, and reports damage as an error. [OpenOn] creates a new
// file under a temporary name, so that a file with the final name is always complete.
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
	exists, err := fileutil.Exists(path)
	if err != nil {
		return store, err
	}
	if exists {
		if err := disk.Sync(filepath.Dir(path)); err != nil { // the previous process may have crashed before it synced
			return store, err
		}
		return openWithin(disk, path, open)
	}
	unfinished := path + ".tmp"
	if err := disk.RemoveAll(unfinished); err != nil { // left by a crash
		return store, err
	}
	created, err := openWithin(disk, unfinished, open)
	if err == nil {
		err = created.Close()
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

// openWithin calls open inside disk.Transact, because bbolt writes to the file that it opens.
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
