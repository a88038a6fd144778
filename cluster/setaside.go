package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// This file keeps and reads the copy of a data group that has lost its majority for good. As in salvage.go, what can be read may lack
// acknowledged writes, and may have writes that were never acknowledged.

// SetGroupAside is like DropGroup, except that it renames the directory instead of deleting it.
func (n *Node) SetGroupAside(number int) error {
	return n.closeGroup(number, func() error {
		path, err := n.dir.SetGroupAside(number)
		if path != "" {
			n.log.Warn("this node has set its copy of an abandoned group aside. Delete it when the group's slots are served again, "+
				"and you do not need it any more", event.Recovery.Attr(), "group", number, "kept", path)
		}
		return err
	})
}

// A KeptCopy describes the readable data in a data group's directory that was moved aside.
type KeptCopy struct {
	Path       string // of the stores; empty if there is no copy
	Term, Last uint64 // of the last entry
}

// ReadKeptCopy finds a data group's newest set-aside directory that has data. It does not change that data. Unless m is nil, it applies
// everything that can be read to m, which must be new.
func (n *Node) ReadKeptCopy(ctx context.Context, number int, m Machine) (KeptCopy, error) {
	asides, err := n.dir.Asides(number)
	if err != nil {
		return KeptCopy{}, err
	}
	for _, aside := range asides {
		var best KeptCopy
		for _, stores := range aside.Stores {
			c, err := n.readStores(ctx, number, &aside, stores, nil)
			if err != nil {
				return KeptCopy{}, err
			}
			// Prefer the higher term, and then the higher index.
			if c.Last > 0 && cmp.Or(cmp.Compare(c.Term, best.Term), cmp.Compare(c.Last, best.Last)) > 0 {
				best = c
			}
		}
		if best.Path == "" {
			continue
		}
		if m == nil {
			return best, nil
		}
		return n.readStores(ctx, number, &aside, best.Path, m)
	}
	return KeptCopy{}, nil
}

// readStores is like ReadKeptCopy, but reads only the stores at the given path, which is one of aside.Stores.
func (n *Node) readStores(ctx context.Context, number int, aside *datadir.Aside, stores string, m Machine) (KeptCopy, error) {
	linkDir := filepath.Join(aside.Path, "reading-"+datadir.RandomID())
	if err := n.options.Disk.Mkdir(linkDir, 0o700); err != nil {
		return KeptCopy{}, err
	}
	defer func() { _ = n.options.Disk.RemoveAll(linkDir) }() // it contains only links to a snapshot's files
	o := n.storageOptions()
	o.Kind = aside.Identity.LogStore
	salvaged, err := storage.Salvage(stores, linkDir, o)
	if err != nil {
		return KeptCopy{}, fmt.Errorf("%s: %w", stores, err)
	}
	defer func() { _ = salvaged.Close() }() // it was only read
	if m != nil {
		skipped, _ := skipping.EntriesOf(number, n.options.SkipEntries) // Open has checked the names
		err = n.restoreLinked(m, salvaged, linkDir)
		if err == nil {
			err = applySalvaged(ctx, m, salvaged, slices.Concat(skipped, aside.Identity.SkipEntries, m.Skipped()))
		}
		if err != nil {
			return KeptCopy{}, fmt.Errorf("%s: %w", stores, err)
		}
	}
	return KeptCopy{Path: stores, Term: salvaged.Term, Last: salvaged.Last}, nil
}

// restoreLinked loads the snapshot that storage.Salvage has linked in dir, if there is one.
func (n *Node) restoreLinked(m Machine, salvaged *storage.Salvaged, dir string) error {
	if salvaged.Snapshot == 0 {
		return nil
	}
	store, err := snapshots.Open(dir, snapshots.Options{Disk: n.options.Disk, Log: n.log})
	if err != nil {
		return err
	}
	file, _, err := store.OpenNewest(salvaged.Snapshot)
	if err != nil {
		return err
	}
	return errors.Join(m.Restore(file), file.Close())
}

// applySalvaged applies the entries after the snapshot.
func applySalvaged(ctx context.Context, m Machine, salvaged *storage.Salvaged, skipped []string) error {
	for index := salvaged.Snapshot + 1; index <= salvaged.Last && ctx.Err() == nil; index++ {
		var e raft.Log
		if err := salvaged.GetLog(index, &e); err != nil {
			return err
		}
		if _, err := ApplyArchived(m, archivedEntry(&e), skipped, math.MaxInt64); err != nil {
			return err
		}
	}
	return ctx.Err()
}
