// Package datadir manages the data directory of a node: its lock, its identity in node.json, and the directories of its groups. It does not
// know what the groups' directories contain.
//
//	LOCK              locked by the process that uses the directory
//	node.json         the identity of the node
//	group-0/log       the log of group 0
//	group-0/stable.db the term and the vote of group 0
//	group-0/snapshots the snapshots of group 0
//	group-0.damaged-… what was left of group 0 after a loss of data; kept for the operator
//	group-N           the directory of data group N. It is a Dir too, with "raft" instead of "group-0"; see groups.go
//
// A crash leaves node.json with its old content or its new one, and a group with its old stores or its new ones. When the stores
// of a group have lost something, the steps of a recovery begin here:
//
//  1. RecordLoss records that in node.json.
//  2. MoveAside gives the group's directory another name. From then on it is only read.
//  3. ReplaceStores creates new stores, and replaces the old ones with them.
//  4. Save removes the record of the loss.
//
// After a crash in between, the next start finds the record and goes on from there.
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

const (
	lockFile     = "LOCK"
	identityFile = "node.json"
	// identityFormat is the format version that this program normally writes to node.json.
	identityFormat = 1
	// identityFormatLoss is the version that it writes while the node is in recovery, so that an older program does not start
	// with the directory.
	identityFormatLoss = 2
	// identityFormatLoading is the version that it writes while the node creates a cluster from data, for the same reason. It is the
	// newest version that this program reads.
	identityFormatLoading = 3
)

// Reasons why a directory is refused. Each completes a message that begins with "directory PATH".
var (
	ErrInUse   = errors.New("is used by another process: stop that one, or choose another --dir")
	ErrNewer   = errors.New("was written by a newer version of redraft: start it with that one, or choose another --dir")
	ErrNode    = errors.New("belongs to another node: leave out --node-id, or choose another --dir")
	ErrStore   = errors.New("holds a log of another kind: leave out --log-store, or choose another --dir")
	ErrDamaged = errors.New("has a damaged node.json: start with the --node-id that the node had and with --join, to fetch " +
		"the data from the other nodes, or put a copy of that file back")

	errNodeID     = errors.New("needs a --node-id that is UTF-8 text without control characters")
	errOwnCluster = errors.New("belongs to another node, which is a cluster of its own: if a start without --join has created that " +
		"by mistake, empty the directory first; to keep its data, choose another --dir")
	errNoIdentity = errors.New("it names no node")
)

// Options say which directory to open, and for which node.
type Options struct {
	// Path is the directory. It is created if it does not exist.
	Path string
	// Disk is used for all changes to files. The zero value uses the operating system's files.
	Disk fileutil.Disk
	// NodeID and LogStore must match node.json, unless they are empty. For a new identity, an empty NodeID means a random ID, and an empty
	// LogStore means storage.WAL.
	NodeID, LogStore string
	// CanRejoin says that the node can ask a cluster to take it back. Then a damaged node.json is replaced by a new identity,
	// if NodeID is set.
	CanRejoin bool
	Log       *slog.Logger
	// OnStep, which must be set, is called after each step of ReplaceStores. An error stops ReplaceStores at that step, as a crash would.
	OnStep func(name string) error
}

// Dir is a locked data directory. Its methods may be called from any goroutine, but only one goroutine at a time may move or replace the
// stores.
type Dir struct {
	disk   fileutil.Disk
	path   string
	stores string // the name of the directory with the stores
	closed atomic.Bool
	onStep func(string) error // Options.OnStep
	lock   *os.File

	saving waitlock.Mutex // held while node.json is written, which may take long if the disk hangs
	mu     sync.Mutex     // guards id
	id     Identity       // the content of node.json
}

// Open locks a directory and reads the identity, or creates one. A new identity is not written until Save is called.
func Open(o Options) (*Dir, error) { return openDir(o, groupName(0)) }

// openDir is like Open. stores is the name of the subdirectory that holds the stores.
func openDir(o Options, stores string) (*Dir, error) {
	if err := o.Disk.MkdirAll(o.Path, 0o700); err != nil {
		return nil, err
	}
	d := &Dir{disk: o.Disk, path: o.Path, stores: stores, onStep: o.OnStep}
	if err := d.acquire(); err != nil {
		return nil, err
	}
	err := d.disk.Sync(d.path) // the previous process may have exited before it synced the directory
	if err == nil {
		err = d.load(&o)
	}
	if err != nil {
		d.Close()
		return nil, fmt.Errorf("directory %s %w", o.Path, err)
	}
	return d, nil
}

// acquire locks the directory against other processes. The lock is released when the process exits, so its file need not be durable.
func (d *Dir) acquire() error {
	lock, err := os.OpenFile(filepath.Join(d.path, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = lock.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return fmt.Errorf("directory %s %w", d.path, ErrInUse)
		}
		return fmt.Errorf("locking directory %s: %w", d.path, err)
	}
	d.lock = lock
	return nil
}

