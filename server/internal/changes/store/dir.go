package store

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// A Dir holds the stores of a node, each in a directory "GROUP-CLUSTER". They are not in the directories of their groups, because a
// consumer may need a feed after its group was dropped. Any goroutine may use a Dir.
type Dir struct {
	// Reserved is the number of bytes that the stores leave free on the disk.
	Reserved atomic.Int64

	disk          fileutil.Disk
	path, cluster string
	log           *slog.Logger

	mu     sync.Mutex
	stores map[int]*Store
}

// OpenDir opens the stores of a cluster. It deletes those of other clusters: after a recovery, the same offsets refer to different changes.
// The directory is not created until the first file is written.
func OpenDir(disk fileutil.Disk, path, cluster string, log *slog.Logger) *Dir {
	d := &Dir{disk: disk, path: path, cluster: cluster, log: log, stores: map[int]*Store{}}
	entries, _ := os.ReadDir(path) // ignore the error: a store logs its own errors when it is used
	for _, e := range entries {
		digits, owner, _ := strings.Cut(e.Name(), "-")
		group, err := strconv.Atoi(digits)
		switch {
		case err != nil || !e.IsDir():
		case owner == cluster:
			d.Of(group)
		default:
			open(disk, filepath.Join(path, e.Name()), log, d.hasRoom).Trim(^uint64(0))
		}
	}
	return d
}

func (d *Dir) hasRoom(bytes int64) bool {
	free, total, err := d.disk.Space(filepath.Dir(d.path))
	return err != nil || total == 0 || free-bytes >= d.Reserved.Load()
}

// Of returns the store of a group, and creates the store if necessary.
func (d *Dir) Of(group int) *Store {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stores[group] == nil {
		d.stores[group] = open(d.disk, filepath.Join(d.path, strconv.Itoa(group)+"-"+d.cluster), d.log, d.hasRoom)
	}
	return d.stores[group]
}

// Find returns the store of a group, or nil if there is none.
func (d *Dir) Find(group int) *Store {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stores[group]
}

// All returns the stores by group.
func (d *Dir) All() map[int]*Store {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.stores)
}
