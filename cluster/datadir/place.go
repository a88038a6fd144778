package datadir

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Place is what a directory knows about moves and copies of itself. Package cluster/internal/fence describes the protocol.
type Place struct {
	// Lock is what Dir.LockID returned when the node last ran at Identity.ClusterAddr, or "any" if an operator has vouched for the
	// directory.
	Lock string `json:"lock,omitempty"`
	// Tried lists the addresses at which the node has started since then, and which no leader has confirmed. While it is not empty, the node
	// needs a leader's confirmation, whichever address it starts at. The slice is never changed, only replaced.
	Tried []string `json:"tried,omitempty"`
	// AcceptedAt is the address in Tried at which a node without a leader has accepted this one.
	AcceptedAt string `json:"accepted_at,omitempty"`
	// CopyOf is the address at which another process with the node's ID was found running.
	CopyOf string `json:"copy_of,omitempty"`
	// ReplacedBy is the address of the process that has taken the node's place.
	ReplacedBy string `json:"replaced_by,omitempty"`
}

// anyLock is the Place.Lock that every directory matches.
const anyLock = "any"

// LockID identifies the lock file and its path until the machine reboots. A copy of the directory has a different LockID, unless it is a
// clone of the disk with the same device number and path. LockID returns "" if the system has no boot ID.
func (d *Dir) LockID() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	var file syscall.Stat_t
	if err := syscall.Fstat(int(d.lock.Fd()), &file); err != nil {
		return ""
	}
	path, err := filepath.Abs(d.path)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256([]byte(path))
	return fmt.Sprintf("%s/%d/%d/%x", strings.TrimSpace(string(boot)), file.Dev, file.Ino, sum[:8])
}

// Vacated returns the addresses at which a node has run with this very directory. No process is still using the directory at those
// addresses, because this process holds its lock. A copy of the directory may have run at one of them since, but only other nodes can know
// that. The result is nil if the directory may be a copy.
func (d *Dir) Vacated() []string {
	id := d.Identity()
	same := id.Place.Lock != "" && id.Place.Lock == d.LockID()
	if !same && id.Place.Lock != anyLock {
		return nil
	}
	return append(slices.Clone(id.Place.Tried), id.ClusterAddr)
}

// ConfirmMove lets the stopped node in the directory at path claim its place in the cluster, even if it was refused as a copy or was
// replaced. With force, the caller vouches that the original never runs again, and has acknowledged nothing that the directory lacks.
func ConfirmMove(path string, force bool) error {
	return editStopped(path, func(id *Identity) {
		id.Place = Place{Tried: id.Place.Tried} // the other process may have run since, so nothing vouches for this directory
		if len(id.Place.Tried) == 0 {
			id.Place.Tried = []string{id.ClusterAddr}
		}
		if force {
			id.Place.Lock = anyLock
		}
	})
}

// Fork makes the stopped node in the directory at path a member of a separate cluster, and returns the ID of that cluster. Directories of
// one cluster that are forked with the same name belong together. Running Fork again is safe, and is required after an error or a crash.
func Fork(path, name string) (clusterID string, err error) {
	if name == "" {
		return "", errors.New("a fork needs a name")
	}
	err = editStopped(path, func(id *Identity) {
		id.Provisional = false
		id.Claim = nil
		clusterID = forkID(id.ClusterID, name)
		if id.ClusterID != clusterID {
			id.ClusterID = clusterID
			id.Place = Place{Lock: anyLock, Tried: id.Place.Tried}
		}
	})
	return clusterID, err
}

// forkID returns the ID of a fork. It replaces the first half of the cluster's ID with a hash of the second half and the name. So forking
// again with the same name changes nothing.
func forkID(clusterID, name string) string {
	kept := clusterID[len(clusterID)/2:]
	sum := sha256.Sum256([]byte(kept + "\x00" + name))
	return hex.EncodeToString(sum[:10]) + kept
}

// editStopped changes the identities in the directory of a stopped member: first those of its data groups, and then its own.
func editStopped(path string, change func(*Identity)) error {
	if _, err := os.Stat(filepath.Join(path, identityFile)); err != nil { // Open would create the directory
		return fmt.Errorf("%s is not the data directory of a node: %w", path, err)
	}
	log := slog.New(slog.DiscardHandler)
	d, err := Open(Options{Path: path, Log: log})
	if err != nil {
		return err
	}
	defer d.Close()
	clusterID := d.Identity().ClusterID
	if clusterID == "" {
		return fmt.Errorf("the node in %s has not joined a cluster", path)
	}
	numbers, err := d.Groups()
	if err != nil {
		return err
	}
	for _, number := range numbers {
		if id, ok := d.peek(number); !ok || id.ClusterID != clusterID {
			continue
		}
		group, err := openDir(Options{Path: d.groupPath(number), Log: log}, groupStores)
		if err != nil {
			return err
		}
		err = group.Save(change)
		group.Close()
		if err != nil {
			return err
		}
	}
	return d.Save(change)
}
