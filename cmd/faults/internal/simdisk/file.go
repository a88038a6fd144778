package simdisk

import (
	"io"
	"io/fs"
	"os"
	"syscall"
)

// file is an open file of a Mount. It implements fileutil.File.
type file struct {
	mount   *Mount
	real    *os.File
	inode   *inode // nil if the file is open only for reading
	appends bool
}

// open opens a file for writing. The caller holds the disk's mutex.
func (f *file) open(p place, name string, flag int, perm fs.FileMode) (err error) {
	const handled = os.O_WRONLY | os.O_APPEND | os.O_TRUNC
	f.real, err = os.OpenFile(name, flag&^handled|os.O_RDWR, perm) // O_RDWR, because remember reads the bytes that get overwritten
	if err != nil {
		return err
	}
	if p.inode() == nil {
		f.mount.disk.record(edit{p, &inode{}})
	}
	f.inode = p.inode()
	if flag&os.O_TRUNC == 0 {
		return nil
	}
	if err := f.truncate(0); err != nil {
		_ = f.real.Close() // report the error from truncate instead
		return err
	}
	return nil
}

func (f *file) Name() string                                 { return f.real.Name() }
func (f *file) Stat() (fs.FileInfo, error)                   { return f.real.Stat() }
func (f *file) Close() error                                 { return f.real.Close() }
func (f *file) Seek(offset int64, whence int) (int64, error) { return f.real.Seek(offset, whence) }

func (f *file) Read(b []byte) (int, error) {
	if err := f.mayRead(); err != nil {
		return 0, err
	}
	return f.real.Read(b)
}

func (f *file) ReadAt(b []byte, offset int64) (int, error) {
	if err := f.mayRead(); err != nil {
		return 0, err
	}
	return f.real.ReadAt(b, offset)
}

func (f *file) mayRead() error {
	if err := f.mount.callHook(Read, f.Name()); err != nil {
		return &fs.PathError{Op: string(Read), Path: f.Name(), Err: err}
	}
	return nil
}

// change is like Mount.change, but for an open file.
func (f *file) change(op Op, do func(injected error) error) error {
	return f.mount.change(op, f.Name(), func(injected error) error {
		if f.inode == nil {
			return syscall.EBADF
		}
		return do(injected)
	})
}

func (f *file) Write(b []byte) (int, error) {
	whence := io.SeekCurrent
	if f.appends {
		whence = io.SeekEnd
	}
	offset, err := f.real.Seek(0, whence)
	if err != nil {
		return 0, err
	}
	n, err := f.WriteAt(b, offset)
	if _, err := f.real.Seek(offset+int64(n), io.SeekStart); err != nil {
		return n, err
	}
	return n, err
}

func (f *file) WriteAt(b []byte, offset int64) (written int, err error) {
	err = f.change(Write, func(failure error) error {
		d, n := f.mount.disk, f.inode
		if failure != nil {
			b = b[:len(b)/2]
		}
		if room := max(0, n.size+d.free()-offset); int64(len(b)) > room {
			b = b[:room]
			failure = syscall.ENOSPC
		}
		if len(b) == 0 {
			return failure
		}
		end := offset + int64(len(b))
		if err := n.remember(f.real, offset, end); err != nil {
			return err
		}
		written, err = f.real.WriteAt(b, offset)
		if err != nil {
			return err
		}
		d.resize(n, max(n.size, end))
		return failure
	})
	return written, err
}

func (f *file) Truncate(size int64) error {
	return f.change(Resize, func(injected error) error {
		if injected != nil {
			return injected
		}
		return f.truncate(size)
	})
}

func (f *file) Allocate(size int64) error { return f.Truncate(size) }

// truncate changes the size. The file has no holes, so growth takes space. The caller holds the disk's mutex.
func (f *file) truncate(size int64) error {
	d, n := f.mount.disk, f.inode
	if size-n.size > d.free() {
		return syscall.ENOSPC
	}
	if size < n.size {
		if err := n.remember(f.real, size, n.size); err != nil {
			return err
		}
	}
	if err := f.real.Truncate(size); err != nil {
		return err
	}
	d.resize(n, size)
	return nil
}

func (f *file) Sync() error     { return f.sync(Sync) }
func (f *file) SyncData() error { return f.sync(SyncData) }

func (f *file) sync(op Op) error {
	return f.change(op, func(injected error) error { return f.mount.disk.sync(f.inode, injected) })
}
