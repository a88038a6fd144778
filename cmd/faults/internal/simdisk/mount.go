package simdisk

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Op is a kind of operation.
type Op string

// The operations that a Hook sees.
const (
	OpenFile Op = "open" // for writing
	Read     Op = "read"
	Write    Op = "write"
	Resize   Op = "resize"
	Sync     Op = "sync" // of a file or a directory
	SyncData Op = "syncdata"
	Transact Op = "transact"
	Mkdir    Op = "mkdir"
	Rename   Op = "rename"
	Link     Op = "link"
	Remove   Op = "remove"
)

// A Hook is called before each operation, with a path relative to the root. It may sleep, and may close the Mount. An error makes the
// operation fail: a write stores half of its bytes, a sync marks the file's unsynced pages as lost (see content.failSync), and any other
// operation has no effect.
type Hook func(op Op, path string) error

// Mount is one process's access to a Disk. It implements fileutil.FS.
type Mount struct {
	disk   *Disk
	hook   Hook
	closed bool // guarded by disk.mu
}

var _ fileutil.FS = (*Mount)(nil)

// errClosed is the error of all changes after Mount.Close.
var errClosed = errors.New("the process has ended")

// Mount returns a Mount for a new process. hook may be nil.
func (d *Disk) Mount(hook Hook) *Mount {
	if hook == nil {
		hook = func(Op, string) error { return nil }
	}
	return &Mount{disk: d, hook: hook}
}

// Close simulates the end of the process: all further changes fail. Unsynced data stays in the kernel's cache until a crash.
func (m *Mount) Close() {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.closed = true
}

// callHook calls the hook for an operation on path.
func (m *Mount) callHook(op Op, path string) error {
	rest, err := m.disk.relative(path)
	if err != nil {
		return err
	}
	return m.hook(op, rest)
}

// change calls the hook, and then calls apply with the disk locked, unless the Mount has been closed by then. apply receives the hook's
// error.
func (m *Mount) change(op Op, path string, apply func(injected error) error) error {
	injected := m.callHook(op, path)
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	err := errClosed
	if !m.closed {
		err = apply(injected)
	}
	if errno, bare := err.(syscall.Errno); bare {
		return &fs.PathError{Op: string(op), Path: path, Err: errno}
	}
	return err
}

// changeAt is like change, for an operation on a name. It does nothing if the hook returns an error.
func (m *Mount) changeAt(op Op, path string, apply func(place) error) error {
	return m.change(op, path, func(injected error) error {
		p, err := m.disk.locate(path)
		if err := cmp.Or(injected, err); err != nil {
			return err
		}
		return apply(p)
	})
}

// OpenFile implements fileutil.FS.
func (m *Mount) OpenFile(name string, flag int, perm fs.FileMode) (fileutil.File, error) {
	f := &file{mount: m, appends: flag&os.O_APPEND != 0}
	var err error
	if flag == os.O_RDONLY {
		f.real, err = os.Open(name)
	} else {
		err = m.changeAt(OpenFile, name, func(p place) error { return f.open(p, name, flag, perm) })
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

// Mkdir implements fileutil.FS.
func (m *Mount) Mkdir(name string, perm fs.FileMode) error {
	return m.changeAt(Mkdir, name, func(p place) error {
		if err := os.Mkdir(name, perm); err != nil {
			return err
		}
		m.disk.record(edit{p, newDir()})
		return nil
	})
}

// Rename implements fileutil.FS.
func (m *Mount) Rename(from, to string) error {
	return m.changeAt(Rename, to, func(target place) error {
		source, err := m.disk.locate(from)
		if err != nil {
			return err
		}
		n := source.inode()
		switch n {
		case nil:
			return syscall.ENOENT
		case target.inode():
			return nil // if both names link to the same file, both stay
		}
		if err := m.disk.attic.save(target.inode(), to); err != nil {
			return err
		}
		if err := os.Rename(from, to); err != nil {
			return err
		}
		m.disk.record(edit{target, n}, edit{source, nil})
		return nil
	})
}

// Link implements fileutil.FS.
func (m *Mount) Link(from, to string) error {
	return m.changeAt(Link, to, func(target place) error {
		source, err := m.disk.locate(from)
		if err != nil || source.inode() == nil {
			return cmp.Or(err, error(syscall.ENOENT))
		}
		if err := os.Link(from, to); err != nil {
			return err
		}
		m.disk.record(edit{target, source.inode()})
		return nil
	})
}

// Remove implements fileutil.FS.
func (m *Mount) Remove(name string) error {
	return m.changeAt(Remove, name, func(p place) error {
		if err := m.disk.attic.save(p.inode(), name); err != nil {
			return err
		}
		if err := os.Remove(name); err != nil {
			return err
		}
		m.disk.record(edit{p, nil})
		return nil
	})
}

// Sync implements fileutil.FS.
func (m *Mount) Sync(name string) error {
	return m.change(Sync, name, func(injected error) error {
		p, err := m.disk.locate(name)
		switch {
		case err != nil:
			return err
		case p.inode() == nil:
			return syscall.ENOENT
		}
		return m.disk.sync(p.inode(), injected)
	})
}

// sync syncs a file or a directory. If failure is not nil, it simulates a failed sync instead, and returns failure. The caller holds mu.
func (d *Disk) sync(n *inode, failure error) error {
	switch {
	case failure != nil:
		n.failSync()
	case n.isDir():
		return d.syncDir(n)
	default:
		n.content.sync()
	}
	return failure
}

// Transact implements fileutil.FS. If the file has grown beyond the free space, Transact fails even though the change was made.
func (m *Mount) Transact(name string, change func() error) error {
	d := m.disk
	return m.changeAt(Transact, name, func(p place) error {
		free := d.free()
		if p.inode() == nil && free == 0 {
			return syscall.ENOSPC
		}
		failed := change()
		info, err := os.Stat(name)
		if err != nil {
			return cmp.Or(failed, err)
		}
		if p.inode() == nil {
			d.record(edit{p, &inode{}})
		}
		n := p.inode()
		const blockSize = 512
		space := min(info.Size(), info.Sys().(*syscall.Stat_t).Blocks*blockSize) // bbolt extends its file by up to 16 MiB without writing them
		if space-n.space() > free {
			failed = cmp.Or(failed, error(syscall.ENOSPC))
		}
		d.resize(n, info.Size())
		d.setHoles(n, info.Size()-space)
		n.content.sync()
		return failed
	})
}

// Space implements fileutil.FS.
func (m *Mount) Space(string) (free, total int64, err error) {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	return m.disk.free(), m.disk.capacity, nil
}
