package datadir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Each data group has a directory inside the node's directory. It has a node.json of its own, which records this node's identity in that
// group. So a node joins a data group, and recovers in it, with the same steps as in group 0. The methods in this file are called on the
// node's Dir. Calls for different groups may run in parallel.

const (
	groupPrefix = "group-"
	// groupStores is the name of the subdirectory that holds a data group's stores.
	groupStores = "raft"
	// droppedMark is the suffix of the name of a directory that is being deleted.
	droppedMark = ".dropped"
	// foreignMark, followed by the time, is appended to the name of a directory that belongs to another cluster or another node.
	foreignMark = ".foreign-"
)

func groupName(number int) string { return groupPrefix + strconv.Itoa(number) }

func (d *Dir) groupPath(number int) string { return filepath.Join(d.path, groupName(number)) }

// Groups returns the numbers of the data groups that have a directory, in ascending order.
func (d *Dir) Groups() ([]int, error) {
	files, err := os.ReadDir(d.path)
	var numbers []int
	for _, f := range files {
		number, parseErr := strconv.Atoi(strings.TrimPrefix(f.Name(), groupPrefix))
		if parseErr == nil && number > 0 && f.Name() == groupName(number) {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	return numbers, err
}

// OpenGroup opens the directory of a data group, or creates it. If its node.json is missing or damaged, the identity is that of a node
// that has not joined the group. The node has to belong to a cluster. The caller must call CloseGroup on the result.
func (d *Dir) OpenGroup(number int, log *slog.Logger) (*Dir, error) {
	if err := d.moveIfForeign(number, log); err != nil {
		return nil, err
	}
	own := d.Identity()
	o := Options{Path: d.groupPath(number), Disk: d.disk, NodeID: own.NodeID, LogStore: own.LogStore, CanRejoin: true, Log: log,
		OnStep: d.onStep}
	if id, ok := d.peek(number); ok {
		o.LogStore = id.LogStore
	}
	return openDir(o, groupStores)
}

// CloseGroup closes a Dir that OpenGroup returned. It waits for a Save that has begun, which could otherwise write to a directory that is
// created later with the same name.
func (d *Dir) CloseGroup() { d.Close() }

// IsUnused reports whether a Dir from OpenGroup shows no sign that this node has ever been in the group.
func (d *Dir) IsUnused() (bool, error) {
	files, err := os.ReadDir(d.path)
	used := slices.ContainsFunc(files, func(f fs.DirEntry) bool {
		return strings.HasPrefix(f.Name(), d.stores) || strings.Contains(f.Name(), keptMark)
	})
	return err == nil && !used && d.Identity().ClusterID == "", err
}

// peek returns the identity in the directory of a data group. ok is false if its node.json is missing or cannot be read.
func (d *Dir) peek(number int) (id Identity, ok bool) {
	raw, err := os.ReadFile(filepath.Join(d.groupPath(number), identityFile))
	ok = err == nil && json.Unmarshal(raw, &id) == nil && id.NodeID != ""
	return id, ok
}

// moveIfForeign renames the directory of a data group if it belongs to another cluster or another node.
func (d *Dir) moveIfForeign(number int, log *slog.Logger) error {
	own := d.Identity()
	id, ok := d.peek(number)
	isOwn := id.ClusterID == own.ClusterID && id.NodeID == own.NodeID
	if !ok || id.ClusterID == "" || isOwn {
		return nil
	}
	to := d.asidePath(number, foreignMark)
	if err := d.disk.Rename(d.groupPath(number), to); err != nil {
		return err
	}
	log.Warn("the directory of a data group belongs to another cluster or another node, and was moved aside: its keys are not in "+
		"this cluster. Delete it when you do not need it any more", "kept", to, "cluster", id.ClusterID, "node", id.NodeID)
	return d.disk.Sync(d.path)
}

// TidyGroups moves aside the directories of data groups that belong to another cluster or another node, and finishes each DropGroup
// that a crash has interrupted. The node has to belong to a cluster, and no data group may be open.
func (d *Dir) TidyGroups(log *slog.Logger) error {
	files, err := os.ReadDir(d.path)
	if err != nil {
		return err
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), groupPrefix) && strings.HasSuffix(f.Name(), droppedMark) {
			err = errors.Join(err, d.disk.RemoveAll(filepath.Join(d.path, f.Name())))
		}
	}
	numbers, listErr := d.Groups()
	for _, number := range numbers {
		err = errors.Join(err, d.moveIfForeign(number, log))
	}
	return errors.Join(err, listErr)
}

// DropGroup deletes the directory of a data group, if it exists. The group must not be open. DropGroup renames the directory first, so that
// a crash cannot leave a half-deleted directory under the group's name.
func (d *Dir) DropGroup(number int) error {
	dropped := d.groupPath(number) + droppedMark
	if err := d.disk.RemoveAll(dropped); err != nil {
		return err
	}
	err := d.disk.Rename(d.groupPath(number), dropped)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := d.disk.Sync(d.path); err != nil {
		return err
	}
	return d.disk.RemoveAll(dropped)
}
