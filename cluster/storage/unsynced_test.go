package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// cachedFiles is a file system that keeps writes in memory until they are synced, like a kernel. After a failed sync it drops
// them, so that the next sync succeeds without writing them.
type cachedFiles struct {
	types.VFS
	broken bool // Sync fails
	disk   map[string][]byte
}

type cachedFile struct {
	types.WritableFile
	files *cachedFiles
	path  string
	dirty []cachedWrite
}

type cachedWrite struct {
	at    int64
	bytes []byte
}

func (c *cachedFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := c.VFS.Create(dir, name, size)
	c.disk[name] = make([]byte, size)
	return &cachedFile{WritableFile: f, files: c, path: name}, err
}

func (c *cachedFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := c.VFS.OpenWriter(dir, name)
	return &cachedFile{WritableFile: f, files: c, path: name}, err
}

func (f *cachedFile) WriteAt(p []byte, at int64) (int, error) {
	f.dirty = append(f.dirty, cachedWrite{at, bytes.Clone(p)})
	return f.WritableFile.WriteAt(p, at)
}

func (f *cachedFile) Sync() error {
	defer func() { f.dirty = nil }()
	if f.files.broken {
		return syscall.EIO
	}
	for _, w := range f.dirty {
		copy(f.files.disk[f.path][w.at:], w.bytes)
	}
	return f.WritableFile.Sync()
}

// loseMemory replaces the files in dir by what has reached the disk, as after a power failure.
func (c *cachedFiles) loseMemory(t *testing.T, dir string) {
	for name, content := range c.disk {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestUnsyncedBatch: a process ends after it has written entries and before it has synced them. The next process finds these
// entries, and will acknowledge them. So they must be on disk when the log has been opened.
func TestUnsyncedBatch(t *testing.T) {
	dir := storagetest.MemoryDir(t)
	files := &cachedFiles{VFS: walfs.New(), disk: map[string][]byte{}}
	open := func() *Log {
		o := testOptions(WAL, func(error) {})
		o.WrapFiles = func(types.VFS) types.VFS { return files }
		l, err := OpenLog(dir, o)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	l := open()
	for i := range uint64(3) {
		files.broken = i == 2
		err := l.StoreLogs([]*raft.Log{{Index: 1 + i, Term: 1, Data: storagetest.Entry([]byte("abcdefgh"))}})
		if (err != nil) != files.broken {
			t.Fatalf("writing entry %d returned %v", 1+i, err)
		}
	}
	_ = l.Close()
	files.broken = false
	l = open()
	found, err := l.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	files.loseMemory(t, filepath.Join(dir, logDir))
	l = open()
	defer l.Close()
	if last, err := l.LastIndex(); last != found || err != nil {
		t.Errorf("the log ended at %d after it was opened, but at %d after a power failure (error %v)", found, last, err)
	}
}
