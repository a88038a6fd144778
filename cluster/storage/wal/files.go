package wal

import (
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// diskFiles implements raft-wal's file system with a Disk.
type diskFiles struct{ disk fileutil.Disk }

// ListDir implements types.VFS.
func (diskFiles) ListDir(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// Create implements types.VFS. The name of the file is durable after its first Sync.
func (d diskFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := d.disk.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o640)
	if err != nil {
		return nil, err
	}
	if size > 0 {
		if err := f.Allocate(int64(size)); err != nil {
			_ = f.Close() // the first error is the cause
			return nil, err
		}
	}
	return &createdFile{File: f, disk: d.disk}, nil
}

// Delete implements types.VFS.
func (d diskFiles) Delete(dir, name string) error {
	if err := d.disk.Remove(filepath.Join(dir, name)); err != nil {
		return err
	}
	return d.disk.Sync(dir)
}

// OpenReader implements types.VFS.
func (d diskFiles) OpenReader(dir, name string) (types.ReadableFile, error) {
	return d.disk.OpenFile(filepath.Join(dir, name), os.O_RDONLY, 0)
}

// OpenWriter implements types.VFS.
func (d diskFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	return d.disk.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
}

// createdFile is a new file, whose first Sync also syncs its directory.
type createdFile struct {
	fileutil.File
	disk      fileutil.Disk
	dirSynced bool // the directory was synced
}

// Sync implements types.WritableFile.
func (f *createdFile) Sync() error {
	if err := f.File.Sync(); err != nil || f.dirSynced {
		return err
	}
	f.dirSynced = true
	return f.disk.Sync(filepath.Dir(f.Name()))
}
