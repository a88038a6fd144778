package simdisk

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// testDisk is a disk with a mount. Its methods take paths that are relative to the root.
type testDisk struct {
	*testing.T
	disk  *Disk
	mount *Mount
	files fileutil.Disk
	fails Op // makes these operations fail
}

func newTestDisk(t *testing.T, capacity int64) *testDisk {
	disk, err := Open(filepath.Join(storagetest.MemoryDir(t), "disk"), capacity)
	d := &testDisk{T: t, disk: disk}
	d.must(err)
	d.mount = disk.Mount(func(op Op, _ string) error {
		if op == d.fails {
			return syscall.EIO
		}
		return nil
	})
	d.files = fileutil.NewDisk(d.mount)
	return d
}

func (d *testDisk) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *testDisk) path(name string) string { return filepath.Join(d.disk.root, name) }

func (d *testDisk) tryWrite(name, text string, flag int) error {
	f, err := d.files.OpenFile(d.path(name), os.O_WRONLY|os.O_CREATE|flag, 0o600)
	d.must(err)
	_, err = f.Write([]byte(text))
	return errors.Join(err, f.Close())
}

// write writes to the beginning of a file, and does not sync.
func (d *testDisk) write(name, text string) { d.must(d.tryWrite(name, text, 0)) }

func (d *testDisk) store(name, text string) { d.must(d.files.WriteFile(d.path(name), []byte(text))) }
func (d *testDisk) sync(name string)        { d.must(d.files.Sync(d.path(name))) }
func (d *testDisk) rename(from, to string)  { d.must(d.files.Rename(d.path(from), d.path(to))) }

// list describes all files. Content is abbreviated to one character for each sector, with "0" for zeros.
func (d *testDisk) list() string {
	var parts []string
	d.must(fs.WalkDir(os.DirFS(d.disk.root), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(d.path(path))
		short := ""
		for sector := range slices.Chunk(content, sectorSize) {
			short += string(max(sector[0], '0'))
		}
		parts = append(parts, path+"="+short)
		return err
	}))
	return strings.Join(parts, " ")
}

// sectors returns content with a sector for each character of text.
func sectors(text string) (content string) {
	for _, c := range text {
		content += strings.Repeat(string(c), sectorSize)
	}
	return content
}

// A crashCase has some changes, and all states that the package comment allows after a crash.
type crashCase struct {
	prepare func(d *testDisk)
	want    []string
}

func crashCases() map[string]crashCase {
	return map[string]crashCase{
		"all is synced": {func(d *testDisk) {
			d.store("f", "a")
			d.store("f", "b")
		}, []string{"f=b"}},
		"the name is not synced": {func(d *testDisk) {
			d.write("f", "a")
			d.sync("f")
		}, []string{"", "f=a"}},
		"the content is not synced": {func(d *testDisk) {
			d.write("f", "a")
			d.sync("")
		}, []string{"f=", "f=0", "f=a"}},
		"sectors are torn": {func(d *testDisk) {
			d.store("f", sectors("ab"))
			d.write("f", sectors("xy"))
		}, []string{"f=ab", "f=ay", "f=xb", "f=xy"}},
		"a rename is not synced": {func(d *testDisk) {
			d.store("f", "a")
			d.store("g", "b")
			d.rename("g", "f")
		}, []string{"f=a g=b", "f=b"}},
		"names are independent": {func(d *testDisk) {
			d.store("f", "a")
			d.store("g", "b")
			d.must(d.files.Remove(d.path("f")))
			d.rename("g", "h")
		}, []string{"f=a g=b", "f=a h=b", "g=b", "h=b"}},
		"one name keeps its order": {func(d *testDisk) {
			d.store("f", "a")
			d.rename("f", "g")
			d.rename("g", "h")
		}, []string{"f=a", "g=a", "h=a"}},
		"the parent is not synced": {func(d *testDisk) {
			d.must(d.files.Mkdir(d.path("dir"), 0o700))
			d.store("dir/f", "a")
		}, []string{"", "dir/f=a"}},
		"a directory is removed": {func(d *testDisk) {
			d.must(d.files.Mkdir(d.path("dir"), 0o700))
			d.store("dir/f", "a")
			d.store("g", "b")
			d.must(d.files.RemoveAll(d.path("dir")))
		}, []string{"dir/f=a g=b", "g=b"}},
		"links share their content": {func(d *testDisk) {
			d.store("f", "a")
			d.must(d.files.Link(d.path("f"), d.path("g")))
			d.sync("")
			d.write("f", "b")
		}, []string{"f=a g=a", "f=b g=b"}},
		"a file is cut": {func(d *testDisk) {
			d.store("f", sectors("a"))
			d.must(d.files.Truncate(d.path("f"), 0))
		}, []string{"f=", "f=0", "f=a"}},
		"a failed sync is not made up for": {func(d *testDisk) {
			d.store("f", "a")
			d.write("f", "b")
			d.fails = Sync
			_ = d.files.Sync(d.path("f"))
			d.fails = ""
			d.sync("f")
		}, []string{"f=a"}},
		"a transaction": {func(d *testDisk) {
			d.must(d.files.Transact(d.path("f"), func() error { return os.WriteFile(d.path("f"), []byte("a"), 0o600) }))
		}, []string{"", "f=a"}},
		"the process has ended": {func(d *testDisk) {
			d.store("f", "a")
			d.mount.Close()
			if d.files.WriteFile(d.path("f"), []byte("b")) == nil {
				d.Error("a closed mount has written a file")
			}
		}, []string{"f=a"}},
	}
}

