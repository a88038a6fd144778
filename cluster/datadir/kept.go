package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Damaged files are moved aside and kept for the operator. Their new name is the old name, followed by keptMark and the time in
// keptTimeFormat.
const (
	keptMark       = ".damaged-"
	keptTimeFormat = "2006-01-02T15-04-05"
)

// keptName returns a new name under which the files of a group can be kept.
func (d *Dir) keptName() string {
	return d.freeName(d.stores + keptMark + time.Now().UTC().Format(keptTimeFormat))
}

// freeName returns base, with a numeric suffix if a file already has that name.
func (d *Dir) freeName(base string) string {
	name := base
	for i := 2; ; i++ {
		if exists, _ := fileutil.Exists(filepath.Join(d.path, name)); !exists { // an error will come up again when the name is used
			return name
		}
		name = fmt.Sprintf("%s-%d", base, i)
	}
}

// RecordLoss records in node.json that the stores of a group have lost something, unless a loss is recorded already. It returns the record.
// storesCreated is the newest value of this node's Identity.StoresCreated that another node has seen, or 0.
func (d *Dir) RecordLoss(what string, storesCreated int64) (*Loss, error) {
	err := d.Save(func(id *Identity) {
		id.StoresCreated = max(id.StoresCreated, storesCreated)
		if id.Loss == nil {
			id.Loss = &Loss{What: what, Kept: d.keptName()}
		}
	})
	if err != nil {
		return nil, err
	}
	return d.Identity().Loss, nil
}

// MoveAside renames the directory with the stores to loss.Kept, unless that was done before a crash.
func (d *Dir) MoveAside(loss *Loss) error { return d.moveTo(loss.Kept) }

// moveTo renames the directory with the stores to name, unless that was done before a crash.
func (d *Dir) moveTo(name string) error {
	to := filepath.Join(d.path, name)
	if exists, err := fileutil.Exists(to); exists || err != nil {
		return err
	}
	exists, err := fileutil.Exists(d.Stores())
	switch {
	case err != nil:
		return err
	case exists:
		err = d.disk.Rename(d.Stores(), to)
	default:
		err = d.disk.Mkdir(to, 0o700) // there is nothing to keep, but the empty directory shows after a crash that this step is done
	}
	if err != nil {
		return err
	}
	return d.disk.Sync(d.path)
}

// KeptPath returns the path of the directory that keeps the files that were left after a loss.
func (d *Dir) KeptPath(loss *Loss) string { return filepath.Join(d.path, loss.Kept) }

// Kept returns the paths of all directories with stores of this group that were moved aside and still exist.
func (d *Dir) Kept() []string {
	paths, _ := filepath.Glob(d.Stores() + keptMark + "*") // the only possible error is a malformed pattern, which matches nothing
	return paths
}

// RemoveStores removes the stores of a group, if there are any. It is for stores that no running node has ever used.
func (d *Dir) RemoveStores() error {
	return errors.Join(d.disk.RemoveAll(d.Stores()), d.disk.Sync(d.path))
}

// ReplaceStores calls create to create stores in a new directory, and then renames that directory to the path that Stores returns. After
// a crash, either the old stores are there or the new ones. Old files, from a crash or from a directory that has lost its
// node.json, are moved aside.
func (d *Dir) ReplaceStores(log *slog.Logger, create func(fresh string) error) error {
	dir := d.Stores()
	fresh := dir + ".new"
	if err := d.disk.RemoveAll(fresh); err != nil {
		return err
	}
	if err := d.disk.MkdirAll(fresh, 0o700); err != nil {
		return err
	}
	if err := create(fresh); err != nil {
		return err
	}
	if err := d.onStep("made"); err != nil {
		return err
	}
	exists, err := fileutil.Exists(dir)
	if err != nil {
		return err
	}
	if exists {
		name := d.keptName()
		if err := d.moveTo(name); err != nil {
			return err
		}
		log.Warn("files that are of no use to this node were moved aside", "kept", filepath.Join(d.path, name))
	}
	if err := d.disk.Rename(fresh, dir); err != nil {
		return err
	}
	if err := d.disk.Sync(d.path); err != nil {
		return err
	}
	return d.onStep("replaced")
}
