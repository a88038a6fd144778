package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/cmd/internal/suspend"
)

// MountBlockDisk mounts an ext4 file system on a new block device at the data directory, so that the node can lose its power. The
// device is a file in memory. size is in bytes. Without root, the error is os.ErrPermission; without loop devices, it is
// errors.ErrUnsupported.
func (n *Node) MountBlockDisk(size int64) error {
	if os.Geteuid() != 0 {
		return fmt.Errorf("a block device: %w", os.ErrPermission)
	}
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		return fmt.Errorf("a block device: %w: %w", errors.ErrUnsupported, err)
	}
	device := n.Dir + ".device"
	if err := mountMemory(device, fmt.Sprintf("size=%d,mode=700", size+1<<20)); err != nil {
		return err
	}
	n.mounts = append(n.mounts, device)
	n.image = filepath.Join(device, "image")
	if err := os.WriteFile(n.image, nil, 0o600); err != nil {
		return err
	}
	if err := os.Truncate(n.image, size); err != nil {
		return err
	}
	if err := run("mkfs.ext4", "-q", "-m", "0", n.image); err != nil {
		return err
	}
	if err := os.Mkdir(n.Dir, 0o700); err != nil {
		return err
	}
	return n.mountImage()
}

func (n *Node) mountImage() error {
	if err := run("mount", "-o", "loop", n.image, n.Dir); err != nil {
		return err
	}
	n.mounts = append(n.mounts, n.Dir)
	return nil
}

// ext4Shutdown is Linux's EXT4_IOC_SHUTDOWN. With the flag withoutLog, it does not even flush the file system's journal.
const (
	ext4Shutdown = 0x8004587d
	withoutLog   = 2
)

// LosePower stops the node as a power failure would: only what the node has synced is certain to be on its disk. Where the node has
// overwritten data without syncing, rnd chooses which of the new sectors survive. LosePower needs MountBlockDisk.
func (n *Node) LosePower(rnd *rand.Rand) error {
	n.Suspend() // the node must not notice that its disk goes away
	if !n.Ended() {
		suspend.Await(n.cmd.Process.Pid)
	}
	written, err := n.readAll()
	if err != nil {
		return err
	}
	dir, err := os.Open(n.Dir)
	if err != nil {
		return err
	}
	err = unix.IoctlSetPointerInt(int(dir.Fd()), ext4Shutdown, withoutLog)
	_ = dir.Close()
	if err != nil {
		return fmt.Errorf("shutting a file system down: %w", err)
	}
	n.Kill()
	n.mounts = n.mounts[:len(n.mounts)-1]
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		err = syscall.Unmount(n.Dir, 0)
		if !errors.Is(err, syscall.EBUSY) || time.Now().After(deadline) {
			break
		}
	}
	if err != nil {
		return fmt.Errorf("unmounting %s: %w", n.Dir, err)
	}
	if err := n.mountImage(); err != nil {
		return err
	}
	for _, path := range slices.Sorted(maps.Keys(written)) {
		if err := writeSomeSectors(path, written[path], rnd); err != nil {
			return err
		}
	}
	return nil
}

// readAll returns the contents of the node's files, as the node sees them.
func (n *Node) readAll() (map[string][]byte, error) {
	files := map[string][]byte{}
	err := filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files[path], err = os.ReadFile(path)
		}
		return err
	})
	return files, err
}

// writeSomeSectors compares data with the file at path, and writes about half of the sectors that differ. It neither creates a missing file
// nor extends a shorter one.
func writeSomeSectors(path string, data []byte, rnd *rand.Rand) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	const block = 256 << 10
	old := make([]byte, block)
	for at := 0; at < len(data); at += block {
		size, err := f.ReadAt(old, int64(at))
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		fresh := data[at:min(len(data), at+size)]
		if bytes.Equal(fresh, old[:len(fresh)]) {
			continue
		}
		for from := 0; from < len(fresh); from += sector {
			to := min(len(fresh), from+sector)
			if rnd.IntN(2) == 0 && !bytes.Equal(fresh[from:to], old[from:to]) {
				if _, err := f.WriteAt(fresh[from:to], int64(at+from)); err != nil {
					return err
				}
			}
		}
	}
	return f.Sync()
}

// run runs a program and waits for it to finish.
func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}