func TestWhatCrashesLeave(t *testing.T) {
	for name, c := range crashCases() {
		t.Run(name, func(t *testing.T) {
			seen := map[string]bool{}
			for seed := range uint64(60) {
				d := newTestDisk(t, 1<<20)
				c.prepare(d)
				d.mount.Close()
				_, err := d.disk.Crash(rand.New(rand.NewPCG(seed, 0)))
				d.must(err)
				seen[d.list()] = true
			}
			if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestSpace(t *testing.T) {
	d := newTestDisk(t, 10*sectorSize)
	expectFree := func(want int64) {
		t.Helper()
		if free, _, _ := d.files.Space(d.path("")); free != want*sectorSize {
			t.Errorf("%d bytes are free, want %d sectors", free, want)
		}
	}
	d.store("f", sectors("abcd"))
	d.must(d.files.Link(d.path("f"), d.path("g")))
	expectFree(6)
	d.disk.Fill(sectorSize)
	if err := d.tryWrite("f", sectors("ef"), os.O_APPEND); !errors.Is(err, syscall.ENOSPC) || d.list() != "f=abcde g=abcde" {
		t.Errorf("a write to a full disk has left %s with the error %v", d.list(), err)
	}
	d.write("f", sectors("x")) // it takes no more space
	d.disk.Free()
	d.must(d.files.Remove(d.path("f")))
	expectFree(5)
	d.must(d.files.Remove(d.path("g")))
	expectFree(10)
}

// TestAtticIsEmptied: the disk must not keep the files that are gone for good, or a long run would fill the memory.
func TestAtticIsEmptied(t *testing.T) {
	d := newTestDisk(t, 1<<20)
	for i := range 10 {
		d.store("f", fmt.Sprint(i))
		d.must(d.files.Mkdir(d.path("dir"), 0o700))
		d.store("dir/g", "a")
		d.must(d.files.RemoveAll(d.path("dir")))
	}
	d.sync("")
	if kept, err := os.ReadDir(d.disk.attic.dir); err != nil || len(kept) > 0 || len(d.disk.pending) > 0 {
		t.Errorf("%d files and %d changes are kept (%v)", len(kept), len(d.disk.pending), err)
	}
}

// TestTransactionsPayForWhatTheyWrite: as on a real disk, extending a file takes no space until its pages are written.
func TestTransactionsPayForWhatTheyWrite(t *testing.T) {
	const capacity = 8 << 20
	d := newTestDisk(t, capacity)
	path := d.path("f")
	d.must(d.files.Transact(path, func() error { return errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, 2*capacity)) }))
	err := d.files.Transact(path, func() error { return os.WriteFile(path, make([]byte, 2*capacity), 0o600) })
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("writing the pages: got %v", err)
	}
	d.must(d.files.Remove(path))
	if free, _, _ := d.mount.Space(""); free != capacity {
		t.Errorf("%d bytes are free without files, want %d", free, capacity)
	}
}
