package simdisk

import (
	"errors"
	"io"
	"maps"
	"os"
	"slices"
)

const (
	sectorSize = 512  // the unit that a disk writes atomically
	pageSize   = 4096 // the unit that the kernel caches
)

// content records how a real file differs from its durable state on the simulated disk.
type content struct {
	size, syncedSize int64
	// dirty holds the durable bytes of each page that has changed since the last sync, by page number. The bytes of a page stop at
	// syncedSize, so they may be shorter than pageSize.
	dirty map[int64][]byte
	// lost is like dirty, for the pages whose changes a failed sync has dropped.
	lost map[int64][]byte
}

func syncedContent(size int64) content { return content{size: size, syncedSize: size} }

// remember saves the durable bytes of the pages between two offsets. It must be called before these bytes change in the real file.
func (c *content) remember(real *os.File, from, to int64) error {
	if c.dirty == nil {
		c.dirty = map[int64][]byte{}
	}
	for page := from / pageSize; page*pageSize < to; page++ {
		if _, known := c.dirty[page]; known {
			continue
		}
		old, wasLost := c.lost[page]
		delete(c.lost, page)
		if size := min(pageSize, c.syncedSize-page*pageSize); !wasLost && size > 0 {
			old = make([]byte, size)
			if _, err := real.ReadAt(old, page*pageSize); err != nil && !errors.Is(err, io.EOF) {
				return err
			}
		}
		c.dirty[page] = old
	}
	return nil
}

// sync makes the dirty pages and the size durable.
func (c *content) sync() {
	c.dirty = nil
	c.syncedSize = c.size
}

// failSync marks the dirty pages as lost: no later sync writes them.
func (c *content) failSync() {
	if c.lost == nil {
		c.lost = map[int64][]byte{}
	}
	maps.Copy(c.lost, c.dirty)
	c.dirty = nil
}

// isSynced reports whether a crash leaves the file as it is.
func (c *content) isSynced() bool {
	return len(c.dirty) == 0 && len(c.lost) == 0 && c.size == c.syncedSize
}

// crash rewrites the real file, and truncates it to size. It restores the old bytes of each dirty sector for which survives returns false,
// and of all lost pages. It returns the numbers of sectors whose changes were dropped and kept.
func (c *content) crash(real *os.File, size int64, survives func() bool) (dropped, kept int, err error) {
	for _, page := range slices.Sorted(maps.Keys(c.dirty)) {
		for sector := range int64(pageSize / sectorSize) {
			if survives() {
				kept++
				continue
			}
			dropped++
			err = errors.Join(err, restore(real, page, c.dirty[page], sector, sector+1))
		}
	}
	for page, old := range c.lost {
		dropped += pageSize / sectorSize
		err = errors.Join(err, restore(real, page, old, 0, pageSize/sectorSize))
	}
	return dropped, kept, errors.Join(err, real.Truncate(size))
}

// restore overwrites the sectors [from, to) of a page with their bytes in oldPage. If oldPage is too short, it is padded with zeros.
func restore(real *os.File, page int64, oldPage []byte, from, to int64) error {
	var whole [pageSize]byte
	copy(whole[:], oldPage)
	_, err := real.WriteAt(whole[from*sectorSize:to*sectorSize], page*pageSize+from*sectorSize)
	return err
}
