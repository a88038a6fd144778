// Package simdisk is a disk that forgets what was not synced.
//
// Its files are real, in one directory, so a node may read them as it likes, and bbolt may map them. A [Mount] applies each change to the
// real files, and records how to undo it. [Disk.Crash] then rewrites the directory as a power failure might have left it.
//
// The disk promises no more than POSIX does:
//
//   - A sync of a file makes its content and its size durable, but not its name. Until then each sector may be old or new, and the size
//     may be anything between the old one and the new one.
//   - A sync of a directory makes its names durable. Until then each change of a name may be lost, whatever happens to other names. A
//     rename is atomic, and changes of the same name stay in order.
//   - After a failed sync, the unsynced sectors can still be read, but no later sync writes them. That is what Linux does.
//
// A bbolt transaction counts as atomic and durable, because bbolt's writes bypass the Mount. Files that were not created through a Mount do
// not survive a crash.
package simdisk

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
)

// Disk is a directory with a limited capacity. Any goroutine may call its methods.
type Disk struct {
	root     string
	capacity int64

	mu      sync.Mutex // held during each change, so that a crash can only come between two changes
	top     *inode
	pending []change // changes to names that are not yet durable, oldest first
	attic   attic
	used    int64 // bytes of the files that have a name
	taken   int64 // see Fill
}

// An inode is a file or a directory.
type inode struct {
	names, durable map[string]*inode // a directory's current names, and its durable names; nil for a file
	links          int               // the number of names that it has now
	holes          int64             // the bytes of a bbolt file that have never been written, and so take no space
	content
}

func newDir() *inode { return &inode{names: map[string]*inode{}, durable: map[string]*inode{}} }

func (n *inode) isDir() bool { return n.names != nil }

// Open returns the disk whose files are in root, which it creates if necessary. Existing files count as synced. The disk also creates the
// directories root.attic and root.crashed.
func Open(root string, capacity int64) (*Disk, error) {
	d := &Disk{root: root, capacity: capacity, attic: attic{dir: root + ".attic"}}
	if err := os.MkdirAll(root, 0o700); err != nil {
		return nil, err
	}
	return d, d.Rescan()
}

// Rescan reads the real directory again, and treats all files as synced. Call it after changing the files directly, as an operator might.
// No Mount may be open.
func (d *Disk) Rescan() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rescan()
}

func (d *Disk) rescan() error {
	d.top = newDir()
	d.pending = nil
	d.used = 0
	if err := d.attic.empty(); err != nil {
		return err
	}
	return d.scan(d.top, d.root, map[uint64]*inode{})
}

// scan adds the contents of the real directory at path to dir. files holds the files that were found so far, by the numbers of their real
// inodes.
func (d *Disk) scan(dir *inode, path string, files map[uint64]*inode) error {
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return err
		}
		number := info.Sys().(*syscall.Stat_t).Ino
		n := files[number]
		switch {
		case e.IsDir():
			n = newDir()
			if err := d.scan(n, filepath.Join(path, e.Name()), files); err != nil {
				return err
			}
		case n == nil:
			n = &inode{content: syncedContent(info.Size())}
			files[number] = n
		}
		d.setName(dir, e.Name(), n)
		dir.durable[e.Name()] = n
	}
	return nil
}

// Fill takes away all but the given amount of free space, as other programs might. Free gives it back.
func (d *Disk) Fill(leave int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.taken += max(0, d.free()-leave)
}

// Free undoes Fill.
func (d *Disk) Free() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.taken = 0
}

// free returns the number of free bytes. The caller holds mu.
func (d *Disk) free() int64 { return max(0, d.capacity-d.used-d.taken) }

// resize records the new size of a file. The caller holds mu.
func (d *Disk) resize(n *inode, size int64) {
	if n.links > 0 {
		d.used += size - n.size
	}
	n.size = size
}

// setHoles records how many bytes of a file take no space. The caller holds mu.
func (d *Disk) setHoles(n *inode, holes int64) {
	if n.links > 0 {
		d.used -= holes - n.holes
	}
	n.holes = holes
}

// space returns how many bytes of the disk a file takes.
func (n *inode) space() int64 { return n.size - n.holes }

// A place is a name in a directory.
type place struct {
	dir  *inode
	name string
}

// inode returns the inode that currently has the name, or nil.
func (p place) inode() *inode { return p.dir.names[p.name] }

// relative converts a path to one relative to the root. The root itself becomes an empty string.
func (d *Disk) relative(path string) (string, error) {
	rest, ok := strings.CutPrefix(filepath.Clean(path)+"/", d.root+"/")
	if !ok {
		return "", fs.ErrPermission
	}
	return strings.TrimSuffix(rest, "/"), nil
}

// locate returns the place of a path. The root gets a place in a made-up parent directory. The caller holds mu.
func (d *Disk) locate(path string) (place, error) {
	rest, err := d.relative(path)
	if err != nil {
		return place{}, err
	}
	p := place{dir: &inode{names: map[string]*inode{"": d.top}}}
	if rest == "" {
		return p, nil
	}
	for name := range strings.SplitSeq(rest, "/") {
		dir := p.inode()
		if dir == nil || !dir.isDir() {
			return place{}, syscall.ENOENT
		}
		p = place{dir, name}
	}
	return p, nil
}
