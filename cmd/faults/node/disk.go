package node

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/redraftdb/redraft/cmd/internal/linux"
)

// filler is the name of the file that takes up the free space of a disk.
const filler = "filler"

// MountDisk mounts a tmpfs at the data directory, so that the node has its own disk. options holds the mount options. Without root, the
// error is os.ErrPermission.
func (n *Node) MountDisk(options string) error {
	if err := mountMemory(n.Dir, options); err != nil {
		return err
	}
	n.mounts = append(n.mounts, n.Dir)
	return nil
}

func mountMemory(dir, options string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	if err := linux.MountTmpfs("redraft-faults", dir, options); err != nil {
		return fmt.Errorf("mounting a tmpfs: %w", err)
	}
	return nil
}

// Unmount unmounts what was mounted for the node.
func (n *Node) Unmount() error {
	var failed error
	for _, dir := range slices.Backward(n.mounts) {
		if err := linux.Detach(dir); err != nil {
			failed = errors.Join(failed, fmt.Errorf("unmounting %s: %w", dir, err))
		}
	}
	n.mounts = nil
	return failed
}

// FillDisk fills the node's disk until only freeBytes remain.
func (n *Node) FillDisk(freeBytes int64) error {
	var space syscall.Statfs_t
	if err := syscall.Statfs(n.Dir, &space); err != nil {
		return err
	}
	minFreeBlocks := uint64(freeBytes) / uint64(space.Bsize)
	f, err := os.OpenFile(filepath.Join(n.Dir, filler), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	piece := make([]byte, 64<<10)
	for err == nil && (freeBytes == 0 || space.Bfree > minFreeBlocks) {
		_, err = f.Write(piece)
		if err == nil {
			err = syscall.Statfs(n.Dir, &space)
		}
	}
	if err != nil && !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("filling the disk: %w", err)
	}
	return nil
}

// FreeDisk frees the space that FillDisk took. It empties the file first, because removing it frees no space while it is open, and a child
// process that is just starting may have it open.
func (n *Node) FreeDisk() error {
	path := filepath.Join(n.Dir, filler)
	if err := cmp.Or(os.Truncate(path, 0), os.Remove(path)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

// Empty removes everything from the data directory of a node that has stopped.
func (n *Node) Empty() error {
	files, err := os.ReadDir(n.Dir)
	for _, f := range files {
		err = errors.Join(err, os.RemoveAll(filepath.Join(n.Dir, f.Name())))
	}
	return err
}

// Save copies a stopped node's data directory and log file into dir. The copies are sparse files, because segments of the Raft log contain
// many zeros.
func (n *Node) Save(dir string) error {
	for _, path := range []string{n.Dir, n.Log} {
		if out, err := exec.Command("cp", "-R", "--sparse=always", path, dir).CombinedOutput(); err != nil {
			return fmt.Errorf("cp %s: %w: %s", path, err, out)
		}
	}
	return os.RemoveAll(filepath.Join(dir, filepath.Base(n.Dir), filler))
}
