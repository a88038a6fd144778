package node

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// Damage is a way to damage the files of a node that is not running.
type Damage struct {
	Name string
	// Silent means that no node can detect the damage. The other nodes must be up, and have everything that was acknowledged.
	Silent bool
	do     func(*Node, *rand.Rand) (string, error)
}

// Damages returns all types of damage. Silent damage needs an earlier call to Node.Copy.
func Damages() []Damage {
	return []Damage{
		{Name: "a sector of zeros", do: (*Node).zeroSector},
		{Name: "a flipped bit", do: (*Node).flipBit},
		{Name: "a truncated file", do: (*Node).truncateFile},
		{Name: "an emptied directory", do: func(n *Node, _ *rand.Rand) (string, error) { return n.Dir, n.Empty() }},
		{Name: "an older copy", Silent: true, do: func(n *Node, _ *rand.Rand) (string, error) { return n.Dir, n.restoreCopy() }},
	}
}

// Damage damages the files of a node that has stopped, and returns the place of the damage. The error matches fs.ErrNotExist if the node
// has too little data.
func (n *Node) Damage(d Damage, rnd *rand.Rand) (where string, err error) {
	where, err = d.do(n, rnd)
	if err != nil {
		err = fmt.Errorf("%s in %s: %w", d.Name, n.ID, err)
	}
	return where, err
}

// extent is the part of a file that has been written. In a log segment, only zeros follow it.
type extent struct {
	path string
	data []byte
}

// pickFile chooses a random file of the log or of a snapshot, and reads the part that has been written.
func (n *Node) pickFile(rnd *rand.Rand) (extent, error) {
	var paths []string
	err := filepath.WalkDir(n.Dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && strings.Contains(d.Name(), ".damaged-") { // the node has set it aside, and never reads it again
			return fs.SkipDir
		}
		if err == nil && (strings.HasSuffix(path, ".wal") || strings.HasSuffix(path, "state.bin")) {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		return extent{}, err
	}
	if len(paths) == 0 {
		return extent{}, fmt.Errorf("a log or a snapshot: %w", fs.ErrNotExist)
	}
	path := paths[rnd.IntN(len(paths))]
	data, err := os.ReadFile(path)
	return extent{path, []byte(strings.TrimRight(string(data), "\x00"))}, err
}

// sector is the unit in which disks lose data.
const sector = 512

// pickSector chooses a random file and a sector in it. It spares the last quarter of the file, because damage at the end of the log looks
// like an unacknowledged write that a crash has torn.
func (n *Node) pickSector(rnd *rand.Rand) (e extent, at int64, err error) {
	e, err = n.pickFile(rnd)
	if err != nil {
		return e, 0, err
	}
	sectors := len(e.data) * 3 / 4 / sector
	if sectors < 1 {
		return e, 0, fmt.Errorf("a sector among the %d bytes of %s: %w", len(e.data), e.path, fs.ErrNotExist)
	}
	return e, int64(rnd.IntN(sectors)) * sector, nil
}

// patch writes bytes into a file.
func (e extent) patch(at int64, p []byte) (string, error) {
	f, err := os.OpenFile(e.path, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	_, err = f.WriteAt(p, at)
	return fmt.Sprintf("%s at %d of %d", e.path, at, len(e.data)), errors.Join(err, f.Close())
}

func (n *Node) zeroSector(rnd *rand.Rand) (string, error) {
	e, at, err := n.pickSector(rnd)
	if err != nil {
		return "", err
	}
	return e.patch(at, make([]byte, sector))
}

func (n *Node) flipBit(rnd *rand.Rand) (string, error) {
	e, at, err := n.pickSector(rnd)
	if err != nil {
		return "", err
	}
	at += int64(rnd.IntN(sector))
	return e.patch(at, []byte{e.data[at] ^ 1<<rnd.IntN(8)})
}

func (n *Node) truncateFile(rnd *rand.Rand) (string, error) {
	e, at, err := n.pickSector(rnd)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s at %d of %d", e.path, at, len(e.data)), os.Truncate(e.path, at)
}

// Copy copies the data directory of a node that has stopped, for a Damage that restores the old copy.
func (n *Node) Copy() error {
	if err := os.RemoveAll(n.Dir + ".copy"); err != nil {
		return err
	}
	return run("cp", "-R", "--sparse=always", n.Dir, n.Dir+".copy")
}

func (n *Node) restoreCopy() error {
	if err := n.Empty(); err != nil {
		return err
	}
	return run("cp", "-R", "--sparse=always", n.Dir+".copy/.", n.Dir)
}
