package node

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// testNode returns a node that is never started. mount creates its directory or mounts its disk. The test is skipped if that is
// not permitted.
func testNode(t *testing.T, mount func(*Node) error) *Node {
	t.Helper()
	n := &Node{ID: "n1", Dir: filepath.Join(t.TempDir(), "n1")}
	t.Cleanup(func() {
		if err := n.Unmount(); err != nil {
			t.Error(err)
		}
	})
	err := mount(n)
	if errors.Is(err, os.ErrPermission) && os.Getenv("REDRAFT_CI") != "1" {
		t.Skipf("skipped, this needs root: %v", err)
	}
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skipf("skipped: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func write(t *testing.T, path string, p []byte, sync bool) {
	t.Helper()
	f, err := os.Create(path)
	if err == nil {
		_, err = f.Write(p)
	}
	if err == nil && sync {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestLosePower: synced data must survive a power failure. In a file that was overwritten and not synced, only some sectors may have the
// new data.
func TestLosePower(t *testing.T) {
	t.Parallel()
	n := testNode(t, func(n *Node) error { return n.MountBlockDisk(64 << 20) })
	const size = 1 << 20
	pages := filepath.Join(n.Dir, "pages")
	write(t, pages, bytes.Repeat([]byte{1}, size), true)
	f, err := os.OpenFile(pages, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(bytes.Repeat([]byte{2}, size), 0); err != nil {
		t.Fatal(err)
	}
	_ = f.Close()
	write(t, filepath.Join(n.Dir, "late"), []byte("x"), false)
	if err := n.LosePower(rand.New(rand.NewPCG(1, 1))); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(n.Dir, "late")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file that was not synced still exists (error %v)", err)
	}
	got, err := os.ReadFile(pages)
	if old, fresh := bytes.Count(got, []byte{1}), bytes.Count(got, []byte{2}); err != nil || old+fresh != size || old == 0 || fresh == 0 {
		t.Errorf("the file has %d old and %d new bytes of %d, want some of both (error %v)", old, fresh, size, err)
	}
	write(t, filepath.Join(n.Dir, "next"), []byte("x"), true) // the disk must be usable again
}

// TestFillDisk: FillDisk must leave the given number of free bytes, and FreeDisk must free the space again, even if the file is open.
func TestFillDisk(t *testing.T) {
	t.Parallel()
	n := testNode(t, func(n *Node) error { return n.MountDisk("size=8m") })
	for _, leave := range []int64{0, 2 << 20} {
		if err := n.FillDisk(leave); err != nil {
			t.Fatal(err)
		}
		if err := n.FillDisk(4 << 20); err != nil {
			t.Errorf("a disk that is full enough already: %v", err)
		}
		var space syscall.Statfs_t
		if err := syscall.Statfs(n.Dir, &space); err != nil {
			t.Fatal(err)
		}
		if free := int64(space.Bfree) * int64(space.Bsize); free > leave || free < leave-128<<10 {
			t.Errorf("%d bytes are free, want %d", free, leave)
		}
		held, err := os.Open(filepath.Join(n.Dir, filler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = held.Close() })
		if err := n.FreeDisk(); err != nil {
			t.Fatal(err)
		}
	}
}

// Damage to files that the node has set aside would test nothing.
func TestDamageSparesSetAsideFiles(t *testing.T) {
	t.Parallel()
	n := testNode(t, func(n *Node) error { return os.MkdirAll(filepath.Join(n.Dir, "group-0.damaged-1"), 0o700) })
	write(t, filepath.Join(n.Dir, "group-0.damaged-1", "1.wal"), bytes.Repeat([]byte{1}, 20*sector), false)
	if e, err := n.pickFile(rand.New(rand.NewPCG(1, 1))); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the file %q was chosen (error %v), want none", e.path, err)
	}
}

// TestDamage: each type of damage must change the files, and only at one place unless it affects the whole directory.
func TestDamage(t *testing.T) {
	t.Parallel()
	for _, d := range Damages() {
		t.Run(d.Name, func(t *testing.T) {
			n := testNode(t, func(n *Node) error { return os.Mkdir(n.Dir, 0o700) })
			path := filepath.Join(n.Dir, "1.wal")
			older, newer := bytes.Repeat([]byte{1}, 20*sector), bytes.Repeat([]byte{2}, 20*sector)
			write(t, path, older, false)
			if err := n.Copy(); err != nil {
				t.Fatal(err)
			}
			write(t, path, append(newer, make([]byte, 1<<20)...), false)
			where, err := n.Damage(d, rand.New(rand.NewPCG(1, 1)))
			if err != nil {
				t.Fatal(err)
			}
			got, err := os.ReadFile(path)
			same := bytes.Count(got, []byte{2})
			right := map[string]bool{
				"a sector of zeros":    same == len(newer)-sector && len(got) > len(newer),
				"a flipped bit":        same == len(newer)-1 && len(got) > len(newer),
				"a truncated file":     same == len(got) && len(got) < len(newer),
				"an emptied directory": errors.Is(err, os.ErrNotExist),
				"an older copy":        bytes.Equal(got, older),
			}
			if !right[d.Name] {
				t.Errorf("%s: the file has %d bytes, %d of them unchanged (error %v)", where, len(got), same, err)
			}
		})
	}
}
