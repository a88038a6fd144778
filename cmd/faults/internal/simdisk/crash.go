package simdisk

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
)

// Losses says what a crash has undone. Paths are relative to the root.
type Losses struct {
	Names   int      // changes to names
	Renames int      // how many of those changes were renames
	Dropped []string // files that have lost all of their unsynced sectors
	Torn    []string // files that have lost some of their unsynced sectors
}

// Crash rewrites the files as a power failure might have left them. No Mount may be open, and nobody may use the files.
func (d *Disk) Crash(rnd *rand.Rand) (Losses, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := crash{rnd: rnd, sources: maps.Clone(d.attic.paths), rewritten: map[*inode]bool{}}
	c.findSources(d.top, d.root)
	c.decideNames(d.pending)
	fresh := d.root + ".crashed"
	if err := c.rebuild(d.top, fresh, ""); err != nil {
		return c.losses, err
	}
	if err := os.RemoveAll(d.root); err != nil {
		return c.losses, err
	}
	if err := os.Rename(fresh, d.root); err != nil {
		return c.losses, err
	}
	return c.losses, d.rescan()
}

// crash is the state of one call of Crash.
type crash struct {
	rnd       *rand.Rand
	sources   map[*inode]string // a real path of each file
	rewritten map[*inode]bool
	losses    Losses
}

func (c *crash) findSources(dir *inode, path string) {
	for name, n := range dir.names {
		if n.isDir() {
			c.findSources(n, filepath.Join(path, name))
		} else {
			c.sources[n] = filepath.Join(path, name)
		}
	}
}

// drawFate returns a function that reports whether the next of count unsynced items has reached the disk. The survivors are none of the
// items, all of them, the first few, or a random half.
func (c *crash) drawFate(count int) (survives func() bool) {
	left := 0
	switch c.rnd.IntN(6) {
	case 0:
		left = count
	case 1:
		left = c.rnd.IntN(count + 1)
	case 2, 3:
		return func() bool { return c.rnd.IntN(2) == 0 }
	}
	return func() bool {
		left--
		return left >= 0
	}
}

// decideNames picks the pending name changes that survive the crash, and commits them.
func (c *crash) decideNames(pending []change) {
	survives := c.drawFate(len(pending))
	stuck := map[place]bool{} // the places where an earlier change was lost
	for _, nameChange := range pending {
		if survives() && !nameChange.touches(stuck) {
			nameChange.commit()
			continue
		}
		nameChange.addPlacesTo(stuck)
		c.losses.Names++
		if len(nameChange) > 1 {
			c.losses.Renames++
		}
	}
}

// rebuild creates the directory at path below root, and fills it with the durable names of dir, recursively.
func (c *crash) rebuild(dir *inode, root, path string) error {
	if err := os.Mkdir(filepath.Join(root, path), 0o700); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(dir.durable)) {
		n := dir.durable[name]
		child := filepath.Join(path, name)
		if n.isDir() {
			if err := c.rebuild(n, root, child); err != nil {
				return err
			}
			continue
		}
		if err := c.rewrite(n, child); err != nil {
			return err
		}
		if err := os.Link(c.sources[n], filepath.Join(root, child)); err != nil {
			return err
		}
	}
	return nil
}

// rewrite decides what becomes of the unsynced content of a file.
func (c *crash) rewrite(n *inode, path string) error {
	if n.isSynced() || c.rewritten[n] {
		return nil
	}
	c.rewritten[n] = true
	real, err := os.OpenFile(c.sources[n], os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	sizes := []int64{n.syncedSize, n.size, n.size}
	if n.size > n.syncedSize {
		sizes = append(sizes, n.syncedSize+c.rnd.Int64N(n.size-n.syncedSize))
	}
	size := sizes[c.rnd.IntN(len(sizes))]
	dropped, kept, err := n.crash(real, size, c.drawFate(len(n.dirty)*pageSize/sectorSize))
	switch {
	case dropped > 0 && kept > 0:
		c.losses.Torn = append(c.losses.Torn, path)
	case dropped > 0:
		c.losses.Dropped = append(c.losses.Dropped, path)
	}
	return errors.Join(err, real.Close())
}
