package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// abandonedMark, followed by the time, is appended to the name of the directory of a group that the cluster has abandoned.
const abandonedMark = ".abandoned-"

// asidePath returns a new path for the directory of a data group that is moved aside. mark says why.
func (d *Dir) asidePath(number int, mark string) string {
	return filepath.Join(d.path, d.freeName(groupName(number)+mark+time.Now().UTC().Format(keptTimeFormat)))
}

// SetGroupAside renames the directory of a data group that is not open, and returns its new path. The path is empty if there is no
// directory.
func (d *Dir) SetGroupAside(number int) (string, error) {
	to := d.asidePath(number, abandonedMark)
	err := d.disk.Rename(d.groupPath(number), to)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return to, d.disk.Sync(d.path)
}

// An Aside is the directory of a data group that was moved aside, because the group was abandoned, or because the directory belongs to
// another cluster or another node.
type Aside struct {
	Path     string
	Identity Identity // if the directory's node.json cannot be read, only LogStore is set, to the node's value
	Stores   []string // the paths of the stores, including those that were kept after a loss
	movedAt  string
}

// Asides returns the directories of a data group that were moved aside, the newest first.
func (d *Dir) Asides(number int) (all []Aside, err error) {
	files, err := os.ReadDir(d.path)
	for _, f := range files {
		for _, mark := range []string{abandonedMark, foreignMark} {
			if at, ok := strings.CutPrefix(f.Name(), groupName(number)+mark); ok {
				a, readErr := d.readAside(filepath.Join(d.path, f.Name()))
				a.movedAt = at
				all = append(all, a)
				err = errors.Join(err, readErr)
			}
		}
	}
	slices.SortFunc(all, func(a, b Aside) int { return strings.Compare(b.movedAt, a.movedAt) })
	return all, err
}

func (d *Dir) readAside(path string) (Aside, error) {
	a := Aside{Path: path}
	raw, err := os.ReadFile(filepath.Join(path, identityFile))
	if err != nil || json.Unmarshal(raw, &a.Identity) != nil {
		a.Identity = Identity{LogStore: d.Identity().LogStore}
	}
	files, err := os.ReadDir(path)
	for _, f := range files {
		if f.Name() == groupStores || strings.HasPrefix(f.Name(), groupStores+keptMark) {
			a.Stores = append(a.Stores, filepath.Join(path, f.Name()))
		}
	}
	return a, err
}
