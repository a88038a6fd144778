package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// dumpRecord is the file in the data directory that lists the fingerprints of the dump.rdb files that the node has written.
const dumpRecord = "dump.written"

// The states of dump.rdb, as INFO shows them.
const (
	dumpOK      = "ok"
	dumpOff     = "off"
	dumpForeign = "foreign"
	dumpFailed  = "err"
	dumpSpread  = "spread"
)

var errForeignDump = errors.New("this node has not written the file")

// Dump keeps dump.rdb in the data directory as a hard link to the newest snapshot, so the file costs no space and no time.
//
// A Dump only replaces a file that it has put there itself. Any other file, even one that redraft has written, may be the only copy of
// somebody's data. The Dump recognizes its own file by a fingerprint, which it records before the file gets its name:
//
//  1. It records the fingerprints of the current file and the new one. After a crash, either is recognized.
//  2. It links the snapshot under a temporary name, and renames the link.
//  3. It records only the new fingerprint. If the user puts a copy of the previous file back, the copy counts as foreign.
type Dump struct {
	// Disk performs all changes to files. It must not be replaced once the Dump is in use.
	Disk fileutil.Disk

	path  string // empty if the file is disabled
	log   *slog.Logger
	state atomic.Pointer[string]
	mu    sync.Mutex // held while the file is changed
}

// NewDump returns the Dump for the named file in the data directory dir. With an empty name, the Dump does nothing.
func NewDump(dir, name string, log *slog.Logger) *Dump {
	d := &Dump{log: log}
	state := dumpOff
	if name != "" {
		d.path = filepath.Join(dir, name)
		state = dumpOK
	}
	d.state.Store(&state)
	return d
}

// State returns "ok", "off", "foreign" if another file is in the way, "spread" if no snapshot has all keys, or "err" if the last
// change has failed.
func (d *Dump) State() string { return *d.state.Load() }

// IsOwn reports whether the file exists, and was written by a node with this data directory.
func (d *Dump) IsOwn() bool {
	current, _ := d.ownFingerprint() // after an error, the fingerprint is empty, so the file does not count as ours
	return current != ""
}

// Update makes dump.rdb a link to the file at the path snapshot. It logs a problem only when it first occurs. If the snapshot has only some
// slots, it calls Withdraw instead.
func (d *Dump) Update(snapshot string) {
	switch {
	case d.path == "":
	case IsOfOneGroup(snapshot):
		d.Withdraw()
	default:
		d.change(dumpOK, func() error { return d.update(snapshot) })
	}
}

// Withdraw removes the node's dump.rdb because the cluster is sharded. Otherwise a backup script would mistake the file for a current copy
// of all keys.
func (d *Dump) Withdraw() {
	if state := d.State(); state == dumpOff || state == dumpSpread {
		return
	}
	d.change(dumpSpread, func() error {
		if current, err := d.ownFingerprint(); current == "" {
			return err
		}
		return d.Disk.Remove(d.path)
	})
}

// change calls do, and sets the given state if do succeeds. Otherwise it sets the state that matches the error.
func (d *Dump) change(state string, do func() error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := do()
	if errors.Is(err, errForeignDump) {
		state = dumpForeign
	} else if err != nil {
		state = dumpFailed
	}
	before := d.state.Swap(&state)
	switch {
	case *before == state:
	case state == dumpSpread:
		d.log.Info("the cluster is spread, so this node keeps no file with the name in dbfilename: take backups with `redraft backup`",
			"file", d.path)
	case state == dumpForeign:
		d.log.Warn("a file that this node has not written has the name in dbfilename. It stays as it is, and does not get the "+
			"newest snapshot: move it away, or choose another dbfilename", "file", d.path)
	case state == dumpFailed:
		d.log.Error("the newest snapshot cannot be linked to the name in dbfilename: take backups with `redraft backup` meanwhile",
			"file", d.path, "error", err)
	}
}

func (d *Dump) update(snapshot string) error {
	current, err := d.ownFingerprint()
	if err != nil {
		return err
	}
	err = d.replace(current, snapshot)
	if err != nil && current != "" {
		// Remove the old file, because a backup script would mistake it for the new one. It would also keep the space of a removed snapshot in
		// use.
		err = errors.Join(err, d.Disk.Remove(d.path))
	}
	return err
}

// ownFingerprint returns the fingerprint of the current file, or "" if the file does not exist. It returns errForeignDump if the
// fingerprint is not recorded.
func (d *Dump) ownFingerprint() (string, error) {
	info, err := os.Lstat(d.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !info.Mode().IsRegular() || info.Size() < checksumBytes:
		return "", errForeignDump
	}
	current, err := fingerprint(d.path)
	if err != nil {
		return "", err
	}
	record, err := os.ReadFile(d.recordPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	if !slices.Contains(strings.Fields(string(record)), current) {
		return "", errForeignDump
	}
	return current, nil
}

func (d *Dump) recordPath() string { return filepath.Join(filepath.Dir(d.path), dumpRecord) }

// replace replaces the file with a link to snapshot, in the three steps that Dump describes. oldFingerprint belongs to the current file,
// and is empty if that file does not exist.
func (d *Dump) replace(oldFingerprint, snapshot string) error {
	newFingerprint, err := fingerprint(snapshot)
	if err != nil {
		return err
	}
	if err := d.Disk.WriteFile(d.recordPath(), []byte(oldFingerprint+"\n"+newFingerprint+"\n")); err != nil {
		return err
	}
	temporary := d.recordPath() + ".link"
	_ = d.Disk.Remove(temporary)                    // a crash may have left it
	defer func() { _ = d.Disk.Remove(temporary) }() // a rename leaves it if both names are links to one file
	if err := os.Chmod(snapshot, 0o600); err != nil {
		return err
	}
	if err := d.Disk.Link(snapshot, temporary); err != nil {
		return err
	}
	if err := d.Disk.Rename(temporary, d.path); err != nil {
		return err
	}
	if err := d.Disk.Sync(filepath.Dir(d.path)); err != nil {
		return err
	}
	_ = d.Disk.WriteFile(d.recordPath(), []byte(newFingerprint+"\n")) // an error is harmless: the record from step 1 lists the new file too
	return nil
}

// fingerprint returns the size and the checksum of an RDB file, as one word.
func fingerprint(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	var sum [checksumBytes]byte
	if _, err := f.ReadAt(sum[:], info.Size()-checksumBytes); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%x", info.Size(), sum), nil
}
