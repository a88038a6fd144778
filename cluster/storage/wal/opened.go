package wal

import (
	"io"

	"github.com/hashicorp/raft-wal/types"
)

// openedFiles is a file system that records the files that raft-wal opens while it starts, so that Open can close them after a failure. It
// needs no lock, because raft-wal starts on one goroutine.
type openedFiles struct {
	types.VFS
	files []io.Closer
	taken bool
}

// take ends the recording, and returns the files. Some may be closed already.
func (o *openedFiles) take() (files []io.Closer) {
	files, o.files, o.taken = o.files, nil, true
	return files
}

func (o *openedFiles) record(f io.Closer, err error) {
	if err == nil && !o.taken {
		o.files = append(o.files, f)
	}
}

// Create implements types.VFS.
func (o *openedFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := o.VFS.Create(dir, name, size)
	o.record(f, err)
	return f, err
}

// OpenReader implements types.VFS.
func (o *openedFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := o.VFS.OpenReader(dir, name)
	o.record(f, err)
	return f, err
}

// OpenWriter implements types.VFS.
func (o *openedFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := o.VFS.OpenWriter(dir, name)
	o.record(f, err)
	return f, err
}