// load reads node.json. If there is none, it creates an identity.
func (d *Dir) load(o *Options) error {
	path := filepath.Join(d.path, identityFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		d.newIdentity(o)
		return d.checkNewID()
	}
	if err != nil {
		return err
	}
	damage := json.Unmarshal(raw, &d.id)
	if damage == nil && (d.id.Format < 1 || d.id.NodeID == "") {
		damage = errNoIdentity
	}
	if damage != nil {
		if o.NodeID == "" || !o.CanRejoin {
			return fmt.Errorf("%w (%w)", ErrDamaged, damage)
		}
		kept := path + keptMark + time.Now().UTC().Format(keptTimeFormat)
		o.Log.Error("node.json is damaged: this node asks the cluster to take it back, as one whose directory was emptied",
			"error", damage, "kept", kept)
		d.newIdentity(o)
		return d.disk.WriteFile(kept, raw)
	}
	switch {
	case d.id.Format > identityFormatLoading:
		return fmt.Errorf("%w (its format is %d, this program knows %d)", ErrNewer, d.id.Format, identityFormatLoading)
	case o.NodeID != "" && o.NodeID != d.id.NodeID && d.id.ClusterID == "":
		d.id.NodeID = o.NodeID // the node has not joined a cluster yet, so it may change its ID
		return d.checkNewID()
	case o.NodeID != "" && o.NodeID != d.id.NodeID && o.CanRejoin && d.id.IsOnlyMember():
		return fmt.Errorf("%w (it is of node %s, not %s)", errOwnCluster, d.id.NodeID, o.NodeID)
	case o.NodeID != "" && o.NodeID != d.id.NodeID:
		return fmt.Errorf("%w (it is of node %s, not %s)", ErrNode, d.id.NodeID, o.NodeID)
	case o.LogStore != "" && o.LogStore != d.id.LogStore:
		return fmt.Errorf("%w (it is %s, not %s)", ErrStore, d.id.LogStore, o.LogStore)
	}
	return nil
}

// checkNewID checks that a new node's ID is printable, because it appears in replies and logs. An existing member keeps whatever ID it has,
// even when it joins a new data group.
func (d *Dir) checkNewID() error {
	id := d.id.NodeID
	printable := utf8.ValidString(id) && !strings.ContainsFunc(id, unicode.IsControl)
	if d.stores != groupStores && !printable {
		return fmt.Errorf("%w (not %q)", errNodeID, id)
	}
	return nil
}

// Path returns the path of the directory.
func (d *Dir) Path() string { return d.path }

// Identity returns a copy of the identity.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id
}

// Save changes the identity and writes it to node.json. A crash leaves either the old file or the new one.
func (d *Dir) Save(change func(*Identity)) error {
	d.saving.Lock()
	defer d.saving.Unlock()
	if d.closed.Load() {
		return fs.ErrClosed
	}
	id := d.Identity()
	change(&id)
	id.Format = identityFormat
	if id.Loss != nil {
		id.Format = identityFormatLoss
	}
	if id.Loading != nil {
		id.Format = identityFormatLoading
	}
	raw, err := json.MarshalIndent(&id, "", "  ")
	if err != nil {
		return err
	}
	if err := d.disk.WriteFile(filepath.Join(d.path, identityFile), append(raw, '\n')); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.id = id
	return nil
}

// SaveWithUndo is like Save, and also returns a function that restores what node.json had before, or removes the file if there was none.
func (d *Dir) SaveWithUndo(change func(*Identity)) (undo func() error, err error) {
	before := d.Identity()
	path := filepath.Join(d.path, identityFile)
	existed, err := fileutil.Exists(path)
	if err != nil {
		return nil, err
	}
	undo = func() error {
		if err := d.Save(func(id *Identity) { *id = before }); err != nil || existed {
			return err
		}
		return errors.Join(d.disk.Remove(path), d.disk.Sync(d.path))
	}
	return undo, d.Save(change)
}

// TrySave is like Save, but only logs an error. It is for changes that the next start would make again.
func (d *Dir) TrySave(log *slog.Logger, change func(*Identity)) {
	if err := d.Save(change); err != nil {
		log.Warn("node.json cannot be written", "error", err)
	}
}

// Close unlocks the directory. It waits for a Save that is under way, and Save fails from then on.
func (d *Dir) Close() {
	d.saving.Lock()
	defer d.saving.Unlock()
	if d.closed.Swap(true) {
		return
	}
	// Closing alone would not unlock while a child process, between fork and exec, has a copy of the descriptor.
	_ = syscall.Flock(int(d.lock.Fd()), syscall.LOCK_UN)
	_ = d.lock.Close()
}

// Stores returns the path of the directory with the log, the term and vote, and the snapshots.
func (d *Dir) Stores() string { return filepath.Join(d.path, d.stores) }
