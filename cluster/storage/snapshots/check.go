package snapshots

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/damage"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// The functions in this file read the snapshots of a group without a Store, and change nothing.

const metaFile = "meta.json"

// listed is what the name of a snapshot's directory says about it. That much is known even if its files are damaged.
type listed struct {
	term, index uint64
	name        string
}

// list lists the complete snapshots of the group in dir, the newest first, whatever their files hold.
func list(dir string) ([]listed, error) {
	entries, err := os.ReadDir(filepath.Join(dir, Dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []listed
	for _, e := range entries {
		s := listed{name: e.Name()}
		var ms int64
		if n, _ := fmt.Sscanf(s.name, nameFormat, &s.term, &s.index, &ms); n == 3 && !strings.HasSuffix(s.name, tmpSuffix) {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b listed) int {
		return cmp.Or(cmp.Compare(b.term, a.term), cmp.Compare(b.index, a.index), cmp.Compare(b.name, a.name))
	})
	return all, nil
}

// FindUsable returns the index and term of the newest undamaged snapshot of the group in dir, or zeros if there is none. logFirst and
// logLast are the log's first and last indexes, both 0 if it is empty. The error is a *damage.Error if the node has lost data: entries are
// missing between the snapshot and the log, or the log ends before the index of a newer, damaged snapshot.
//
// Progress is logged to log, which may be nil.
func FindUsable(dir string, logFirst, logLast uint64, log *slog.Logger) (index, term uint64, err error) {
	all, err := list(dir)
	if err != nil {
		return 0, 0, err
	}
	var damaged error // the error for the newest damaged snapshot
	needed := uint64(0)
	for _, s := range all {
		err := verify(dir, s, log)
		if err == nil {
			index, term = s.index, s.term
			break
		}
		if _, ok := errors.AsType[*damage.Error](err); !ok {
			return 0, 0, err
		}
		if damaged == nil {
			damaged, needed = err, s.index
		}
	}
	connected := logLast <= index || logFirst <= index+1
	switch {
	case connected && logLast >= needed:
		return index, term, nil
	case damaged != nil:
		return index, term, damaged
	default:
		return index, term, damage.New(filepath.Join(dir, Dir),
			"the newest snapshot reaches up to entry %d, and the log begins with entry %d", index, logFirst)
	}
}

// LinkNewestOn hard-links the newest undamaged snapshot of the group in fromDir into toDir, where it is the only snapshot. It returns the
// snapshot's index and term, or zeros if there is none. Snapshot files never change, so the directories can share them.
func LinkNewestOn(disk fileutil.Disk, fromDir, toDir string) (index, term uint64, err error) {
	all, err := list(fromDir)
	if err != nil {
		return 0, 0, err
	}
	for _, s := range all {
		if verify(fromDir, s, nil) != nil {
			continue
		}
		source := filepath.Join(fromDir, Dir, s.name)
		target := filepath.Join(toDir, Dir, s.name)
		if err := disk.MkdirAll(target, 0o700); err != nil {
			return 0, 0, err
		}
		for _, name := range []string{metaFile, stateFile} {
			if err := disk.Link(filepath.Join(source, name), filepath.Join(target, name)); err != nil {
				return 0, 0, err
			}
		}
		return s.index, s.term, disk.Sync(target)
	}
	return 0, 0, nil
}

// StateFile is the snapshot file that holds the machine's state after the entry at Index. It never changes.
type StateFile struct {
	Path  string // within the directory of the group
	Index uint64
}

// StateFiles lists the complete snapshots of the group in dir, the newest first. It does not read them.
func StateFiles(dir string) (files []StateFile, err error) {
	all, err := list(dir)
	for _, s := range all {
		files = append(files, StateFile{filepath.Join(Dir, s.name, stateFile), s.index})
	}
	return files, err
}

// Members returns the membership in the newest snapshot of the group in dir whose meta.json can be read, nil if there is none.
func Members(dir string) []raft.Server {
	all, _ := list(dir) // after an error, the list is empty
	for _, s := range all {
		if about, err := readMeta(filepath.Join(dir, Dir, s.name)); err == nil {
			return about.Configuration.Servers
		}
	}
	return nil
}

// meta is the content of meta.json.
type meta struct {
	raft.SnapshotMeta
	CRC []byte // of state.bin
}

// readMeta reads meta.json of the snapshot at path.
func readMeta(path string) (about meta, err error) {
	path = filepath.Join(path, metaFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return about, damage.New(path, "missing")
	}
	if err != nil {
		return about, damage.In(path, err)
	}
	if err := json.Unmarshal(raw, &about); err != nil {
		return about, damage.New(path, "%v", err)
	}
	return about, nil
}

// verify reads a whole snapshot. The error is a *damage.Error if the snapshot is damaged. Progress is logged to log, which may be nil.
func verify(dir string, s listed, log *slog.Logger) error {
	path := filepath.Join(dir, Dir, s.name)
	about, err := readMeta(path)
	if err != nil {
		return err
	}
	if about.ID != s.name || about.Index != s.index || about.Term != s.term {
		return damage.New(filepath.Join(path, metaFile), "it is of another snapshot")
	}
	path = filepath.Join(path, stateFile)
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return damage.New(path, "missing")
	}
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // it was only read
	sum := new(checksum)
	m := meter.New(about.Size, meter.Bytes)
	if log != nil {
		defer m.Log(log, "checking a snapshot")()
	}
	if _, err := io.Copy(sum, m.Reader(f)); err != nil {
		return damage.In(path, err)
	}
	if !bytes.Equal(sum.bytes(), about.CRC) {
		return damage.New(path, "its checksum is wrong")
	}
	return nil
}
