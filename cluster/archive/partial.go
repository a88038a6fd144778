package archive

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// bufferBytes is how many bytes of entries a partial collects before it writes them.
const bufferBytes = 256 << 10

// partial is the unfinished archive file that a node appends to. After an error, only abandon may be called.
type partial struct {
	Header
	disk    fileutil.Disk
	file    fileutil.File
	created time.Time
	last    uint64 // the index of the last entry that was added
	buffer  []byte // bytes that are not written yet
	size    int64  // bytes that were written
	synced  int64  // bytes that are on disk
}

// createPartial creates the partial file of a node in dir.
func createPartial(disk fileutil.Disk, dir, node string, h Header, now time.Time) (*partial, error) {
	file, err := disk.OpenFile(filepath.Join(dir, partialName(h.First, node)), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := disk.Sync(dir); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &partial{Header: h, disk: disk, file: file, created: now, buffer: AppendHeader(nil, h)}, nil
}

// add appends an entry. It is on disk after the next sync.
func (p *partial) add(e Entry) error {
	p.buffer = AppendEntry(p.buffer, e)
	p.last = e.Index
	if len(p.buffer) < bufferBytes {
		return nil
	}
	return p.write()
}

func (p *partial) write() error {
	n, err := p.file.Write(p.buffer)
	p.size += int64(n)
	p.buffer = p.buffer[:0]
	if cap(p.buffer) > 4*bufferBytes {
		p.buffer = nil // it has grown for a large entry
	}
	return err
}

// sync returns when all entries are on disk. It fails if somebody has removed the file.
func (p *partial) sync() error {
	if len(p.buffer) == 0 && p.synced == p.size {
		return nil
	}
	if err := p.write(); err != nil {
		return err
	}
	if err := p.file.Sync(); err != nil {
		return err
	}
	p.synced = p.size
	_, err := os.Stat(p.file.Name())
	return err
}

// complete syncs and closes the file, and gives it its final name. If another node has already created a file with that name, replacing it
// is harmless, because it has the same entries.
func (p *partial) complete() error {
	if err := p.sync(); err != nil {
		return err
	}
	if err := p.file.Close(); err != nil {
		return err
	}
	dir := filepath.Dir(p.file.Name())
	if err := p.disk.Rename(p.file.Name(), filepath.Join(dir, completeName(p.First, p.last))); err != nil {
		return err
	}
	return p.disk.Sync(dir)
}

// abandon closes the file after an error. It truncates the data that was not synced, because after a failed sync a read may return bytes
// that are not on disk.
func (p *partial) abandon() {
	_ = p.file.Truncate(p.synced) // completeLeftover checks what is left
	_ = p.file.Close()
}

// completeLeftover completes a partial file that was left behind by a crash or an error. It keeps the entries up to the first one that is
// cut short or damaged. A file without entries is removed.
func completeLeftover(disk fileutil.Disk, f File) error {
	p := &partial{First: f.First, disk: disk}
	file, d, err := f.open()
	if err == nil {
		for err == nil {
			_, err = d.Next()
		}
		_ = file.Close() // it was only read
		p.last, p.size = d.next-1, d.offset
	}
	if _, isIOError := errors.AsType[*fs.PathError](err); isIOError {
		return err // the disk has failed, and the file may be intact
	}
	if p.last < p.First {
		return disk.Remove(f.Path)
	}
	p.file, err = disk.OpenFile(f.Path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	err = p.file.Truncate(p.size)
	if err == nil {
		err = p.complete()
	}
	if err != nil {
		_ = p.file.Close() // the first error is the cause
	}
	return err
}
