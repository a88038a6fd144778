package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cmd/redraft/internal/uploader"
	"github.com/redraftdb/redraft/fsm/slots"
)

// The keys of a sharded cluster may not fit on one node. So such a cluster is restored in three steps:
//
//  1. The first node rebuilds one group after the other, and keeps their snapshots as parts in its data directory.
//  2. It creates the cluster from everything but the keys of database 0. The cluster is sharded from the start, and refuses clients.
//  3. When enough nodes have joined, the first node sends each data group its share of the keys (refill.go).

const (
	partsDir = "restore.parts"
	planFile = "plan.json"
	// auxRestoring marks the file of step 2.
	auxRestoring = "redraft-restoring"
)

// A plan is the content of planFile.
type plan struct {
	Groups int    `json:"groups"` // how many data groups get keys
	Parts  []part `json:"parts"`
}

// A part is a snapshot in partsDir, and the slots that are restored from it.
type part struct {
	File  string    `json:"file"`
	Slots slots.Set `json:"slots"`
	Bytes int64     `json:"bytes"`
}

// Prepare writes what the first node of a new cluster needs, and returns the path of the RDB file that it has to load. dataDir is that node's
// data directory, which must contain Rebuild.Dir. The State must be complete, and must not be used afterwards.
//
// If the old cluster was sharded and nodes is 2 or more, the new one is sharded too, with that many data groups. If nodes is 0, a cluster
// that is restored from a bucket keeps its number of groups, and any other gets a single group.
func (s *State) Prepare(disk fileutil.Disk, dataDir string, nodes int) (path string, err error) {
	if err := DiscardRestore(disk, dataDir); err != nil {
		return "", err
	}
	if b := s.catalog.bucket; b != nil {
		if err := uploader.NoteRestore(disk, dataDir, b.store.URL(""), b.replaced); err != nil {
			return "", err
		}
		if nodes == 0 {
			nodes = s.dataGroups()
		}
	}
	if nodes < 2 || s.dataGroups() == 0 {
		return s.Merge()
	}
	path, err = s.writeRoot()
	if err != nil {
		return "", err
	}
	return path, s.keepParts(filepath.Join(dataDir, partsDir), nodes)
}

// dataGroups returns how many data groups had slots. It is 0 unless the cluster was sharded.
func (s *State) dataGroups() (n int) {
	for _, g := range s.Groups() {
		if g.Group != 0 {
			n++
		}
	}
	return n
}

// DiscardRestore deletes what State.Prepare has left in a data directory that belongs to no cluster. Otherwise the next cluster there would
// claim to be the restored one.
func DiscardRestore(disk fileutil.Disk, dataDir string) error {
	return errors.Join(discardParts(dataDir), uploader.Forget(disk, dataDir))
}

func discardParts(dataDir string) error { return os.RemoveAll(filepath.Join(dataDir, partsDir)) }

// writeRoot writes the file of step 2 to Rebuild.Dir.
func (s *State) writeRoot() (path string, err error) {
	root := s.group(0).path
	file, err := os.CreateTemp(filepath.Dir(root), "root")
	if err != nil {
		return "", err
	}
	err = writeSlots(file, root, slots.Set{}, [2]string{auxRestoring, "1"})
	return file.Name(), errors.Join(err, file.Close())
}

// writeSlots writes an RDB file with a snapshot's keys in some slots, and with the given auxiliary fields. If the snapshot is that of group
// 0, the file also has everything that is not in any slot.
func writeSlots(w io.Writer, snapshotPath string, set slots.Set, fields ...[2]string) error {
	file, err := os.Open(snapshotPath)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	p, err := readHead(file)
	if err != nil {
		return err
	}
	p.used = set
	return groupSnapshots{p}.write(w, "restored", fields...)
}

// readSlots calls read with the file that writeSlots writes.
func readSlots(ctx context.Context, snapshotPath string, set slots.Set, read func(rdb io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		w.CloseWithError(writeSlots(w, snapshotPath, set))
	}()
	err := read(cancelable{r, ctx})
	_ = r.Close() // unblocks the goroutine
	<-written
	return err
}

// EachPart calls read with an RDB file for each group of the state. Every key is in exactly one of the files.
func (s *State) EachPart(ctx context.Context, read func(rdb io.Reader) error) error {
	missing := slots.All()
	for _, g := range s.used() {
		if err := readSlots(ctx, g.path, g.slots.Intersect(missing), read); err != nil {
			return fmt.Errorf("group %d: %w", g.Group, err)
		}
		missing = missing.Minus(g.slots)
	}
	return nil
}

// keepParts moves the snapshots that have slots to dir, and writes the plan. All of them are on disk when it returns, because step 3
// continues after a crash.
func (s *State) keepParts(dir string, groups int) error {
	var disk fileutil.Disk // the snapshots were written without the node's Disk
	if err := disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	p := plan{Groups: groups}
	missing := slots.All()
	for i, g := range s.used() {
		next := part{File: strconv.Itoa(i) + ".rdb", Slots: g.slots.Intersect(missing)}
		missing = missing.Minus(next.Slots)
		if next.Slots.IsEmpty() {
			continue
		}
		info, err := os.Stat(g.path)
		if err != nil {
			return err
		}
		next.Bytes = info.Size()
		if err := errors.Join(disk.Sync(g.path), disk.Rename(g.path, filepath.Join(dir, next.File))); err != nil {
			return err
		}
		p.Parts = append(p.Parts, next)
	}
	slices.SortFunc(p.Parts, func(a, b part) int { return firstSlot(a.Slots) - firstSlot(b.Slots) })
	raw, _ := json.Marshal(&p) // cannot fail
	if err := disk.WriteFile(filepath.Join(dir, planFile), raw); err != nil {
		return err
	}
	return disk.Sync(filepath.Dir(dir))
}

func firstSlot(set slots.Set) int {
	slot, _ := set.Next(0)
	return slot
}
